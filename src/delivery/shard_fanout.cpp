#include "delivery/shard_fanout.h"

#include <algorithm>

namespace martlet::delivery {

using subject::Filter;
using subject::MatchResult;
using subject::ShardSet;

namespace {

// Flat, because GCC stops inlining in a large block of files, even `starts_with`.
[[gnu::flatten]] bool IsReplyOfImport(std::string_view subject) {
  return subject.starts_with("_R_.");
}

}  // namespace

void ShardFanout::ForwardPlain(ShardSet shards, const Message& message, const Source& source,
                               const MatchResult& match) {
  // A run pays for one match. Only the receiver can tell whether it has made a reply of an import.
  const bool passes_filters = message.count == 1 && !IsReplyOfImport(message.subject);
  MessageRecord record = {.kind = RecordKind::kMessage,
                          .publisher = source.id,
                          .publisher_shard = static_cast<uint8_t>(core_.shard),
                          .as_of = match.as_of,
                          .read_ns = core_.now_ns,
                          .origin = source.origin,
                          .message = message,
                          .passed = passes_filters
                                        ? subject::PassedFilters::Of(match.stamp, match.plain)
                                        : subject::PassedFilters()};
  if (message.payload.size() + 2 <= MessageRecord::kInlineBytesMax &&
      !record.passed.filters.empty() && (shards & core_.outbox.interconnect().crowded()) == 0) {
    return core_.outbox.SendToEach(shards, record);
  }
  for (uint32_t next = 0; next < message.count; next += record.message.count) {
    record.message = message.Part(next, CountForRecord(message, message.count - next));
    record.shared = nullptr;
    SharedPayload* shared = nullptr;
    for (ShardSet to = shards; to != 0; to &= to - 1) {
      record.copies = CopiesOn(subject::FirstOf(to), match);
      Forward(subject::FirstOf(to), record, shared);
    }
    if (shared != nullptr) shared->Release();
  }
}

void ShardFanout::ForwardPicks(unsigned shard, const MatchResult::Group& group,
                               const Message& picks, const Source& source) {
  for (uint32_t next = 0; next < picks.count;) {
    const uint32_t count = CountOfPicks(picks, picks.count - next);
    MessageRecord record = {.kind = RecordKind::kQueuePick,
                            .publisher = source.id,
                            .publisher_shard = static_cast<uint8_t>(source.shard),
                            .origin = source.origin,
                            .queue = group.queue,
                            .message = picks.Part(next, count),
                            .passed = subject::PassedFilters::Of(group.stamp, group.filters)};
    SharedPayload* shared = nullptr;  // small ones go without
    Forward(shard, record, shared);
    next += count;
  }
}

void ShardFanout::Forward(unsigned shard, MessageRecord& record, SharedPayload*& shared) {
  const Message& message = record.message;
  if (message.picks == nullptr && message.span().size() > MessageRecord::kInlineBytesMax &&
      (message.count == 1 || message.memory != nullptr)) {
    if (shared == nullptr) {
      shared = message.memory == nullptr ? core_.outbox.Copy(message.span())
                                         : core_.outbox.Lend(message.span(), *message.memory);
    }
    shared->Acquire();
    record.shared = shared;
  }
  record.read_ns = core_.now_ns;
  core_.outbox.Send(shard, record);
}

uint32_t ShardFanout::CountForRecord(const Message& message, uint32_t left) const {
  if (message.count == 1) return 1;
  if (message.memory != nullptr) return left;
  if (message.payload.size() > MessageRecord::kInlineBytesMax) return 1;
  return static_cast<uint32_t>(std::clamp<size_t>(RunBytesMax() / message.stride, 1, left));
}

uint32_t ShardFanout::CountOfPicks(const Message& picks, uint32_t left) const {
  const uint32_t fit = RunBytesMax() / static_cast<uint32_t>(picks.payload.size() + 2);
  return std::min(left, std::max(fit, 1u));
}

// Of a run, in one record: a small part of a ring.
uint32_t ShardFanout::RunBytesMax() const {
  constexpr size_t kUsualBytes = 32768;
  return static_cast<uint32_t>(std::min(kUsualBytes, core_.outbox.record_bytes_max() / 2));
}

// Copies of a message that the other shard will make, roughly. Without this its ring could hold
// work for minutes.
uint32_t ShardFanout::CopiesOn(unsigned shard, const MatchResult& match) const {
  if (!core_.outbox.interconnect().IsCrowded(shard)) {
    return static_cast<uint32_t>(match.plain.size());
  }
  uint32_t copies = 0;
  for (const Filter* filter : match.plain) copies += filter->members(shard);
  return copies;
}

}  // namespace martlet::delivery
