// A chunk of recent message ids, as an upgrade passes it on.
//
// Held to be true: each id of a chunk that is accepted can be found, and forgotten.
#include <cstddef>
#include <cstdint>
#include <string>

#include "base/check.h"
#include "input.h"
#include "jetstream/stream/recent_ids.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using martlet::jetstream::RecentIds;
  const std::string chunk(martlet::fuzz::Input(data, size).Rest());
  if (!RecentIds::IsChunk(chunk)) return 0;
  RecentIds ids;
  ids.AddChunks({chunk, chunk});
  ids.Add("later", 1, 1);
  ids.IndexAll();
  ids.ForEach([&](const RecentIds::Id& id) { CHECK(ids.Find(id.text).has_value()); });
  ids.ForgetUpTo(INT64_MAX);
  CHECK(ids.empty());
  return 0;
}
