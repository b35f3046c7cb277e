// A block of a memory stream, as the binary before an upgrade has left it.
//
// Input: the number of offsets (1), each offset (2), and the records.
// Held to be true: a block is refused whole, or each of its messages can be read and removed.
#include <cstdint>
#include <string_view>
#include <vector>

#include "base/check.h"
#include "store/log_transfer.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace martlet::store;
  if (size == 0 || size <= 1 + 2 * size_t{data[0]}) return 0;
  std::vector<uint32_t> offsets(data[0]);
  for (size_t i = 0; i < offsets.size(); ++i)
    offsets[i] = data[1 + 2 * i] | uint32_t{data[2 + 2 * i]} << 8U;
  const std::string_view input(reinterpret_cast<const char*>(data), size);

  MemoryFile file;
  MessageLog log;
  LogTransfer transfer(log);
  transfer.BeginLoad();
  const bool is_taken =
      transfer.AddBlock(file.AddBlock(input.substr(1 + 2 * offsets.size())), offsets);
  transfer.EndLoad();
  CHECK(log.state().messages == (is_taken ? offsets.size() : 0));
  while (log.state().messages > 0) {
    StoredMessage message;
    CHECK(log.Read(log.state().first_sequence, message));
    CHECK(log.subjects().Find(message.subject) == log.SubjectOf(message.sequence));
    CHECK(log.Remove(message.sequence));
  }
  CHECK(log.subjects().size() == 0);
  return 0;
}
