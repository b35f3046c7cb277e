// Replaces the process with the program in an open file.
#pragma once

#include <array>
#include <cerrno>
#include <charconv>
#include <cstring>
#include <unistd.h>

namespace martlet::handover {

/// Returns only after a failure, with its errno. A signal handler may call it.
inline int ExecuteFile(int binary, char* const* arguments, char* const* variables) {
  ::fexecve(binary, arguments, variables);
  // Some builds of Linux 5.10, and seccomp profiles, refuse execveat(). The check of the binary has
  // run it by this path.
  std::array<char, sizeof "/proc/self/fd/2147483647"> path = {"/proc/self/fd/"};
  std::to_chars(&path[std::strlen(path.data())], &path.back(), binary);
  ::execve(path.data(), arguments, variables);
  return errno;
}

}  // namespace martlet::handover
