// What comes from a bucket or a credentials file; each parser gets the whole input.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/check.h"
#include "bucket/credentials.h"
#include "bucket/location.h"
#include "bucket/role_protocol.h"
#include "bucket/s3_responses.h"
#include "jetstream/offload/listed_folder.h"
#include "jetstream/offload/manifest_format.h"
#include "jetstream/offload/object_format.h"
#include "jetstream/shared/wire.h"

namespace martlet::jetstream {
namespace {

void FuzzManifest(const std::string& text) {
  const FolderSecrets secrets = {"a", std::string(128, '1'), std::string(128, '2')};
  if (const std::optional<ManifestHead> head = ParseHead(text)) {
    CHECK(head->previous.find('/') == std::string::npos);
    CHECK(!OpenContent(*head, secrets));
  }
  if (ManifestContent content; WireReader(text).ReadAll(content)) {
    const auto objects = ObjectsOf(content);
    CHECK(!objects || std::ranges::is_sorted(*objects, {}, &OffloadObject::last));
  }
  const OffloadObject object = {.first = 1, .last = 9, .removals_id = 1};
  (void)OpenRemovals(secrets.key, object,
                     SealText(secrets.key, RemovalsName(object), text).value());
}

void Run(const uint8_t* data, size_t size) {
  const std::string text(reinterpret_cast<const char*>(data), size);
  CHECK(bucket::StatusOfResponse(400, text).message().find('\n') == std::string::npos);
  if (const auto page = bucket::ParseListPage(text)) {
    for (const std::string& name : ObsoleteFiles(page->keys, {"a", "", {1}}, 9))
      CHECK(name.find_first_of("/?") == name.npos);
  }
  FuzzManifest(text);
  const bucket::Credentials credentials = bucket::ParseCredentials(text, "default");
  CHECK(!credentials.is_usable() || credentials.session_token.find('\r') == std::string::npos);
  for (const auto& keys : {bucket::ParseRoleJson(text), bucket::ParseRoleXml(text)})
    CHECK(!keys || (keys->credentials.is_usable() && bucket::RenewalTime(1, keys->expires_at) > 1));
  const auto location = bucket::ParseLocation({.url = text});
  CHECK(!location.ok() || location->path.empty() || location->path.ends_with('/'));
  ObjectIndex index;
  CHECK(!ParseIndex(text, index) || std::ranges::is_sorted(index, {}, &ChunkPlace::last));
  for (const size_t plain_bytes : {size, size_t{100}}) {
    ObjectChunk chunk = {text, {}};
    if (!ParseChunk(plain_bytes, chunk)) continue;
    store::StoredMessage message;
    CHECK(!chunk.Find(0, message));
    for (const uint32_t offset : chunk.offsets)
      CHECK(chunk.Find(store::ReadRecord(std::string_view(chunk.records).substr(offset)).sequence,
                       message));
  }
}

}  // namespace

}  // namespace martlet::jetstream

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  martlet::jetstream::Run(data, size);
  return 0;
}
