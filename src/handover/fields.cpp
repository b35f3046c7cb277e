#include "handover/fields.h"

#include <climits>

#include "base/varint.h"

namespace martlet::handover {
namespace {

// The first byte of a field. With it, a reader that is out of step fails early.
constexpr char kNumber = 'n';      // a varint follows
constexpr char kSigned = 'i';      // the same, in zigzag encoding
constexpr char kDescriptor = 'd';  // the same, plus one
constexpr char kText = 't';        // a varint with the length, then the bytes
constexpr char kGroup = 'g';       // the length in kLengthBytes, little-endian, then the fields
constexpr size_t kLengthBytes = 5;

}  // namespace

Writer::Group::Group(Writer& writer)
    : writer_(writer), start_(writer.bytes_.size() + 1 + kLengthBytes) {
  writer_.bytes_ += kGroup;
  writer_.bytes_.append(kLengthBytes, '\0');
}

Writer::Group::~Group() {
  const uint64_t length = writer_.bytes_.size() - start_;
  for (size_t i = 0; i < kLengthBytes; ++i) {
    writer_.bytes_[start_ - kLengthBytes + i] = static_cast<char>(length >> (8 * i));
  }
}

void Writer::Number(uint64_t value) {
  bytes_ += kNumber;
  base::AppendUvarint(value, bytes_);
}

void Writer::Signed(int64_t value) {
  bytes_ += kSigned;
  const uint64_t doubled = static_cast<uint64_t>(value) << 1U;
  base::AppendUvarint(value < 0 ? ~doubled : doubled, bytes_);
}

void Writer::Text(std::string_view text) {
  bytes_ += kText;
  base::AppendUvarint(text.size(), bytes_);
  bytes_ += text;
}

void Writer::Texts(const std::vector<std::string>& texts) {
  const Group group(*this);
  for (const std::string& text : texts) Text(text);
}

void Writer::Descriptor(int fd) {
  bytes_ += kDescriptor;
  base::AppendUvarint(fd < 0 ? 0 : static_cast<uint64_t>(fd) + 1, bytes_);
  if (fd >= 0) descriptors_.push_back(fd);
}

[[gnu::cold, gnu::noinline]] void Reader::Fail(std::string_view reason) {
  if (!ok()) return;
  failure_->reason = "invalid hand-over record: " + std::string(reason);
  if (failure_->handler != nullptr) failure_->handler(failure_->reason);
}

bool Reader::CountLosses(const Failure& item) const {
  const bool is_read = item.reason.empty();
  if (is_read && item.items_lost == 0) return true;
  if (failure_->items_lost == 0) failure_->first_loss = is_read ? item.first_loss : item.reason;
  failure_->items_lost += is_read ? item.items_lost : 1;
  return is_read;
}

std::string Failure::DescribeLosses() const {
  if (!reason.empty() || items_lost == 0) return reason;
  return "left out " + std::to_string(items_lost) + " of its items: " + first_loss;
}

inline bool Reader::Begin(char type) {
  if (!more()) return false;
  if (rest_.front() != type) Fail("a field has the wrong type");
  rest_.remove_prefix(1);
  return ok();
}

inline uint64_t Reader::Varint() {
  uint64_t value = rest_.empty() ? UINT64_MAX : static_cast<uint8_t>(rest_.front());
  if (value < 0x80) [[likely]] {
    rest_.remove_prefix(1);
    return value;
  }
  if (base::TakeUvarint(rest_, value)) return value;
  Fail("a number is incomplete");
  return 0;
}

inline std::string_view Reader::Take(uint64_t bytes) {
  if (bytes > rest_.size()) Fail("a field is incomplete");
  if (!ok()) return {};
  const std::string_view taken = rest_.substr(0, bytes);
  rest_.remove_prefix(bytes);
  return taken;
}

uint64_t Reader::Number(uint64_t most) {
  const uint64_t value = Begin(kNumber) ? Varint() : 0;
  if (value <= most) return value;
  Fail("a number is too large");
  return 0;
}

int64_t Reader::Signed() {
  const uint64_t value = Begin(kSigned) ? Varint() : 0;
  return static_cast<int64_t>((value & 1U) != 0 ? ~(value >> 1U) : value >> 1U);
}

std::string_view Reader::Text() { return Begin(kText) ? Take(Varint()) : std::string_view(); }

std::vector<std::string> Reader::Texts() {
  std::vector<std::string> texts;
  for (Reader group = Group(); group.more();) texts.emplace_back(group.Text());
  return texts;
}

int Reader::Descriptor() {
  const uint64_t value = Begin(kDescriptor) ? Varint() : 0;
  if (value <= INT_MAX) return static_cast<int>(value) - 1;
  Fail("a descriptor is too large");
  return -1;
}

Reader Reader::Group() {
  if (!Begin(kGroup)) return {{}, *failure_};
  const std::string_view digits = Take(kLengthBytes);
  uint64_t length = 0;
  for (size_t i = 0; i < digits.size(); ++i) {
    length |= uint64_t{static_cast<uint8_t>(digits[i])} << (8 * i);
  }
  return {Take(length), *failure_};
}

}  // namespace martlet::handover
