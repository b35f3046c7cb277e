// The interest and the messages of a link that is up.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "delivery/leaf_output.h"
#include "leaf/role.h"
#include "proto/route_parser.h"
#include "session/intake.h"

namespace martlet::session {

class ClientSession;

/// Announces this server's interest from its construction on, and withdraws the peer's at its end.
///
/// Thread: its shard's.
class LeafTraffic {
 public:
  /// For the caller to report; each ends the link.
  enum class Fault : uint8_t { kNone, kLoop, kForbiddenInterest, kForbiddenMessage };

  LeafTraffic(ClientSession& client, delivery::LeafOutput& output, leaf::Role role);
  ~LeafTraffic();
  LeafTraffic(const LeafTraffic&) = delete;
  LeafTraffic& operator=(const LeafTraffic&) = delete;

  /// LS+ or LS-.
  Fault OnInterest(const proto::RouteOp& op);
  /// LMSG or HMSG, and the run behind it. The caller pauses if the outbox has deferred records.
  Fault OnMessage(const proto::RouteOp& op, Intake<proto::RouteParser>& input);
  /// Sends the PONG, behind all interest.
  void AnswerPing();

  const leaf::Role& role() const;
  /// Of the peer.
  size_t subscriptions() const;
  std::vector<std::string> Subjects(size_t count_max) const;
};

}  // namespace martlet::session
