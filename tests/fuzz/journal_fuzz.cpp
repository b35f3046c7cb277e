// A damaged journal.
//
// Input: the number of changes to a journal that was good; for each its file, its place (two bytes)
// and a byte. The rest stands behind the first file.
//
// Held to be true: the replay ends, touches no other file, and writes only where changes were made;
// wrong bytes are reported.
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/check.h"
#include "input.h"
#include "simulated_disk.h"
#include "store/journal.h"

namespace martlet::store {
namespace {

void Run(fuzz::Input input) {
  constexpr size_t kFileBytes = 4 * kPageBytes;
  constexpr size_t kChanges = 6;
  const std::string change(3000, 'x');
  SimulatedDisk disk(1);
  Journal journal(disk, 1, kFileBytes);
  for (size_t i = 0; i < kChanges; ++i) {
    journal.Add("d/file", i * change.size(), change, true);
    CHECK(journal.Commit());
  }
  const std::vector<std::string> files = disk.Files();
  for (uint8_t changes = input.Byte() % 16; changes > 0; --changes) {
    const auto file = disk.Open(files[input.Byte() % files.size()], Disk::Mode::kExisting);
    const size_t low = input.Byte();
    const size_t at = (low | size_t{input.Byte()} << 8) % kFileBytes;
    const char byte = static_cast<char>(input.Byte());
    CHECK(file->Write(at, std::string_view(&byte, 1)));
  }
  CHECK(disk.Open(files.front(), Disk::Mode::kExisting)->Write(kFileBytes, input.Rest()));

  const auto target = disk.Open("d/file", Disk::Mode::kNew);
  const std::optional<ReplayReport> report = Journal::Recover(disk);
  CHECK(report.has_value());
  CHECK(disk.Files().size() == 1);
  std::string text;
  CHECK(target->Read(0, SIZE_MAX, text));
  CHECK(text.size() <= kChanges * change.size());
  CHECK(report->damaged_batches > 0 ||
        text.find_first_not_of(std::string_view("x\0", 2)) == text.npos);
}

}  // namespace
}  // namespace martlet::store

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  martlet::store::Run(martlet::fuzz::Input(data, size));
  return 0;
}
