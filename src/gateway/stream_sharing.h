// Decides what of JetStream crosses each link.
#pragma once

#include "gateway/core.h"

namespace martlet::gateway {

/// Subjects without a domain must reach one JetStream at most. A cluster with Martlet's keeps them
/// to itself. One without any sends them to a Martlet cluster only if it knows no other JetStream.
class StreamSharing {
 public:
  explicit StreamSharing(Core& core) : core_(core) {}

  /// REQUIRES: the link has its remote.
  StreamTerms TermsOf(const Link& link) const { return TermsOf(link, Survey()); }
  /// Tells the links and the first shard of changes.
  void Update();

 private:
  struct Known {
    bool own = false;
    int others = 0;       // all nats-servers share one
    bool relays = false;  // those can be reached over a gateway
  };

  Known Survey() const;
  StreamTerms TermsOf(const Link& link, const Known& known) const;

  Core& core_;
  bool relays_ = false;  // as the first shard was told; a new binary begins without
};

}  // namespace martlet::gateway
