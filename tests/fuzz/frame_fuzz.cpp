// A frame of a compressed or encrypted block, behind its checksum.
//
// Input: a byte whose lowest bit says whether there is a key, then the frame's flags and content.
//
// Held to be true: the messages that are found rise and have subjects; packed again, with or
// without the key, they read the same.
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "base/check.h"
#include "input.h"
#include "store/cipher.h"
#include "store/frame.h"
#include "store/record.h"

namespace martlet::store {
namespace {

constexpr uint32_t kSeed = 5;

void CheckRoundTrip(const Frame& frame, Cipher* cipher) {
  FramePacker packer(kSeed, cipher);
  std::string packed;
  for (const StoredMessage& message : frame.messages()) packer.Add(message, packed);
  packer.Flush(packed);
  Frame again;
  size_t found = 0;
  for (const std::string_view record : FindRecords(packed, kSeed)) {
    CHECK(again.Read(record, kSeed, cipher) == Frame::Result::kRead);
    for (const StoredMessage& message : again.messages()) {
      const StoredMessage* const before = frame.Find(message.sequence);
      CHECK(before == &frame.messages()[found++] && !message.subject.empty());
      CHECK(before->time_ns == message.time_ns && before->subject == message.subject);
      CHECK(before->headers == message.headers && before->body == message.body);
      CHECK(before->stub_bytes == message.stub_bytes);
    }
  }
  CHECK(found == frame.messages().size());
}

void Run(fuzz::Input input) {
  const std::unique_ptr<Cipher> cipher =
      (input.Byte() & 1U) != 0 ? Cipher::Create({}, Algorithm::kAes256Gcm) : nullptr;
  const std::string content = std::string(input.Rest()) + "\r\n";
  const RecordHead head = {.bytes = static_cast<uint32_t>(sizeof head + content.size()),
                           .sequence = 100,
                           .header_bytes = static_cast<uint32_t>(Mark::kFrame)};
  const std::string record =
      std::string(reinterpret_cast<const char*>(&head), sizeof head) + content;
  Frame frame;
  const bool read = frame.Read(record, kSeed, cipher.get()) == Frame::Result::kRead;
  CHECK(read != frame.messages().empty());
  CheckRoundTrip(frame, cipher.get());
}

}  // namespace
}  // namespace martlet::store

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  martlet::store::Run(martlet::fuzz::Input(data, size));
  return 0;
}
