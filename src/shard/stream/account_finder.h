// Looks up the accounts that JetStream needs and the server does not know.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <string>

#include "base/timer_wheel.h"
#include "session/account_lookup.h"
#include "session/shard_context.h"

namespace martlet::shard {

/// An account with streams is asked for until it comes, at growing intervals; any other once.
///
/// Thread: its shard's.
/// Bound:  kAskedMax lookups are under way. Accounts without streams are ignored while kWantedMax
///         are wanted.
class AccountFinder {
 public:
  static constexpr size_t kAskedMax = 16;
  static constexpr size_t kWantedMax = 65536;

  explicit AccountFinder(session::ShardContext& context) : context_(context) {}

  void Want(const std::string& name, bool has_streams);
  /// The account has come, by whichever way.
  void OnKnown(const std::string& name) { wanted_.erase(name); }
  void OnAnswer(const session::AccountLookup& lookup);
  /// It asks no more.
  void Stop();

 private:
  static constexpr uint64_t kFirstRetryMs = 250;
  static constexpr uint64_t kRetryMaxMs = 30'000;

  struct Wanted {
    bool has_streams = false;
    bool is_under_way = false;  // queued or asked
    std::string error;          // as it was logged
  };

  void Ask();
  void Retry();

  session::ShardContext& context_;
  std::map<std::string, Wanted> wanted_;
  std::deque<std::string> queue_;
  size_t asked_ = 0;
  uint64_t retry_ms_ = kFirstRetryMs;
  bool is_stopped_ = false;
  base::Timer retry_timer_ = base::Timer::Bind<&AccountFinder::Retry>(this);
};

}  // namespace martlet::shard
