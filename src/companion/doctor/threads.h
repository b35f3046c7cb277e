// The threads of a host, without those of the kernel.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "host/exam.h"

namespace martlet::doctor {

/// Has a line "pid tid cpu realtime ticks name" for each thread.
inline constexpr char kThreadsFile[] = "/martlet/threads";

struct Thread {
  int64_t pid = 0;
  int64_t tid = 0;
  int cpu = 0;  // on which it last ran
  bool realtime = false;
  int64_t ticks = 0;  // of CPU time, 100 in a second
  std::string name;
};

/// Makes the text of kThreadsFile from /proc. It leaves out the calling process.
std::string ListThreads(host::Tree& tree);
std::vector<Thread> ReadThreads(host::Exam& exam, const std::string& path = kThreadsFile);
/// The processes whose name is `name`.
std::vector<int64_t> ProcessesNamed(host::Exam& exam, const std::string& name);

}  // namespace martlet::doctor
