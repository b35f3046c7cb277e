#include "shard/stream/stream_port.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "base/clock.h"
#include "cluster/compression.h"
#include "config/tuning_keys.h"
#include "delivery/accounts.h"
#include "delivery/delivery.h"
#include "raft/types.h"
#include "session/gateway/gateway_context.h"
#include "session/owned_message.h"
#include "shard/shard.h"
#include "subject/ack_mark.h"

namespace martlet::shard {
namespace {

static_assert(config::kStreamShardsMax <= jetstream::Directory::kShardsMax);

static_assert(config::kStreamShardsMax <= proto::kRaftShardsMax);

static_assert(jetstream::Host::kClustersTimeoutMs == session::Barriers::kGatewayTimeoutMs);
static_assert(cluster::kStoreIdMax == raft::kServerIdMax);

// For a consumer of the same name in another cluster. One that has moved here decides for itself.
bool IsAckForOthers(std::string_view subject, const jetstream::Settings& settings) {
  const subject::AckMark mark = subject::AckMarkOf(subject);
  return mark != 0 && mark != settings.ack_mark &&
         !(settings.shares_streams() && subject::IsMarkOfCluster(mark));
}

}  // namespace

subject::AckMark OwnAckMark(const session::ShardContext& context) {
  return context.gateway != nullptr ? context.gateway->replies.own_ack_mark() : 0;
}

bool StreamPort::takes_input() {
  constexpr uint64_t kCheckMs = 100;
  if (handover_.holds()) return !handover_.is_full();
  if (engine_ == nullptr || !engine_->is_full() || requests_.is_hung()) return true;
  if (!full_timer_.armed()) context_.timers.Arm(full_timer_, kCheckMs);
  return false;
}

// The cluster -------------------------------------------------------------------------------------

// Another JetStream on the same routes gets requests and acknowledgements for streams and consumers
// of the same names.
bool StreamPort::Hears(const delivery::Source& source) const {
  return !routes_.only_from || source.origin != delivery::Origin::kRoute ||
         std::ranges::count(*routes_.only_from, source.id) > 0;
}

void StreamPort::TakeCalls() {
  if (!has_calls()) return;
  engine_->TakeCalls();
  Service::WantWork();
}

void StreamPort::TakeFrames() {
  TakeCalls();
  peers_.set_opens(!handover_.holds());
  peers_.Receive();
}

void StreamPort::OnFrame(std::string_view frame) {
  if (takes_frames()) engine_->OnFrame(frame);
}

void StreamPort::OnCongested(uint64_t server) {
  if (takes_frames()) engine_->OnCongested(server);
}

bool StreamPort::SendFrame(uint64_t server, std::string_view frame, const base::SharedView& tail) {
  return peers_.Send(server, frame, tail);
}

// Who compresses the routes wants that for the streams too, and only routes can.
void StreamPort::SetConnected(uint64_t server, bool is_connected) {
  const auto mode = cluster::ParseCompression(context_.settings->options.cluster.compression);
  const bool compresses = mode >= cluster::CompressionMode::kS2Fast;
  peers_.SetWanted(membership_.store, server, is_connected && !compresses);
}

int64_t StreamPort::MessageMemory() const {
  constexpr int64_t kIndexBytes = 20;  // see store::MessageLog
  const jetstream::Totals& totals = directory_.totals();
  return totals.memory + kIndexBytes * totals.messages;
}

void StreamPort::TellCluster() {
  if (!is_clustered_ || membership_.cluster != 0 || handover_.holds()) return;
  const bool has_streams = directory_.has_streams();
  if (directory_.told_streams == has_streams) return;
  // From one shard, so that the events keep their order.
  if (stream_shard() != 0) {
    if (directory_.Post(0, [](jetstream::EngineContext&) {})) WakeShard(0);
    return;
  }
  directory_.told_streams = has_streams;
  Tell(cluster::OwnStreams{has_streams});
}

void StreamPort::Tell(cluster::Event event) {
  context_.outbox.SendPlain(context_.outbox.interconnect().control(),
                            RouteEventRecord{.event = new cluster::Event(std::move(event))});
}

// The engine --------------------------------------------------------------------------------------

void StreamPort::Work() {
  files_.Work();
  if (handover_.is_active()) handover_.Work();
  if (engine_works()) {
    engine_->set_ack_mark(OwnAckMark(context_));
    engine_->Work();
    TellCluster();
  }
  fences_.Flush();
}

void StreamPort::OnFence(const delivery::RouteFenceRecord& record) {
  if (fences_.OnRecord(record) && engine_ != nullptr) engine_->OnFencePassed();
}

void StreamPort::WakeShard(unsigned shard) {
  // A member that is full reads no rings, and what it waits for may be in the call.
  if (is_clustered_) return wake_(first_shard_ + shard);
  context_.outbox.SendPlain(first_shard_ + shard,
                            NoticeRecord{delivery::RecordKind::kStreamCall, context_.shard});
}

void StreamPort::Pause(const jetstream::Sender& sender) {
  context_.outbox.SendPlain(sender.shard,
                            delivery::HoldRecord{delivery::RecordKind::kHold, sender.connection});
}

void StreamPort::Resume(const jetstream::Sender& sender) {
  context_.outbox.SendPlain(
      sender.shard, delivery::HoldRecord{delivery::RecordKind::kRelease, sender.connection});
}

void StreamPort::Report(base::LogLevel level, const std::string& line) {
  context_.log.Write(level, line);
}

void StreamPort::OnMessage(const delivery::Subscription& subscription,
                           const delivery::Message& message, const delivery::Source& source) {
  const uint64_t number = numbers_.Find(subscription);
  if (number == 0 || is_muted_) return;
  // An engine ignores its own responses and deliveries, but cannot tell those of other shards.
  const bool is_client = !as_client_.empty() && as_client_.contains(number);
  if (!is_client && (IsForClientsOnly(source.origin) || !Hears(source))) return;
  if (context_.gateway != nullptr && engine_ != nullptr &&
      IsAckForOthers(message.subject, engine_->settings()))
    return;
  const std::string_view subject =
      is_client && !message.shown_subject.empty() ? message.shown_subject : message.subject;
  const bool is_from_hub = source.origin == delivery::Origin::kUplink;
  const bool is_held = handover_.holds();
  const jetstream::Sender sender = {
      // One slow stream must not stop all that a gateway carries.
      .connection = source.rules().can_be_held && !IsFromGateway(source.origin) ? source.id : 0,
      .shard = source.shard,
      .may_be_dropped = !is_held && engine_->is_full() && requests_.is_hung(),
      .fence = fences_.routes().Passed(source.shard, source.id),
      .is_follower = source.origin == delivery::Origin::kStreamRequest,
      .is_remote = IsFromPeer(source.origin) || IsFromLeaf(source.origin),
      .asks_each_member = is_from_hub && !context_.settings->options.jetstream.domain.empty(),
      .is_from_hub = is_from_hub,
      .is_in_transfer = message.is_in_transfer,
      .trail = message.trail()};
  for (uint32_t i = 0; i < message.count; ++i) {
    std::string_view payload = message.payload_line(i);
    payload.remove_suffix(2);
    const jetstream::Incoming incoming = {.account = message.account,
                                          .subject = subject,
                                          .reply = message.reply,
                                          .headers = payload.substr(0, message.header_bytes),
                                          .body = payload.substr(message.header_bytes)};
    if (is_held) [[unlikely]] {
      handover_.Hold(number, is_client, incoming, sender);
    } else if (!engine_->Take(number, incoming, sender)) {
      drops_.Add();
    }
  }
}

bool StreamPort::Try(const delivery::Subscription& subscription, const delivery::Message& message,
                     const delivery::Source& source,
                     const std::function<void(proto::StreamTrial)>& done) {
  const uint64_t number = numbers_.Find(subscription);
  if (number == 0 || !Hears(source) || handover_.holds()) return false;
  return engine_->TryPublish(number,
                             {.account = message.account,
                              .subject = message.subject,
                              .reply = message.reply,
                              .headers = message.payload.substr(0, message.header_bytes),
                              .body = message.payload.substr(message.header_bytes)},
                             done);
}

uint64_t StreamPort::Subscribe(subject::AccountId account, std::string_view subject) {
  const uint64_t kept = handover_.Claim(account, subject, StreamHandover::Kind::kPlain);
  return kept != 0 ? kept : numbers_.Add(Service::Subscribe(account, subject));
}

// The name is the reference's.
uint64_t StreamPort::SubscribeInGroup(subject::AccountId account, std::string_view subject) {
  const uint64_t kept = handover_.Claim(account, subject, StreamHandover::Kind::kShared);
  return kept != 0 ? kept : numbers_.Add(Service::SubscribeInGroup(account, subject, "_sys_"));
}

uint64_t StreamPort::SubscribeForTransfer(subject::AccountId account, std::string_view subject,
                                          bool is_for_hubs) {
  return numbers_.Add(Service::SubscribeInGroup(
      account, subject, is_for_hubs ? subject::kHubTransferGroup : subject::kTransferGroup));
}

// It has no number, so an upgrade does not pass it on.
std::shared_ptr<void> StreamPort::Mark(subject::AccountId account, std::string_view subject,
                                       std::string_view group) {
  return std::shared_ptr<delivery::Subscription>(
      &Service::SubscribeInGroup(account, subject, group),
      [this](delivery::Subscription* mark) { Service::Unsubscribe(*mark); });
}

size_t StreamPort::CountServers() {
  return std::max(routes_.members.size() + 1, context_.options->cluster.routes.size());
}

uint64_t StreamPort::SubscribeAsClient(subject::AccountId account, std::string_view subject) {
  const uint64_t number = Subscribe(account, subject);
  interest_.ShareChange(
      account, as_client_.try_emplace(number, account, subject).first->second.second, *engine_);
  return number;
}

void StreamPort::Unsubscribe(uint64_t subscription) {
  if (handover_.keeps_subscriptions()) return;
  delivery::Subscription* const found = numbers_.Remove(subscription);
  if (found == nullptr) return;
  Service::Unsubscribe(*found);
  if (const auto client = as_client_.extract(subscription);
      client && !is_stopping_ && engine_ != nullptr) {
    interest_.ShareChange(client.mapped().first, client.mapped().second, *engine_);
  }
}

bool StreamPort::Publish(const jetstream::Outgoing& message) {
  using delivery::Origin;
  if (is_muted_) return false;
  if (message.purpose == subject::Purpose::kResponse) {
    if (message.barrier != jetstream::Barrier::kNone && held_responses_.Hold(message)) [[unlikely]]
      return true;
    context_.delivery->set_own_origin(Origin::kStreamResponse);
    return PublishOnce(message.account, message.subject, message.reply, message.headers,
                       message.body);
  }
  context_.delivery->set_own_origin(message.is_request                   ? Origin::kStreamRequest
                                    : subject::MayStore(message.purpose) ? Origin::kServer
                                                                         : Origin::kStreamDelivery);
  return Service::Publish(message.account, message.subject, message.reply, message.headers,
                          message.body, message.shown_subject);
}

bool StreamPort::SendToCluster(std::string_view cluster, const jetstream::Outgoing& message) {
  const session::OwnedMessage copy(
      {.account = message.account, .subject = message.subject, .reply = message.reply},
      message.headers, message.body);
  return !is_muted_ && context_.gateway->replies.SendToCluster(cluster, copy.view());
}

void StreamPort::AwaitClusters(subject::AccountId account, const std::function<void()>& done) {
  held_responses_.AwaitClusters(account, done);
}

int64_t StreamPort::Now() { return base::UnixNanoseconds(); }

uint64_t StreamPort::SteadyMs() { return base::BootNanoseconds() / 1'000'000; }

}  // namespace martlet::shard
