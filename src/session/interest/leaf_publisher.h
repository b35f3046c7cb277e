// From a link's messages to the delivery.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "delivery/leaf_peer.h"
#include "leaf/role.h"
#include "proto/route_parser.h"
#include "session/client/client_session.h"
#include "session/intake.h"
#include "session/interest/leaf_traffic.h"

namespace martlet::session {

/// Use:    made for each LMSG or HMSG that the parser gives, and gone after it.
/// Source: docs/internals/spec/leafnodes.md section 2.3; reference processInboundLeafMsg.
class LeafPublisher {
 public:
  LeafPublisher(ClientSession& client, LeafTraffic& traffic, const LeafPeer& peer,
                Intake<proto::RouteParser>& input)
      : client_(client),
        context_(client.context()),
        traffic_(traffic),
        role_(traffic.role()),
        peer_(peer),
        input_(input) {}

  /// Also the run behind it. False: the peer may not send it, and knows that.
  bool Publish(const proto::RouteOp& op);

 private:
  [[gnu::cold]] void Return(const Message& response);
  void Count(const Message& message);
  [[gnu::noinline]] bool TakeUnlisted(const Message& message);
  [[gnu::noinline]] void MarkAckSubject(Message& delivery);
  bool IsReadToRestrict(const Message& request);
  bool IsAckOfPeer(const Message& message);
  /// False: the message is lost.
  [[gnu::noinline]] bool Map(Message& message, const accounts::Mapping& mapping);
  [[gnu::noinline]] void PublishInspected(Message message);
  void PublishRuns(Message message, uint64_t steps, subject::MatchCache::Memo& memo);
  void Deliver(const Message& run, subject::MatchCache::Memo& memo);
  Source LinkSource() const { return traffic_.AsSource(); }
  void DeliverUntraced(const Message& run, const subject::MatchResult& match);

  ClientSession& client_;
  ShardContext& context_;
  LeafTraffic& traffic_;
  const leaf::Role& role_;
  const LeafPeer& peer_;
  Intake<proto::RouteParser>& input_;
  std::optional<std::string_view> queues_;  // nothing: all groups
  std::string_view unmapped_;               // the subject as it came, if a mapping has applied
  std::string marked_reply_;
};

}  // namespace martlet::session
