// When a message that has a schedule produces the next one.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "jetstream/api_error.h"

namespace martlet::jetstream {

struct Firing {
  int64_t time_ns = 0;
  bool repeats = false;
};

/// The first time after `from_ns` for the headers `Nats-Schedule` and `Nats-Schedule-Time-Zone`.
/// Times before `now_ns` are skipped. `error` describes a mistake in the headers.
///
/// Source: docs/internals/spec/jetstream-api.md section 3; reference parseMsgSchedule, parseCron.
std::optional<Firing> NextFiring(std::string_view headers, int64_t from_ns, int64_t now_ns,
                                 ApiError& error);

/// The schedules of a stream: one for each subject.
class Schedules {
 public:
  struct Entry {
    uint64_t sequence = 0;
    int64_t due_ns = 0;
  };

  void Set(const std::string& subject, Entry entry);
  void Remove(std::string_view subject);
  /// Null if there is none.
  const Entry* Find(std::string_view subject) const;
  /// INT64_MAX: there is none.
  int64_t next_due_ns() const { return due_.empty() ? INT64_MAX : due_.begin()->first; }
  const std::string& next_subject() const { return due_.begin()->second; }

 private:
  std::map<std::string, Entry, std::less<>> entries_;
  std::set<std::pair<int64_t, std::string>> due_;
};

}  // namespace martlet::jetstream
