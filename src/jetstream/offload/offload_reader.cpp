#include "jetstream/offload/offload_reader.h"

#include <algorithm>
#include <utility>

#include <absl/strings/str_cat.h>

#include "jetstream/offload/shard_offload.h"
#include "jetstream/stream/stream.h"

namespace martlet::jetstream {

OffloadReader::OffloadReader(Context& context)
    : OffloadPart(context), waiter_(std::make_shared<std::function<void()>>([this] {
        retry_at_ms_ = 0;
        context_.WantWork();
      })) {}

OffloadReader::~OffloadReader() { shard_.parked_gets -= parked_.size(); }

bool OffloadReader::Fail(const std::string& why) {
  is_waiting_ = false;
  has_failed_ = true;
  failed_at_ms_ = now_ms();
  context_.disk->SetError(error_ = why, 0);
  return false;
}

void OffloadReader::Wait() {
  is_waiting_ = true;
  waits_at_errors_ = log().read_errors() + 1;
  RetrySoon();
  context_.disk->SetError("the bucket has not answered in time", 0);
}

bool OffloadReader::OnAbsent(uint64_t sequence) {
  if (!reports_removed_ || !log().Has(sequence))
    return Fail(absl::StrCat("no object has message ", sequence));
  removed_ = sequence;
  Wait();
  return false;
}

std::string OffloadReader::error() const {
  constexpr uint64_t kShownMs = 15'000;
  return now_ms() < failed_at_ms_ + kShownMs ? error_ : "";
}

std::shared_ptr<const ChunkCache::Content> OffloadReader::Fetch(const OffloadObject& object,
                                                                const ChunkPlace* place) {
  is_waiting_ = has_failed_ = false;
  const std::pair part(object.id, place == nullptr ? 0 : place->last);
  ChunkCache::Found found = shard_.cache.Get(state().folder(), object, place, waiter_);
  if (!found.error.empty() && !may_be_outdated_) {
    Fail(found.error);
    failed_part_ = part;
  } else if (found.content == nullptr) {
    Wait();
  } else if (part == failed_part_) {
    error_.clear();
  }
  return std::move(found.content);
}

bool OffloadReader::Read(uint64_t sequence, store::StoredMessage& message) {
  is_waiting_ = has_failed_ = false;
  if (present_ != nullptr && present_->chunk.Find(sequence, message)) return true;
  const OffloadObject* const object = has_log() ? state().Find(sequence) : nullptr;
  if (object == nullptr) return OnAbsent(sequence);
  const auto head = Fetch(*object, nullptr);
  if (head == nullptr) return false;
  const auto place = std::ranges::lower_bound(head->index, sequence, {}, &ChunkPlace::last);
  const auto at = static_cast<size_t>(place - head->index.begin());
  present_ = Fetch(*object, &*place);
  // A filter may skip a few chunks.
  constexpr ptrdiff_t kNear = 4;
  const uint64_t near = at >= kNear                          ? place[-kNear].last
                        : object == state().objects().data() ? 0
                                                             : object[-1].last;
  const size_t room = shard_.cache.capacity() / place->plain_bytes;
  ReadAhead(object, at + 1,
            runs_.OnChunk(place->last, near, log().state().first_sequence, room, now_ms()));
  return present_ != nullptr && (present_->chunk.Find(sequence, message) || OnAbsent(sequence));
}

void OffloadReader::ReadAhead(const OffloadObject* object, size_t from, size_t chunks) {
  size_t room = shard_.cache.capacity() / 2;  // later chunks may be larger
  for (; chunks > 0 && object <= &state().objects().back(); ++object, from = 0) {
    const auto head = shard_.cache.Get(state().folder(), *object, nullptr, nullptr).content;
    if (head == nullptr) return;
    const auto rest = std::span(head->index).subspan(from);
    size_t count = 0;
    while (count < std::min(chunks, rest.size()) && rest[count].plain_bytes <= room)
      room -= rest[count++].plain_bytes;
    shard_.cache.ReadAhead(state().folder(), *object, rest.first(count));
    chunks = count < rest.size() ? 0 : chunks - count;
  }
}

void OffloadReader::Prefetch(const std::string& consumer, std::span<const uint64_t> sequences) {
  if (sequences.size() < 2) return;
  size_t count = scattered_.OnWait(consumer, sequences.back(), now_ms());
  // What does not fit would be evicted before it is read.
  size_t room = shard_.cache.capacity() / 4 / scattered_.readers();
  const ChunkPlace* previous = nullptr;
  for (auto at = sequences.rbegin(); at != sequences.rend() && count > 0; ++at, --count) {
    const OffloadObject* const object = log().IsStub(*at) ? state().Find(*at) : nullptr;
    if (object == nullptr) continue;
    const auto head = shard_.cache.Get(state().folder(), *object, nullptr, nullptr).content;
    if (head == nullptr) continue;
    const auto place = std::ranges::lower_bound(head->index, *at, {}, &ChunkPlace::last);
    if (place == head->index.end() || std::exchange(previous, &*place) == &*place) continue;
    if (place->plain_bytes > room) return;
    room -= place->plain_bytes;
    shard_.cache.ReadAhead(state().folder(), *object, {&*place, 1});
  }
}

bool OffloadReader::MayPark(uint64_t since_ms) const {
  return is_waiting() && now_ms() < since_ms + kGetTimeoutMs && shard_.parked_gets < kParkedMax &&
         !context_.engine.closes;
}

// Nothing tells when the cache has room again.
void OffloadReader::RetrySoon() {
  WakeAt(retry_at_ms_ = std::min(retry_at_ms_, now_ms() + kRetryMs));
}

void OffloadReader::Park(std::function<bool()> retry) {
  ++shard_.parked_gets;
  parked_.push_back(std::move(retry));
  RetrySoon();
}

void OffloadReader::BeginTurn() {
  if (has_log() && !context_.engine.closes && !IsDue(retry_at_ms_)) return;
  retry_at_ms_ = UINT64_MAX;
  context_.followers_outdated = true;
  for (const std::string& name : std::exchange(consumers_, {})) {
    if (Consumer* const consumer =
            context_.stream == nullptr ? nullptr : context_.stream->consumers().Find(name))
      consumer->WantDelivery();
  }
  for (std::function<bool()>& retry : std::exchange(parked_, {})) {
    --shard_.parked_gets;
    if (!retry()) Park(std::move(retry));
  }
}

}  // namespace martlet::jetstream
