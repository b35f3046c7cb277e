// The checks that read so few files that the server runs them when it starts.
#pragma once

#include <string>

#include "host/exam.h"

namespace martlet::host {

/// docs/tuning.md describes each of them.
void CheckAllowedCpus(Exam& exam);
void CheckGovernor(Exam& exam);
void CheckIsolation(Exam& exam);
void CheckClockSource(Exam& exam);
void CheckInterruptMap(Exam& exam);
void CheckTransparentHugePages(Exam& exam);

/// Whether any CPU is left for other work. If not, this advises to leave one.
bool HasSpareCpus(Exam& exam);

/// The line for the server's log. Empty if nothing was found, or if the options ask for neither the
/// latency profile nor `shard_cpus`. `affinity` is that of process `pid` before it pinned threads.
std::string StartWarning(const Options& options, const Cpus& affinity, int pid, Tree& tree);

}  // namespace martlet::host
