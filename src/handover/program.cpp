#include "handover/program.h"

#include <array>
#include <climits>
#include <sched.h>
#include <string_view>
#include <sys/auxv.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/cpus.h"

namespace martlet::handover {
namespace {

constexpr char kOwnBinary[] = "/proc/self/exe";

bool IsOwnBinary(const std::string& path) {
  struct stat there {};
  struct stat own {};
  return ::stat(path.c_str(), &there) == 0 && ::stat(kOwnBinary, &own) == 0 &&
         there.st_dev == own.st_dev && there.st_ino == own.st_ino;
}

std::string PathOfThisProgram() {
  // NOLINTNEXTLINE(performance-no-int-to-ptr): that is how the kernel passes it
  const auto* const given = reinterpret_cast<const char*>(::getauxval(AT_EXECFN));
  std::string path = given == nullptr ? "" : given;
  std::array<char, PATH_MAX> buffer{};
  if (!path.starts_with('/') && ::getcwd(buffer.data(), buffer.size()) != nullptr)
    path = std::string(buffer.data()) + "/" + path;
  // A launcher that executes a descriptor, or an interpreter, tells no path that lasts.
  if (!path.starts_with("/proc/") && !path.starts_with("/dev/fd/") && IsOwnBinary(path))
    return path;
  const ssize_t bytes = ::readlink(kOwnBinary, buffer.data(), buffer.size());
  if (bytes <= 0) return path;
  constexpr std::string_view kReplaced = " (deleted)";
  std::string_view resolved(buffer.data(), static_cast<size_t>(bytes));
  if (resolved.ends_with(kReplaced)) resolved.remove_suffix(kReplaced.size());
  return std::string(resolved);
}

}  // namespace

Program Program::OfThisProcess(std::span<char* const> argv) {
  std::array<char, 16> name{};
  ::prctl(PR_GET_NAME, name.data());
  sched_param parameters = {};
  ::sched_getparam(0, &parameters);
  return {.path = PathOfThisProgram(),
          .name = name.data(),
          .arguments = {argv.begin(), argv.end()},
          .cpus = base::AllowedCpus(),
          .policy = ::sched_getscheduler(0),
          .priority = parameters.sched_priority};
}

void Program::Restore() const {
  ::prctl(PR_SET_NAME, name.c_str());
  base::PinThisThread(cpus);
  const sched_param parameters = {.sched_priority = priority};
  ::sched_setscheduler(0, policy, &parameters);
}

bool Program::IsRunning() const { return IsOwnBinary(path); }

void Program::Export(Writer& out) const {
  const Writer::Group group(out);
  out.Text(path);
  out.Text(name);
  out.Texts(arguments);
  out.Texts(shown);
  out.Signed(policy);
  out.Signed(priority);
  const Writer::Group all(out);
  for (const int cpu : cpus) out.Number(static_cast<uint64_t>(cpu));
}

Program Program::Import(Reader& in) {
  Reader fields = in.Group();
  Program program;
  program.path = fields.Text();
  program.name = fields.Text();
  program.arguments = fields.Texts();
  program.shown = fields.Texts();
  program.policy = static_cast<int>(fields.Signed());
  program.priority = static_cast<int>(fields.Signed());
  for (Reader all = fields.Group(); all.more();) program.cpus.push_back(all.As<uint16_t>());
  if (program.arguments.empty() || program.shown.empty()) in.Fail("the program has no name");
  return program;
}

}  // namespace martlet::handover
