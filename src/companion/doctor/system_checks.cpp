// The checks limit.*, mem.*, ring.* and host.*.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>

#include <absl/strings/str_cat.h>
#include <absl/strings/str_format.h>
#include <absl/strings/str_join.h>

#include "base/go_text.h"
#include "companion/doctor/checks.h"

namespace martlet::doctor {
namespace {

constexpr int64_t kUnlimited = INT64_MAX;
constexpr size_t kSoft = 0, kHard = 1;

int64_t LimitOf(Exam& exam, const char* label, size_t column) {
  const std::string path = exam.setup().ProcessFile("limits");
  const Texts words = exam.Row(path, label);
  if (column < words.size() && words[column] == "unlimited") return kUnlimited;
  return exam.NumberAt(words, column, path);
}

void AdviseLimit(Exam& exam, const std::string& flag) {
  const int pid = exam.setup().pid;
  exam.Advise(absl::StrCat("prlimit --pid ", pid == 0 ? "$$" : std::to_string(pid), " ", flag));
}

// Of the server's own pages, the percentage on nodes that have shards.
double PercentAtHome(Exam& exam, const std::map<int64_t, Cpus>& nodes) {
  const std::string path = exam.setup().ProcessFile("numa_maps");
  double home = 0;
  double all = 0;
  for (const std::string& line : exam.Lines(path)) {
    // The subject index is spread on purpose, and libraries belong to everyone.
    if (host::Mentions(line, "interleave") || host::Mentions(line, "file=")) continue;
    for (const std::string& word : host::Split(line)) {
      if (word[0] != 'N') continue;
      const Texts parts = host::Split(word, "N=");
      const auto node = nodes.find(exam.NumberAt(parts, 0, path));
      const auto pages = static_cast<double>(exam.NumberAt(parts, 1, path));
      all += pages;
      if (node != nodes.end() && !host::Shared(node->second, exam.setup().shard_cpus).empty())
        home += pages;
    }
  }
  if (all > 0) return 100 * home / all;
  exam.Nonsense(path);
  return 0;
}

}  // namespace

void CheckFileLimit(Exam& exam) {
  // The server raises its soft limit when it starts.
  const int64_t limit = LimitOf(exam, "Max open files", exam.setup().pid == 0 ? kHard : kSoft);
  const int64_t connections = exam.setup().max_connections;
  exam.Report(Grade(limit <= connections + 1000, false),
              absl::StrCat(limit, " open files for ", connections, " connections"));
  AdviseLimit(exam, absl::StrCat("--nofile=", std::max<int64_t>(1 << 20, connections + 1024)));
}

void CheckLockLimit(Exam& exam) {
  const int64_t bytes = LimitOf(exam, "Max locked memory", kSoft);
  if (bytes == kUnlimited) return exam.Report(State::kGood, "unlimited");
  exam.Report(Grade(exam.setup().lock_memory || bytes < 8 << 20, true),
              absl::StrCat(bytes / 1024, " KiB of memory may be locked"));
  AdviseLimit(exam, "--memlock=unlimited");
}

void CheckHugePagePool(Exam& exam) {
  constexpr int64_t kPagesPerShard = 17;
  const host::Setup& setup = exam.setup();
  if (!setup.reserved_huge_pages)
    return exam.Report(State::kSkipped, "huge_pages is not \"reserved\"");
  for (const auto& [node, cpus] : host::Nodes(exam)) {
    const int64_t needed = kPagesPerShard * std::ssize(host::Shared(setup.shard_cpus, cpus));
    if (needed == 0) continue;
    const std::string folder =
        absl::StrCat("/sys/devices/system/node/node", node, "/hugepages/hugepages-2048kB/");
    const int64_t pool = exam.Number(folder + "nr_hugepages");
    // A running server has already taken its pages from the free ones.
    const int64_t usable = setup.pid != 0 ? pool : exam.Number(folder + "free_hugepages");
    exam.Report(Grade(usable < needed, false),
                absl::StrCat("node ", node, " has ", usable, " huge pages and needs ", needed));
    if (usable < needed) exam.Set(folder + "nr_hugepages", std::to_string(pool + needed - usable));
  }
  exam.Report(State::kSkipped, "no node has the shards' CPUs");
}

void CheckNumaMemory(Exam& exam) {
  const std::map<int64_t, Cpus> nodes = host::Nodes(exam);
  if (nodes.size() == 1) return exam.Report(State::kGood, "the host has one node");
  const std::string path = "/proc/sys/kernel/numa_balancing";
  const bool balances = exam.Number(path) != 0;
  exam.Report(Grade(false, balances),
              balances ? "the kernel moves pages between nodes" : "pages stay on their node");
  if (balances) exam.Set(path, "0");
  if (exam.setup().pid == 0) return;
  const double home = PercentAtHome(exam, nodes);
  if (home >= 95) return;
  exam.Report(Grade(home < 80, true),
              absl::StrFormat("only %.0f %% of the memory is on the shards' nodes", home));
  exam.Advise("# configure shard_cpus and numa_memory: local, then restart the server");
}

void CheckSwap(Exam& exam) {
  const Texts lines = exam.Lines("/proc/swaps");
  if (!lines[0].starts_with("Filename")) exam.Nonsense("/proc/swaps");
  if (lines.size() == 1) return exam.Report(State::kGood, "no swap");
  const std::string status = exam.setup().ProcessFile("status");
  const int64_t swapped =
      exam.setup().pid == 0 ? 0 : exam.NumberAt(exam.Row(status, "VmSwap:"), 0, status);
  if (swapped > 0) {
    exam.Report(State::kBad, absl::StrCat(swapped, " KiB of the server are in swap"));
    exam.Advise("# configure lock_memory: true, then restart the server");
  }
  const int64_t swappiness = exam.Number("/proc/sys/vm/swappiness");
  exam.Report(Grade(false, swappiness > 1),
              absl::StrCat("swap is on, with swappiness ", swappiness));
  if (swappiness > 1) exam.Set("/proc/sys/vm/swappiness", "1");
}

void CheckRingAllowed(Exam& exam) {
  const std::string path = "/proc/sys/kernel/io_uring_disabled";
  const std::string group = "/proc/sys/kernel/io_uring_group";
  const std::string disabled = exam.Has(path) ? exam.Choice(path, "0 1 2") : "0";
  // With 1, root can open a ring although the server cannot, unless it is in a chosen group.
  if (disabled == "2" || (disabled == "1" && exam.Text(group) == "-1")) {
    exam.Report(State::kBad, "io_uring is switched off");
    return exam.Set(path, "0");
  }
  const auto error = static_cast<int>(exam.Number("/martlet/ring/error"));
  if (error == 0) return exam.Report(State::kGood, "io_uring works");
  exam.Report(State::kBad, "io_uring is refused: " + base::GoErrno(error));
  exam.Advise(
      "# allow io_uring_setup, io_uring_enter and io_uring_register in the seccomp profile");
}

void CheckRingModes(Exam& exam) {
  if (exam.Number("/martlet/ring/error") != 0) return exam.Report(State::kSkipped, "no io_uring");
  const std::string path = "/martlet/ring/modes";
  Texts missing;
  for (const char* mode : {"deferred_task_work", "multishot_receive", "busy_poll", "ring_messages",
                           "min_wait", "receive_cap"}) {
    if (exam.NumberAt(exam.Row(path, mode), 0, path) == 0) missing.emplace_back(mode);
  }
  if (missing.empty()) return exam.Report(State::kGood, "io_uring has all modes");
  exam.Report(Grade(missing[0] == "deferred_task_work", true),
              "io_uring lacks " + absl::StrJoin(missing, ", "));
  exam.AdviseLasting("# install Linux 6.17 or later");
}

void CheckTimeKeeping(Exam& exam) {
  const std::string path = "/martlet/clock_error_us";
  if (exam.Text(path) == "unsynchronized") {
    exam.Report(State::kBad, "nothing synchronizes the clock");
  } else {
    const int64_t error = exam.Number(path);
    exam.Report(Grade(false, error > 1000),
                absl::StrCat("the clock is off by about ", error, " us"));
  }
  exam.Advise("systemctl start chrony");
  exam.AdviseLasting("systemctl enable chrony");
}

void CheckMitigations(Exam& exam) {
  const std::string folder = "/sys/devices/system/cpu/vulnerabilities/";
  const Texts names = exam.Names(folder);
  if (names.empty()) exam.Nonsense(folder);
  Texts active;
  for (const std::string& name : names) {
    const std::string text = exam.Text(folder + name);
    if (host::Mentions(text, "Mitigation")) {
      active.push_back(name);
    } else if (text != "Not affected" && !host::Mentions(text, "ulnerable") &&
               !text.starts_with("Unknown")) {
      exam.Nonsense(folder + name);
    }
  }
  if (active.empty()) return exam.Report(State::kGood, "none is active");
  exam.Report(State::kNote, "active: " + absl::StrJoin(active, ", "));
}

}  // namespace martlet::doctor
