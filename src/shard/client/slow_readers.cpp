#include "shard/client/slow_readers.h"

#include <algorithm>

#include "base/net_address.h"
#include "io/tcp_progress.h"
#include "session/gateway/gateway_session.h"
#include "session/leaf/leaf_link.h"

namespace martlet::shard {
namespace {

using monitor::SlowReader;

SlowReader DescribeBacklog(const delivery::Session& session, const session::Peer& peer) {
  using Limit = io::TcpBacklog::Limit;
  const io::TcpBacklog tcp = io::BacklogOf(session.transport().descriptor());
  SlowReader reader;
  reader.address = base::JoinHostPort(peer.ip, peer.port);
  reader.backlog_bytes = session.outbound().pending_bytes() + tcp.unsent_bytes;
  reader.since_ns =
      static_cast<int64_t>(session.core().now_ns) - int64_t{session.backlog_ms()} * 1'000'000;
  if (tcp.limit == Limit::kPeer) reader.cause = SlowReader::Cause::kReader;
  if (tcp.limit == Limit::kNetwork) reader.cause = SlowReader::Cause::kNetwork;
  reader.rtt_ns = static_cast<int64_t>(tcp.round_trip_ns);
  reader.retransmissions = tcp.retransmissions;
  return reader;
}

// For a backlog that came too fast, or is too small, to have been watched.
std::string_view BusiestSubscription(const session::ClientSession& client) {
  size_t left = 256;
  const delivery::Subscription* busiest = nullptr;
  for (const delivery::Subscription* one : client.subscriptions().set()) {
    if (busiest == nullptr || one->delivered > busiest->delivered) busiest = one;
    if (--left == 0) break;
  }
  return busiest == nullptr ? std::string_view() : busiest->filter->text();
}

SlowReader DescribeSlowClient(const session::ClientSession& client) {
  constexpr size_t kTextBytesMax = delivery::BacklogSubjects::kSubjectBytesMax;
  SlowReader reader = DescribeBacklog(client, client.identity().address());
  if (const base::PeerProcess* process = client.identity().process()) {
    reader.address = process->text();
    reader.cause = SlowReader::Cause::kReader;  // there is no network to blame
  }
  const session::ClientIdentity::Words words = client.identity().words();
  reader.id = client.id();
  const std::string_view name = words.name.empty() ? client.identity().mqtt_client() : words.name;
  reader.name = name.substr(0, kTextBytesMax);
  reader.is_link = client.leaf() != nullptr;
  if (reader.is_link) reader.name = client.leaf()->peer_name().substr(0, kTextBytesMax);
  reader.user = words.user.substr(0, kTextBytesMax);
  reader.account = client.core().accounts[client.account()].name;
  reader.subject = client.core().backlog_subjects.Of(client.id(), client.backlog_episode());
  if (reader.subject.empty()) reader.subject = BusiestSubscription(client).substr(0, kTextBytesMax);
  return reader;
}

bool WasTooSlow(const delivery::Session& closed) {
  return closed.close_reason() == proto::CloseReason::kSlowConsumerPendingBytes ||
         closed.close_reason() == proto::CloseReason::kSlowConsumerWriteDeadline;
}

}  // namespace

void SlowReaders::List(std::vector<const session::ClientSession*> clients,
                       std::vector<SlowReader>& out) {
  for (size_t listed = 0; listed < kListedMax && !clients.empty(); ++listed) {
    const auto furthest = std::ranges::max_element(
        clients, {}, [](const auto* one) { return one->outbound().pending_bytes(); });
    out.push_back(DescribeSlowClient(**furthest));
    clients.erase(furthest);
  }
}

SlowReader SlowReaders::Describe(const session::RouteSession& route) {
  SlowReader reader = DescribeBacklog(route, route.peer());
  reader.is_route = true;
  reader.id = route.id();
  reader.name = route.peer_name();
  reader.backlog_bytes += route.pending_bytes() - route.outbound().pending_bytes();
  return reader;
}

SlowReader SlowReaders::Describe(const session::GatewaySession& link) {
  SlowReader reader = DescribeBacklog(link, link.peer());
  reader.is_gateway = true;
  reader.id = link.id();
  reader.name = link.role().cluster;
  return reader;
}

void SlowReaders::OnClosed(const session::ClientSession& client) {
  if (WasTooSlow(client)) Keep(client, DescribeSlowClient(client));
}

void SlowReaders::OnClosed(const session::GatewaySession& link) {
  if (WasTooSlow(link)) Keep(link, Describe(link));
}

void SlowReaders::Keep(const delivery::Session& closed, SlowReader reader) {
  if (closed_.size() == kListedMax) closed_.erase(closed_.begin());
  reader.closed_ns = static_cast<int64_t>(closed.core().now_ns);
  reader.reason = proto::Name(closed.close_reason());
  closed_.push_back(std::move(reader));
}

void SlowReaders::ListClosed(uint64_t now_ns, std::vector<SlowReader>& out) {
  for (const SlowReader& reader : closed_) {
    if (now_ns - static_cast<uint64_t>(reader.closed_ns) < kKeptNs) out.push_back(reader);
  }
}

}  // namespace martlet::shard
