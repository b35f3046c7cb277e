#include "base/tuning_text.h"

#include <algorithm>
#include <array>
#include <span>
#include <utility>

#include "base/cpu_list.h"
#include "base/go_parse.h"

namespace martlet::base {
namespace {

// Each in the order of its type's values.
constexpr std::array<std::string_view, kTuningKeyCount> kTuningNames = {
    "shard_cpus",        "control_cpus", "numa_memory", "busy_poll",      "steer_connections",
    "realtime_priority", "huge_pages",   "lock_memory", "tuning_required"};
constexpr std::string_view kNumaWords[] = {"local", "any"};
constexpr std::string_view kSteerWords[] = {"auto", "off"};
constexpr std::string_view kHugePageWords[] = {"off", "try", "reserved"};
constexpr std::string_view kTruthWords[] = {"false", "true"};

template <class Choice>
const char* SetChoice(std::span<const std::string_view> words, std::string_view text, Choice& out,
                      const char* complaint) {
  const auto found = std::find(words.begin(), words.end(), text);
  if (found == words.end()) return complaint;
  out = static_cast<Choice>(found - words.begin());
  return nullptr;
}

template <class Choice>
std::string ChoiceText(std::span<const std::string_view> words, Choice choice) {
  return std::string(words[static_cast<size_t>(choice)]);
}

const char* SetCpuList(std::string_view text, std::vector<int>& out) {
  absl::StatusOr<std::vector<int>> cpus = ParseCpuList(text);
  if (!cpus.ok()) return "must be a list of CPUs such as \"2-5,8\" that names none twice";
  out = *std::move(cpus);
  return nullptr;
}

// The kernel counts in microseconds. Other threads of the CPU may wait as long as a poll lasts.
const char* SetBusyPoll(std::string_view text, std::chrono::nanoseconds& out) {
  using std::chrono::microseconds;
  const absl::StatusOr<std::chrono::nanoseconds> time = ParseGoDuration(text);
  if (!time.ok() || *time > microseconds(1000) || (time->count() != 0 && *time < microseconds(1))) {
    return R"(must be 0, or a duration from "1us" to "1ms")";
  }
  out = std::chrono::floor<microseconds>(*time);
  return nullptr;
}

const char* SetRealtimePriority(std::string_view text, int& out) {
  constexpr int kOfInterruptThreads = 50;
  const std::optional<int64_t> priority = ParseGoInt(text);
  if (!priority || *priority < 0 || *priority >= kOfInterruptThreads) return "must be 0 to 49";
  out = static_cast<int>(*priority);
  return nullptr;
}

}  // namespace

std::string_view TuningName(TuningKey key) { return kTuningNames[static_cast<size_t>(key)]; }

const char* SetTuning(TuningKey key, std::string_view text, TuningOptions& options) {
  switch (key) {
    case TuningKey::kShardCpus:
      return SetCpuList(text, options.shard_cpus);
    case TuningKey::kControlCpus:
      return SetCpuList(text, options.control_cpus);
    case TuningKey::kNumaMemory:
      return SetChoice(kNumaWords, text, options.numa_memory, "must be local or any");
    case TuningKey::kBusyPoll:
      return SetBusyPoll(text, options.busy_poll);
    case TuningKey::kSteerConnections:
      return SetChoice(kSteerWords, text, options.steer_connections, "must be auto or off");
    case TuningKey::kRealtimePriority:
      return SetRealtimePriority(text, options.realtime_priority);
    case TuningKey::kHugePages:
      return SetChoice(kHugePageWords, text, options.huge_pages, "must be off, try or reserved");
    case TuningKey::kLockMemory:
      return SetChoice(kTruthWords, text, options.lock_memory, "must be true or false");
    case TuningKey::kTuningRequired:
      break;
  }
  return SetChoice(kTruthWords, text, options.tuning_required, "must be true or false");
}

std::string TuningText(TuningKey key, const TuningOptions& options) {
  switch (key) {
    case TuningKey::kShardCpus:
      return FormatCpuList(options.shard_cpus);
    case TuningKey::kControlCpus:
      return FormatCpuList(options.control_cpus);
    case TuningKey::kNumaMemory:
      return ChoiceText(kNumaWords, options.numa_memory);
    case TuningKey::kBusyPoll:
      if (options.busy_poll.count() == 0) return "0";
      return std::to_string(options.busy_poll / std::chrono::microseconds(1)) + "us";
    case TuningKey::kSteerConnections:
      return ChoiceText(kSteerWords, options.steer_connections);
    case TuningKey::kRealtimePriority:
      return std::to_string(options.realtime_priority);
    case TuningKey::kHugePages:
      return ChoiceText(kHugePageWords, options.huge_pages);
    case TuningKey::kLockMemory:
      return ChoiceText(kTruthWords, options.lock_memory);
    case TuningKey::kTuningRequired:
      break;
  }
  return ChoiceText(kTruthWords, options.tuning_required);
}

}  // namespace martlet::base
