#include "base/cpu_quota.h"

#include <algorithm>
#include <cstdlib>
#include <fstream>

namespace martlet::base {
namespace {

// Quota and period in microseconds; "max" and -1 say that there is no limit.
double Ratio(const std::string& quota, double period) {
  const double usec = std::atof(quota.c_str());
  return usec > 0 && period > 0 ? usec / period : 0;
}

double QuotaOfGroup(const std::string& folder, bool version_2) {
  std::string quota;
  double period = 0;
  if (version_2) {
    std::ifstream(folder + "/cpu.max") >> quota >> period;
  } else {
    std::ifstream(folder + "/cpu.cfs_quota_us") >> quota;
    std::ifstream(folder + "/cpu.cfs_period_us") >> period;
  }
  return Ratio(quota, period);
}

}  // namespace

double CpuQuota(const ControlGroupFiles& files) {
  double smallest = 0;
  VisitControlGroups("cpu", files, [&](const std::string& folder, bool version_2) {
    const double quota = QuotaOfGroup(folder, version_2);
    if (quota > 0) smallest = smallest > 0 ? std::min(smallest, quota) : quota;
  });
  return smallest;
}

size_t ComputingThreadsMax(size_t cpus, double quota) {
  if (quota > 0 && quota < static_cast<double>(cpus)) cpus = static_cast<size_t>(quota);
  return std::clamp<size_t>(cpus / 2, 1, 8);
}

}  // namespace martlet::base
