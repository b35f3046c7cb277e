#include "companion/doctor/bucket_check.h"

#include <cstdint>
#include <string>

#include <absl/status/status.h>
#include <absl/strings/str_cat.h>

#include "base/clock.h"
#include "bucket/bucket.h"

namespace martlet::doctor {

Result CheckBucket(const OffloadOptions& options) {
  static constexpr Check kBucket = {"offload.bucket",
                                    nullptr,
                                    0,
                                    "a bucket in which the server can write, read, list and delete",
                                    "otherwise the disk fills up, and old messages cannot be read",
                                    {}};
  const uint64_t began_ns = base::MonotonicNanoseconds();
  const absl::Status status =
      bucket::Probe(options, absl::StrCat("doctor-", base::UnixNanoseconds()));
  if (!status.ok())
    return {&kBucket,
            {host::State::kBad,
             std::string(status.message()),
             {},
             {"correct jetstream.offload; this check needs the server's user and environment"}}};
  return {&kBucket,
          {host::State::kGood,
           absl::StrCat(options.url, " answers four requests in ",
                        (base::MonotonicNanoseconds() - began_ns) / 1'000'000, " ms")}};
}

}  // namespace martlet::doctor
