// A damaged file of a stream.
//
// Input: a byte for each change, then its place (two bytes): what is done to a file that was good.
// The rest of the input, if there is any, stands behind it, and in the inventory.
//
// Held to be true, whatever it has: it is read to its end; each message that is found is one that
// was written; the log goes on behind the last of them.
#include <algorithm>
#include <cstdint>
#include <memory>
#include <string>

#include "base/check.h"
#include "input.h"
#include "simulated_disk.h"
#include "store/message_log.h"

namespace martlet::store {
namespace {

constexpr uint32_t kSeed = 5;
constexpr uint64_t kMessages = 40;

std::string BodyOf(uint64_t sequence) {
  return std::to_string(sequence) + std::string(sequence % 20, 'x');
}

std::unique_ptr<MessageLog> Open(SimulatedDisk& disk) {
  auto log =
      std::make_unique<MessageLog>(std::make_unique<BlockFiles>(disk, "d", kSeed), uint64_t{1});
  log->Load();
  return log;
}

void Run(fuzz::Input input) {
  SimulatedDisk disk(1);
  {
    const std::unique_ptr<MessageLog> log = Open(disk);
    for (uint64_t i = 1; i <= kMessages; ++i) log->Append("s", "", BodyOf(i), 1);
    log->Remove(3);
    CHECK(log->Commit(true));
  }
  const std::unique_ptr<File> file = disk.Open(disk.Files().front(), Disk::Mode::kExisting);
  std::string text;
  CHECK(file->Read(0, SIZE_MAX, text));
  for (uint8_t changes = input.Byte() % 16; changes > 0; --changes) {
    const size_t at = (input.Byte() | size_t{input.Byte()} << 8) % text.size();
    const char byte = static_cast<char>(input.Byte());
    CHECK(file->Write(at, std::string_view(&byte, 1)));
  }
  const std::string rest(input.Rest());
  CHECK(file->Write(text.size(), rest));
  CHECK(disk.Open("d/" + std::string(BlockInventory::kName), Disk::Mode::kNew)->Write(0, rest));
  const std::unique_ptr<MessageLog> log = Open(disk);
  const SubjectFilter all;
  StoredMessage message;
  uint64_t last = 0;
  for (uint64_t at = log->Next(all, 1); at != 0; at = log->Next(all, at + 1)) {
    CHECK(at <= kMessages);
    CHECK(log->Read(at, message) && message.body == BodyOf(at));
    last = at;
  }
  CHECK(log->Append("s", "", "new", 1) > last);
  CHECK(log->Commit(true));
}

}  // namespace
}  // namespace martlet::store

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  martlet::store::Run(martlet::fuzz::Input(data, size));
  return 0;
}
