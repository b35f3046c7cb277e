// Counts the messages of many filters at once.
#pragma once

#include <cstdint>
#include <span>

#include "store/message_log.h"
#include "store/subject_filter.h"

namespace martlet::store {

struct CountRequest {
  SubjectFilter filter;
  uint64_t from = 0;
  uint64_t count = 0;     // the result
  bool is_known = false;  // the caller has the count already
};

/// MessageLog::Count() for each. Filters such as `orders.*.paid`, which would each visit most
/// subjects, share one pass. Returns its steps beside those of the log. On a fiber it yields.
uint64_t CountEach(const MessageLog& log, std::span<CountRequest> requests);

}  // namespace martlet::store
