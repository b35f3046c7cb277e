#include "shard/gateways.h"

#include <algorithm>
#include <set>
#include <sys/socket.h>
#include <utility>

#include "base/net_address.h"
#include "session/gateway/gateway_context.h"
#include "session/gateway/gateway_interest.h"
#include "shard/gateway_connection.h"
#include "shard/shard.h"
#include "shard/socket_options.h"
#include "subject/cluster_scope.h"

namespace martlet::shard {
namespace {

using session::GatewaySession;

const std::vector<std::string>& PinsOf(const GatewayOptions& options, const GatewaySession& link) {
  for (const RemoteGatewayOptions& remote : options.remotes) {
    if (link.is_outbound() && remote.name == link.role().cluster &&
        !remote.tls.pinned_certs.empty())
      return remote.tls.pinned_certs;
  }
  return options.tls.pinned_certs;
}

}  // namespace

Gateways::Gateways(Shard& shard, session::SharedGateways* shared)
    : shard_(shard),
      context_(shared == nullptr
                   ? nullptr
                   : std::make_unique<session::GatewayContext>(shard.context(), *shared)) {
  shard.context().gateway = context_.get();
}

Gateways::~Gateways() { shard_.context().gateway = nullptr; }

std::shared_ptr<session::SharedGateways> Gateways::MakeShared(const Options& options) {
  return options.gateway.port == 0 ? nullptr : std::make_shared<session::SharedGateways>();
}

Connection* Gateways::Adopt(const AdoptGatewayRecord& record) {
  base::UniqueFd fd(record.fd);
  const std::unique_ptr<GatewayDial> dial(record.dial);
  const Options& options = *shard_.context().options;
  FitForServer(fd.get(), GatewaySession::PingInterval(options), GatewaySession::PingMax(options));
  base::SocketAddress address;
  if (::getpeername(fd.get(), address.get(), &address.length) != 0) {
    Report(cluster::LinkClosed{record.link, proto::CloseReason::kClientClosed});
    return nullptr;
  }
  auto* connection = new GatewayConnection(
      shard_, std::move(fd), {record.link, {address.host(), address.port()}, dial != nullptr});
  links_.emplace(record.link, connection);
  connection->Start(dial.get());
  if (flush_until_ms_ != 0) connection->link().Close(proto::CloseReason::kServerShutdown);
  return connection;
}

void Gateways::Perform(const GatewayActionRecord& record) {
  const std::unique_ptr<gateway::LinkAction> action(record.action);
  const auto found = links_.find(record.link);
  if (found == links_.end()) return;  // it has gone, and said so
  GatewaySession& link = found->second->link();
  if (const auto* send = std::get_if<cluster::Send>(action.get())) {
    link.SendLine(send->bytes);
  } else if (auto* role = std::get_if<gateway::Register>(action.get())) {
    link.Register(std::move(*role));
  } else if (const auto* terms = std::get_if<gateway::SetStreamTerms>(action.get())) {
    link.SetStreamTerms(terms->streams);
  } else if (const auto* close = std::get_if<cluster::Close>(action.get())) {
    link.Close(close->reason);
  } else {
    link.Proceed();
  }
}

void Gateways::Report(gateway::LinkEvent event) {
  if (std::holds_alternative<gateway::SystemApiWanted>(event)) UpdateRelay();
  delivery::ShardOutbox& outbox = shard_.context().outbox;
  outbox.SendPlain(outbox.interconnect().control(),
                   GatewayEventRecord{.event = new gateway::LinkEvent(std::move(event))});
}

void Gateways::UpdateRelay() {
  std::set<std::string> domains;
  for (const GatewaySession* const link : context_->links) {
    if (link->interest() != nullptr && link->interest()->wants_system_api())
      domains.insert(subject::DomainOfCluster(link->role().cluster));
  }
  context_->shared.reference_domains.Set(shard_.context().shard, domains);
  shard_.api_relay().SetDomains(std::move(domains));
}

void Gateways::Forget(GatewayConnection& connection) {
  links_.erase(connection.link().id());
  ending_.push_back(&connection);
}

void Gateways::OnSettings(const GatewayOptions& before) {
  size_t closed = 0;
  for (const auto& [id, connection] : links_) {
    GatewaySession& link = connection->link();
    const auto& pins = PinsOf(shard_.context().options->gateway, link);
    if (pins.empty() || pins == PinsOf(before, link)) continue;
    const proto::TlsFacts* const tls = link.tls().get();
    if (tls != nullptr && !tls->certificates.empty() &&
        std::ranges::count(pins, tls->certificates.front().spki_sha256) > 0)
      continue;
    link.Close(proto::CloseReason::kTlsHandshakeFailure);
    ++closed;
  }
  if (closed == 0) return;
  LOG_INFO(shard_.context().log, "Disconnect %zu clients due to pinned certs reload", closed);
}

void Gateways::CloseAll() {
  for (const auto& [id, connection] : links_)
    connection->link().Close(proto::CloseReason::kServerShutdown);
  if (context_ != nullptr) {
    context_->replies.Close();
    context_->early_reads.Close();
  }
}

// An upgrade -------------------------------------------------------------------------------------

Staying::Count Gateways::Count() const {
  Staying::Count count;
  for (const auto& [id, connection] : links_) {
    if (!connection->link().closing()) ++(connection->can_stay() ? count.stay : count.reconnect);
  }
  return count;
}

bool Gateways::Has(const Connection& connection) const {
  const auto is_it = [&](const GatewayConnection* link) { return link == &connection; };
  return std::ranges::any_of(ending_, is_it) ||
         std::ranges::any_of(links_, [&](const auto& link) { return is_it(link.second); });
}

bool Gateways::CloseThoseThatCannotStay() {
  if (flush_until_ms_ == 0) flush_until_ms_ = shard_.now_ms() + ShardHandover::kFlushMs;
  bool all_stay = true;
  for (const auto& [id, connection] : links_) {
    if (connection->can_stay()) continue;
    connection->link().Close(proto::CloseReason::kServerShutdown);
    all_stay = false;
  }
  if (shard_.now_ms() >= flush_until_ms_) {
    for (GatewayConnection* connection : ending_) connection->Abort();
  }
  return all_stay && ending_.empty();
}

void Gateways::Export(handover::Writer& out) {
  const handover::Writer::Group group(out);
  context_->board.Export(out);
  context_->replies.Export(out);
  std::vector<gateway::LinkId> closed;  // noted here, because an export uses its connection up
  {
    const handover::Writer::Group staying(out);
    for (const auto& [id, connection] : links_) {
      if (!connection->can_stay()) {
        closed.push_back(id);
        continue;
      }
      const handover::Writer::Group one(out);
      out.Descriptor(connection->descriptor());
      connection->Export(out);
    }
  }
  {
    // The control shard has not heard of their end.
    const handover::Writer::Group lost(out);
    for (const gateway::LinkId id : closed) out.Number(id);
  }
  delivery::ShardCore::ExportTraffic(shard_.context().gateway_traffic, out);
}

void Gateways::Import(handover::Reader& in) {
  handover::Reader fields = in.Group();
  // Without it nobody knows what the peers were told, so the links have to begin anew.
  const bool has_interest =
      fields.IsolateNext([&](handover::Reader& part) { context_->board.Import(part); });
  fields.IsolateNext([&](handover::Reader& part) { context_->replies.Import(part); });
  for (handover::Reader staying = fields.Group(); staying.more();) {
    handover::Reader one = staying.Group();
    const int fd = one.Descriptor();
    const GatewaySession::Identity identity = GatewaySession::ImportIdentity(one);
    if (fd < 0) one.Fail("a gateway has no socket");
    if (links_.contains(identity.id)) one.Fail("two gateways have the same number");
    if (!one.ok()) return;
    auto* connection = new GatewayConnection(shard_, base::UniqueFd(fd), identity);
    links_.emplace(identity.id, connection);
    shard_.Own(connection);
    if (!one.Isolate([&](handover::Reader& link) { connection->Import(link); }) || !has_interest)
      shard_.handover().LeaveOut(fd);
  }
  for (handover::Reader lost = fields.Group(); lost.more();)
    Report(cluster::LinkClosed{lost.Number(), proto::CloseReason::kServerShutdown});
  shard_.context().gateway_traffic = delivery::ShardCore::ImportTraffic(fields);
}

void Gateways::FinishImport() {
  if (context_ == nullptr) return;
  context_->board.FinishImport();
  context_->replies.FinishImport();
  UpdateRelay();
}

}  // namespace martlet::shard
