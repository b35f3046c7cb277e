// Reads the options for tuned hosts, and checks that they fit each other and the machine.
#pragma once

#include <span>
#include <string>
#include <vector>

#include <martlet/options.h>

#include "base/tuning_text.h"
#include "config/reading.h"

namespace martlet::config {

void ReadTuningKey(base::TuningKey key, const Entry& entry, Config& config);

/// The two functions of a row in the table of keys.
template <base::TuningKey kKey>
void ReadTuning(const Entry& entry, Config& config) {
  ReadTuningKey(kKey, entry, config);
}
template <base::TuningKey kKey>
std::string ShowTuning(const Options& options) {
  return base::TuningText(kKey, options.tuning);
}

struct TuningFault {
  base::TuningKey key;
  std::string text;  // begins with the name of the key
};
/// `usable_cpus` are those that the process can have; if it is empty, any CPU is accepted. Pure.
std::vector<TuningFault> TuningFaults(const Options& options, std::span<const int> usable_cpus);

/// Reports each fault at the place of its key in `values`, after all of them were read.
void CheckTuning(const Map& values, Reading& reading);

inline constexpr unsigned kStreamShardsMax = 16;

/// Returns what is wrong with `count` as `jetstream.shards`, or an empty text.
std::string CheckStreamShards(int64_t count);
/// The number of shards that run streams; 0 without JetStream.
unsigned StreamShards(const Options& options);
/// How many shards can take connections beside those.
unsigned OpenShardsMax(const Options& options);

}  // namespace martlet::config
