#include "companion/migrate/comparison.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "companion/client/jetstream_answers.h"
#include "jetstream/headers.h"
#include "jetstream/rfc3339.h"

namespace martlet::migrate {
namespace {

// Without the version line, which mirrors write anew.
std::string LastingHeaders(std::string_view block) {
  std::string kept;
  for (bool is_first = true; !block.empty(); is_first = false) {
    const std::string_view line = block.substr(0, block.find("\r\n"));
    block.remove_prefix(std::min(block.size(), line.size() + 2));
    if (line.empty() || (is_first && line.starts_with("NATS/1.0")) ||
        line.starts_with("Nats-Expected-") || line.starts_with("Nats-Batch-")) {
      continue;
    }
    kept.append(line).append("\r\n");
  }
  return kept;
}

}  // namespace

std::string_view DifferenceOf(const StoredMessage& source, const StoredMessage& copy) {
  if (source.subject != copy.subject) return "subject";
  if (source.time != copy.time) {
    const std::optional<int64_t> time = jetstream::ParseTime(source.time);
    if (!time || time != jetstream::ParseTime(copy.time)) return "timestamp";
  }
  if (LastingHeaders(source.headers) != LastingHeaders(copy.headers)) return "headers";
  return source.data != copy.data ? "payload" : "";
}

bool IsExpiring(const StoredMessage& message, int64_t now_ns) {
  constexpr int64_t kSecondNs = 1'000'000'000;
  constexpr int64_t kClocksDifferSeconds = 2;
  const int64_t ttl =
      jetstream::ReadTtl(client::FindInHeaders(message.headers, "Nats-TTL")).value_or(0);
  if (ttl <= 0) return false;
  const std::optional<int64_t> stored = jetstream::ParseTime(message.time);
  return stored && ttl <= now_ns / kSecondNs - *stored / kSecondNs + kClocksDifferSeconds;
}

std::vector<uint64_t> Walk::Probes(size_t count) {
  std::erase_if(lanes_, [&](const Lane& lane) { return !IsOpen(lane); });
  while (lanes_.size() < count && frontier_ <= last_) {
    lanes_.push_back({frontier_, frontier_ + std::min(stride_ - 1, last_ - frontier_)});
    frontier_ = lanes_.back().last + 1;
  }
  std::vector<uint64_t> probes;
  for (size_t i = 0; i < std::min(count, lanes_.size()); ++i) probes.push_back(lanes_[i].next);
  return probes;
}

void Walk::Take(size_t index, const StoredMessage& source, const StoredMessage& copy,
                bool may_lack) {
  constexpr uint64_t kNone = std::numeric_limits<uint64_t>::max();
  Lane& lane = lanes_[index];
  const uint64_t on_source = source.sequence != 0 ? source.sequence : kNone;
  const uint64_t on_copy = copy.sequence != 0 ? copy.sequence : kNone;
  const uint64_t sequence = std::min(on_source, on_copy);
  if (sequence > std::min(lane.last, last_)) {
    lane.next = lane.last + 1;
    frontier_ = std::max(frontier_, std::min(sequence, last_ + 1));
    return;
  }
  const auto fail = [&](std::string_view what) {
    StopAt(sequence, "message " + std::to_string(sequence) + std::string(what));
  };
  if (on_copy < on_source) {
    extras_.push_back(sequence);
  } else if (on_copy == on_source) {
    const std::string_view part = DifferenceOf(source, copy);
    if (!part.empty()) return fail(" differs in its " + std::string(part));
  } else if (!may_lack) {
    return on_copy == kNone ? StopAt(sequence, {}) : fail(" is missing");
  }
  lane.next = sequence + 1;
}

void Walk::StopAt(uint64_t sequence, std::string fault) {
  last_ = sequence - 1;
  fault_ = std::move(fault);
}

uint64_t Walk::verified() const {
  for (const Lane& lane : lanes_) {
    if (IsOpen(lane)) return lane.next - 1;
  }
  return std::min(frontier_ - 1, last_);
}

std::vector<uint64_t> Walk::TakeExtras() { return std::exchange(extras_, {}); }

uint64_t StrideFor(const StreamState& state) {
  constexpr uint64_t kMessagesInLane = 4;
  if (state.messages == 0) return std::max<uint64_t>(state.last, 1);
  const uint64_t spacing = state.gaps() / state.messages;
  return spacing == 0 ? 1 : std::min(spacing, state.last / kMessagesInLane + 1) * kMessagesInLane;
}

bool CanListGaps(const StreamState& source, const StreamState& copy) {
  constexpr uint64_t kListedMax = 100'000;  // about a megabyte
  return source.gaps() <= kListedMax && copy.gaps() <= kListedMax;
}

std::optional<GapDifference> CompareGaps(const StreamFacts& source, const StreamFacts& copy) {
  if (!source.deleted || !copy.deleted) return std::nullopt;
  const auto has = [](const StreamFacts& stream, uint64_t sequence) {
    return stream.state.messages > 0 && sequence >= stream.state.first &&
           sequence <= stream.state.last &&
           !std::binary_search(stream.deleted->begin(), stream.deleted->end(), sequence);
  };
  GapDifference difference;
  for (const uint64_t sequence : *source.deleted) {
    if (has(copy, sequence)) difference.extras.push_back(sequence);
  }
  difference.lacks =
      (source.state.messages > 0 && source.state.first < copy.state.first) ||
      std::ranges::any_of(*copy.deleted, [&](uint64_t sequence) { return has(source, sequence); });
  return difference;
}

bool HasSameCounts(const StreamState& source, const StreamState& copy) {
  return source.messages == copy.messages && (source.messages == 0 || source.first == copy.first);
}

}  // namespace martlet::migrate
