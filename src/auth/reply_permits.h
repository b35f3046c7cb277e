// Replies that a user may publish to the requests it has received.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <string>
#include <string_view>

#include <absl/container/flat_hash_map.h>

#include <martlet/options.h>

#include "base/hash.h"
#include "handover/fields.h"

namespace martlet::auth {

/// The reply subjects of one connection whose user may otherwise not publish to them.
///
/// Bound:  kPermitsMax subjects; beyond that the oldest permit ends early.
/// Thread: its shard's. Times are of the monotonic clock. Pure.
/// Source: docs/internals/spec/subjects-and-routing.md section 7 "allow_responses"; reference
///         responseAllowed.
class ReplyPermits {
 public:
  static constexpr size_t kPermitsMax = 16384;

  explicit ReplyPermits(const ReplyRules& rules) : rules_(rules) {}

  /// A request with this reply subject has been delivered: the permit begins, or begins anew.
  void Grant(std::string_view subject, uint64_t now_ns);
  /// Whether one more message to this subject is permitted. Counts it.
  bool Use(std::string_view subject, uint64_t now_ns);

  size_t size() const { return by_subject_.size(); }

  [[gnu::cold]] void Export(handover::Writer& out) const;
  /// REQUIRES: it has no permits yet.
  [[gnu::cold]] void Import(handover::Reader& in);

 private:
  struct Permit {
    std::string subject;
    uint64_t granted_ns;
    int64_t messages = 0;
  };
  using Permits = std::list<Permit>;  // the oldest first

  bool HasExpired(const Permit& permit, uint64_t now_ns) const {
    return rules_.expires.count() > 0 &&
           now_ns - permit.granted_ns > static_cast<uint64_t>(rules_.expires.count());
  }
  void Remove(Permits::iterator permit);

  const ReplyRules rules_;
  Permits permits_;
  // The keys point into permits_.
  absl::flat_hash_map<std::string_view, Permits::iterator, base::TextHash, std::equal_to<>>
      by_subject_;
};

}  // namespace martlet::auth
