// Where CPUs, nodes, control groups and the queues of a card stand in the tree.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "host/exam.h"

namespace martlet::host {

/// The drop-in with which `martlet tune --persist` gives the server a slice of its own.
inline constexpr char kServerDropIn[] =
    "/etc/systemd/system/martlet-server.service.d/90-martlet-tune.conf";

std::string CpuFile(int cpu, const std::string& name);
std::string InterruptFile(int64_t interrupt, const char* name);

/// The CPUs of each NUMA node, by its number. A kernel without NUMA has node 0.
std::map<int64_t, Cpus> Nodes(Exam& exam);

/// The folders of the server's control group for `controller` and of all above it, innermost first.
Texts ControlGroups(Exam& exam, const std::string& controller);

/// The folders of the card's queues, in order. `kind` is "rx-" or "tx-".
Texts Queues(Exam& exam, const char* kind);

/// The interrupts of the card's receive queues, in order; none for a card that is only software.
std::vector<int64_t> QueueInterrupts(Exam& exam);

}  // namespace martlet::host
