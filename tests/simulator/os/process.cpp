#include "os/process.h"

#include <algorithm>
#include <sys/wait.h>
#include <utility>

#include "base/check.h"
#include "base/exec_pointers.h"
#include "os/chance.h"
#include "os/heap.h"

namespace martlet::simulator {

// That of src/main.cpp.
int ServerMain(int argc, char** argv) asm("__real_main");

namespace {

constexpr int kFirstPid = 100;

std::vector<Process*> processes;

}  // namespace

Process& Process::Add(Host& host) {
  return *processes.emplace_back(new Process(host, kFirstPid + static_cast<int>(processes.size())));
}

Process& Process::Find(int pid) { return *processes.at(static_cast<size_t>(pid - kFirstPid)); }

Process& Process::Current() {
  CHECK(CurrentGroup() != nullptr);
  return *static_cast<Process*>(CurrentGroup());
}

void Process::Execute(std::vector<std::string> arguments, std::vector<std::string> variables) {
  heap_use = NewHeapUse();
  arguments_ = std::move(arguments);
  variables_ = std::move(variables);
  for (size_t fd = 0; fd < descriptors_.size(); ++fd) {
    if (descriptors_[fd].closes_on_exec) Close(static_cast<int>(fd));
  }
  At(Now() + OsChance().Spread(kMillisecond, 50 * kMillisecond), [this] {
    if (exit_status) return;
    StartThread(this, [this] {
      const int code =
          ServerMain(static_cast<int>(arguments_.size()), base::PointersTo(arguments_).data());
      Exit(W_EXITCODE(code, 0));
    });
  });
  KillThreads();
}

void Process::Exit(int status) {
  if (exit_status) return;
  exit_status = status;
  for (int fd = 0; fd < std::ssize(descriptors_); ++fd) Close(fd);
  Wake(this);
  KillThreads();
}

int Process::Open(const std::shared_ptr<File>& file, bool closes_on_exec) {
  int fd = 0;
  while (Lookup(fd) != nullptr) ++fd;
  OpenAs(fd, {file, closes_on_exec});
  return fd;
}

void Process::OpenAs(int fd, const Descriptor& descriptor) {
  ++descriptor.file->descriptors;
  Close(fd);
  descriptors_.resize(std::max(descriptors_.size(), static_cast<size_t>(fd) + 1));
  descriptors_[static_cast<size_t>(fd)] = descriptor;
}

int Process::Close(int fd) {
  Descriptor* const descriptor = Lookup(fd);
  if (descriptor == nullptr) return -EBADF;
  if (--descriptor->file->descriptors == 0) descriptor->file->Close();
  *descriptor = {};
  return 0;
}

Process::Descriptor* Process::Lookup(int fd) {
  const auto at = static_cast<size_t>(fd);
  return at < descriptors_.size() && descriptors_[at].file != nullptr ? &descriptors_[at] : nullptr;
}

char* Process::Variable(std::string_view name) {
  for (std::string& variable : variables_) {
    if (variable.starts_with(name) && variable[name.size()] == '=')
      return &variable[name.size() + 1];
  }
  return nullptr;
}

}  // namespace martlet::simulator
