// What other clusters send about the directory and about moves.
//
// Held to be true: no input crashes a reader or the directory; the reply to a message is valid; no
// message changes the entries of its receiver; a copy of the directory is the same directory.
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "base/check.h"
#include "jetstream/move/move_messages.h"
#include "jetstream/shared/wire.h"
#include "jetstream/supercluster/exchange.h"

namespace martlet::jetstream {
namespace {

void CheckSync(const SyncMessage& message) {
  const DirectoryEntry own = {
      .cluster = "a", .key = {"A", "S"}, .version = 1, .exists = true, .subjects = {"s.>"}};
  StreamDirectory directory;
  directory.Apply({.clusters = {{"a", 1, 1, false, {"a", "b"}}}, .entries = {own}});
  DirectoryExchange exchange(directory, "a", 0);
  const uint64_t query = exchange.Ask(own.key, own.subjects);
  for (uint64_t now = 0; now <= 1000; now += 1000) {
    directory.Apply(exchange.Receive({message, message}, now));
    if (const auto reply = exchange.Next(message.sender.name, now))
      CHECK(ReadSyncMessage(ToWire(*reply)).has_value());
  }
  (void)IsQuorum(directory, "a", exchange.Votes(query));
  (void)CurrentConflicts(exchange.Votes(query));
  CHECK(directory.Of("a").entries.size() == 1 && *directory.Find("a", own.key) == own);
  StreamDirectory copy;
  copy.Apply(directory.Whole());
  CHECK(copy.Of(message.sender.name).digest == directory.Of(message.sender.name).digest);
}

}  // namespace
}  // namespace martlet::jetstream

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  namespace js = martlet::jetstream;
  const std::string_view bytes(reinterpret_cast<const char*>(data), size);
  if (const auto message = js::ReadSyncMessage(bytes)) js::CheckSync(*message);
  (void)js::ReadCallMessage(bytes);
  (void)js::ReadUsageMessage(bytes);
  (void)js::ReadMovePull(bytes);
  (void)js::ReadMovePage(bytes);
  (void)js::ReadMoveReport(bytes);
  return 0;
}
