#include "delivery/shard_messages.h"

#include <algorithm>
#include <new>

#include "base/check.h"
#include "base/copy.h"
#include "delivery/interconnect.h"

namespace martlet::delivery {
namespace {

using Stamp = subject::Generations::Stamp;

// The fixed part of a message in a ring. It is followed by the stamp and the passed filters if
// there are any, by the rare fields if one is set, and by the texts in this order: queue, subject,
// reply, header size, size, shown subject, leaf origin, trail, and the payloads when they are
// inline.
struct Header {
  RecordKind kind;
  uint8_t publisher_shard;
  uint8_t header_size_bytes;
  uint8_t size_bytes;
  Origin origin;
  uint8_t filters;
  bool has_rare;
  subject::AccountId account;
  uint32_t subject_bytes;
  uint32_t reply_bytes;
  uint32_t queue_bytes;
  uint32_t header_bytes;
  uint32_t payload_bytes;
  uint64_t read_ns;
  uint64_t publisher;
  uint64_t as_of;
};

// What a small, single message from a client does not need.
struct Rare {
  SharedPayload* shared;
  subject::ShardSet tried;
  subject::RouteKey route;
  uint32_t shown_bytes;
  uint32_t count;
  uint32_t stride;
  uint16_t crowds;  // of kCrowd copies each
  uint16_t leaf_origin_bytes;
  bool is_private;
  bool is_in_transfer;
  uint8_t trail_bytes;
};

constexpr uint32_t kCrowd = Interconnect::kCrowd;
uint16_t Crowds(uint32_t copies) {
  return static_cast<uint16_t>(std::min<uint32_t>(copies / kCrowd, UINT16_MAX));
}
size_t Burden(const SharedPayload* shared, uint16_t crowds) {
  return (shared == nullptr ? 0 : shared->bytes().size()) + size_t{crowds} * kCrowd * kBytesOfCopy;
}

bool HasRare(const MessageRecord& record) {
  const Message& message = record.message;
  // A message of a run has a stride, even if it is alone.
  return (record.tried | record.route | message.shown_subject.size() | message.stride |
          message.leaf_origin_bytes | message.trail_bytes | (message.count - 1) |
          record.copies / kCrowd) != 0 ||
         record.shared != nullptr || message.picks != nullptr || message.is_private ||
         message.is_in_transfer;
}

size_t PassedBytes(size_t filters) {
  return filters == 0 ? 0 : sizeof(Stamp) + filters * sizeof(void*);
}

template <class T>
char* PutObject(char* to, const T& object) {
  new (to) T(object);
  return to + sizeof(T);  // NOLINT(bugprone-sizeof-expression)
}

template <class T>
const T* ObjectAt(const char* at) {
  return std::launder(reinterpret_cast<const T*>(at));
}

char* PutBytes(char* to, std::string_view text) {
  if (!text.empty()) base::CopyShort(to, text.data(), text.size());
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

constexpr Rare kNoRare = {.count = 1};

// Each field is named, or the compiler would first clear them all.
Message MessageOf(const Header& header, const Rare& rare, const char* at) {
  const std::string_view subject = Take(at, header.subject_bytes);
  const std::string_view reply = Take(at, header.reply_bytes);
  const std::string_view header_size_text = Take(at, header.header_size_bytes);
  const std::string_view size_text = Take(at, header.size_bytes);
  const std::string_view shown_subject = Take(at, rare.shown_bytes);
  const char* const leaf_origin =
      Take(at, size_t{rare.leaf_origin_bytes} + rare.trail_bytes).data();
  return {
      .account = header.account,
      .is_private = rare.is_private,
      .is_in_transfer = rare.is_in_transfer,
      .trail_bytes = rare.trail_bytes,
      .leaf_origin_bytes = rare.leaf_origin_bytes,
      .subject = subject,
      .shown_subject = shown_subject,
      .reply = reply,
      .header_size_text = header_size_text,
      .size_text = size_text,
      .header_bytes = header.header_bytes,
      .count = rare.count,
      .stride = rare.stride,
      .picks = nullptr,
      .payload = {rare.shared == nullptr ? at : rare.shared->bytes().data(), header.payload_bytes},
      .memory = nullptr,
      .leaf_origin_data = leaf_origin};
}

subject::PassedFilters PassedOf(const Header& header) {
  const auto* const stamp = reinterpret_cast<const Stamp*>(&header + 1);
  return {stamp, {reinterpret_cast<const subject::Filter* const*>(stamp + 1), header.filters}};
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
  const size_t bytes = sizeof(Header) + PassedBytes(passed.filters.size()) +
                       message.subject.size() + message.reply.size() + queue.size() +
                       message.header_size_text.size() + message.size_text.size();
  if (!HasRare(*this)) return bytes + message.payload_line(0).size();
  return bytes + sizeof(Rare) + message.shown_subject.size() + message.origin_and_trail().size() +
         (shared == nullptr ? PayloadsBytes(message) : 0);
}

size_t MessageRecord::Burden() const { return delivery::Burden(shared, Crowds(copies)); }

[[gnu::flatten]] void MessageRecord::Encode(char* to) const {
  const bool has_rare = HasRare(*this);
  to = PutObject(to,
                 Header{.kind = kind,
                        .publisher_shard = publisher_shard,
                        .header_size_bytes = static_cast<uint8_t>(message.header_size_text.size()),
                        .size_bytes = static_cast<uint8_t>(message.size_text.size()),
                        .origin = origin,
                        .filters = static_cast<uint8_t>(passed.filters.size()),
                        .has_rare = has_rare,
                        .account = message.account,
                        .subject_bytes = static_cast<uint32_t>(message.subject.size()),
                        .reply_bytes = static_cast<uint32_t>(message.reply.size()),
                        .queue_bytes = static_cast<uint32_t>(queue.size()),
                        .header_bytes = message.header_bytes,
                        .payload_bytes = static_cast<uint32_t>(message.payload.size()),
                        .read_ns = read_ns,
                        .publisher = publisher,
                        .as_of = as_of});
  if (!passed.filters.empty()) to = PutObject(to, *passed.stamp);
  for (const subject::Filter* const filter : passed.filters) to = PutObject(to, filter);
  if (has_rare) {
    const size_t stride = message.picks == nullptr ? message.stride : message.payload.size() + 2;
    to = PutObject(to, Rare{.shared = shared,
                            .tried = tried,
                            .route = route,
                            .shown_bytes = static_cast<uint32_t>(message.shown_subject.size()),
                            .count = message.count,
                            .stride = static_cast<uint32_t>(stride),
                            .crowds = Crowds(copies),
                            .leaf_origin_bytes = message.leaf_origin_bytes,
                            .is_private = message.is_private,
                            .is_in_transfer = message.is_in_transfer,
                            .trail_bytes = message.trail_bytes});
  }
  to = PutBytes(to, queue);
  to = PutBytes(to, message.subject);
  to = PutBytes(to, message.reply);
  to = PutBytes(to, message.header_size_text);
  to = PutBytes(to, message.size_text);
  if (has_rare) {
    to = PutBytes(to, message.shown_subject);
    to = PutBytes(to, message.origin_and_trail());
    if (shared != nullptr) return;
  }
  if (message.picks == nullptr) {
    PutBytes(to, message.span());
  } else {
    for (uint32_t i = 0; i < message.count; ++i) to = PutBytes(to, message.payload_line(i));
  }
}

MessageRecord MessageRecord::Decode(std::span<const char> from) {
  DCHECK(from.size() >= sizeof(Header));
  const Header& header = *ObjectAt<Header>(from.data());
  const char* at = from.data() + sizeof header + PassedBytes(header.filters);
  const Rare& rare = header.has_rare ? *ObjectAt<Rare>(Take(at, sizeof(Rare)).data()) : kNoRare;
  return {.kind = header.kind,
          .publisher = header.publisher,
          .tried = rare.tried,
          .publisher_shard = header.publisher_shard,
          .copies = rare.crowds * kCrowd,
          .as_of = header.as_of,
          .route = rare.route,
          .read_ns = header.read_ns,
          .origin = header.origin,
          .queue = {at, header.queue_bytes},
          .message = MessageOf(header, rare, at + header.queue_bytes),
          .shared = rare.shared,
          .passed = PassedOf(header)};
}

bool SimpleRecord::Is(std::span<const char> record) {
  return KindOf(record) == RecordKind::kMessage && !ObjectAt<Header>(record.data())->has_rare;
}

[[gnu::flatten]] SimpleRecord SimpleRecord::Decode(std::span<const char> from) {
  const Header& header = *ObjectAt<Header>(from.data());
  return {
      .message =
          MessageOf(header, kNoRare, from.data() + sizeof header + PassedBytes(header.filters)),
      .source = {nullptr, header.publisher, header.publisher_shard, header.as_of, header.origin},
      .passed = PassedOf(header),
      .read_ns = header.read_ns};
}

namespace {

// Null also for records that are no messages.
const Rare* RareOf(std::span<const char> record) {
  switch (KindOf(record)) {
    case RecordKind::kMessage:
    case RecordKind::kQueuePick:
    case RecordKind::kBounce:
    case RecordKind::kOrphan:
    case RecordKind::kRouted:
      break;
    default:
      return nullptr;
  }
  const Header& header = *ObjectAt<Header>(record.data());
  if (!header.has_rare) return nullptr;
  return ObjectAt<Rare>(record.data() + sizeof header + PassedBytes(header.filters));
}

}  // namespace

size_t BurdenOf(std::span<const char> record) {
  const Rare* const rare = RareOf(record);
  return rare == nullptr ? 0 : Burden(rare->shared, rare->crowds);
}

void DiscardRecord(std::span<const char> record) {
  if (KindOf(record) == RecordKind::kTrace) delete DecodePlain<TraceRecord>(record).part;
  const Rare* const rare = RareOf(record);
  if (rare != nullptr && rare->shared != nullptr) rare->shared->Release();
}

}  // namespace martlet::delivery
