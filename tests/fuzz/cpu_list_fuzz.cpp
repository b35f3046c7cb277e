// A list of CPUs, from a configuration or from a captured machine.
//
// Input: the list.
// Held to be true: all numbers are in range; what is read and written again is read as the same.
#include <cstdint>

#include "base/check.h"
#include "base/cpu_list.h"
#include "input.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  namespace base = martlet::base;
  const auto cpus = base::ParseCpuList(martlet::fuzz::Input(data, size).Rest());
  if (!cpus.ok()) return 0;
  for (const int cpu : *cpus) CHECK(cpu >= 0 && cpu <= base::kCpuNumberMax);
  CHECK(base::ParseCpuList(base::FormatCpuList(*cpus)) == cpus);
  return 0;
}
