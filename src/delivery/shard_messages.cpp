#include "delivery/shard_messages.h"

#include <algorithm>
#include <new>
#include <optional>

#include "base/check.h"
#include "delivery/interconnect.h"
#include "subject/match_result.h"

namespace martlet::delivery {
namespace {

// The fixed part of a message in a ring. It is followed by the sole filter if there is one, and by
// the texts in this order: subject, shown subject, reply, queue, header size, size, the leaf origin
// behind its length if there is one, and the payloads when they are inline.
struct Header {
  RecordKind kind;
  uint8_t publisher_shard;
  uint8_t header_size_bytes;
  uint8_t size_bytes;
  Origin origin;
  uint8_t flags;
  uint16_t crowds;  // of kCrowd copies each
  subject::AccountId account;
  subject::RouteKey route;
  uint32_t subject_bytes;
  uint32_t shown_bytes;
  uint32_t reply_bytes;
  uint32_t queue_bytes;
  uint32_t header_bytes;
  uint32_t count;
  uint32_t stride;
  uint32_t payload_bytes;
  uint64_t read_ns;
  uint64_t publisher;
  uint64_t as_of;
  subject::ShardSet tried;
  SharedPayload* shared;
};

constexpr uint8_t kIsPrivate = 1;
constexpr uint8_t kHasLeafOrigin = 2;
constexpr uint8_t kHasSole = 4;
constexpr uint8_t kIsInTransfer = 8;

constexpr uint32_t kCrowd = Interconnect::kCrowd;
uint16_t Crowds(uint32_t copies) {
  return static_cast<uint16_t>(std::min<uint32_t>(copies / kCrowd, UINT16_MAX));
}
size_t Burden(const SharedPayload* shared, uint16_t crowds) {
  return (shared == nullptr ? 0 : shared->bytes().size()) + size_t{crowds} * kCrowd * kBytesOfCopy;
}

char* PutBytes(char* to, std::string_view text) {
  if (!text.empty()) std::memcpy(to, text.data(), text.size());  // an empty view may be null
  return to + text.size();
}

// A run goes with all that stands between its payloads, picked messages one behind the other.
size_t PayloadsBytes(const Message& message) {
  return message.picks == nullptr ? message.span().size()
                                  : message.count * (message.payload.size() + 2);
}

std::string_view Take(const char*& from, size_t bytes) {
  const std::string_view text(from, bytes);
  from += bytes;
  return text;
}

}  // namespace

SharedPayload* SharedPayload::Copy(std::string_view bytes) {
  void* memory = ::operator new(sizeof(SharedPayload) + bytes.size());
  char* const copy = static_cast<char*>(memory) + sizeof(SharedPayload);
  std::memcpy(copy, bytes.data(), bytes.size());
  return new (memory) SharedPayload({copy, bytes.size()});
}

SharedPayload* SharedPayload::View(std::string_view bytes) {
  return new (::operator new(sizeof(SharedPayload))) SharedPayload(bytes);
}

base::KeptMemory* KeptHere(SharedPayload& payload, uint64_t& total) {
  struct Kept : base::KeptMemory {
    Kept(SharedPayload& p, uint64_t& t) : payload(p), total(t) {
      scarce = !p.is_copy();
      unused = [](base::KeptMemory& self) {
        auto* kept = static_cast<Kept*>(&self);
        kept->total -= kept->payload.Release();
        delete kept;
      };
    }
    SharedPayload& payload;
    uint64_t& total;
  };
  return new Kept(payload, total);
}

size_t SharedPayload::Release() {
  if (references_.fetch_sub(1, std::memory_order_acq_rel) != 1) return 0;
  const size_t bytes = is_copy() ? bytes_.size() : 0;
  this->~SharedPayload();
  ::operator delete(this);
  return bytes;
}

size_t MessageRecord::EncodedBytes() const {
  return sizeof(Header) + (sole == nullptr ? 0 : sizeof(subject::SoleFilter)) +
         message.subject.size() + message.shown_subject.size() + message.reply.size() +
         queue.size() + message.header_size_text.size() + message.size_text.size() +
         (message.leaf_origin_bytes == 0 ? 0 : sizeof(uint16_t) + message.leaf_origin_bytes) +
         (shared == nullptr ? PayloadsBytes(message) : 0);
}

size_t MessageRecord::Burden() const { return delivery::Burden(shared, Crowds(copies)); }

void MessageRecord::Encode(char* to) const {
  const Header header = {
      .kind = kind,
      .publisher_shard = publisher_shard,
      .header_size_bytes = static_cast<uint8_t>(message.header_size_text.size()),
      .size_bytes = static_cast<uint8_t>(message.size_text.size()),
      .origin = origin,
      .flags = static_cast<uint8_t>(
          (message.is_private ? kIsPrivate : 0) | (message.is_in_transfer ? kIsInTransfer : 0) |
          (sole != nullptr ? kHasSole : 0) | (message.leaf_origin_bytes != 0 ? kHasLeafOrigin : 0)),
      .crowds = Crowds(copies),
      .account = message.account,
      .route = route,
      .subject_bytes = static_cast<uint32_t>(message.subject.size()),
      .shown_bytes = static_cast<uint32_t>(message.shown_subject.size()),
      .reply_bytes = static_cast<uint32_t>(message.reply.size()),
      .queue_bytes = static_cast<uint32_t>(queue.size()),
      .header_bytes = message.header_bytes,
      .count = message.count,
      .stride = static_cast<uint32_t>(message.picks == nullptr ? message.stride
                                                               : message.payload.size() + 2),
      .payload_bytes = static_cast<uint32_t>(message.payload.size()),
      .read_ns = read_ns,
      .publisher = publisher,
      .as_of = as_of,
      .tried = tried,
      .shared = shared,
  };
  std::memcpy(to, &header, sizeof header);
  to += sizeof header;
  if (sole != nullptr) {
    std::memcpy(to, sole, sizeof(subject::SoleFilter));
    to += sizeof(subject::SoleFilter);
  }
  to = PutBytes(to, message.subject);
  to = PutBytes(to, message.shown_subject);
  to = PutBytes(to, message.reply);
  to = PutBytes(to, queue);
  to = PutBytes(to, message.header_size_text);
  to = PutBytes(to, message.size_text);
  if (message.leaf_origin_bytes != 0) [[unlikely]] {
    std::memcpy(to, &message.leaf_origin_bytes, sizeof(uint16_t));
    to = PutBytes(to + sizeof(uint16_t), message.leaf_origin());
  }
  if (shared != nullptr) return;
  if (message.picks == nullptr) {
    PutBytes(to, message.span());
  } else {
    for (uint32_t i = 0; i < message.count; ++i) to = PutBytes(to, message.payload_line(i));
  }
}

MessageRecord MessageRecord::Decode(std::span<const char> from) {
  DCHECK(from.size() >= sizeof(Header));
  Header header;
  std::memcpy(&header, from.data(), sizeof header);
  const char* at = from.data() + sizeof header;
  MessageRecord record;
  record.kind = header.kind;
  record.publisher = header.publisher;
  record.as_of = header.as_of;
  record.read_ns = header.read_ns;
  record.tried = header.tried;
  record.publisher_shard = header.publisher_shard;
  record.route = header.route;
  record.origin = header.origin;
  record.copies = header.crowds * kCrowd;
  record.message.account = header.account;
  record.message.is_private = (header.flags & kIsPrivate) != 0;
  record.message.is_in_transfer = (header.flags & kIsInTransfer) != 0;
  if ((header.flags & kHasSole) != 0) record.sole = Take(at, sizeof(subject::SoleFilter)).data();
  record.message.subject = Take(at, header.subject_bytes);
  record.message.shown_subject = Take(at, header.shown_bytes);
  record.message.reply = Take(at, header.reply_bytes);
  record.queue = Take(at, header.queue_bytes);
  record.message.header_size_text = Take(at, header.header_size_bytes);
  record.message.size_text = Take(at, header.size_bytes);
  if ((header.flags & kHasLeafOrigin) != 0) [[unlikely]] {
    uint16_t bytes = 0;
    std::memcpy(&bytes, Take(at, sizeof bytes).data(), sizeof bytes);
    record.message.set_leaf_origin(Take(at, bytes));
  }
  record.message.header_bytes = header.header_bytes;
  record.shared = header.shared;
  record.message.count = header.count;
  record.message.stride = header.stride;
  record.message.payload = {header.shared == nullptr ? at : header.shared->bytes().data(),
                            header.payload_bytes};
  return record;
}

namespace {

// Nothing for records that are no messages.
std::optional<Header> HeaderOf(std::span<const char> record) {
  switch (KindOf(record)) {
    case RecordKind::kMessage:
    case RecordKind::kQueuePick:
    case RecordKind::kBounce:
    case RecordKind::kOrphan:
    case RecordKind::kRouted:
      break;
    default:
      return std::nullopt;
  }
  Header header;
  std::memcpy(&header, record.data(), sizeof header);
  return header;
}

}  // namespace

size_t BurdenOf(std::span<const char> record) {
  const std::optional<Header> header = HeaderOf(record);
  return header ? Burden(header->shared, header->crowds) : 0;
}

void DiscardRecord(std::span<const char> record) {
  if (KindOf(record) == RecordKind::kTrace) delete DecodePlain<TraceRecord>(record).part;
  const std::optional<Header> header = HeaderOf(record);
  if (header && header->shared != nullptr) header->shared->Release();
}

}  // namespace martlet::delivery
