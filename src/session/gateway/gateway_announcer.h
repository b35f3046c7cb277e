// Writes this cluster's interest to one inbound gateway.
#pragma once

#include <absl/container/flat_hash_set.h>

#include "gateway/events.h"
#include "session/gateway/cluster_interest.h"
#include "session/interest/group_announcer.h"

namespace martlet::session {

class GatewayBoard;
class GatewaySession;

/// Ownership: a part of its link's session, from the registration to the end.
/// Thread:    its shard's.
class GatewayAnnouncer final : public ClusterInterest::Listener, public GroupAnnouncer {
 public:
  /// Start() or Import() must follow.
  GatewayAnnouncer(GatewaySession& link, gateway::StreamTerms terms);
  ~GatewayAnnouncer();
  GatewayAnnouncer(const GatewayAnnouncer&) = delete;
  GatewayAnnouncer& operator=(const GatewayAnnouncer&) = delete;

  void Start();
  /// Announces what the new terms allow, and withdraws what they do not.
  void SetTerms(gateway::StreamTerms terms);

  void Tell(const ClusterInterest::Wanted& wanted, bool on) override;
  bool has_room() const;
  /// Those for which it has announced anything.
  const absl::flat_hash_set<subject::AccountId>& accounts() const { return accounts_; }

  void Export(handover::Writer& out) const;
  void Import(handover::Reader& in);

 private:
  bool Allows(gateway::StreamTerms terms, std::string_view filter) const;
  void Write(const ClusterInterest::Wanted& wanted, bool on);
  void WriteLine(const Line& told) override;
  void ForEachTold(absl::FunctionRef<void(const Line&)> each) override;

  GatewaySession& link_;
  GatewayBoard& board_;
  gateway::StreamTerms terms_;
  absl::flat_hash_set<subject::AccountId> accounts_;
};

}  // namespace martlet::session
