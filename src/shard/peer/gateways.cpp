#include "shard/peer/gateways.h"

#include <set>
#include <utility>

#include "session/gateway/gateway_context.h"
#include "session/gateway/gateway_interest.h"
#include "shard/peer/gateway_connection.h"
#include "shard/shard.h"
#include "shard/socket_options.h"
#include "subject/cluster_scope.h"

namespace martlet::shard {

using session::GatewaySession;

Gateways::Gateways(Shard& shard, session::SharedGateways* shared)
    : PeerLinks(shard, "gateway", &Staying::gateways),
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
  const std::optional<session::Peer> peer = PeerOf(fd.get(), record.link);
  if (!peer) return nullptr;
  auto* connection =
      new GatewayConnection(shard_, std::move(fd), {record.link, *peer, dial != nullptr});
  connection->Start(dial.get());
  Add(*connection);
  return connection;
}

void Gateways::Perform(const GatewayActionRecord& record) {
  const std::unique_ptr<gateway::LinkAction> action(record.action);
  auto* const connection = static_cast<GatewayConnection*>(Find(record.link));
  if (connection == nullptr) return;
  GatewaySession& link = connection->link();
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

void Gateways::CloseAll() {
  PeerLinks::CloseAll();
  if (context_ != nullptr) {
    context_->replies.Close();
    context_->early_reads.Close();
  }
}

// An upgrade -------------------------------------------------------------------------------------

void Gateways::Export(handover::Writer& out) {
  const handover::Writer::Group group(out);
  context_->board.Export(out);
  context_->replies.Export(out);
  ExportLinks(out);
  delivery::ShardCore::ExportTraffic(shard_.context().gateway_traffic, out);
}

void Gateways::Import(handover::Reader& in) {
  handover::Reader fields = in.Group();
  const bool has_interest =
      fields.IsolateNext([&](handover::Reader& part) { context_->board.Import(part); });
  fields.IsolateNext([&](handover::Reader& part) { context_->replies.Import(part); });
  ImportLinks(fields);
  if (!has_interest) LeaveOutAll();
  shard_.context().gateway_traffic = delivery::ShardCore::ImportTraffic(fields);
}

PeerConnection* Gateways::ImportConnection(int fd, handover::Reader& in) {
  GatewaySession::Identity identity = GatewaySession::ImportIdentity(in);
  if (!MayImport(fd, identity.id, in)) return nullptr;
  return new GatewayConnection(shard_, base::UniqueFd(fd), std::move(identity));
}

void Gateways::FinishImport() {
  if (context_ == nullptr) return;
  context_->board.FinishImport();
  context_->replies.FinishImport();
  UpdateRelay();
}

}  // namespace martlet::shard
