// What a shard does with the records of other shards and the requests of the control shard.
#include <memory>
#include <utility>

#include "base/check.h"
#include "session/mqtt/mqtt_service.h"
#include "shard/peer/route_connection.h"
#include "shard/shard.h"

namespace martlet::shard {
namespace {

using delivery::Labour;
using delivery::RecordKind;

// More records than fit into a ring: draining takes everything that was there when it began.
constexpr size_t kDrainAll = size_t{1} << 16;

}  // namespace

void Shard::DrainInbound() {
  // A record's handler may close a session, which drains, too: its caller is already at it.
  if (std::exchange(draining_, true)) return;
  const uint64_t copies = context_.stats.all_out_messages();
  handover_.CountRecords(context_.outbox.Drain(kDrainAll, [this](std::span<const char> record) {
    // Most are messages, and OnRecord() saves many registers.
    delivery::KindOf(record) == RecordKind::kMessage ? delivery_.OnRecord(record)
                                                     : OnRecord(record);
  }));
  forwarded_copies_ += context_.stats.all_out_messages() - copies;
  draining_ = false;
}

// For a stream shard. It needs to know the routes and the steps of an upgrade even while it takes
// no messages, and the routes before it takes those of one that it must not listen to.
void Shard::DrainControl() {
  base::ByteRing& ring = shared_.interconnect.ring(shared_.interconnect.control(), id_);
  draining_ = true;
  for (auto record = ring.Front(); record.data() != nullptr; record = ring.Front()) {
    OnRecord(record);
    handover_.CountRecords(1);
    ring.Pop(record);
    ring.Release();
  }
  draining_ = false;
}

void Shard::OnRecord(std::span<const char> record) {
  switch (delivery::KindOf(record)) {
    case RecordKind::kMessage:
    case RecordKind::kQueuePick:
    case RecordKind::kBounce:
    case RecordKind::kOrphan:
    case RecordKind::kFence:
    case RecordKind::kStall:
    case RecordKind::kHold:
    case RecordKind::kRelease:
    case RecordKind::kRouted:
      return delivery_.OnRecord(record);
    case RecordKind::kInterest:
      return interest_.OnRecord(delivery::DecodePlain<delivery::InterestRecord>(record));
    case RecordKind::kPeerInterest:
      return interest_.OnPeerInterest(session::PeerInterest::Decode(record));
    case RecordKind::kStreamInterest:
      return streams_->OnInterestChanged(record);
    case RecordKind::kTrace:
      return tracer_.OnRecord(delivery::DecodePlain<delivery::TraceRecord>(record));
    case RecordKind::kStreamCall:
      return streams_->OnCall();
    case RecordKind::kRouteFence: {
      const auto fence = delivery::DecodePlain<delivery::RouteFenceRecord>(record);
      return streams_ != nullptr ? streams_->OnFence(fence) : barriers_.OnRecord(fence);
    }
    case RecordKind::kBarrier:
      return barriers_.OnRecord(delivery::DecodePlain<delivery::BarrierRecord>(record));
    case RecordKind::kBarrierDone:
      return barriers_.OnRecord(delivery::DecodePlain<delivery::BarrierDoneRecord>(record));
    case RecordKind::kAdoptRoute: {
      const auto route = delivery::DecodePlain<AdoptRouteRecord>(record);
      return streams_ == nullptr ? admission_.Adopt(route)
                                 : streams_->peers().Adopt(base::UniqueFd(route.fd));
    }
    case RecordKind::kRouteAction:
      if (delivery::DecodePlain<RouteActionRecord>(record).link == 0) {
        return Perform(delivery::DecodePlain<RouteActionRecord>(record));
      }
      return Measured(Labour::kRoutes,
                      [&] { routes_.Perform(delivery::DecodePlain<RouteActionRecord>(record)); });
    case RecordKind::kAdoptGateway:
      return admission_.Adopt(delivery::DecodePlain<AdoptGatewayRecord>(record));
    case RecordKind::kGatewayAction:
      return Measured(Labour::kRoutes, [&] {
        gateways_.Perform(delivery::DecodePlain<GatewayActionRecord>(record));
      });
    case RecordKind::kGatewayRelay:
      return api_relay_.SetRemote(delivery::DecodePlain<GatewayRelayRecord>(record).on);
    case RecordKind::kAdopt:
      return admission_.Adopt(delivery::DecodePlain<AdoptRecord>(record));
    case RecordKind::kAdoptLeaf:
      return admission_.Adopt(delivery::DecodePlain<session::AdoptLeafRecord>(record));
    case RecordKind::kCloseLeaf:
      return clients_.CloseLink(delivery::DecodePlain<session::CloseLeafRecord>(record).close);
    case RecordKind::kListen:
      return admission_.Listen(delivery::DecodePlain<ListenRecord>(record));
    case RecordKind::kStopListening:
      if (streams_ == nullptr) admission_.StopListening();  // a stream shard has never listened
      return;
    case RecordKind::kLameDuck:
      if (mqtt_ != nullptr) mqtt_->set_leaving(session::MqttService::Leaving::kLameDuck);
      return streams_ != nullptr ? streams_->HandOver() : clients_.SendLameDuckInfo();
    case RecordKind::kCloseOne:
      return clients_.CloseOne();
    case RecordKind::kStop:
      return BeginStop();
    case RecordKind::kStopRoutes:
      return StopRoutes();
    case RecordKind::kSettings:
      return TakeSettings(delivery::DecodePlain<SettingsRecord>(record));
    case RecordKind::kAccounts:
      return TakeAccounts(delivery::DecodePlain<AccountsRecord>(record));
    case RecordKind::kLookUpAccount:
      return OnAccountLookedUp(delivery::DecodePlain<session::AccountLookupRecord>(record));
    case RecordKind::kCloseSurplus:
      return clients_.CloseSurplus(delivery::DecodePlain<CloseSurplusRecord>(record).count);
    case RecordKind::kPasswordChecked:
      return clients_.OnPasswordChecked(
          delivery::DecodePlain<session::PasswordCheckedRecord>(record));
    case RecordKind::kSystemRequest:
      return system_requests_.OnAnswer(delivery::DecodePlain<session::SystemRequestRecord>(record));
    case RecordKind::kResolver:
      return resolver_port_.OnRecord(delivery::DecodePlain<ResolverRecord>(record));
    case RecordKind::kLayerTask:
      return OnTaskDone(delivery::DecodePlain<LayerTaskRecord>(record));
    case RecordKind::kPulse:
      return Tell(RecordKind::kPulse);
    case RecordKind::kSnapshot:
      return Measured(Labour::kMonitor,
                      [&] { AnswerSnapshot(delivery::DecodePlain<SnapshotRecord>(record)); });
    case RecordKind::kHandover:
      return handover_.OnRecord(delivery::DecodePlain<HandoverRecord>(record));
    case RecordKind::kListenerClosed:
    case RecordKind::kClientsGone:
    case RecordKind::kStopped:
    case RecordKind::kSettingsTaken:
    case RecordKind::kRouteEvent:
    case RecordKind::kLeafEvent:
    case RecordKind::kGatewayEvent:
    case RecordKind::kCheckPassword:
    case RecordKind::kClientsChanged:
    case RecordKind::kAccountsTaken:
      break;
  }
  CHECK(false);
}

// What belongs to no route.
void Shard::Perform(const RouteActionRecord& record) {
  const std::unique_ptr<const cluster::Action> action(record.action);
  if (const auto* relay = std::get_if<cluster::RelayStreamRequests>(action.get())) {
    api_relay_.Set(relay->on, relay->refusal);
  } else {
    streams_->Perform(*action);
  }
}

// The control shard has the threads.
void Shard::Offload(Connection& connection, std::shared_ptr<transport::Layer::Task> task) {
  offloaded_.emplace(++last_task_, &connection);
  context_.outbox.SendPlain(
      shared_.interconnect.control(),
      LayerTaskRecord{.shard = id_,
                      .number = last_task_,
                      .task = new std::shared_ptr<transport::Layer::Task>(std::move(task))});
}

void Shard::OnTaskDone(const LayerTaskRecord& record) {
  const std::unique_ptr<std::shared_ptr<transport::Layer::Task>> task(record.task);
  const auto found = offloaded_.extract(record.number);
  if (!found.empty()) found.mapped()->FinishTask(**task);
}

// Sessions look at the settings whenever they need them, so that nothing has to be told to each.
// What handles a record may be in the midst of an operation that looks at the old ones: they are
// let go of when the turn ends.
void Shard::TakeSettings(const SettingsRecord& record) {
  const session::ServerSettings& before = context_.ExchangeSettings(*record.settings);
  settings_taken_ = true;
  for (const auto& [key, route] : context_.routes)
    session::AsRoute(*route).interest().OnPermissions(before.options.cluster);
  for (PeerLinks* const links : peer_links()) links->OnSettings(before.options);
  clients_.OnSettings(before, record.tell_clients);
  if (mqtt_ != nullptr) mqtt_->OnSettings(before.options);
  api_relay_.Update();
  if (streams_ != nullptr) streams_->OnSettings(before.options);
}

void Shard::TakeAccounts(const AccountsRecord& record) {
  const std::unique_ptr<std::shared_ptr<const accounts::Changes>> owned(record.changes);
  const accounts::Changes& changes = **owned;
  std::vector<const accounts::Version*> before;
  for (const accounts::Change& change : changes) before.push_back(imports_.Apply(change));
  for (size_t i = 0; i < changes.size(); ++i) clients_.OnAccountChanged(changes[i].id, before[i]);
  api_relay_.OnAccountsChanged(changes);
  if (mqtt_ != nullptr) mqtt_->OnAccountsChanged(changes);
  if (streams_ != nullptr) streams_->OnAccountsChanged(changes);
  Tell(RecordKind::kAccountsTaken);
}

void Shard::OnAccountLookedUp(const session::AccountLookupRecord& record) {
  const std::unique_ptr<session::AccountLookup> lookup(record.lookup);
  streams_ != nullptr ? streams_->OnAccountLookedUp(*lookup)
                      : account_hints_.OnAccountLookedUp(*lookup);
}

void Shard::TellSettingsTaken() {
  if (!streams_lag() && std::exchange(settings_taken_, false)) Tell(RecordKind::kSettingsTaken);
}

void Shard::AnswerSnapshot(const SnapshotRecord& record) {
  if (record.piece->kind == monitor::Piece::Kind::kStreams) return streams_->Answer(record);
  snapshots_.Answer(*record.piece);
  clients_.Perform(*record.piece);
  context_.outbox.SendPlain(shared_.interconnect.control(), record);
}

void Shard::BeginStop() {
  if (std::exchange(stopping_, true)) return;
  if (streams_ != nullptr) streams_->Stop();
  admission_.BeginStop();
  if (admission_.is_listening()) admission_.StopListening();
  clients_.CloseAll();
  context_.timers.Arm(stop_timer_, kStopPatienceMs);
}

// The sessions of MQTT clients still need the streams and the routes, for their wills and records.
bool Shard::AreClientsGone() const {
  return clients_.none() && (mqtt_ == nullptr || mqtt_->is_idle() || !stop_timer_.armed());
}

// In the turn after the last of them: what they sent to other shards is there by then.
void Shard::TellClientsGone() {
  if (clients_gone_told_ || !AreClientsGone() || !StreamsMayStop()) return;
  clients_gone_told_ = true;
  Tell(RecordKind::kClientsGone);
}

void Shard::StopRoutes() {
  routes_stop_ = true;
  for (PeerLinks* const links : peer_links()) links->CloseAll();
  if (streams_ != nullptr) streams_->peers().CloseAll();
  clients_.CloseLastLinks();
}

void Shard::OnStopPatience() {
  // A copy, because a closing session drains the rings, which may bring a new route.
  for (Connection* connection : std::vector(connections_.begin(), connections_.end()))
    connection->Abort();
}

void Shard::Tell(RecordKind kind) {
  context_.outbox.SendPlain(shared_.interconnect.control(), NoticeRecord{kind, id_});
}

}  // namespace martlet::shard
