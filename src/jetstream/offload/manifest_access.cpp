#include "jetstream/offload/manifest_access.h"

#include <algorithm>
#include <cstddef>
#include <optional>
#include <set>
#include <utility>

#include <absl/strings/str_cat.h>

#include "jetstream/offload/listed_folder.h"

namespace martlet::jetstream {
namespace {

constexpr const char* kPermanentClaimText =
    "This protects the objects beside it. Keep this file.\n";
// A head with so many rows becomes a part.
constexpr size_t kHeadRows = 64;
constexpr int kSwapsMax = 8;

absl::Status ReadHeadFile(bucket::Bucket& bucket, const std::string& path, StoredHead& out) {
  absl::Status status = bucket.GetVersioned(path, out.file);
  out.head = ParseHead(out.file.text).value_or(ManifestHead());
  return status;
}

// Where conditions are refused, uploads go on, and nothing is deleted.
absl::Status SwapHead(bucket::Bucket& bucket, const std::string& folder, const StoredHead& before,
                      const ManifestHead& head) {
  const std::string name = folder + "/" + kManifestName;
  const std::string text = WriteHead(head);
  const absl::Status status = bucket.Swap(name, before.file.version, text);
  return absl::IsUnimplemented(status) ? bucket.Swap(name, std::nullopt, text) : status;
}

// Nothing: the next head cannot or should not build on this one.
std::optional<ManifestContent> ContentToExtend(const StoredHead& before, FolderSecrets secrets,
                                               uint64_t objects) {
  const bool has_same_key = secrets.wrapping_key.empty() ? before.head.keys.empty()
                                                         : UnwrapFolderKey(before.head, secrets);
  // So each row is written a bounded number of times, and a reader reads few outdated ones.
  if (!has_same_key || before.head.is_granted ||
      before.head.changed_rows > 2 * objects + 4 * kHeadRows)
    return std::nullopt;
  return OpenContent(before.head, secrets);
}

absl::StatusOr<ManifestHead> NextHead(bucket::Bucket& bucket, const Publication& publication,
                                      const StoredHead& before) {
  const FolderSecrets& secrets = publication.secrets;
  ManifestHead head = publication.head;
  head.token = publication.record.next;
  head.owner = publication.record.owner;
  head.base = head.number = std::max(before.head.number, publication.record.number) + 1;
  std::optional<ManifestContent> content = ManifestContent();
  if (!publication.has_all) {
    content = ContentToExtend(before, secrets, head.objects);
    if (!content) return absl::OutOfRangeError("the manifest must be written anew");
    head.base = before.head.base;
    head.changed_rows = before.head.changed_rows + publication.content.rows();
    head.previous = before.head.previous;
  }
  if (content->rows() >= kHeadRows) {
    head.previous = ManifestPartName(before.head.number, before.head.token);
    // In one step, because a former leader may write the same part while it is in use.
    if (absl::Status put =
            bucket.Swap(secrets.folder + "/" + head.previous, std::nullopt, before.file.text);
        !put.ok())
      return put;
    content.emplace();
  }
  content->Append(publication.content);
  if (!SealContent(*std::move(content), secrets, head))
    return absl::InternalError("the stream's key is invalid");
  return head;
}

}  // namespace

absl::Status ReadHead(bucket::Bucket& bucket, const std::string& folder, StoredHead& out) {
  return ReadHeadFile(bucket, folder + "/" + kManifestName, out);
}

absl::StatusOr<Manifest> ReadManifest(bucket::Bucket& bucket, const ManifestHead& head,
                                      const FolderSecrets& secrets) {
  const auto damaged = [&](const std::string& name) {
    return absl::DataLossError(absl::StrCat(
        secrets.folder, "/", name, " is missing or damaged, or needs another jetstream.key"));
  };
  ManifestContent all;
  std::set<uint64_t> dropped_later;
  StoredHead part = {.file = {}, .head = head};
  for (std::string name = kManifestName;;) {
    const std::optional<ManifestContent> content = OpenContent(part.head, secrets);
    if (!content) return damaged(name);
    if (name == kManifestName) all.config = content->config;
    for (const OffloadObject& object : content->added) {
      if (!dropped_later.contains(object.id)) all.added.push_back(object);
    }
    dropped_later.insert(content->dropped.begin(), content->dropped.end());
    name = part.head.previous;
    if (name.empty()) break;
    const uint64_t later = part.head.number;
    if (absl::Status got = ReadHeadFile(bucket, secrets.folder + "/" + name, part); !got.ok())
      return got;
    if (part.head.number >= later) return damaged(name);
  }
  std::string config = all.config;
  std::optional<std::vector<OffloadObject>> objects = ObjectsOf(std::move(all));
  if (!objects || objects->size() != head.objects) return damaged(kManifestName);
  return Manifest{std::move(config), *std::move(objects)};
}

// A refusal may be due to an attempt of its own, or to a former leader with the same token.
absl::Status Publish(bucket::Bucket& bucket, const Publication& publication, StoredHead& found) {
  const std::string& folder = publication.secrets.folder;
  absl::Status status = absl::AbortedError("");
  for (int swaps = 0; swaps < kSwapsMax && absl::IsAborted(status); ++swaps) {
    if (absl::Status got = ReadHead(bucket, folder, found); !got.ok()) return got;
    if (!found.IsOwnedBy(publication.record) || found.head.token == publication.record.next)
      return absl::OkStatus();
    absl::StatusOr<ManifestHead> head = NextHead(bucket, publication, found);
    if (!head.ok()) return head.status();
    status = SwapHead(bucket, folder, found, *head);
    if (status.ok()) found = {{"", "written"}, *std::move(head)};
  }
  return status;
}

absl::StatusOr<bool> HonorsConditions(bucket::Bucket& bucket, const std::string& folder) {
  const std::string name = folder + "/" + kPermanentClaim;
  const std::string text = kPermanentClaimText;
  absl::Status status = bucket.Swap(name, "", text);
  if (status.ok()) status = bucket.Swap(name, "", text);
  if (absl::IsAborted(status)) status = bucket.Swap(name, "\"0\"", text);
  if (absl::IsAborted(status)) return true;
  if (absl::IsUnimplemented(status)) status = bucket.Swap(name, std::nullopt, text);
  if (!status.ok()) return status;
  return false;
}

absl::Status PutPermanentClaim(bucket::Bucket& bucket, const std::string& folder) {
  const std::string text = kPermanentClaimText;
  return bucket.Put(folder + "/" + kPermanentClaim, {&text, 1});
}

absl::Status GrantFolder(bucket::Bucket& bucket, const std::string& folder, uint64_t token) {
  absl::Status status = absl::AbortedError("");
  for (int swaps = 0; swaps < kSwapsMax && absl::IsAborted(status); ++swaps) {
    StoredHead stored;
    if (absl::Status got = ReadHead(bucket, folder, stored); !got.ok()) return got;
    if (stored.head.is_removed)
      return absl::FailedPreconditionError("the stream of folder " + folder + " was deleted");
    if (stored.head.token == token) return absl::OkStatus();
    ManifestHead head = stored.head;
    head.token = token;
    head.is_granted = true;
    status = SwapHead(bucket, folder, stored, head);
  }
  return status;
}

absl::Status GrantFirstHead(bucket::Bucket& bucket, const std::string& folder, uint64_t claim) {
  return SwapHead(bucket, folder, {}, {.token = claim, .is_granted = true});
}

absl::Status MarkRemoved(bucket::Bucket& bucket, const std::string& folder,
                         const StoredHead& stored) {
  ManifestHead head = stored.head;
  head.token = std::max<uint64_t>(head.token, 1);
  head.is_removed = true;
  return SwapHead(bucket, folder, stored, head);
}

absl::Status EmptyFolder(bucket::Bucket& bucket, const std::string& folder) {
  std::vector<std::string> names;
  if (absl::Status listed = bucket.List(folder, "", names); !listed.ok()) return listed;
  std::erase_if(names, [](const std::string& name) { return !IsOwnName(name); });
  if (absl::Status deleted = DeleteAll(bucket, folder, names); !deleted.ok()) return deleted;
  return bucket.Delete(folder + "/" + kManifestName);
}

absl::Status DeleteAll(bucket::Bucket& bucket, const std::string& folder,
                       const std::vector<std::string>& names,
                       const std::function<void(const std::string&, bool is_gone)>& on_tried) {
  constexpr size_t kRefusalsMax = 32;
  absl::Status status;
  size_t refusals = 0;
  for (const std::string& name : names) {
    const absl::Status deleted =
        IsOwnName(name) ? bucket.Delete(absl::StrCat(folder, "/", name)) : absl::OkStatus();
    if (on_tried) on_tried(name, deleted.ok());
    status.Update(deleted);
    if (!deleted.ok() && (!absl::IsFailedPrecondition(deleted) || ++refusals == kRefusalsMax))
      break;
  }
  return status;
}

}  // namespace martlet::jetstream
