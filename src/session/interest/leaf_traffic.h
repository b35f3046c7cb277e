// The interest and the messages of a link that is up.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include <absl/functional/function_ref.h>

#include "delivery/import_trail.h"
#include "delivery/leaf_output.h"
#include "leaf/gateway_replies.h"
#include "leaf/interest_table.h"
#include "leaf/role.h"
#include "leaf/rules.h"
#include "proto/route_parser.h"
#include "session/intake.h"
#include "session/interest/group_announcer.h"
#include "session/interest/remote_interest.h"
#include "session/mqtt/copy_scope.h"

namespace martlet::session {

class ClientSession;

/// Announces this server's interest from Start() on, and withdraws the peer's at its end.
///
/// Thread: its shard's.
class LeafTraffic final : public leaf::InterestTable::Listener, public GroupAnnouncer {
 public:
  /// For the caller to report; each ends the link.
  enum class Fault : uint8_t { kNone, kLoop, kForbiddenInterest, kForbiddenMessage };

  LeafTraffic(ClientSession& client, delivery::LeafOutput& output, leaf::Role role);
  ~LeafTraffic();
  LeafTraffic(const LeafTraffic&) = delete;
  LeafTraffic& operator=(const LeafTraffic&) = delete;

  /// This or Import() must follow the construction.
  void Start();
  /// Before its output is exported, if the next binary does not keep the groups of accounts apart.
  void PutGroupsTogether();
  /// Without the role.
  void Export(handover::Writer& out) const;
  void Import(handover::Reader& in);

  /// LS+ or LS-.
  Fault OnInterest(const proto::RouteOp& op);
  /// LMSG or HMSG, and the run behind it. The caller pauses if the outbox has deferred records.
  Fault OnMessage(const proto::RouteOp& op, Intake<proto::RouteParser>& input);
  /// A request that OnMessage() has admitted, and EarlyReads has held.
  void PublishHeld(Message request);
  Source AsSource() const;
  /// The argument of a +OK: a leaf::DepthsLine, a line of the GroupAnnouncer, or the trail of the
  /// messages up to the next one.
  void OnOk(std::string_view argument);
  /// Whether the trail shows that a route has brought this message; see delivery/member_mark.h.
  bool HasComeByRoute(std::string_view subject);
  std::string_view trail() const { return trail_; }
  /// Before a request with this reply subject is delivered; see leaf::GatewayReplies.
  void AwaitResponse(std::string_view prefixed);
  /// Sends the PONG, behind all interest.
  void AnswerPing();

  const leaf::Role& role() const { return role_; }
  const leaf::Rules& rules() const { return *wanted_->leaf()->rules; }
  CopyScreen& copy_screen() { return copy_screen_; }
  /// The route() of its filters in the index.
  subject::RouteKey key() const { return wanted_->key(); }
  /// Of the peer.
  size_t subscriptions() const { return wanted_->size(); }

  // For the LeafBoard.
  void Tell(std::string_view subject, std::string_view queue, uint32_t weight) override;
  void TellDepths(const leaf::DepthsLine& line) override;
  const std::string& peer_id() const;
  bool has_room() const;
  bool knows_all() const { return knows_all_; }
  void OnToldAll();
  void CloseForLoop();
  void OnImportsChanged();
  void FinishImport();

 private:
  void WriteLine(const Line& told) override;
  void WriteDepths(const Line& told) override;
  void ForEachTold(absl::FunctionRef<void(const Line&)> each) override;
  std::unique_ptr<RemoteInterest> Open(accounts::LinkPointer import,
                                       std::shared_ptr<const leaf::Rules> rules,
                                       std::string_view gateway_prefix = {});
  void Close(std::unique_ptr<RemoteInterest> interest, uint64_t steps_max);
  Fault Want(std::string_view subject, std::string_view queue, const leaf::ImportDepths& before,
             const leaf::ImportDepths& now);
  void CountMember(std::string_view subject, bool is_wanted);
  bool MayAdd();
  void EndGatewayReply(const leaf::GatewayReplies::Reply& reply);
  void EndGatewayReplies();
  void ChangeShadows(std::string_view subject, std::string_view queue,
                     const leaf::ImportDepths& before, const leaf::ImportDepths& now,
                     absl::FunctionRef<bool(const accounts::LinkPointer&)> applies);

  ClientSession& client_;
  delivery::LeafOutput& output_;
  const leaf::Role role_;
  std::unique_ptr<RemoteInterest> wanted_;
  CopyScreen copy_screen_;
  // The same in the accounts of its stream imports, for each that it uses. A filter's weight is the
  // sum of those that lead to it.
  std::vector<std::unique_ptr<RemoteInterest>> shadows_;
  leaf::GatewayReplies replies_;
  // The interest in those, for each prefix.
  std::map<std::string, std::unique_ptr<RemoteInterest>, std::less<>> awaited_;
  std::string trail_;
  delivery::LinkDirectory::Copy routes_;
  size_t members_behind_ = 0;  // that the hub leads to, of a cluster with the name of this one
  bool knows_all_ = false;
  uint32_t pongs_owed_ = 0;
  base::Timer replies_timer_ = base::Timer::Bind<&LeafTraffic::EndGatewayReplies>(this);
};

}  // namespace martlet::session
