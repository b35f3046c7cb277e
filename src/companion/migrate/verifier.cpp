#include "companion/migrate/verifier.h"

#include <algorithm>
#include <utility>

#include "base/clock.h"
#include "companion/migrate/comparison.h"
#include "companion/migrate/stream_plan.h"
#include "companion/migrate/survey.h"

namespace martlet::migrate {
namespace {

using Checks = std::vector<Check*>;

constexpr char kCopyAgain[] = "; delete the copy on the target, and it is made again";

std::vector<std::string> NamesOf(const Checks& checks) {
  std::vector<std::string> names;
  names.reserve(checks.size());
  for (const Check* check : checks) names.push_back(check->name);
  return names;
}

void AddDeletes(const Check& check, const std::vector<uint64_t>& sequences,
                std::vector<Request>& requests) {
  for (const uint64_t sequence : sequences) {
    requests.push_back({"STREAM.MSG.DELETE." + check.name,
                        R"({"no_erase":true,"seq":)" + std::to_string(sequence) + "}"});
  }
}

// A limit or an earlier attempt may have removed the message.
absl::Status DeleteMessages(Api& target, const std::vector<Request>& requests) {
  for (const Answer& answer : target.AskAll(requests, Api::kWindowMax)) {
    const std::string text(answer.status.message());
    const bool is_gone = answer.error == 10043 || answer.error == kMessageNotFound ||
                         (answer.error == 10057 && text.find("no message found") != text.npos);
    if (!answer.status.ok() && !is_gone) return answer.status;
  }
  return absl::OkStatus();
}

// Reads both states, and drops from `checks` those that cannot go on.
absl::Status Refresh(Api& source, Api& target, Writers writers, Checks& checks) {
  const std::vector<std::string> names = NamesOf(checks);
  const auto copies = ReadStreams(target, names);
  if (!copies.ok()) return copies.status();
  const auto sources = ReadStreams(source, names);
  if (!sources.ok()) return sources.status();
  for (size_t i = 0; i < names.size(); ++i) {
    Check& check = *checks[i];
    check.source = (*sources)[i].state;
    check.copy = (*copies)[i].state;
    check.expires = Expires((*sources)[i].config);
    check.has_ttls = (*sources)[i].config.IsTrue("allow_msg_ttl");
    const std::string& error = (*copies)[i].mirror_error;
    check.problem = error.empty() ? "" : "its mirror says: " + error;
    if (writers == Writers::kPaused && check.source.last != check.goal) {
      return absl::AbortedError("stream " + check.name + " is in use on the source: " +
                                Movement({check.goal}, {check.source.last}));
    }
    // Nothing is removed from it, because it may be all that is left of a deleted stream.
    if (check.copy.last > check.source.last) {
      check.problem = "the copy has sequence " + std::to_string(check.copy.last) +
                      ", but the source ends at " + std::to_string(check.source.last) + kCopyAgain;
      checks[i] = nullptr;
    }
  }
  std::erase(checks, nullptr);
  return absl::OkStatus();
}

absl::Status Trim(Api& target, const Checks& checks) {
  std::vector<Request> purges;
  for (Check* const check : checks) {
    const StreamState& source = check->source;
    const uint64_t first = source.messages == 0 ? source.last + 1 : source.first;
    if (first <= 1) continue;
    check->verified = std::max(check->verified, first - 1);
    if (check->copy.messages == 0 || check->copy.first >= first) continue;
    purges.push_back({"STREAM.PURGE." + check->name, "{\"seq\":" + std::to_string(first) + "}"});
  }
  return PerformAll(target, purges);
}

struct Walking {
  Check* check;
  Walk walk;
  std::vector<uint64_t> probes = {};
};

// Chooses the next probes. Their answers stay far below what a server buffers for a client.
std::vector<Request> NextProbes(std::vector<Walking>& walks) {
  constexpr uint64_t kBytesMax = uint64_t{8} << 20U;
  std::vector<Request> requests;
  uint64_t bytes = 0;
  for (Walking& one : walks) {
    one.probes.clear();
    if (requests.size() == Api::kWindowMax || bytes >= kBytesMax) continue;
    const StreamState& state = one.check->source;
    const uint64_t size = state.bytes / std::max<uint64_t>(state.messages, 1) + 1;
    one.probes = one.walk.Probes(
        std::clamp<size_t>((kBytesMax - bytes) / size, 1, Api::kWindowMax - requests.size()));
    bytes += size * one.probes.size();
    for (const uint64_t sequence : one.probes) {
      requests.push_back({"STREAM.MSG.GET." + one.check->name,
                          R"({"next_by_subj":">","seq":)" + std::to_string(sequence) + "}"});
    }
  }
  return requests;
}

absl::Status CompareMessages(Api& source, Api& target, const Checks& checks) {
  constexpr uint64_t kSliceNs = 1'000'000'000;
  std::vector<Walking> walks;
  for (Check* const check : checks) {
    if (check->verified >= check->goal) continue;
    const uint64_t last = std::min(check->goal, check->source.last);
    walks.push_back({check, Walk(check->verified, last, StrideFor(check->source))});
  }
  const uint64_t deadline = base::MonotonicNanoseconds() + kSliceNs;
  do {
    const std::vector<Request> requests = NextProbes(walks);
    if (requests.empty()) break;
    const std::vector<Answer> copies = target.AskAll(requests, Api::kWindowMax);
    const std::vector<Answer> sources = source.AskAll(requests, Api::kWindowMax);
    std::vector<Request> deletes;
    size_t at = 0;
    for (Walking& one : walks) {
      for (size_t i = 0; i < one.probes.size(); ++i, ++at) {
        const auto copy = ReadMessage(copies[at], one.probes[i]);
        const auto original = ReadMessage(sources[at], one.probes[i]);
        if (!copy.ok() || !original.ok()) return copy.ok() ? original.status() : copy.status();
        one.walk.Take(i, *original, *copy,
                      one.check->has_ttls && IsExpiring(*original, base::UnixNanoseconds()));
      }
      AddDeletes(*one.check, one.walk.TakeExtras(), deletes);
    }
    if (absl::Status deleted = DeleteMessages(target, deletes); !deleted.ok()) return deleted;
  } while (base::MonotonicNanoseconds() < deadline);
  for (const Walking& one : walks) {
    one.check->verified = one.walk.verified();
    if (!one.walk.fault().empty()) one.check->problem = one.walk.fault() + kCopyAgain;
  }
  return absl::OkStatus();
}

// Deletes what the lists of gaps show to be extra. Returns whether they prove the rest equal.
absl::StatusOr<bool> AlignGaps(Api& source, Api& target, const Check& check) {
  if (!CanListGaps(check.source, check.copy)) return false;
  const auto copy = ReadStreams(target, {check.name}, true);
  if (!copy.ok()) return copy.status();
  const auto original = ReadStreams(source, {check.name}, true);
  if (!original.ok()) return original.status();
  const std::optional<GapDifference> difference = CompareGaps(original->front(), copy->front());
  if (!difference) return false;
  std::vector<Request> deletes;
  AddDeletes(check, difference->extras, deletes);
  if (absl::Status deleted = DeleteMessages(target, deletes); !deleted.ok()) return deleted;
  return !difference->lacks;
}

// Finds what was deleted after it had been verified: by the counts, else by the lists of gaps,
// else by comparing all messages again.
absl::Status Settle(Api& source, Api& target, Check& check) {
  // With TTLs the copy may have lost one message, and kept another.
  const bool counts_tell = !check.has_ttls || check.source.gaps() + check.copy.gaps() == 0;
  check.is_done = (counts_tell && HasSameCounts(check.source, check.copy)) ||
                  (check.is_repeated && check.expires);
  if (check.is_done) return absl::OkStatus();
  if (check.is_repeated) {
    check.problem = "the copy has " + std::to_string(check.copy.messages) +
                    " messages, the source " + std::to_string(check.source.messages) + kCopyAgain;
    return absl::OkStatus();
  }
  const absl::StatusOr<bool> is_equal = AlignGaps(source, target, check);
  if (!is_equal.ok()) return is_equal.status();
  // Unless messages expire meanwhile, the counts must agree now.
  const bool was_aligned = std::exchange(check.is_aligned, true);
  check.is_done = *is_equal && check.expires;
  if (!*is_equal || (was_aligned && !check.is_done)) {
    check.is_repeated = true;
    check.verified = 0;
  }
  return absl::OkStatus();
}

absl::Status SettleAll(Api& source, Api& target, Writers writers, const Checks& checks) {
  if (writers == Writers::kRunning) {
    for (Check* const check : checks) {
      check->is_done = true;
      // What is deleted now does not lengthen the pause.
      if (check->source.gaps() <= check->copy.gaps()) continue;
      if (const auto aligned = AlignGaps(source, target, *check); !aligned.ok()) {
        return aligned.status();
      }
    }
    return absl::OkStatus();
  }
  const auto copies = ReadStreams(target, NamesOf(checks));
  if (!copies.ok()) return copies.status();
  for (size_t i = 0; i < checks.size(); ++i) {
    checks[i]->copy = (*copies)[i].state;
    if (absl::Status settled = Settle(source, target, *checks[i]); !settled.ok()) return settled;
  }
  return absl::OkStatus();
}

}  // namespace

bool Check::needs_new_copy() const { return problem.ends_with(kCopyAgain); }

absl::Status Verify(Api& source, Api& target, Writers writers, std::vector<Check>& checks) {
  Checks open;
  for (Check& check : checks) {
    if (!check.is_done) open.push_back(&check);
  }
  absl::Status status = Refresh(source, target, writers, open);
  if (status.ok()) status = Trim(target, open);
  if (status.ok()) status = CompareMessages(source, target, open);
  if (!status.ok()) return status;
  std::erase_if(open, [](const Check* check) { return check->verified < check->goal; });
  return SettleAll(source, target, writers, open);
}

}  // namespace martlet::migrate
