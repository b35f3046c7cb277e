// Parses sizes, counts and lists of CPUs.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include <absl/status/statusor.h>

namespace martlet::cli {

/// Parses a size in bytes: "128", "16KiB" or "16K", "1MiB", "1MB" (1,000,000), at most 2^32 - 1.
absl::StatusOr<uint32_t> ParseSize(const std::string& text);

/// Parses a count or a rate: "1000", "10k", "1.5M". Negative numbers are errors.
absl::StatusOr<double> ParseCount(const std::string& text);

/// Parses "0,2-5" and returns a sorted list without duplicates.
absl::StatusOr<std::vector<int>> ParseCpuList(const std::string& text);

}  // namespace martlet::cli
