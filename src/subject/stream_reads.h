// The requests that a stream or consumer subscribes to by itself.
#pragma once

#include <string_view>

namespace martlet::subject {

inline bool IsPullOrDirectGet(std::string_view subject) {
  return subject.starts_with("$JS.API.CONSUMER.MSG.NEXT.") ||
         subject.starts_with("$JS.API.DIRECT.GET.");
}

/// Of such a request: the stream's name and what follows it.
inline std::string_view TargetOfRead(std::string_view subject) {
  const std::string_view verb = subject.starts_with("$JS.API.DIRECT.") ? ".GET." : ".NEXT.";
  return subject.substr(subject.find(verb) + verb.size());
}

}  // namespace martlet::subject
