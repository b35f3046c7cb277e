#include "base/process_usage.h"

#include <cmath>
#include <cstdio>
#include <unistd.h>

namespace martlet::base {

uint64_t ResidentBytes() { return MeasureMemory().resident; }

MemorySizes MeasureMemory() {
  FILE* const file = std::fopen("/proc/self/statm", "re");
  if (file == nullptr) return {};
  unsigned long long total = 0;
  unsigned long long resident = 0;
  unsigned long long shared = 0;
  unsigned long long data = 0;
  const int fields =
      std::fscanf(file, "%llu %llu %llu %*u %*u %llu", &total, &resident, &shared, &data);
  std::fclose(file);
  const auto page = static_cast<uint64_t>(::sysconf(_SC_PAGESIZE));
  return fields >= 2 ? MemorySizes{total * page, resident * page, data * page, shared * page}
                     : MemorySizes();
}

double CpuShare::Percent(uint64_t now_ns, uint64_t cpu_ns) {
  constexpr uint64_t kSecond = 1'000'000'000;
  const uint64_t elapsed_ns = now_ns - measured_ns_;
  // The first request gets a result even if it comes earlier.
  if (elapsed_ns == 0 || (measured_ && elapsed_ns < kSecond)) return percent_;
  const double share =
      static_cast<double>(cpu_ns - measured_cpu_ns_) / static_cast<double>(elapsed_ns);
  percent_ = std::round(share * 1000) / 10;
  measured_ns_ = now_ns;
  measured_cpu_ns_ = cpu_ns;
  measured_ = true;
  return percent_;
}

}  // namespace martlet::base
