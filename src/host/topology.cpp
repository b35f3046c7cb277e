#include "host/topology.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include <absl/strings/ascii.h>
#include <absl/strings/str_cat.h>

namespace martlet::host {
namespace {

// Drivers also have interrupts for commands and link changes, and tell them apart only by name.
bool NamesReceiveQueue(const std::string& action, const std::string& card) {
  const std::string name = absl::AsciiStrToLower(action);
  for (const char* part : {"rx", "comp", "input", "-fp-", "ntfy"}) {
    if (Mentions(name, part)) return true;
  }
  return action.starts_with(card + "-") && ParseNumber(action.substr(card.size() + 1));
}

Texts InterruptsByName(Exam& exam) {
  // A virtio device is a child of the PCI function that has the interrupts.
  for (const char* folder : {"device/msi_irqs", "device/../msi_irqs"}) {
    if (!exam.HasFolder(exam.CardFile(folder))) continue;
    Texts numbers = exam.Names(exam.CardFile(folder));
    if (numbers.size() == 1) return numbers;
    std::erase_if(numbers, [&](const std::string& number) {
      return !NamesReceiveQueue(exam.Text("/sys/kernel/irq/" + number + "/actions"), exam.card());
    });
    if (numbers.empty())
      exam.Fail("cannot tell which interrupts belong to the queues of " + exam.card());
    return numbers;
  }
  return {};
}

}  // namespace

std::string CpuFile(int cpu, const std::string& name) {
  return absl::StrCat("/sys/devices/system/cpu/cpu", cpu, "/", name);
}

std::string InterruptFile(int64_t interrupt, const char* name) {
  return absl::StrCat("/proc/irq/", interrupt, "/", name);
}

std::map<int64_t, Cpus> Nodes(Exam& exam) {
  const std::string folder = "/sys/devices/system/node";
  if (!exam.HasFolder(folder)) return {{0, exam.CpuList("/sys/devices/system/cpu/online")}};
  std::map<int64_t, Cpus> nodes;
  for (const int node : exam.CpuList(folder + "/online")) {
    nodes[node] = exam.CpuListOrNone(absl::StrCat(folder, "/node", node, "/cpulist"));
  }
  return nodes;
}

Texts ControlGroups(Exam& exam, const std::string& controller) {
  constexpr size_t kDepthMax = 64;
  const std::string path = exam.setup().ProcessFile("cgroup");
  Texts folders;
  for (const std::string& line : exam.Lines(path)) {
    const size_t colon = line.find(":/");
    if (colon == line.npos) continue;
    const bool version_1 = std::ranges::count(Split(line.substr(0, colon), ":,"), controller) > 0;
    if (!version_1 && !line.starts_with("0::")) continue;
    folders = {version_1 ? "/sys/fs/cgroup/" + controller : "/sys/fs/cgroup"};
    for (const std::string& name : Split(line.substr(colon + 1), "/")) {
      if (name == ".." || folders.size() == kDepthMax) break;
      folders.insert(folders.begin(), folders.front() + "/" + name);
    }
    if (version_1) break;
  }
  if (!folders.empty()) return folders;
  exam.Nonsense(path);
  return {"/sys/fs/cgroup"};
}

Texts Queues(Exam& exam, const char* kind) {
  Texts queues = exam.Names(exam.CardFile("queues"), kind);
  if (queues.empty()) exam.Nonsense(exam.CardFile("queues"));
  for (std::string& queue : queues) queue.insert(0, exam.CardFile("queues/"));
  return queues;
}

std::vector<int64_t> QueueInterrupts(Exam& exam) {
  const std::string told = "/martlet/net/" + exam.card() + "/interrupts";
  const Texts numbers = exam.Has(told) ? exam.Lines(told) : InterruptsByName(exam);
  const size_t count = std::min(numbers.size(), Queues(exam, "rx-").size());
  std::vector<int64_t> interrupts(count);
  for (size_t i = 0; i < count; ++i) interrupts[i] = exam.NumberAt(numbers, i, told);
  return interrupts;
}

}  // namespace martlet::host
