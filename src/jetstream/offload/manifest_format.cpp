#include "jetstream/offload/manifest_format.h"

#include <algorithm>
#include <cstddef>
#include <set>
#include <utility>

#include <absl/strings/escaping.h>
#include <absl/strings/str_cat.h>
#include <openssl/evp.h>

#include "base/check.h"
#include "jetstream/offload/listed_folder.h"
#include "jetstream/offload/object_format.h"
#include "jetstream/shared/wire.h"
#include "store/cipher.h"

namespace martlet::jetstream {
namespace {

// A grant changes the token and has no key, so that is left out.
std::string HeadContext(const char* part, const ManifestHead& head, const std::string& folder) {
  std::string context;
  WireWriter(context).WriteAll(std::string_view(part), folder, head.account, head.stream,
                               head.owner, head.number, head.first_sequence, head.last_sequence,
                               head.base, head.previous);
  return context;
}

template <class T>
bool SealMember(const T& value, const std::string& key, const std::string& context,
                std::string& out) {
  std::string text;
  WireWriter(text).WriteAll(value);
  const std::optional<std::string> sealed = SealText(key, context, std::move(text));
  out = absl::Base64Escape(sealed.value_or(""));
  return sealed.has_value();
}

template <class T>
bool OpenMember(const std::string& member, const std::string& key, const std::string& context,
                T& out) {
  std::string sealed;
  if (!absl::Base64Unescape(member, &sealed)) return false;
  const std::optional<std::string> text = OpenText(key, context, sealed);
  return text && WireReader(*text).ReadAll(out);
}

// That of the folder, and then one for each added object. Empty: they cannot be read.
std::vector<std::string> UnwrapKeys(const ManifestHead& head, const FolderSecrets& secrets) {
  std::vector<std::string> keys;
  if (!OpenMember(head.keys, secrets.wrapping_key, HeadContext("keys", head, secrets.folder), keys))
    keys.clear();
  return keys;
}

// Stands in the content for a key of an object, which whoever knows the folder's must not learn.
constexpr std::string_view kWrappedKey = "?";

}  // namespace

void ManifestContent::Append(const ManifestContent& later) {
  const std::set<uint64_t> gone(later.dropped.begin(), later.dropped.end());
  config = later.config;
  std::erase_if(added, [&](const OffloadObject& one) { return gone.contains(one.id); });
  dropped.insert(dropped.end(), later.dropped.begin(), later.dropped.end());
  added.insert(added.end(), later.added.begin(), later.added.end());
}

std::string DeriveWrappingKey(std::string_view operator_key, std::string_view folder) {
  constexpr int kRounds = 200'000;
  if (operator_key.empty()) return {};
  std::string derived(sizeof(store::CipherKey), '\0');
  CHECK(::PKCS5_PBKDF2_HMAC(operator_key.data(), static_cast<int>(operator_key.size()),
                            reinterpret_cast<const unsigned char*>(folder.data()),
                            static_cast<int>(folder.size()), kRounds, ::EVP_sha512(),
                            static_cast<int>(derived.size()),
                            reinterpret_cast<unsigned char*>(derived.data())) == 1);
  return absl::BytesToHexString(derived);
}

std::string WriteHead(const ManifestHead& head) {
  std::string text;
  json::Writer json(text);
  WriteFields(head, json);
  return text + "\n";
}

std::optional<ManifestHead> ParseHead(std::string_view text) {
  ManifestHead head = {.layout = 0};
  const bool is_valid = ReadFields(text, {.strict = false}, head).empty() &&
                        head.layout == ManifestHead::kLayout && head.token != 0 &&
                        head.owner <= INT32_MAX &&
                        (head.previous.empty() || IsOwnName(head.previous));
  return is_valid ? std::optional(std::move(head)) : std::nullopt;
}

bool SealContent(ManifestContent content, const FolderSecrets& secrets, ManifestHead& head) {
  std::vector<std::string> keys = {secrets.key};
  for (OffloadObject& object : content.added) {
    keys.push_back(object.key);
    if (!object.key.empty()) object.key = kWrappedKey;
  }
  head.keys.clear();
  return SealMember(content, secrets.key, HeadContext("content", head, secrets.folder),
                    head.content) &&
         (secrets.wrapping_key.empty() ||
          SealMember(keys, secrets.wrapping_key, HeadContext("keys", head, secrets.folder),
                     head.keys));
}

bool UnwrapFolderKey(const ManifestHead& head, FolderSecrets& secrets) {
  const std::vector<std::string> keys = UnwrapKeys(head, secrets);
  if (!keys.empty()) secrets.key = keys.front();
  return !keys.empty();
}

std::optional<ManifestContent> OpenContent(const ManifestHead& head, const FolderSecrets& secrets) {
  ManifestContent content;
  if (!OpenMember(head.content, secrets.key, HeadContext("content", head, secrets.folder), content))
    return std::nullopt;
  const std::vector<std::string> keys = UnwrapKeys(head, secrets);
  for (size_t at = 0; at < content.added.size(); ++at) {
    if (content.added[at].key.empty()) continue;
    if (at + 1 >= keys.size()) return std::nullopt;
    content.added[at].key = keys[at + 1];
  }
  return content;
}

std::optional<std::vector<OffloadObject>> ObjectsOf(ManifestContent all) {
  std::ranges::sort(all.added, {}, &OffloadObject::first);
  uint64_t last = 0;
  for (const OffloadObject& object : all.added) {
    if (object.first <= std::exchange(last, object.last) || object.last < object.first ||
        object.index_bytes == 0 || object.index_bytes > object.bytes)
      return std::nullopt;
  }
  return std::move(all.added);
}

std::optional<std::string> SealRemovals(const std::string& key, const OffloadObject& object,
                                        std::span<const store::SequenceRange> left) {
  std::vector<uint64_t> steps = store::BoundsOf(left);
  uint64_t before = object.first;
  for (uint64_t& bound : steps) bound -= std::exchange(before, bound);
  std::string text;
  WireWriter(text).WriteAll(steps);
  return SealText(key, RemovalsName(object), std::move(text));
}

std::optional<std::vector<store::SequenceRange>> OpenRemovals(const std::string& key,
                                                              const OffloadObject& object,
                                                              std::string_view sealed) {
  const std::optional<std::string> text = OpenText(key, RemovalsName(object), sealed);
  std::vector<uint64_t> bounds;
  if (!text || !WireReader(*text).ReadAll(bounds)) return std::nullopt;
  uint64_t sum = object.first;
  for (uint64_t& step : bounds) step = sum += step;
  return store::RangesOf(bounds);
}

bool OwnsFolder(const ManifestRecord& own, const ManifestHead* head) {
  if (head == nullptr) return own.written == 0;
  return !head->is_removed && head->token != 0 &&
         (head->token == own.written || head->token == own.next);
}

bool IsSuccessor(const ManifestRecord& own, const ManifestHead& head) {
  return !head.is_removed && head.owner == own.owner && head.number >= own.number;
}

}  // namespace martlet::jetstream
