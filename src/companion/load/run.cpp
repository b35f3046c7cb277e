#include "companion/load/run.h"

#include <algorithm>

#include "companion/load/connect_run.h"
#include "companion/load/contents.h"
#include "companion/load/crowd.h"
#include "companion/load/limit_run.h"
#include "companion/load/message_run.h"
#include "companion/load/mix_layout.h"
#include "companion/load/mix_users.h"
#include "companion/load/stream_run.h"
#include "companion/load/subscriptions_run.h"
#include "companion/measure/process.h"

namespace martlet::load {
namespace {

absl::Status Refuse(const std::string& why) { return absl::InvalidArgumentError(why); }

absl::Status CheckMessages(const Plan& plan) {
  if (plan.publishers < 1) return Refuse("at least one publisher is needed");
  if (plan.scenario != Scenario::kPublish && plan.subscribers < 1) {
    return Refuse("at least one subscriber is needed");
  }
  const bool timed = plan.rate > 0 || plan.scenario == Scenario::kRequest;
  if (timed && plan.size_bytes < Contents::kTimedBytes) {
    return Refuse("latency needs payloads of at least " + std::to_string(Contents::kTimedBytes) +
                  " bytes for the timestamp");
  }
  if (plan.size_bytes < Contents::kHeadBytes && plan.scenario == Scenario::kPubSub &&
      plan.publishers > 1) {
    return Refuse("with several publishers payloads need at least " +
                  std::to_string(Contents::kHeadBytes) + " bytes to identify their sender");
  }
  if (plan.scenario == Scenario::kRequest && !plan.queue.empty()) {
    return Refuse("responders have a queue group of their own");
  }
  if (plan.topology == Topology::kPairs && plan.subscribers % plan.publishers != 0) {
    return Refuse("pairs need as many subscribers as publishers, or a multiple");
  }
  if (plan.flood_per_second > 0 && plan.flood_bytes < Contents::kHeadBytes) {
    return Refuse("a flood's messages need at least " + std::to_string(Contents::kHeadBytes) +
                  " bytes for the sequence number");
  }
  if (plan.depth < 1 || plan.depth > 1'000'000) return Refuse("the depth must be 1 to 1,000,000");
  return absl::OkStatus();
}

absl::Status CheckStream(const Plan& plan) {
  if (plan.publishers < 1) return Refuse("at least one client is needed");
  const bool is_timed = plan.scenario == Scenario::kStreamLatency;
  if (plan.rate > 0 && !is_timed)
    return Refuse("a rate is not possible with JetStream, except in 'js latency'");
  if (is_timed && (plan.rate == 0 || plan.publishers > 1))
    return Refuse("'js latency' needs a --rate above 0, and --clients 1");
  if (is_timed && (plan.subscribers != 1 || !plan.queue.empty()))
    return Refuse("'js latency' has one consumer: leave out --subs and --queue");
  if (is_timed && plan.size_bytes < Contents::kTimedBytes)
    return Refuse("latency needs payloads of at least " + std::to_string(Contents::kTimedBytes) +
                  " bytes");
  if (plan.depth < 1 || plan.depth > 1'000'000) return Refuse("the depth must be 1 to 1,000,000");
  if (plan.size_bytes < Contents::kHeadBytes) {
    return Refuse("in streams, payloads need at least " + std::to_string(Contents::kHeadBytes) +
                  " bytes for the sequence number");
  }
  const uint64_t away = uint64_t{plan.size_bytes} * static_cast<uint64_t>(plan.depth) *
                        static_cast<uint64_t>(plan.publishers);
  if (away > kStreamBytesAwayMax) {
    return Refuse("more than 64 MiB in flight, which servers do not buffer; use a smaller --batch");
  }
  if (plan.stream.empty() || plan.stream.find_first_of(" \t.*>/\\") != plan.stream.npos) {
    return Refuse("a stream cannot have the name \"" + plan.stream + "\"");
  }
  if (plan.scenario != Scenario::kStreamPublish && !is_timed && plan.messages == 0) {
    return Refuse("how many messages are to be in the stream?");
  }
  return absl::OkStatus();
}

absl::Status Check(const Plan& plan) {
  if (plan.threads < 1 || plan.threads > 1024) return Refuse("threads must be 1 to 1024");
  if (plan.rate < 0 || plan.churn_per_second < 0 || plan.flood_per_second < 0) {
    return Refuse("a rate cannot be negative");
  }
  if (plan.duration <= std::chrono::nanoseconds(0) && plan.messages == 0) {
    return Refuse("the duration must be positive");
  }
  if (IsOfStreams(plan.scenario)) return CheckStream(plan);
  switch (plan.scenario) {
    case Scenario::kPublish:
    case Scenario::kPubSub:
    case Scenario::kRequest:
      return CheckMessages(plan);
    case Scenario::kMix:
      return CheckMix(plan);
    case Scenario::kLimit:
      return absl::OkStatus();
    case Scenario::kSubscriptions:
      return plan.subscriptions > 0 ? absl::OkStatus() : Refuse("how many subscriptions?");
    default:
      return plan.subscribers > 0 ? absl::OkStatus() : Refuse("how many connections?");
  }
}

/// The listener's process, where it is on this machine and ours to see.
int FindServer(const client::Peer& peer) {
  const std::string host = peer.address.host();
  if (!host.starts_with("127.") && host != "::1") return 0;
  return measure::FindListener(peer.address.port()).value_or(0);
}

/// Like AskServer(), after it has checked that both servers are configured for the mix.
absl::StatusOr<ServerSettings> AskMixServer(const Plan& plan, const client::Peer& peer,
                                            const client::Peer& publish_peer) {
  absl::Status ready = AllowDescriptors(DescriptorsOf(plan));
  if (ready.ok()) ready = CheckMixPermissions(plan, peer);
  if (ready.ok()) ready = CheckMixPermissions(plan, publish_peer);
  if (!ready.ok()) return ready;
  return AskServer(plan.backend, AsMixUser(peer, MixSide::kConsumer, 0));
}

absl::StatusOr<Result> RunScenario(const Plan& plan, const client::Peer& peer,
                                   const client::Peer& publish_peer, const OnInterval& on_interval,
                                   const WhetherToStop& stop) {
  if (IsOfStreams(plan.scenario)) return RunStream(plan, peer, on_interval, stop);
  switch (plan.scenario) {
    case Scenario::kSubscriptions:
      return RunSubscriptions(plan, peer, on_interval);
    case Scenario::kIdle:
    case Scenario::kConnect:
    case Scenario::kHerd:
      return RunConnects(plan, peer, on_interval);
    default:
      return RunMessages(plan, peer, publish_peer, on_interval, stop);
  }
}

}  // namespace

absl::StatusOr<Result> Run(const Plan& wanted, const OnInterval& on_interval,
                           const WhetherToStop& stop) {
  if (absl::Status checked = Check(wanted); !checked.ok()) return checked;
  if (wanted.scenario == Scenario::kLimit) return RunLimit(wanted, on_interval);
  Plan plan = wanted;
  const auto peer = client::Peer::Make(plan.server);
  if (!peer.ok()) return peer.status();
  const auto publish_peer = client::Peer::Make(plan.publish_server);
  if (!publish_peer.ok()) return publish_peer.status();
  const auto server = plan.scenario == Scenario::kMix ? AskMixServer(plan, *peer, *publish_peer)
                                                      : AskServer(plan.backend, *peer);
  if (!server.ok()) return server.status();
  if (plan.server_pid == 0) plan.server_pid = server->pid;
  if (plan.server_pid == 0) plan.server_pid = FindServer(*peer);
  if (plan.name.empty()) plan.name = DescribePlan(plan);
  auto result = RunScenario(plan, *peer, *publish_peer, on_interval, stop);
  if (!result.ok()) return result.status();
  result->server = *server;
  result->server.pid = plan.server_pid;
  return result;
}

}  // namespace martlet::load
