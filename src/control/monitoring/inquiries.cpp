#include "control/monitoring/inquiries.h"

#include <algorithm>
#include <chrono>
#include <functional>
#include <optional>
#include <utility>
#include <variant>

#include "base/advertised_address.h"
#include "base/check.h"
#include "base/cpus.h"
#include "control/monitoring/credential_checks.h"
#include "control/monitoring/refusal_diagnoses.h"
#include "control/monitoring/shard_metrics.h"
#include "delivery/work.h"
#include "monitor/statsz.h"
#include "shard/control_messages.h"
#include "shard/stream/open_store.h"

namespace martlet::control {
namespace {

constexpr char kTooMuch[] = "the monitor is busy, try again later\n";
constexpr char kStreamsStalled[] = "JetStream does not answer, its disk may hang\n";
constexpr char kStreamsLoad[] = "JetStream is loading its streams after an upgrade\n";

template <class... Cases>
struct Overloaded : Cases... {
  using Cases::operator()...;
};
template <class... Cases>
Overloaded(Cases...) -> Overloaded<Cases...>;

int64_t NotAfter(const session::TlsPointer& tls) {
  return tls == nullptr ? 0 : CertificateNanoseconds(tls->not_after());
}

double LeafAuthSeconds(const session::ServerSettings& settings) {
  if (settings.options.leafnodes.port == 0) return 0;  // it has no such listener
  const auto timeout = settings.Of(session::ListenerId::kLeaves).auth_timeout;
  return std::chrono::duration<double>(timeout).count();
}

monitor::TuningSnapshot LookAtTuning(const shard::Shared& shared) {
  if (shared.tuning_outcomes.empty()) return {};
  monitor::TuningSnapshot tuning = {.outcomes = shared.tuning_outcomes};
  for (unsigned id = 0; id < shared.placement.open_shards(); ++id) {
    tuning.shard_connections.push_back(shared.placement.connections(id));
  }
  if (shared.steering != nullptr) tuning.connections_elsewhere = shared.steering->elsewhere();
  return tuning;
}

}  // namespace

Inquiries::Inquiries(shard::Shared& shared, io::Loop& loop, base::TimerWheel& timers,
                     delivery::ShardOutbox& outbox)
    : shared_(shared),
      settings_(&shared.settings),
      jetstream_(shared.settings.options.jetstream.enabled
                     ? shard::Complete(shared.settings.options.jetstream)
                     : JetStreamOptions()),
      unix_times_(base::UnixNanoseconds(), loop.Now()),
      config_loaded_ns_(shared.start_ns),
      loop_(loop),
      timers_(timers),
      outbox_(outbox),
      endpoints_(shared.settings.options.http_base_path) {}

void Inquiries::Close() {
  closed_ = true;
  pace_.Disarm();
  if (restart_check_) restart_check_->Close();
  for (Queue* const queue : {&clients_, &streams_, &health_}) {
    queue->timeout.Disarm();
    queue->work.clear();
  }
}

void Inquiries::ShowConfig(const session::ServerSettings& settings, std::string digest) {
  settings_ = &settings;
  const JetStreamOptions& limits = settings.options.jetstream;
  if (limits.max_memory_bytes >= 0) jetstream_.max_memory_bytes = limits.max_memory_bytes;
  if (limits.max_store_bytes >= 0) jetstream_.max_store_bytes = limits.max_store_bytes;
  config_digest_ = std::move(digest);
  config_loaded_ns_ = loop_.Now();
  certificates_ = CertificateExpiries(settings.listeners, unix_times_.Of(config_loaded_ns_));
}

void Inquiries::ShowInvocation(const ops::Invocation& invocation) {
  restart_check_.emplace(invocation, timers_, shared_.log, [this] {
    preflight::Predecessor running = {.options = settings_->options};
    if (cluster_ != nullptr)
      running.route_hosts = OwnRouteHosts(cluster_->mesh(), cluster_->settings().routes);
    return running;
  });
}

void Inquiries::Ask(Asker& asker, const http::Request& request) {
  monitor::Asked asked = endpoints_.Read(request);
  if (!asked.counted.empty()) ++requests_[std::string(asked.counted)];
  Ask(asker, std::move(asked.wish));
}

void Inquiries::Ask(Asker& asker, monitor::Wish wish) {
  const unsigned shards = shared_.placement.open_shards();  // that of JetStream has no connections
  // Not in the midst of an inquiry: its times are to agree with each other.
  if (clients_.work.empty()) unix_times_.Update(base::UnixNanoseconds(), loop_.Now());
  // After an upgrade the totals are incomplete until the stream shards answer again.
  const bool streams_load = jetstream_.enabled && shared_.streams->agreement().any_away();
  std::visit(
      Overloaded{
          [&](http::Response& answer) { asker.Respond(std::move(answer)); },
          [&](monitor::RootQuery&) {
            asker.Respond(monitor::RootPage(endpoints_.base_path(), settings_->options.console));
          },
          [&](monitor::ConsoleQuery& query) {
            asker.Respond(settings_->options.console ? monitor::ConsoleFile(query.file)
                                                     : http::NotFound());
          },
          [&](monitor::PlainQuery& query) { asker.Respond(query.page(LookFor(asker))); },
          [](monitor::IdzQuery&) { CHECK(false); },
          [](monitor::ReloadCommand&) { CHECK(false); },
          [](monitor::ConnsQuery&) { CHECK(false); },
          [&](monitor::MetricsQuery& query) { AskMetrics(asker, query); },
          [&](monitor::DiagzQuery& query) { AskDiagz(asker, query); },
          [&](monitor::SubscriberQuery& query) {
            Begin(asker, std::make_unique<monitor::SubscriberInquiry>(std::move(query), shards));
          },
          [&](monitor::StatszQuery&) {
            // Tools find the servers by this request, so it is never refused.
            if ((cluster_ == nullptr && gateways_ == nullptr) || !HasRoom(clients_))
              return asker.Respond(monitor::Statsz(LookFor(asker), {}));
            Begin(asker,
                  std::make_unique<monitor::StatszInquiry>(shards, Links(), gateways_ != nullptr));
          },
          [&](monitor::ClientCommand& command) {
            Begin(asker, std::make_unique<monitor::ClientCommandInquiry>(command, shards));
          },
          [&](monitor::RoutezQuery& query) {
            Begin(asker, std::make_unique<monitor::RoutezInquiry>(query, shards, Links()));
          },
          [&](monitor::GatewayzQuery& query) {
            Begin(asker, std::make_unique<monitor::GatewayzInquiry>(
                             std::move(query), gateways_ == nullptr ? 0 : shards));
          },
          [&](monitor::LeafzQuery& query) {
            Begin(asker, std::make_unique<monitor::LeafzInquiry>(std::move(query), shards));
          },
          [&](monitor::HealthzQuery& query) {
            monitor::StreamQuestion question = query.question;
            question.is_health_check = true;
            const bool needs_streams =
                !(query.checks_cluster && Streams().disk_hangs) &&
                (!question.account.empty() || (query.checks_cluster && IsMember()) ||
                 (query.checks_streams && (streams_load || Streams().offline > 0)));
            AnswerWithStreams(
                asker, question, needs_streams,
                [this, query = std::move(query)](const monitor::ServerSnapshot& server) {
                  return monitor::Healthz(query, server, Remotes());
                });
          },
          [&](monitor::JszQuery& query) {
            AnswerWithStreams(
                asker, query.question,
                query.question.accounts || query.question.group_names || IsMember() || streams_load,
                [query](const monitor::ServerSnapshot& server) {
                  return monitor::Jsz(query, server);
                });
          },
          [&](monitor::RaftzQuery& query) {
            AnswerWithStreams(asker, query.question, IsMember(),
                              [query](const monitor::ServerSnapshot& server) {
                                return monitor::Raftz(query, server);
                              });
          },
          [&](monitor::ConnzQuery& query) {
            const int64_t now_ns = unix_times_.Of(loop_.Now());
            Begin(asker, std::make_unique<monitor::ConnzInquiry>(std::move(query), shards, now_ns,
                                                                 Sums().leaves > 0));
          },
          [&](monitor::SubszQuery& query) {
            Begin(asker, std::make_unique<monitor::SubszInquiry>(std::move(query), shards));
          },
          [&](monitor::AccountzQuery& query) {
            if (query.account.empty()) return asker.Respond(monitor::AccountNames(LookFor(asker)));
            Summarize(asker, std::bind_front(&monitor::AccountDetails, std::move(query)));
          },
          [&](monitor::AccstatzQuery& query) {
            Summarize(asker, std::bind_front(&monitor::Accstatz, std::move(query)));
          },
      },
      wish);
}

void Inquiries::Summarize(Asker& asker, monitor::SummaryInquiry::Page page,
                          std::optional<monitor::StreamQuestion> question) {
  if (!jetstream_.enabled) question.reset();
  Begin(asker, std::make_unique<monitor::SummaryInquiry>(shared_.placement.open_shards(),
                                                         std::move(page), std::move(question)));
}

void Inquiries::AskDiagz(Asker& asker, const monitor::DiagzQuery& query) {
  auto summarize = [this, &asker, query](RestartCheck::Reasons reasons) {
    if (query.checks_restart && cluster_ != nullptr)
      DiagnoseSeeds(cluster_->mesh(), cluster_->settings(), timers_.now(), reasons);
    auto page = [this, query, reasons = std::move(reasons)](const monitor::Summary& summary,
                                                            const monitor::ServerSnapshot& server) {
      return monitor::Diagz(query, summary, Peers(summary), Remotes(), server,
                            {DiagnoseRefusals(shared_, server), reasons, history_, loop_.Now()});
    };
    Summarize(asker, std::move(page), query.question);
  };
  if (!query.checks_restart) return summarize({});
  restart_check_->Ask(&asker, std::move(summarize));
}

void Inquiries::AskMetrics(Asker& asker, const monitor::MetricsQuery& query) {
  auto page = [this, query, closed = monitor::AccountTraffic::ClosedTraffic(LookAtAccounts())](
                  const monitor::Summary& summary, const monitor::ServerSnapshot& server) {
    account_traffic_.Update(closed, summary);
    const std::vector<monitor::PeerSum> peers = Peers(summary);
    const std::vector<monitor::RemoteState> remotes = Remotes();
    const monitor::MetricsInput input = {query, server, summary, account_traffic_, peers, remotes};
    http::Response response = {.type = monitor::kMetricsType, .no_sniff = true};
    metrics::Exposition out(response.body);
    monitor::WriteServerMetrics(input, out);
    WriteShardMetrics(shared_, out);
    if (server.mqtt_port != 0) WriteMqttMetrics(shared_, out);
    if (query.question.exporter_names) monitor::WriteExporterMetrics(input, out);
    if (server.stream_details != nullptr) response.body += server.stream_details->listing;
    return response;
  };
  Summarize(asker, std::move(page), query.question);
}

std::vector<monitor::PeerSum> Inquiries::Peers(const monitor::Summary& summary) const {
  if (cluster_ == nullptr) return {};
  return monitor::SumPeers(cluster_->mesh().Members(timers_.now()), Links(), summary);
}

std::vector<monitor::RemoteState> Inquiries::Remotes() const {
  return remotes_ ? remotes_() : std::vector<monitor::RemoteState>();
}

// JetStream's disk may hang: only those wait for it who want to know about streams.
void Inquiries::AnswerWithStreams(Asker& asker, const monitor::StreamQuestion& question,
                                  bool needs_them, monitor::StreamsInquiry::Page page) {
  if (!needs_them || !settings_->options.jetstream.enabled)
    return asker.Respond(page(LookFor(asker)));
  Begin(question.is_health_check ? health_ : streams_, asker,
        std::make_unique<monitor::StreamsInquiry>(question, shared_.placement.open_shards(),
                                                  std::move(page)));
}

bool Inquiries::IsMember() const {
  return cluster_ != nullptr && cluster_->mesh().stream_host().member;
}

monitor::StreamTotals Inquiries::Streams() const {
  if (!jetstream_.enabled) return {};
  const jetstream::Statistics stats = shared_.streams->Count();
  const auto bytes = [](int64_t number) { return static_cast<uint64_t>(number); };
  return {.memory_bytes = bytes(stats.usage.memory),
          .store_bytes = bytes(stats.usage.store),
          .reserved_memory_bytes = bytes(stats.usage.reserved_memory),
          .reserved_store_bytes = bytes(stats.usage.reserved_store),
          .accounts = stats.accounts,
          .streams = stats.streams,
          .consumers = stats.consumers,
          .messages = stats.messages,
          .bytes = stats.bytes,
          .requests = stats.requests,
          .errors = stats.errors,
          .disk_error = stats.disk_error,
          .disk_hangs = shared_.streams->hung_disks.Any(),
          .offline = stats.offline,
          .replicated = stats.replicated,
          .meta = stats.meta,
          .max_memory_bytes = jetstream_.max_memory_bytes,
          .max_store_bytes = jetstream_.max_store_bytes,
          .store_dir = jetstream_.store_dir + "/martlet"};
}

bool Inquiries::HasRoom(const Queue& queue) const {
  return queue.work.size() < kInquiriesMax && HasRoomForAnswer(queue);
}

void Inquiries::Begin(Queue& queue, Asker& asker, std::unique_ptr<monitor::Inquiry> inquiry) {
  if (!HasRoom(queue)) return asker.Respond(http::TextResponse(503, kTooMuch));
  Work work = {&asker, std::move(inquiry)};
  if (&queue != &clients_ && queue.piece_is_out && !queue.timeout.armed()) {
    return FinishWithoutStreams(queue, work);
  }
  queue.work.push_back(std::move(work));
  AskNext(queue);
}

/// Goes on with the front of the work, unless a shard is at it.
void Inquiries::AskNext(Queue& queue) {
  while (!queue.piece_is_out && !queue.work.empty()) {
    if (queue.work.front().asker == nullptr) {
      queue.work.pop_front();
      continue;
    }
    const std::optional<unsigned> shard = queue.work.front().inquiry->Next(queue.piece);
    const bool is_for_streams = queue.piece.kind == monitor::Piece::Kind::kStreams;
    if (shard && is_for_streams == (&queue != &clients_)) {
      queue.asked_shard = *shard;
      queue.piece_is_out = true;
      if (is_for_streams) timers_.Arm(queue.timeout, kStreamsTimeoutMs);
      if (is_for_streams || queue.piece.first) return SendPiece(queue);
      return timers_.Arm(pace_, 1);
    }
    Work work = std::move(queue.work.front());
    queue.work.pop_front();
    shard ? Begin(streams_, *work.asker, std::move(work.inquiry)) : Finish(queue, work);
  }
}

// Readers may have stopped since it was admitted.
void Inquiries::Finish(const Queue& queue, const Work& work) {
  work.asker->Respond(HasRoomForAnswer(queue) ? work.inquiry->Answer(LookFor(*work.asker))
                                              : http::TextResponse(503, kTooMuch));
}

void Inquiries::FinishWithoutStreams(const Queue& queue, const Work& work) {
  if (work.inquiry->does_without_streams()) return Finish(queue, work);
  const bool loads = shared_.streams->agreement().any_away();
  work.asker->Respond(http::TextResponse(503, loads ? kStreamsLoad : kStreamsStalled));
}

void Inquiries::SendPiece(Queue& queue) {
  outbox_.SendPlain(queue.asked_shard, shard::SnapshotRecord{.piece = &queue.piece});
}

void Inquiries::OnPiece(const monitor::Piece& piece) {
  Queue& queue = &piece == &streams_.piece  ? streams_
                 : &piece == &health_.piece ? health_
                                            : clients_;
  DCHECK(queue.piece_is_out);
  queue.piece_is_out = false;
  queue.timeout.Disarm();
  if (closed_) return;
  const Work& front = queue.work.front();
  queue.piece.ShiftTimes(unix_times_.offset_ns());
  if (front.asker != nullptr) front.inquiry->Take(queue.piece);
  AskNext(queue);
}

void Inquiries::OnStreamsTimeout(Queue& queue) {
  while (!queue.work.empty()) {
    Work& last = queue.work.back();
    const Work work = {std::exchange(last.asker, nullptr), std::move(last.inquiry)};
    const bool is_front = queue.work.size() == 1;  // which stays until its piece is back
    if (!is_front) queue.work.pop_back();
    if (work.asker != nullptr) FinishWithoutStreams(queue, work);
    if (is_front) return;
  }
}

void Inquiries::Forget(const Asker& asker) {
  if (restart_check_) restart_check_->Forget(&asker);
  for (std::deque<Work>* const work : {&clients_.work, &streams_.work, &health_.work}) {
    if (work->empty()) continue;
    // The front one stays until its piece is back; the others make room.
    if (work->front().asker == &asker) work->front().asker = nullptr;
    std::erase_if(*work, [&](const Work& one) { return one.asker == &asker; });
  }
}

monitor::Totals Inquiries::Sums() const {
  monitor::Totals sums;
  for (const delivery::ShardStats* stats : shared_.stats) {
    sums.connections += stats->connections.Get();
    sums.total_connections += stats->total_connections.Get();
    sums.in_msgs += stats->in_messages.Get();
    sums.in_bytes += stats->in_bytes.Get();
    sums.out_msgs += stats->out_messages.Get();
    sums.out_bytes += stats->out_bytes.Get();
    sums.slow_consumers += stats->slow_consumers.Get();
    sums.pinned_account_fails += stats->pinned_account_fails.Get();
    sums.stale_connections += stats->stale_connections.Get();
    sums.stalled_clients += stats->stalls.Get();
    sums.subscriptions += stats->subscriptions.Get();
    sums.subscriptions_made += stats->subscriptions_made.Get();
    sums.route_in_msgs += stats->route_in_messages.Get();
    sums.route_in_bytes += stats->route_in_bytes.Get();
    sums.route_out_msgs += stats->route_out_messages.Get();
    sums.route_out_bytes += stats->route_out_bytes.Get();
    sums.slow_routes += stats->slow_routes.Get();
    sums.stale_routes += stats->stale_routes.Get();
    sums.remote_subscriptions += stats->remote_subscriptions.Get();
    sums.remote_subscriptions_made += stats->remote_subscriptions_made.Get();
    sums.interest_differences += stats->interest_differences.Get();
    sums.leaves += stats->leaves.Get();
    sums.leaf_in_msgs += stats->leaf_in_messages.Get();
    sums.leaf_in_bytes += stats->leaf_in_bytes.Get();
    sums.leaf_out_msgs += stats->leaf_out_messages.Get();
    sums.leaf_out_bytes += stats->leaf_out_bytes.Get();
    sums.slow_leaves += stats->slow_leaves.Get();
    sums.stale_leaves += stats->stale_leaves.Get();
    sums.leaf_subscriptions += stats->leaf_subscriptions.Get();
    sums.leaf_subscriptions_made += stats->leaf_subscriptions_made.Get();
    sums.linked_servers += stats->linked_servers.Get();
    sums.gateway_in_msgs += stats->gateway_in_messages.Get();
    sums.gateway_in_bytes += stats->gateway_in_bytes.Get();
    sums.gateway_out_msgs += stats->gateway_out_messages.Get();
    sums.gateway_out_bytes += stats->gateway_out_bytes.Get();
    sums.slow_gateways += stats->slow_gateways.Get();
    sums.stale_gateways += stats->stale_gateways.Get();
    sums.lost_interest += stats->lost_interest.Get();
    sums.lost_routes += stats->lost_routes.Get();
    sums.longest_turn_ns = std::max(sums.longest_turn_ns, stats->longest_turn_ns.Get());
  }
  for (size_t labour = 0; labour < delivery::kLabourNames.size(); ++labour) {
    uint64_t turns = 0;
    for (const delivery::ShardStats* stats : shared_.stats)
      turns += stats->long_turns[labour].Get();
    sums.long_turns.emplace_back(delivery::kLabourNames[labour], turns);
  }
  return sums;
}

std::vector<monitor::RouteLink> Inquiries::Links() const {
  std::vector<monitor::RouteLink> links;
  if (cluster_ == nullptr) return links;
  for (const cluster::LinkView& view : cluster_->mesh().Registered()) {
    links.push_back({.rid = view.link,
                     .remote_id = std::string(view.peer_id),
                     .remote_name = std::string(view.peer_name),
                     .did_solicit = view.solicited,
                     .is_configured = view.configured,
                     .account = std::string(view.account),
                     .compression = std::string(view.compression),
                     .import = view.import,
                     .exports = view.exports});
  }
  return links;
}

std::optional<monitor::GatewaySnapshot> Inquiries::LookAtGateways() const {
  if (gateways_ == nullptr) return std::nullopt;
  const auto advertised = base::ParseAdvertisedAddress(gateways_->url());
  monitor::GatewaySnapshot snapshot = {.port = gateways_->port()};
  if (advertised.ok()) {
    snapshot.advertised_host = advertised->host;
    snapshot.advertised_port = static_cast<uint16_t>(advertised->port);
  }
  for (gateway::RemoteView& view : gateways_->Remotes()) {
    snapshot.clusters.push_back({.name = std::move(view.name),
                                 .is_configured = view.is_configured,
                                 .addresses = std::move(view.urls),
                                 .down_ms = view.down_ms,
                                 .error = std::move(view.error)});
  }
  return snapshot;
}

monitor::AccountView Inquiries::LookAtAccounts() const {
  return {
      shared_.catalog, [&accounts = shared_.interconnect.accounts()](subject::AccountId id) {
        const delivery::Account& account = accounts[id];
        return monitor::AccountView::Use{
            .closed = {.in_msgs = account.in_msgs.load(std::memory_order_relaxed),
                       .in_bytes = account.in_bytes.load(std::memory_order_relaxed),
                       .out_msgs = account.out_msgs.load(std::memory_order_relaxed),
                       .out_bytes = account.out_bytes.load(std::memory_order_relaxed),
                       .slow_consumers = account.slow_consumers.load(std::memory_order_relaxed)},
            .has_clients = account.clients.load(std::memory_order_relaxed) > 0};
      }};
}

monitor::ServerSnapshot Inquiries::LookFor(const Asker& asker) {
  monitor::ServerSnapshot server = Look();
  server.over_nats = asker.is_over_nats();
  server.hides_jetstream = asker.is_event() && gateways_ != nullptr;
  return server;
}

monitor::ServerSnapshot Inquiries::Look() {
  std::optional<monitor::ClusterSnapshot> cluster;
  if (cluster_ != nullptr) {
    const cluster::Mesh& mesh = cluster_->mesh();
    cluster::StreamHostView streams = mesh.stream_host();
    cluster = {.name = mesh.cluster_name(),
               .port = cluster_->port(),
               .routes = mesh.links(),
               .remotes = mesh.remotes(),
               .member_differences = mesh.member_differences(),
               .streams_decided = streams.decided,
               .streams_elsewhere = std::move(streams.elsewhere),
               .streams_replicated = streams.member,
               .streams_conflict = std::move(streams.conflict),
               .streams_waiting = std::move(streams.waiting)};
    cluster->diagnose_credentials = [this](std::vector<metrics::Diagnosis>& out) {
      DiagnoseRouteCredentials(cluster_->mesh(), cluster_->settings(),
                               settings_->listeners.route_tls, unix_times_.Of(loop_.Now()), out);
    };
  }
  return {
      .options = settings_->options,
      .info = settings_->info,
      .requests = requests_,
      .cluster = std::move(cluster),
      .totals = Sums(),
      .start_ns = unix_times_.Of(shared_.first_start_ns),
      .now_ns = unix_times_.Of(loop_.Now()),
      .resident_bytes = base::ResidentBytes(),
      .cpu_percent = cpu_.Percent(base::MonotonicNanoseconds(), base::ProcessCpuNanoseconds()),
      .cpu_ns = base::ProcessCpuNanoseconds(),
      .cores = static_cast<unsigned>(shared_.cpus != 0 ? shared_.cpus : base::AllowedCpus().size()),
      .shards = shared_.placement.open_shards(),
      .websocket_port = settings_->listeners.ports[session::ListenerId::kWebsocket],
      .websocket_urls = settings_->listeners.websocket_urls,
      .leaf_port = settings_->listeners.ports[session::ListenerId::kLeaves],
      .mqtt_port = settings_->listeners.ports[session::ListenerId::kMqtt],
      .leaf_auth_timeout_seconds = LeafAuthSeconds(*settings_),
      .tls_not_after_ns = NotAfter(settings_->listeners.tls),
      .websocket_tls_not_after_ns = NotAfter(settings_->listeners.websocket_tls),
      .route_tls_not_after_ns = NotAfter(settings_->listeners.route_tls),
      .leaf_tls_not_after_ns = NotAfter(settings_->listeners.leaf_tls),
      .mqtt_tls_not_after_ns = NotAfter(settings_->listeners.mqtt_tls),
      .pending_bytes = shared_.interconnect.waiting_bytes(),
      .pending_bytes_max = shared_.output_bytes_max,
      .accepts = accepts_,
      .config_loaded_ns = unix_times_.Of(config_loaded_ns_),
      .config_digest = config_digest_,
      .accounts = LookAtAccounts(),
      .connect_line_bytes_max = settings_->connect_line_bytes_max,
      .streams = Streams(),
      .unresolved_accounts = unresolved_,
      .tuning = LookAtTuning(shared_),
      .gateway = LookAtGateways(),
      .gateway_tls_not_after_ns = NotAfter(settings_->listeners.gateway_tls),
      .certificates = certificates_,
      .reload_failed = reload_failed_};
}

}  // namespace martlet::control
