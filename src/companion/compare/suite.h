// The published set of scenarios, adapted to the size of the machine.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include <absl/status/statusor.h>

#include "companion/load/plan.h"

namespace martlet::compare {

/// One scenario. `id` is stable ("fanout-100-128"), because users select scenarios by it and
/// compare them over time.
struct SuiteEntry {
  std::string id;
  std::string question;  // what it measures, in one line for a list
  load::Plan plan;       // the caller sets servers, CPUs and seed
  // In place of the CPUs of the comparison, unless they are empty.
  std::vector<int> server_cpus = {};
  std::vector<int> load_cpus = {};
};

/// The resources for which the set is made.
struct SuiteSize {
  unsigned load_cpus = 1;     // available for the load
  uint64_t memory_bytes = 0;  // of the machine; 0: unknown, treated as sufficient
  uint64_t open_files = 0;    // the limit for this process and the servers; 0: unknown
  bool quick = false;         // only the main scenarios, with shorter runs
};

/// Returns the size of this machine with `load_cpus` CPUs for the load. Raises the soft limit of
/// open files of this process to the hard one. The servers that it starts inherit it.
SuiteSize ReadSuiteSize(unsigned load_cpus, bool quick);

/// Returns the scenarios in the order of the published table. Pure.
///
/// The id matches the actual size: if there is too little memory or too few descriptors for
/// "subs-1M" or "idle-10000", the list has "subs-100k" or "idle-1000" instead. Scenarios with a
/// fixed size that do not fit are omitted. Quick runs take a third of the time.
std::vector<SuiteEntry> Suite(const SuiteSize& size);

/// Returns the entries whose id matches any of the patterns (shell globs: "fanout-*", "pub-16"), in
/// the order of `entries`. A pattern with a leading '!' excludes its matches. Without other
/// patterns, the selection starts with all entries. A pattern without a match is an error that
/// lists the ids.
absl::StatusOr<std::vector<SuiteEntry>> SelectEntries(std::vector<SuiteEntry> entries,
                                                      std::span<const std::string> patterns);

}  // namespace martlet::compare
