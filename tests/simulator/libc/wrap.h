// Replaces functions of the C library at link time. Shared libraries keep the real ones.
#pragma once

#include <cerrno>
#include <cstdint>
#include <ctime>
#include <memory>

#include "os/heap.h"
#include "os/process.h"

// NOLINTBEGIN(bugprone-macro-parentheses,misc-use-internal-linkage)
/// Defines the replacement. meson.build finds the names by this macro, at the start of a line.
#define WRAP(name, Result, ...)                        \
  Result Wrap##name(__VA_ARGS__) asm("__wrap_" #name); \
  Result Wrap##name(__VA_ARGS__)
/// Declares the library's own function under another name.
#define DECLARE_REAL(name, Alias) decltype(::name) Alias asm("__real_" #name)
// NOLINTEND(bugprone-macro-parentheses,misc-use-internal-linkage)

namespace martlet::simulator {

/// From a negative error number to -1 and errno.
template <class Result>
Result ToErrno(Result result) {
  if (result >= 0) return result;
  errno = static_cast<int>(-result);
  return -1;
}

/// Null unless the descriptor is open and of that kind.
template <class Kind = File>
std::shared_ptr<Kind> FileAt(int fd) {
  const Process::Descriptor* const descriptor = Process::Current().Lookup(fd);
  if (descriptor == nullptr) return nullptr;
  if constexpr (requires { Kind::kKind; }) {
    if (descriptor->file->kind() != Kind::kKind) return nullptr;
  }
  return std::static_pointer_cast<Kind>(descriptor->file);
}

template <class Kind = File, class Call>
int With(int fd, const Call& call) {
  const KernelScope kernel;
  const std::shared_ptr<Kind> file = FileAt<Kind>(fd);
  return ToErrno(file == nullptr ? -EBADF : static_cast<int>(call(*file)));
}

inline Time ToTime(const timespec& time) { return time.tv_sec * kSecond + time.tv_nsec; }

}  // namespace martlet::simulator
