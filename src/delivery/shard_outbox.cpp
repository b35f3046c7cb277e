#include "delivery/shard_outbox.h"

#include <cstring>

#include "base/check.h"

namespace martlet::delivery {

ShardOutbox::ShardOutbox(Interconnect& interconnect, unsigned self)
    : interconnect_(interconnect),
      self_(self),
      rings_(interconnect.rings_from(self)),
      waiting_(interconnect.members()),
      burden_sent_(interconnect.members()) {}

ShardOutbox::~ShardOutbox() {
  // Nobody reads any more; records that were not read still refer to them.
  for (const Lent& lent : lent_) {
    lent.memory->ReleaseWaiting(shared_bytes_held_);
    lent.payload->Release();
  }
  for (const std::deque<std::string>& queue : waiting_) {
    for (const std::string& record : queue) DiscardRecord(record);
  }
}

SharedPayload* ShardOutbox::Lend(std::string_view bytes, base::KeptMemory& memory) {
  memory.KeepWaiting(shared_bytes_held_);
  SharedPayload* const payload = SharedPayload::View(bytes);
  payload->Acquire();
  lent_.push_back({payload, &memory});
  return payload;
}

SharedPayload* ShardOutbox::Copy(std::string_view bytes) {
  shared_bytes_held_ += bytes.size();
  return SharedPayload::Copy(bytes);
}

void ShardOutbox::TakeBackLent() {
  std::erase_if(lent_, [this](const Lent& lent) {
    if (!lent.payload->is_last()) return false;
    lent.memory->ReleaseWaiting(shared_bytes_held_);
    lent.payload->Release();
    return true;
  });
}

// Room in the ring, or null when the record has to wait. With room it counts as sent.
inline char* ShardOutbox::Prepare(unsigned to, size_t record_bytes, size_t burden) {
  if (burden != 0) {
    const uint64_t on_the_way = burden_sent_[to] - interconnect_.burden_done(self_, to);
    if (on_the_way >= kBurdenMax) return nullptr;
  }
  char* room = RingTo(to).Prepare(record_bytes);
  if (room != nullptr) burden_sent_[to] += burden;
  return room;
}

inline void ShardOutbox::Commit(unsigned to) {
  RingTo(to).Commit();
  if (to == interconnect_.control()) {
    is_control_unpublished_ = true;
  } else {
    unpublished_ |= BitOf(to);
  }
}

[[gnu::flatten]] void ShardOutbox::SendToEach(subject::ShardSet shards,
                                              const MessageRecord& record) {
  const size_t bytes = record.EncodedBytes();
  const char* encoded = nullptr;
  for (; shards != 0; shards &= shards - 1) {
    const unsigned to = subject::FirstOf(shards);
    char* const room = !HasWaiting(to) ? RingTo(to).Prepare(bytes) : nullptr;
    if (room == nullptr) [[unlikely]] {
      Defer(to, record);
      continue;
    }
    if (encoded == nullptr) {
      record.Encode(room);
      encoded = room;
    } else {
      std::memcpy(room, encoded, bytes);
    }
    Commit(to);
  }
}

[[gnu::flatten]] void ShardOutbox::Send(unsigned to, const MessageRecord& record) {
  const size_t bytes = record.EncodedBytes();
  const size_t burden = record.Burden();
  if (!HasWaiting(to)) {
    if (char* room = Prepare(to, bytes, burden)) {
      record.Encode(room);
      Commit(to);
      return;
    }
  }
  Defer(to, record);
}

void ShardOutbox::Defer(unsigned to, const MessageRecord& record) {
  const bool is_full = stream_bytes_ >= kStalledBytesMax;
  const bool pauses = !IsStreams(to) || !IsFromPeer(record.origin) ||
                      streams_ < (is_full ? Streams::kHung : Streams::kStalled);
  std::string copy(record.EncodedBytes(), '\0');
  record.Encode(copy.data());
  if (!pauses && is_full) {
    dropped_ += record.message.count;
    return DiscardRecord(copy);
  }
  if (IsStreams(to)) stream_bytes_ += copy.size() + BurdenOf(copy);
  waiting_[to].push_back(std::move(copy));
  blocked_ |= BitOf(to);
  if (pauses) deferred_ |= BitOf(to);
}

void ShardOutbox::TellStreams(subject::AccountId account, std::string_view filter) {
  for (uint64_t left = interconnect_.stream_shards(); left != 0; left &= left - 1) {
    const auto to = static_cast<unsigned>(__builtin_ctzll(left));
    if (to != self_) TellStreams(to, account, filter);
  }
}

void ShardOutbox::TellStreams(unsigned to, subject::AccountId account, std::string_view filter) {
  constexpr size_t kFilterBytesMax = 256;
  const StreamInterestRecord record = {.shard = static_cast<uint8_t>(self_), .account = account};
  char* const room = !HasWaiting(to) && filter.size() <= kFilterBytesMax
                         ? Prepare(to, sizeof record + filter.size(), 0)
                         : nullptr;
  if (room != nullptr) {
    std::memcpy(room, &record, sizeof record);
    filter.copy(room + sizeof record, filter.size());
    Commit(to);
  } else if (interconnect_.NoteUntoldInterest(self_, to)) {
    SendPlain(to, record);
  }
}

void ShardOutbox::SendBytes(unsigned to, std::span<const char> record) {
  if (!HasWaiting(to)) {
    if (char* room = Prepare(to, record.size(), 0)) {
      std::memcpy(room, record.data(), record.size());
      Commit(to);
      return;
    }
  }
  waiting_[to].emplace_back(record.data(), record.size());
  blocked_ |= BitOf(to);
  if (IsStreams(to)) {
    stream_bytes_ += record.size();
  } else {
    deferred_ |= BitOf(to);
  }
}

void ShardOutbox::FlushWaiting() {
  if (std::exchange(blocked_, 0) == 0) return;
  for (unsigned to = 0; to < waiting_.size(); ++to) {
    std::deque<std::string>& queue = waiting_[to];
    while (!queue.empty()) {
      const std::string& record = queue.front();
      char* room = Prepare(to, record.size(), BurdenOf(record));
      if (room == nullptr) break;
      record.copy(room, record.size());
      Commit(to);
      if (IsStreams(to)) {
        stream_bytes_ -= record.size() + BurdenOf(record);
        stream_stuck_ms_ = 0;
        streams_ = Streams::kWorks;
      }
      queue.pop_front();
    }
    if (!queue.empty()) blocked_ |= BitOf(to);
  }
}

bool ShardOutbox::WatchStreams(uint64_t now_ms) {
  if (stream_bytes_ == 0) return false;
  if (stream_stuck_ms_ == 0) stream_stuck_ms_ = now_ms + 1;
  const uint64_t stuck_ms = now_ms + 1 - stream_stuck_ms_;
  const Streams before = streams_;
  if (stuck_ms >= kStalledMs) streams_ = stuck_ms >= kHungMs ? Streams::kHung : Streams::kStalled;
  return streams_ != before;
}

}  // namespace martlet::delivery
