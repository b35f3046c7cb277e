// The reply subjects that have come over a link with the prefix of a gateway. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <optional>
#include <string>
#include <string_view>

#include <absl/container/flat_hash_map.h>

#include "base/hash.h"
#include "subject/reserved.h"

namespace martlet::leaf {

/// In a supercluster a request can overtake the interest in its reply subject. Receivers here see
/// that subject without the prefix. For kKeptMs the link counts as interested in it, and what is
/// sent there gets the prefix back, which leads it to the caller's server.
/// delivery::LeafFanout decides that for each message.
///
/// Bound:  kBytesMax; beyond that the oldest end early, and rely on ordinary interest.
/// Thread: its link's shard.
/// Source: reference trackGWReply.
class GatewayReplies {
 public:
  static constexpr uint64_t kKeptMs = 2000;
  static constexpr size_t kBytesMax = size_t{2} << 20;

  struct Reply {
    std::string prefixed;
    uint64_t until_ms = 0;

    std::string_view prefix() const {
      return std::string_view(prefixed).substr(0, subject::kGatewayPrefixBytes);
    }
    std::string_view plain() const { return subject::WithoutGatewayPrefix(prefixed); }
  };

  bool empty() const { return replies_.empty(); }
  /// The oldest first.
  const std::list<Reply>& all() const { return replies_; }
  const Reply* Find(std::string_view plain) const;

  /// One that is known begins anew.
  void Add(std::string_view prefixed, uint64_t now_ms);
  /// REQUIRES: Find() finds it.
  Reply Remove(std::string_view plain) { return Take(by_plain_.find(plain)->second); }

  /// Removes the oldest, if its time is over or they are too many.
  std::optional<Reply> TakeEnded(uint64_t now_ms);

 private:
  using Replies = std::list<Reply>;  // the oldest first

  Reply Take(Replies::iterator reply);

  Replies replies_;
  // The keys point into replies_.
  absl::flat_hash_map<std::string_view, Replies::iterator, base::TextHash, std::equal_to<>>
      by_plain_;
  size_t bytes_ = 0;
};

}  // namespace martlet::leaf
