// The wrapped key of a store, a checkpoint and a block, as a conversion and a start find them.
//
// Input: a byte that chooses one of the three, then its bytes. Those of the key are the text of its
// checkpoint; the others are a whole file.
//
// Held to be true: no input opens the store; a file has the same content after its conversion.
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/check.h"
#include "encodings.h"
#include "input.h"
#include "simulated_disk.h"
#include "store/block_conversion.h"
#include "store/checkpoint.h"
#include "store/store_key.h"

namespace martlet::store {
namespace {

void CheckKey(SimulatedDisk& disk, std::string text) {
  // Few rounds, or a try would take seconds.
  if (text.size() >= 4 && text[3] == '\0') text.replace(1, 2, 2, '\0');
  CHECK(Checkpoint(disk, kKeyCheckpoint).SaveTwice(text));
  CHECK(!UnlockStore(disk, {.key = "key", .previous_key = "old"}, false).ok());
}

std::vector<std::string> ReadCheckpoint(SimulatedDisk& disk) {
  std::string text;
  std::vector<std::string> all;
  if (Checkpoint(disk, "d/c").Load(text, &all)) all.push_back(text);
  return all;
}

void CheckCheckpoint(SimulatedDisk& disk, std::string_view bytes) {
  CHECK(disk.Open("d/c.a", Disk::Mode::kNew)->Write(0, bytes));
  kEncryptedLog.Unlock(disk);
  const std::vector<std::string> before = ReadCheckpoint(disk);
  CHECK(Checkpoint(disk, "d/c").Encrypt());
  CHECK(ReadCheckpoint(disk) == before);
}

std::vector<std::string> ReadLog(SimulatedDisk& disk) {
  const std::unique_ptr<MessageLog> log = kEncryptedLog.Open(disk, BlockFiles::kBlockBytes);
  const SubjectFilter every;
  std::vector<std::string> all;
  StoredMessage message;
  for (uint64_t at = log->Next(every, 1); at != 0; at = log->Next(every, at + 1)) {
    CHECK(log->Read(at, message));
    all.push_back(std::to_string(at).append(message.subject).append(message.payload()));
  }
  return all;
}

void CheckBlock(SimulatedDisk& disk, std::string_view bytes) {
  CHECK(disk.Open("d/00000000000000000001.log", Disk::Mode::kNew)->Write(0, bytes));
  const std::vector<std::string> before = ReadLog(disk);
  CHECK(EncryptBlocks(std::make_unique<BlockFiles>(disk, "d", 7)));
  CHECK(ReadLog(disk) == before);
}

void Run(fuzz::Input input) {
  SimulatedDisk disk(1);
  switch (input.Byte() % 3) {
    case 0:
      return CheckKey(disk, std::string(input.Rest()));
    case 1:
      return CheckCheckpoint(disk, input.Rest());
    default:
      return CheckBlock(disk, input.Rest());
  }
}

}  // namespace
}  // namespace martlet::store

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  martlet::store::Run(martlet::fuzz::Input(data, size));
  return 0;
}
