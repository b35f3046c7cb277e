#include "companion/tune/boot_files.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include <absl/status/statusor.h>
#include <absl/strings/str_cat.h>
#include <absl/strings/str_join.h>

#include "companion/doctor/settings.h"
#include "host/topology.h"

namespace martlet::tune {
namespace {

constexpr char kSysctlPath[] = "/etc/sysctl.d/90-martlet.conf";
constexpr char kTunedPath[] = "/etc/tuned/martlet/tuned.conf";
constexpr char kBanner[] = "# Written by martlet tune --persist; martlet tune --undo removes it.";

using Assignments = std::map<std::string, std::string>;

Assignments AssignmentsIn(host::Tree& tree, const char* path) {
  Assignments values;
  for (const std::string& line : host::Split(tree.Read(path).value_or(""), "\n")) {
    const size_t equals = line.find('=');
    if (equals != line.npos && line[0] != '#')
      values[line.substr(0, equals)] = line.substr(equals + 1);
  }
  return values;
}

std::string TunedText(Assignments values, const std::string& active) {
  const std::string included = active == "martlet" ? values["include"] : active;
  values.erase("include");
  std::string sysctl;
  std::string sysfs;
  for (const auto& [key, value] : values)
    absl::StrAppend(key.starts_with('/') ? &sysfs : &sysctl, "\n", key, "=", value);
  return absl::StrCat(kBanner, "\n[main]\ninclude=", included, "\n[sysctl]", sysctl, "\n[sysfs]",
                      sysfs);
}

// It examines the host again, because interrupts get new numbers at each boot.
std::string ServiceText(const std::string& program) {
  return absl::StrCat(kBanner,
                      "\n[Unit]\nDescription=Tune this host for Martlet\n"
                      "Wants=network-online.target\n"
                      "After=network-online.target irqbalance.service tuned.service\n"
                      "[Service]\nType=oneshot\nExecStart=\"",
                      program, "\" tune --apply --host-is-mine --plan ", kPlanPath);
}

bool Covers(const doctor::SetupFile& plan, const std::string& id) {
  return std::ranges::any_of(
      plan.only, [&](const std::string& name) { return name == id || id.starts_with(name + "."); });
}

std::string DropInText(const doctor::SetupFile& plan, host::Tree& tree) {
  const host::Setup& setup = plan.setup;
  std::string text =
      absl::StrCat(kBanner,
                   "\n[Unit]\nWants=martlet-tune.service\nAfter=martlet-tune.service\n"
                   "[Service]\nSlice=martlet.slice");
  if (Covers(plan, "cpu.quota")) text += "\nCPUQuota=";
  if (Covers(plan, "cpu.allowed")) text += "\nAllowedCPUs=";
  if (Covers(plan, "limit.files")) {
    host::Exam exam(tree, setup);
    const int64_t present =
        host::ParseNumber(exam.Row(setup.ProcessFile("limits"), "Max open files")[0]).value_or(0);
    absl::StrAppend(&text, "\nLimitNOFILE=",
                    std::max({int64_t{1} << 20, present, setup.max_connections + 1024}));
  }
  if (Covers(plan, "limit.memlock")) text += "\nLimitMEMLOCK=infinity";
  if (setup.realtime_priority > 0) text += "\nLimitRTPRIO=49\nRestrictRealtime=no";
  return text;
}

}  // namespace

std::string TunedProfile(host::Tree& tree) {
  if (!tree.Read("/run/tuned/tuned.pid").ok()) return "";
  return absl::StrJoin(host::Split(tree.Read("/etc/tuned/active_profile").value_or("")), ",");
}

bool TunedOwns(const std::string& path) {
  return path.starts_with("/proc/sys/") || path.ends_with("/scaling_governor") ||
         path.ends_with("/pm_qos_resume_latency_us");
}

std::vector<host::Change> BootFiles(doctor::SetupFile plan,
                                    const std::vector<host::Change>& changes,
                                    const std::string& program, host::Tree& tree) {
  const std::string tuned = TunedProfile(tree);
  Assignments values = AssignmentsIn(tree, tuned.empty() ? kSysctlPath : kTunedPath);
  for (const auto& [path, value] : changes) {
    if (const std::string key = doctor::SysctlAt(path); !key.empty()) {
      values[key] = value;
    } else if (!tuned.empty() && TunedOwns(path)) {
      values[path] = value;
    }
  }
  std::vector<host::Change> files;
  if (!tuned.empty()) {
    // Since release 2.23, tuned looks for profiles one level deeper.
    files.push_back({kTunedPath, TunedText(values, tuned)});
    if (tree.List("/etc/tuned/profiles").ok())
      files.push_back({"/etc/tuned/profiles/martlet/tuned.conf", files[0].value});
  } else if (!values.empty()) {
    files.push_back(
        {kSysctlPath,
         absl::StrCat(kBanner, "\n", absl::StrJoin(values, "\n", absl::PairFormatter("=")))});
  }
  if (const absl::StatusOr<doctor::SetupFile> earlier = doctor::ReadSetupFile(tree, kPlanPath);
      earlier.ok()) {
    plan.only.insert(plan.only.end(), earlier->only.begin(), earlier->only.end());
    plan.link_may_pause |= earlier->link_may_pause;
  }
  const std::set<std::string> names(plan.only.begin(), plan.only.end());
  plan.only.assign(names.begin(), names.end());
  const std::string drop_in = DropInText(plan, tree);
  plan.setup.pid = 0;
  files.push_back({kPlanPath, doctor::FormatSetupFile(plan)});
  files.push_back({"/etc/systemd/system/martlet-tune.service", ServiceText(program)});
  files.push_back({host::kServerDropIn, drop_in});
  std::erase_if(files, [&](const host::Change& file) {
    return tree.Read(file.path).value_or("") == file.value;
  });
  return files;
}

}  // namespace martlet::tune
