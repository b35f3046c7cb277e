// Many connections that only connect and subscribe.
#pragma once

#include <cstdint>
#include <memory>
#include <vector>

#include "companion/client/connection.h"
#include "companion/client/runtime.h"
#include "companion/measure/histogram.h"

namespace martlet::load {

/// Opens connections, a limited number at a time. Measures each from the start of connect to the
/// PONG that confirms its subscriptions.
///
/// Thread:     its runtime's.
/// Lifetime:   may be destroyed only after CloseAll() has succeeded.
class Crowd {
 public:
  struct Options {
    size_t connections = 0;
    size_t at_once = 64;
    uint32_t subscriptions = 1;  // of each connection, on its own subjects
    std::string subject = "bench";
  };

  Crowd(client::Runtime& runtime, const client::Peer& peer, const Options& options);
  ~Crowd();

  /// Starts, also again after CloseAll(). Run turns of the runtime until done(). With `herd`, the
  /// time of every connection counts from now, and not from the start of its connect.
  void Begin(bool herd);
  bool done() const { return joined_ == members_.size(); }
  size_t joined() const { return joined_; }
  /// The first error. Failed connections do not try again.
  const absl::Status& failure() const { return failure_; }
  const measure::Histogram& times() const { return times_; }

  /// Closes all connections. Returns false if some remain after 10 seconds.
  bool CloseAll();

 private:
  class Member;
  void OpenMore();
  void Joined(const client::Connection& connection);
  void Left(const absl::Status& why);

  client::Runtime& runtime_;
  Options options_;
  std::vector<std::unique_ptr<Member>> members_;
  size_t opened_ = 0;
  size_t joined_ = 0;
  uint64_t herd_since_ns_ = 0;
  bool closing_ = false;
  absl::Status failure_;
  measure::Histogram times_;
};

/// Raises the limit of descriptors to `count`, as far as the hard limit permits.
absl::Status AllowDescriptors(size_t count);

}  // namespace martlet::load
