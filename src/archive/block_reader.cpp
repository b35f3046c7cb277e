#include "archive/block_reader.h"

#include <algorithm>
#include <cstring>

#include "archive/varint.h"
#include "s2/block.h"
#include "s2/framing.h"

namespace martlet::archive {
namespace {

constexpr size_t kHeadBytes = 22;
constexpr size_t kChecksumBytes = 8;
constexpr size_t kRecordBytesMin = kHeadBytes + kChecksumBytes;
constexpr uint32_t kRecordBytesMax = uint32_t{32} << 20U;
constexpr uint32_t kHasHeaders = uint32_t{1} << 31U;
constexpr uint64_t kErased = uint64_t{1} << 63U;
constexpr uint64_t kRemoved = uint64_t{1} << 62U;
constexpr std::string_view kCompressed = "cmp";

template <class T>
T Load(std::string_view from, size_t at) {
  T value;
  std::memcpy(&value, from.data() + at, sizeof value);
  return value;
}

struct Head {
  uint32_t bytes;
  bool has_headers;
  uint64_t sequence;
  int64_t time_ns;
  uint16_t subject_bytes;
};

Head ReadHead(std::string_view from) {
  const auto bytes = Load<uint32_t>(from, 0);
  return {bytes & ~kHasHeaders, (bytes & kHasHeaders) != 0, Load<uint64_t>(from, 4),
          Load<int64_t>(from, 12), Load<uint16_t>(from, 20)};
}

// No checksum covers the length, so it is only believed if it fits.
size_t HeaderBytes(std::string_view text, size_t told) {
  constexpr std::string_view kEnd = "\r\n\r\n";
  if (text.substr(0, told).ends_with(kEnd) || !text.starts_with("NATS/1.0")) return told;
  const size_t end = text.find(kEnd);
  return end == text.npos ? told : end + kEnd.size();
}

BlockRecord ReadRecord(std::string_view record) {
  const Head head = ReadHead(record);
  BlockRecord read = {.sequence = head.sequence & ~(kErased | kRemoved), .time_ns = head.time_ns};
  if ((head.sequence & kRemoved) != 0) {
    read.kind = BlockRecord::Kind::kRemoved;
    return read;
  }
  if ((head.sequence & kErased) != 0 || head.sequence == 0) {
    read.kind = BlockRecord::Kind::kErased;
    return read;
  }
  record.remove_suffix(kChecksumBytes);
  record.remove_prefix(kHeadBytes);
  read.subject = record.substr(0, head.subject_bytes);
  record.remove_prefix(head.subject_bytes);
  if (head.has_headers) {
    const auto header_bytes = Load<uint32_t>(record, 0);
    record.remove_prefix(sizeof header_bytes);
    read.headers = record.substr(0, HeaderBytes(record, header_bytes));
    record.remove_prefix(read.headers.size());
  }
  read.body = record;
  return read;
}

// Appends what a chunk of S2 decodes to. Its checksum is not asked: the records have their own, and
// most of them are right. False: it cannot be decoded.
bool AppendChunk(std::string_view chunk, std::string& plain) {
  const auto type = static_cast<uint8_t>(chunk.front());
  if (type >= s2::kFirstSkippable) return true;
  constexpr size_t kBehindHead = s2::kChunkHeaderBytes + s2::kChecksumBytes;
  const std::string_view body = chunk.substr(std::min(chunk.size(), kBehindHead));
  if (type == s2::kUncompressed) {
    plain.append(body);
    return true;
  }
  const absl::StatusOr<size_t> bytes = s2::DecodedBytes(body);
  if (type != s2::kCompressed || !bytes.ok()) return false;
  const size_t before = plain.size();
  plain.resize(before + *bytes);
  const bool decoded = s2::DecodeBlock(body, {plain.data() + before, *bytes}).ok();
  if (!decoded) plain.resize(before);
  return decoded;
}

}  // namespace

BlockReader::BlockReader(std::string_view stream, uint64_t number)
    : key_(KeyFromName(std::string(stream) + "-" + std::to_string(number))) {}

// The size of a whole record that the text begins with; 0: there is none.
size_t BlockReader::Check(std::string_view from) const {
  if (from.size() < kRecordBytesMin) return 0;
  const Head head = ReadHead(from);
  const size_t lengths = head.has_headers ? sizeof(uint32_t) : 0;
  if (head.bytes > from.size() || head.bytes > kRecordBytesMax ||
      head.bytes < kRecordBytesMin + head.subject_bytes + lengths) {
    return 0;
  }
  std::string_view rest = from.substr(kHeadBytes, head.bytes - kRecordBytesMin);
  HighwayHash hash(key_);
  hash.Add(from.substr(4, 16));
  hash.Add(rest.substr(0, head.subject_bytes));
  rest.remove_prefix(head.subject_bytes + lengths);
  hash.Add(rest);
  return hash.Finish() == Load<uint64_t>(from, head.bytes - kChecksumBytes) ? head.bytes : 0;
}

// Keeps a search from looking at each place for long.
bool BlockReader::MayBegin(std::string_view from) const {
  constexpr int64_t kYearNs = int64_t{365} * 86400 * 1'000'000'000;
  constexpr uint64_t kSequenceMax = uint64_t{1} << 48U;
  if (from.size() < kRecordBytesMin) return false;
  const Head head = ReadHead(from);
  return head.bytes <= from.size() && (head.sequence & ~(kErased | kRemoved)) < kSequenceMax &&
         (head.time_ns == 0 || head.time_ns / kYearNs > 40);
}

// Where the next record begins.
size_t BlockReader::Search(std::string_view text, size_t from) {
  // If only the content of a record is damaged, its length leads to the next one.
  if (text.size() - from >= kHeadBytes) {
    const size_t behind = from + ReadHead(text.substr(from)).bytes;
    if (behind > from && behind < text.size() && Check(text.substr(behind)) > 0) return behind;
  }
  for (size_t at = from + 1; at < text.size(); ++at) {
    const std::string_view rest = text.substr(at);
    if (!MayBegin(rest)) continue;
    const size_t bytes = ReadHead(rest).bytes;
    if (bytes > search_bytes_left_) break;
    search_bytes_left_ -= bytes;
    if (Check(rest) > 0) return at;
  }
  return text.size();
}

std::vector<Damage> BlockReader::Read(std::string_view plain, Each each) {
  search_bytes_left_ = 8 * plain.size();
  std::vector<Damage> damage;
  uint64_t last = 0;
  for (size_t at = 0; at < plain.size();) {
    const size_t bytes = Check(plain.substr(at));
    if (bytes == 0) {
      const size_t next = Search(plain, at);
      damage.push_back({at, next - at, last});
      at = next;
      continue;
    }
    const BlockRecord record = ReadRecord(plain.substr(at, bytes));
    if (record.kind != BlockRecord::Kind::kRemoved) last = std::max(last, record.sequence);
    each(record);
    at += bytes;
  }
  return damage;
}

// Compression
// ------------------------------------------------------------------------------------

// The length of a first record can look like the mark of compression.
bool BlockReader::IsCompressed(std::string_view block) const {
  return block.starts_with(kCompressed) && Check(block) == 0;
}

std::string Decompress(std::string_view block, size_t& lost) {
  std::string plain;
  std::string_view rest = block.substr(std::min(block.size(), kCompressed.size() + 1));
  uint64_t plain_bytes = 0;  // it is not trusted
  if (!TakeUvarint(rest, plain_bytes) || rest.size() < kChecksumBytes) {
    ++lost;
    return plain;
  }
  const std::string_view checksum = rest.substr(rest.size() - kChecksumBytes);
  rest.remove_suffix(kChecksumBytes);
  // Each chunk for itself, so that one that is damaged costs no other.
  while (rest.size() > s2::kChunkHeaderBytes && plain.size() <= kBlockBytesMax) {
    const size_t body_bytes = Load<uint32_t>(rest, 0) >> 8U;
    if (!AppendChunk(rest.substr(0, s2::kChunkHeaderBytes + body_bytes), plain)) ++lost;
    rest.remove_prefix(std::min(rest.size(), s2::kChunkHeaderBytes + body_bytes));
  }
  return plain.append(checksum);
}

}  // namespace martlet::archive
