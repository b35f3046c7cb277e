#include "mqtt/packet_reader.h"

#include <algorithm>
#include <cstring>

namespace martlet::mqtt {
namespace {

using Result = PacketReader::Result;

// kPacket means that the fixed header is complete.
Result Measure(std::string_view bytes, size_t bytes_max, size_t& header, size_t& total) {
  constexpr size_t kHeaderBytesMax = 5;
  size_t length = 0;
  for (header = 1; header < kHeaderBytesMax;) {
    if (header >= bytes.size()) return Result::kNeedMore;
    const auto byte = static_cast<uint8_t>(bytes[header]);
    length |= size_t{byte & 0x7FU} << (7 * (header++ - 1));
    if (byte >= 0x80) continue;
    total = header + length;
    return total > bytes_max ? Result::kTooLarge : Result::kPacket;
  }
  return Result::kMalformed;
}

}  // namespace

Result PacketReader::Next(size_t bytes_max, Packet& packet) {
  if (is_returned_) DropReturned();
  size_t header = 0;
  size_t total = 0;
  if (!held_.empty() || Measure(rest_, bytes_max, header, total) != Result::kPacket ||
      total > rest_.size()) {
    return Assemble(bytes_max, packet);
  }
  packet = {{rest_.data(), total}, {rest_.data() + header, total - header}};
  rest_.remove_prefix(total);
  return Result::kPacket;
}

Result PacketReader::Assemble(size_t bytes_max, Packet& packet) {
  size_t header = 0;
  size_t total = 0;
  for (;;) {
    const Result result = Measure(held_, bytes_max, header, total);
    if (result != Result::kPacket && result != Result::kNeedMore) return result;
    if (result == Result::kPacket && held_.size() == total) break;
    if (rest_.empty()) return Result::kNeedMore;
    const size_t wanted = result == Result::kPacket ? total - held_.size() : 1;
    held_ += rest_.substr(0, wanted);
    rest_.remove_prefix(std::min(wanted, rest_.size()));
  }
  is_returned_ = true;
  packet = {held_, std::string_view(held_).substr(header)};
  return Result::kPacket;
}

std::string_view PacketReader::TakeRun(const Packet& like, size_t prefix, size_t most) {
  const size_t size = like.bytes.size();
  size_t bytes = 0;
  for (; most > 0 && bytes + size <= rest_.size(); --most, bytes += size) {
    if (std::memcmp(rest_.data() + bytes, like.bytes.data(), prefix) != 0) break;
  }
  const std::string_view run = rest_.substr(0, bytes);
  rest_.remove_prefix(bytes);
  return run;
}

int PacketReader::Peek() const {
  const std::string_view next = unfinished().empty() ? rest_ : unfinished();
  return next.empty() ? -1 : static_cast<uint8_t>(next.front());
}

void PacketReader::Save() {
  if (is_returned_) DropReturned();
  rest_ = {};
}

// An idle connection keeps no buffer.
void PacketReader::DropReturned() {
  std::string().swap(held_);
  is_returned_ = false;
}

}  // namespace martlet::mqtt
