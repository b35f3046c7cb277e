#include "store/frame.h"

#include <algorithm>
#include <array>
#include <cstring>
#include <sys/uio.h>
#include <utility>

#include "base/varint.h"
#include "s2/crc32c.h"
#include "s2/reader.h"

namespace martlet::store {
namespace {

// A frame is a record: RecordHead, a byte of these flags, the content, CR LF.
constexpr uint8_t kFrameSealed = 1;
constexpr uint8_t kFrameCompressed = 2;
constexpr uint8_t kFramePacked = 4;  // made by FramePacker, even if compression saved nothing
constexpr uint8_t kFrameStubs = 8;   // it has the sizes of the bodies, but not their bytes
constexpr size_t kContentOffset = sizeof(RecordHead) + 1;

uint8_t FlagsOf(std::string_view frame) { return static_cast<uint8_t>(frame[sizeof(RecordHead)]); }

// What the tag covers beside the content: the log's seed, and all from the sequence to the flags.
class FrameContext {
 public:
  FrameContext(uint32_t seed, std::string_view frame) {
    std::memcpy(bytes_.data(), &seed, sizeof seed);
    frame.copy(bytes_.data() + sizeof seed, kContentOffset - kBegin, kBegin);
  }
  std::string_view text() const { return {bytes_.data(), bytes_.size()}; }

 private:
  static constexpr size_t kBegin = offsetof(RecordHead, sequence);
  std::array<char, sizeof(uint32_t) + kContentOffset - kBegin> bytes_{};
};

// Differences and no checksum, because the head of a record hardly compresses. Times wrap around.
void PutMessage(const StoredMessage& message, const StoredMessage& previous, std::string& out) {
  base::AppendUvarint(message.sequence - previous.sequence, out);
  base::AppendUvarint(
      static_cast<uint64_t>(message.time_ns) - static_cast<uint64_t>(previous.time_ns), out);
  const std::array texts = {message.subject, message.headers, message.body};
  for (const size_t bytes : {message.subject.size(), message.headers.size(), message.body_bytes()})
    base::AppendUvarint(bytes, out);
  for (const std::string_view text : texts) out.append(text);
  out.append("\r\n");
}

void BeginFrame(const StoredMessage& first, uint8_t flags, std::string& out) {
  const RecordHead head = {.sequence = first.sequence,
                           .time_ns = first.time_ns,
                           .header_bytes = static_cast<uint32_t>(Mark::kFrame)};
  out.append(reinterpret_cast<const char*>(&head), sizeof head);
  out.push_back(static_cast<char>(flags));
}

// The checksum covers the encrypted bytes, so that damage is told from a wrong key.
void EndFrame(size_t at, uint32_t seed, Cipher* cipher, std::string& out) {
  if (cipher != nullptr) {
    const FrameContext context(seed, std::string_view(out).substr(at));
    cipher->Seal(context.text(), out, at + kContentOffset);
  }
  out.append("\r\n");
  const auto bytes = static_cast<uint32_t>(out.size() - at);
  std::memcpy(out.data() + at + offsetof(RecordHead, bytes), &bytes, sizeof bytes);
  const uint32_t checksum =
      s2::ExtendCrc32c(seed, std::string_view(out).substr(at + sizeof checksum));
  std::memcpy(out.data() + at, &checksum, sizeof checksum);
}

}  // namespace

void AppendSealed(const StoredMessage& message, uint32_t seed, Cipher& cipher, std::string& out) {
  const size_t at = out.size();
  BeginFrame(message, kFrameSealed, out);
  PutMessage(message, message, out);
  EndFrame(at, seed, &cipher, out);
}

void FramePacker::Add(const StoredMessage& message, std::string& out) {
  constexpr size_t kNumbersBytesMax = 40;
  const size_t bytes =
      kNumbersBytesMax + message.subject.size() + message.headers.size() + message.body.size();
  if (content_.size() + bytes > kFrameBytes) Flush(out);
  const StoredMessage place = {
      .sequence = message.sequence, .time_ns = message.time_ns, .stub_bytes = message.stub_bytes};
  if (content_.empty()) first_ = last_ = place;
  PutMessage(message, last_, content_);
  last_ = place;
}

void FramePacker::Flush(std::string& out) {
  if (content_.empty()) return;
  const size_t at = out.size();
  const uint8_t flags = kFramePacked | (cipher_ == nullptr ? 0 : kFrameSealed) |
                        (first_.stub_bytes ? kFrameStubs : 0);
  BeginFrame(first_, flags | kFrameCompressed, out);
  const iovec piece = {content_.data(), content_.size()};
  writer_.Flush(s2::Level::kFast, {&piece, 1}, [&](std::string_view bytes) { out.append(bytes); });
  if (out.size() - at - kContentOffset >= content_.size()) {
    out.resize(at);
    BeginFrame(first_, flags, out);
    out.append(content_);
  }
  EndFrame(at, seed_, cipher_, out);
  content_.clear();
}

void FramePacker::FinishBlock(size_t messages, std::string& out) {
  Flush(out);
  // Each version of the file begins differently, so that no summary is taken for another's.
  std::string mark;
  AppendMark(Mark::kPacked, messages, static_cast<int64_t>(out.size()), seed_, mark);
  out.replace(0, mark.size(), mark);
}

bool Frame::IsSealed(std::string_view record) { return (FlagsOf(record) & kFrameSealed) != 0; }
bool Frame::IsPacked(std::string_view record) { return (FlagsOf(record) & kFramePacked) != 0; }

Frame::Result Frame::Read(std::string_view record, uint32_t seed, Cipher* cipher) {
  messages_.clear();
  if (record.size() < kContentOffset + 2) return Result::kMalformed;
  std::string_view content = record.substr(kContentOffset, record.size() - kContentOffset - 2);
  const bool compressed = (FlagsOf(record) & kFrameCompressed) != 0;
  if (IsSealed(record)) {
    std::string& opened = compressed ? opened_ : content_;
    if (cipher == nullptr || !cipher->Open(FrameContext(seed, record).text(), content, opened)) {
      return Result::kLocked;
    }
    content = opened;
  } else if (!compressed) {
    content_.assign(content);
  }
  if ((!compressed || Decompress(content)) &&
      Parse(ReadRecord(record), (FlagsOf(record) & kFrameStubs) != 0))
    return Result::kRead;
  messages_.clear();
  return Result::kMalformed;
}

bool Frame::Decompress(std::string_view compressed) {
  constexpr size_t kRatioMax = 32;  // Snappy takes 3 bytes for a copy of at most 64
  const size_t bytes_max = kRatioMax * compressed.size();
  const auto append = [&](std::string_view decoded) { content_.append(decoded); };
  s2::Reader reader;
  content_.clear();
  while (!compressed.empty()) {
    if (!reader.ReadSome(compressed, append).ok() || content_.size() > bytes_max) return false;
  }
  return reader.at_chunk_end();
}

// `message` has the sequence and the time of the frame's head.
bool Frame::Parse(StoredMessage message, bool has_stubs) {
  for (std::string_view rest = content_; !rest.empty(); rest.remove_prefix(2)) {
    uint64_t sequence = 0;
    uint64_t time = 0;
    std::array<uint64_t, 3> sizes{};
    if (!base::TakeUvarint(rest, sequence) || !base::TakeUvarint(rest, time)) return false;
    for (uint64_t& size : sizes) {
      if (!base::TakeUvarint(rest, size)) return false;
    }
    if ((sequence == 0) != messages_.empty() || sequence > UINT64_MAX - message.sequence) {
      return false;
    }
    message.sequence += sequence;
    message.time_ns = static_cast<int64_t>(static_cast<uint64_t>(message.time_ns) + time);
    if (sizes.back() > INT32_MAX) return false;
    if (has_stubs) message.stub_bytes = static_cast<uint32_t>(std::exchange(sizes.back(), 0));
    const std::array texts = {&message.subject, &message.headers, &message.body};
    for (size_t i = 0; i < texts.size(); ++i) {
      if (sizes[i] > rest.size()) return false;
      *texts[i] = rest.substr(0, sizes[i]);
      rest.remove_prefix(sizes[i]);
    }
    if (message.subject.empty() || !rest.starts_with("\r\n")) return false;
    messages_.push_back(message);
  }
  return !messages_.empty();
}

const StoredMessage* Frame::Find(uint64_t sequence) const {
  const auto found = std::lower_bound(
      messages_.begin(), messages_.end(), sequence,
      [](const StoredMessage& message, uint64_t wanted) { return message.sequence < wanted; });
  return found != messages_.end() && found->sequence == sequence ? &*found : nullptr;
}

}  // namespace martlet::store
