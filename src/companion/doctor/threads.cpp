#include "companion/doctor/threads.h"

#include <cstddef>
#include <cstdint>
#include <sched.h>
#include <string>
#include <unistd.h>
#include <vector>

#include <absl/strings/str_cat.h>
#include <absl/strings/str_join.h>

namespace martlet::doctor {
namespace {

// Source: proc_pid_stat(5). The indexes count from the field after the name.
std::string ThreadLine(const std::string& pid, const std::string& tid, const std::string& stat) {
  constexpr size_t kFlags = 6, kUserTime = 11, kSystemTime = 12, kCpu = 36, kPolicy = 38;
  constexpr int64_t kKernelThread = 0x200000;
  const size_t open = stat.find('(');
  const size_t close = stat.rfind(')');
  if (close == stat.npos || open > close) return "";
  const host::Texts fields = host::Split(stat.substr(close + 1));
  const auto number = [&](size_t index) { return host::ParseNumber(fields[index]).value_or(0); };
  if (fields.size() <= kPolicy || (number(kFlags) & kKernelThread) != 0 || fields[0] == "Z")
    return "";
  const int64_t policy = number(kPolicy);
  const bool realtime = policy == SCHED_FIFO || policy == SCHED_RR || policy == SCHED_DEADLINE;
  const std::string name = absl::StrJoin(host::Split(stat.substr(open + 1, close - open - 1)), "_");
  return absl::StrCat(pid, " ", tid, " ", number(kCpu), realtime ? " 1 " : " 0 ",
                      number(kUserTime) + number(kSystemTime), " ", name, "\n");
}

}  // namespace

std::string ListThreads(host::Tree& tree) {
  std::string text;
  for (const std::string& pid : tree.List("/proc").value_or(host::Texts())) {
    if (!host::ParseNumber(pid) || pid == std::to_string(::getpid())) continue;
    const std::string folder = "/proc/" + pid + "/task/";
    for (const std::string& tid : tree.List(folder).value_or(host::Texts())) {
      text += ThreadLine(pid, tid, tree.Read(folder + tid + "/stat").value_or(""));
    }
  }
  return text;
}

std::vector<Thread> ReadThreads(host::Exam& exam, const std::string& path) {
  std::vector<Thread> threads;
  for (const std::string& line : exam.Lines(path)) {
    const host::Texts words = host::Split(line);
    const auto number = [&](size_t index) { return exam.NumberAt(words, index, path); };
    threads.push_back({number(0), number(1), static_cast<int>(number(2)), number(3) != 0, number(4),
                       words.size() > 5 ? words[5] : ""});
  }
  if (threads.front().pid != 1) exam.Fail("the processes of other users are hidden: run as root");
  return threads;
}

std::vector<int64_t> ProcessesNamed(host::Exam& exam, const std::string& name) {
  std::vector<int64_t> pids;
  for (const Thread& thread : ReadThreads(exam)) {
    if (thread.pid == thread.tid && thread.name == name) pids.push_back(thread.pid);
  }
  return pids;
}

}  // namespace martlet::doctor
