#include "cluster/wrong_port.h"

#include <string>

namespace martlet::cluster {
namespace {

std::string_view PurposeOfPort(const proto::RouteInfo& info) {
  if (!info.gateway.empty()) return "gateways";
  if (info.client_id == 0) return {};
  return info.leafnode_urls.empty() ? "clients" : "leaf nodes";
}

// In a Martlet's `-ERR`: session/login/client_admission.cpp.
constexpr std::string_view kRightPort = "cluster port is ";

std::string RightPort(std::string_view answer) {
  const size_t at = answer.find(kRightPort);
  if (at == answer.npos) return ", not to its cluster port";
  const std::string_view port = answer.substr(at + kRightPort.size());
  return ", its cluster port is " +
         std::string(port.substr(0, port.find_first_not_of("0123456789")));
}

}  // namespace

bool WrongPort::Detect(Link& link, const proto::RouteInfo& info) {
  if (!link.dialled) return false;
  if (!link.port_of.empty()) {  // more that clients are told
    core_.Do(Proceed{.link = link.id});
    return true;
  }
  link.port_of = PurposeOfPort(info);
  if (link.port_of.empty()) return false;
  link.peer_name = info.server_name;
  const Peer* peer = core_.peers().Find(info.server_id);
  if (peer != nullptr) {
    Tell(link, std::string(kRightPort) + std::to_string(peer->info.port));
    closer_.Close(link, proto::CloseReason::kIncorrectPort);
    return true;
  }
  // A Martlet answers our CONNECT with its cluster port, a nats-server this PING.
  core_.Do(Proceed{.link = link.id});
  core_.Ping(link);
  return true;
}

void WrongPort::Tell(const Link& link, std::string_view answer) {
  const bool first = link.early_ends == 0 && link.account.empty();
  core_.Say(first ? base::LogLevel::kError : base::LogLevel::kDebug,
            "The route " + link.url.Redacted() + " leads to the port for " +
                std::string(link.port_of) + " of " + link.peer_name + RightPort(answer));
}

}  // namespace martlet::cluster
