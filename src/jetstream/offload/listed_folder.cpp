#include "jetstream/offload/listed_folder.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <optional>
#include <set>

#include <absl/strings/str_cat.h>

#include "bucket/bucket.h"

namespace martlet::jetstream {
namespace {

constexpr std::string_view kRemovalsPrefix = "removed-";
constexpr std::string_view kManifestPartPrefix = "manifest-";

std::optional<uint64_t> NumberInName(std::string_view text, int base) {
  uint64_t number = 0;
  const auto read = std::from_chars(text.data(), text.data() + text.size(), number, base);
  return read.ec == std::errc() ? std::optional(number) : std::nullopt;
}

}  // namespace

std::string ObjectName(const OffloadObject& object) {
  return absl::StrCat(kObjectPrefix, object.first, "-", object.last, "-", absl::Hex(object.id));
}

bool IsObjectOf(std::string_view name, uint64_t sequence) {
  if (!name.starts_with(kObjectPrefix)) return false;
  name.remove_prefix(std::string_view(kObjectPrefix).size());
  return NumberInName(name, 10).value_or(0) <= sequence &&
         sequence <= NumberInName(name.substr(name.find('-') + 1), 10).value_or(UINT64_MAX);
}

std::string RemovalsName(const OffloadObject& object) {
  return absl::StrCat(std::string(kRemovalsPrefix), object.first, "-", object.last, "-",
                      absl::Hex(object.removals_id));
}

void AddFilesOf(const OffloadObject& object, std::vector<std::string>& names) {
  names.push_back(ObjectName(object));
  if (object.removals_id != 0) names.push_back(RemovalsName(object));
}

std::string RecalledName(uint64_t recall, uint64_t member) {
  return absl::StrCat(kRecalledPrefix, absl::Hex(recall), "-", absl::Hex(member));
}

std::string ManifestPartName(uint64_t number, uint64_t token) {
  return absl::StrCat(std::string(kManifestPartPrefix), number, "-", absl::Hex(token));
}

bool IsOwnName(std::string_view name) {
  constexpr auto kPrefixes =
      std::to_array<std::string_view>({kObjectPrefix, kRemovalsPrefix, kClaimPrefix,
                                       kRecalledPrefix, kManifestPartPrefix, bucket::kDraftPrefix});
  return name.find_first_not_of("-0123456789abcdefghijklmnopqrstuvwxyz") == name.npos &&
         std::ranges::any_of(kPrefixes,
                             [&](std::string_view one) { return name.starts_with(one); });
}

std::expected<uint64_t, std::string> UncontestedClaim(const std::vector<std::string>& names,
                                                      const OffloadFolder& folder) {
  // An older snapshot may have an earlier one too.
  std::optional<std::vector<uint64_t>::const_iterator> latest;
  for (const std::string& name : names) {
    if (!IsOwnName(name) || !name.starts_with(kClaimPrefix)) continue;
    if (name == kPermanentClaim)
      return std::unexpected("a copy of a store has read it, which may be this one");
    const auto known = std::ranges::find(folder.claims, name, [](uint64_t claim) {
      return absl::StrCat(kClaimPrefix, absl::Hex(claim));
    });
    if (known == folder.claims.end())
      return std::unexpected("another copy of this store has left the file " + name + " there");
    latest = std::max(latest.value_or(known), known);
  }
  if (latest) return **latest;
  return std::unexpected(
      "its claim is missing; check the mount, and that all servers have the same url as before");
}

std::vector<OffloadObject> MissingObjects(const std::vector<std::string>& names,
                                          std::span<const OffloadObject> objects) {
  const std::set<std::string_view> listed(names.begin(), names.end());
  std::vector<OffloadObject> missing;
  for (const OffloadObject& object : objects) {
    if (!listed.contains(ObjectName(object))) missing.push_back(object);
  }
  return missing;
}

std::vector<std::string> AbandonedUploads(const std::vector<std::string>& names,
                                          const OffloadState& state) {
  std::vector<std::string> known = state.removals();
  for (const OffloadObject& object : state.objects()) AddFilesOf(object, known);
  std::ranges::sort(known);
  std::vector<std::string> abandoned;
  for (const std::string& name : names) {
    if (!IsOwnName(name) || !(name.starts_with(kObjectPrefix) || name.starts_with(kRemovalsPrefix)))
      continue;
    const auto id = NumberInName(std::string_view(name).substr(name.rfind('-') + 1), 16);
    if (id && *id == UploadId(state.folder().manifest.value().owner, *id) &&
        !std::ranges::binary_search(known, name))
      abandoned.push_back(name);
  }
  return abandoned;
}

std::vector<std::string> ObsoleteFiles(const std::vector<std::string>& names,
                                       const OffloadFolder& folder, uint64_t base) {
  std::vector<std::string> obsolete;
  for (const std::string_view name : names) {
    const bool is_old_part =
        name.starts_with(kManifestPartPrefix) &&
        NumberInName(name.substr(kManifestPartPrefix.size()), 10).value_or(base) < base;
    const bool is_old_claim = name.starts_with(kClaimPrefix) && name != kPermanentClaim;
    if (IsOwnName(name) && (is_old_part || is_old_claim || name.starts_with(bucket::kDraftPrefix) ||
                            (name.starts_with(kRecalledPrefix) && folder.recall == 0)))
      obsolete.emplace_back(name);
  }
  return obsolete;
}

}  // namespace martlet::jetstream
