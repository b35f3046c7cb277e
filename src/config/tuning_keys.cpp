#include "config/tuning_keys.h"

#include <algorithm>
#include <iterator>

#include "base/cpu_list.h"
#include "base/text.h"
#include "config/config.h"
#include "subject/filter.h"

namespace martlet::config {
namespace {

using base::TuningKey;

// "CPU 3" or "CPUs 3-4": those of `cpus` that are in `list`, or are not. Empty if there are none.
std::string CpusIn(std::span<const int> cpus, std::span<const int> list, bool inside) {
  std::vector<int> found;
  std::copy_if(cpus.begin(), cpus.end(), std::back_inserter(found), [&](int cpu) {
    return (std::find(list.begin(), list.end(), cpu) != list.end()) == inside;
  });
  if (found.empty()) return {};
  return (found.size() == 1 ? "CPU " : "CPUs ") + base::FormatCpuList(found);
}

std::string UnusableCpus(std::span<const int> cpus, std::span<const int> usable) {
  const std::string missing = usable.empty() ? "" : CpusIn(cpus, usable, false);
  if (missing.empty()) return {};
  return "names " + missing + " (absent, offline or outside the cpuset): choose from " +
         base::FormatCpuList(usable);
}

std::string WrongShardCount(const Options& options) {
  const size_t count = options.tuning.shard_cpus.size();
  const size_t most = OpenShardsMax(options);
  const std::string names = "names " + base::Counted(count, "CPU");
  if (count > most) return names + ", but at most " + std::to_string(most) + " shards can run";
  if (count == 0 || options.shards == 0 || static_cast<size_t>(options.shards) == count) return {};
  return names + ", but shards is " + std::to_string(options.shards) + ": leave shards out";
}

std::string OverlapWithShards(const TuningOptions& tuning) {
  const std::string both = CpusIn(tuning.control_cpus, tuning.shard_cpus, true);
  return both.empty() ? "" : "and shard_cpus both name " + both + ": choose separate CPUs";
}

std::string PriorityWithoutSleep(const Options& options) {
  const bool polls = options.tuning.busy_poll.count() != 0;
  if (options.tuning.realtime_priority == 0) return {};
  if (!polls && options.profile != Profile::kLatency) return {};
  return std::string("cannot be used with ") + (polls ? "busy_poll" : "profile latency") +
         ", because a shard that never sleeps would starve the kernel's threads: isolate the CPUs "
         "of shard_cpus instead";
}

}  // namespace

std::string CheckStreamShards(int64_t count) {
  if (count >= 1 && count <= kStreamShardsMax) return {};
  return "jetstream shards must be 1 to " + std::to_string(kStreamShardsMax);
}

unsigned StreamShards(const Options& options) {
  return options.jetstream.enabled ? std::clamp(options.jetstream.shards, 1U, kStreamShardsMax) : 0;
}

unsigned OpenShardsMax(const Options& options) {
  return subject::kShardsMax - StreamShards(options);
}

void ReadTuningKey(TuningKey key, const Entry& entry, Config& config) {
  const std::string* written = entry.Text();
  std::string text = written != nullptr ? *written : entry.value.text();
  // The grammar reads an unquoted `off` as false.
  const bool has_off = key == TuningKey::kSteerConnections || key == TuningKey::kHugePages;
  if (has_off && text == "false") text = "off";
  if (const char* complaint = base::SetTuning(key, text, config.options.tuning)) {
    entry.Error(std::string(base::TuningName(key)) + " " + complaint);
  }
}

std::vector<TuningFault> TuningFaults(const Options& options, std::span<const int> usable_cpus) {
  std::vector<TuningFault> faults;
  const auto add = [&faults](TuningKey key, const std::string& text) {
    if (!text.empty()) faults.push_back({key, std::string(base::TuningName(key)) + " " + text});
  };
  // A program that sets the members itself must keep to the same ranges as a file.
  for (size_t index = 0; index < base::kTuningKeyCount; ++index) {
    const auto key = static_cast<TuningKey>(index);
    TuningOptions unused;
    const char* complaint = base::SetTuning(key, base::TuningText(key, options.tuning), unused);
    if (complaint != nullptr) add(key, complaint);
  }
  add(TuningKey::kShardCpus, UnusableCpus(options.tuning.shard_cpus, usable_cpus));
  add(TuningKey::kShardCpus, WrongShardCount(options));
  add(TuningKey::kControlCpus, UnusableCpus(options.tuning.control_cpus, usable_cpus));
  add(TuningKey::kControlCpus, OverlapWithShards(options.tuning));
  add(TuningKey::kRealtimePriority, PriorityWithoutSleep(options));
  return faults;
}

void CheckTuning(const Map& values, Reading& reading) {
  const Options& options = reading.config.options;
  if (options.tuning == TuningOptions{}) return;
  for (const TuningFault& fault : TuningFaults(options, reading.environment.UsableCpus())) {
    for (const Map::Entry& pair : values.entries()) {
      if (base::Lower(pair.key) != base::TuningName(fault.key)) continue;
      reading.problems.Error(pair.value.where, fault.text);
    }
  }
}

}  // namespace martlet::config
