// The requests that a stream or consumer subscribes to by itself.
#pragma once

#include <string_view>

namespace martlet::subject {

inline bool IsPullOrDirectGet(std::string_view subject) {
  return subject.starts_with("$JS.API.CONSUMER.MSG.NEXT.") ||
         subject.starts_with("$JS.API.DIRECT.GET.");
}

}  // namespace martlet::subject
