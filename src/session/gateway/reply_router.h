// Leads responses back to callers in other clusters.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "base/timer_wheel.h"
#include "delivery/link_directory.h"
#include "leaf/gateway_replies.h"
#include "session/gateway/ack_marks.h"
#include "session/interest/remote_interest.h"

namespace martlet::session {

/// A request can overtake the interest in its reply subject, which takes another connection. So its
/// reply gets a prefix that names the caller's cluster and server. Receivers see it without. For
/// two seconds the link to that cluster counts as interested in it, and what is sent there gets the
/// prefix back; see delivery::LeafFanout. Interest that the cluster has announced is no substitute,
/// because it may be that of the caller's previous connection.
///
/// Thread: its shard's.
/// Bound:  that of leaf::GatewayReplies.
/// Source: reference trackGWReply, handleGatewayReply.
class ReplyRouter {
 public:
  ReplyRouter(ShardContext& context, const LinkDirectory& directory, AckMarks& marks);

  /// Of a cluster's name or a server's id, as in a prefix.
  static std::string HashOf(std::string_view name);
  const std::string& own_prefix() const { return own_prefix_; }
  /// Null: there is no outbound link to the cluster with that hash. Valid until the next call.
  const LinkDirectory::Entry* FindCluster(std::string_view hash);

  subject::AckMark own_ack_mark() const { return own_mark_.load(std::memory_order_relaxed); }
  /// Of this cluster or any other.
  subject::AckMark AckMarkOfDomain(std::string_view domain);

  /// Whether a message with this reply on the wire needs a Request.
  static bool IsSpecial(std::string_view reply);
  /// While it lives, the message is being delivered. Other servers get its reply as it has come,
  /// and receivers here without the prefix, and an ack subject in the short form.
  class Request {
   public:
    /// The message's reply is a part of `on_wire`.
    Request(ReplyRouter& router, Message& message, std::string_view on_wire);
    ~Request();
    Request(const Request&) = delete;
    Request& operator=(const Request&) = delete;

   private:
    ShardContext& context_;
  };

  /// Passes a message whose subject has a prefix towards the caller. `source` is a gateway, a route
  /// or a link.
  void Return(Message message, const Source& source);

  /// Sends the server's own message to one cluster, whatever its interest. False: there is no link.
  bool SendToCluster(std::string_view cluster, Message message);
  const LinkDirectory::Entries& links() { return directory_.Read(links_); }

  /// Forgets all callers.
  void Close();
  void Export(handover::Writer& out) const;
  void Import(handover::Reader& in);
  /// REQUIRES: all shards have imported their links.
  void FinishImport();

 private:
  void Await(subject::AccountId account, std::string_view prefixed);
  bool ShortenAck(subject::AccountId account, std::string_view prefix, std::string_view reply);
  void End(const leaf::GatewayReplies::Reply& reply);
  void EndOld();
  subject::RouteKey RouteTo(std::string_view server_hash, subject::AccountId account);
  void Send(subject::RouteKey key, const Message& message, const Source& source);

  ShardContext& context_;
  const LinkDirectory& directory_;
  LinkDirectory::Copy links_;
  LinkDirectory::Copy routes_;
  const std::string own_prefix_;
  const std::string own_domain_;
  const AckMarks::Mark& own_mark_;
  leaf::GatewayReplies replies_;  // each with its account's bytes at the end
  std::map<std::string, std::unique_ptr<RemoteInterest>, std::less<>> awaited_;  // by prefix
  std::vector<std::pair<subject::AccountId, std::string>> imported_;
  std::string key_;
  std::string short_ack_;  // of the present Request, behind its prefix
  base::Timer timer_ = base::Timer::Bind<&ReplyRouter::EndOld>(this);
};

}  // namespace martlet::session
