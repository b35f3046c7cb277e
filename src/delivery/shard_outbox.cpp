#include "delivery/shard_outbox.h"

#include "base/check.h"

namespace martlet::delivery {

ShardOutbox::ShardOutbox(Interconnect& interconnect, unsigned self)
    : interconnect_(interconnect),
      self_(self),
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
char* ShardOutbox::Prepare(unsigned to, size_t record_bytes, size_t burden) {
  if (burden != 0) {
    const uint64_t on_the_way = burden_sent_[to] - interconnect_.burden_done(self_, to);
    if (on_the_way >= kBurdenMax) return nullptr;
  }
  char* room = interconnect_.ring(self_, to).Prepare(record_bytes);
  if (room != nullptr) burden_sent_[to] += burden;
  return room;
}

void ShardOutbox::Send(unsigned to, const MessageRecord& record) {
  const size_t bytes = record.EncodedBytes();
  const size_t burden = record.Burden();
  if (waiting_[to].empty()) {
    if (char* room = Prepare(to, bytes, burden)) {
      record.Encode(room);
      interconnect_.ring(self_, to).Commit();
      return;
    }
  }
  std::string& copy = waiting_[to].emplace_back(bytes, '\0');
  record.Encode(copy.data());
  ++waiting_records_;
}

void ShardOutbox::SendBytes(unsigned to, std::span<const char> record) {
  if (waiting_[to].empty()) {
    if (char* room = Prepare(to, record.size(), 0)) {
      std::memcpy(room, record.data(), record.size());
      interconnect_.ring(self_, to).Commit();
      return;
    }
  }
  waiting_[to].emplace_back(record.data(), record.size());
  ++waiting_records_;
}

void ShardOutbox::FlushWaiting() {
  if (waiting_records_ == 0) return;
  for (unsigned to = 0; to < waiting_.size(); ++to) {
    std::deque<std::string>& queue = waiting_[to];
    while (!queue.empty()) {
      const std::string& record = queue.front();
      char* room = Prepare(to, record.size(), BurdenOf(record));
      if (room == nullptr) break;
      record.copy(room, record.size());
      interconnect_.ring(self_, to).Commit();
      queue.pop_front();
      --waiting_records_;
    }
  }
}

}  // namespace martlet::delivery
