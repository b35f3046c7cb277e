#include "monitor/diagnoses.h"

#include <array>
#include <cstdio>
#include <map>
#include <string>

#include "base/go_text.h"
#include "monitor/go_values.h"

namespace martlet::monitor {
namespace {

using base::GoQuote;
using Severity = metrics::Diagnosis::Severity;

std::string BytesText(uint64_t bytes) {
  const bool is_large = bytes >= uint64_t{1} << 20U;
  std::array<char, 32> text;
  std::snprintf(text.data(), text.size(), "%.1f %s",
                static_cast<double>(bytes) / (is_large ? 1U << 20U : 1U << 10U),
                is_large ? "MiB" : "KiB");
  return text.data();
}

std::string SecondText(int64_t unix_ns) { return base::GoTime(unix_ns - unix_ns % 1'000'000'000); }

std::string WhoIs(const SlowReader& reader) {
  if (reader.is_route) return "The route to " + reader.name + " (" + reader.address + ")";
  if (reader.is_gateway)
    return "The gateway to " + GoQuote(reader.name) + " (" + reader.address + ")";
  if (reader.is_link) {
    return "The link to " + GoQuote(reader.name) + " (" + reader.address + ", account " +
           std::string(reader.account) + ")";
  }
  std::string text = "Client " + std::to_string(reader.id) + " (";
  if (!reader.name.empty()) text += GoQuote(reader.name) + ", ";
  text += reader.address;
  if (!reader.user.empty()) text += ", user " + GoQuote(reader.user);
  if (reader.account != subject::kGlobalAccountName)
    text += ", account " + std::string(reader.account);
  return text + ")";
}

metrics::Diagnosis DiagnoseReader(const SlowReader& reader, int64_t now_ns) {
  const bool is_open = reader.closed_ns == 0;
  const std::string behind = BytesText(reader.backlog_bytes) + " behind";
  metrics::Diagnosis out = {.kind = reader.is_route     ? "slow_route"
                                    : !is_open          ? "slow_consumer_closed"
                                    : reader.is_gateway ? "slow_gateway"
                                    : reader.is_link    ? "slow_link"
                                                        : "slow_consumer",
                            .severity = is_open ? Severity::kWarning : Severity::kInfo,
                            .text = WhoIs(reader)};
  if (!reader.is_route && !reader.is_gateway) out.cid = reader.id;
  out.text += is_open ? " is " + behind
                      : " was closed " + UptimeText(now_ns - reader.closed_ns) + " ago as " +
                            std::string(reader.reason) + ", " + behind;
  if (!reader.subject.empty()) out.text += ", mostly on " + GoQuote(reader.subject);
  out.text += ". The backlog began at " + SecondText(reader.since_ns) + ", " +
              UptimeText((is_open ? now_ns : reader.closed_ns) - reader.since_ns) +
              (is_open ? " ago. " : " before that. ");
  const bool is_server = reader.is_route || reader.is_link || reader.is_gateway;
  const std::string is = is_open ? " is" : " was";
  switch (reader.cause) {
    case SlowReader::Cause::kReader:
      out.text += (is_server ? "That server" : "The client") + is +
                  " slow, not the network: its receive buffer" + is + " full.";
      out.fix = is_server ? "Look at the CPU and the diagnoses of that server."
                          : "Make its handler faster, spread the subject over a queue group, "
                            "or read from a stream.";
      break;
    case SlowReader::Cause::kNetwork:
      out.text += "The network" + is + " slow: the receiver" + (is_open ? " has" : " had") +
                  " room, with a round trip of " + RttText(reader.rtt_ns) + " and " +
                  std::to_string(reader.retransmissions) + " retransmissions.";
      out.fix =
          "Check the bandwidth and the packet loss on the way to that address, or send less there.";
      break;
    case SlowReader::Cause::kUnknown:
      out.text += "The socket shows no cause: the messages came faster than the server wrote them.";
      out.fix = "Raise max_pending if such bursts are normal.";
      break;
  }
  return out;
}

std::string FixOfRoute(const std::string& error) {
  const auto says = [&](std::string_view words) { return error.find(words) != error.npos; };
  if (says("refused"))
    return "Start that server. If it has moved or is gone, correct or remove its address in "
           "cluster.routes.";
  if (says("lookup")) return "Correct the host name in cluster.routes, or its DNS record.";
  if (says("Authorization") || says("Authentication"))
    return "Give the URL in cluster.routes the user and password of that server's cluster block. "
           "With verify_and_map, the certificate must name that user.";
  if (says("luster name") || says("Cluster Name")) return "Give all servers the same cluster.name.";
  if (says("erver name") || says("Server Name")) return "Give each server its own server_name.";
  if (says("TLS"))
    return "Check cluster.tls on both servers: each must trust the certificate of the other.";
  // In TLS 1.3 the dialing side hears of a refused certificate only after its handshake.
  if (says("Read Error"))
    return "Read the logs of both servers. With TLS, that one may have refused this one's "
           "certificate.";
  if (says("that port is for")) return "Use the cluster port of that server in cluster.routes.";
  return "Check that the server runs, and that no firewall blocks its cluster port.";
}

metrics::Diagnosis DiagnosePeer(const proto::MemberView& member) {
  using State = proto::MemberView::State;
  const std::string time = UptimeText(static_cast<int64_t>(member.failing_ms) * 1'000'000);
  if (member.state == State::kSilent) {
    return {"silent_route", Severity::kError,
            "Server " + member.name + " (" + member.address +
                ") is connected, and has not answered a PING for " + time + ".",
            "Check whether it is frozen or overloaded, or the network drops its packets."};
  }
  if (member.state == State::kUnreachable) {
    return {"unreachable_address", Severity::kError,
            "Server " + member.name + " is announced at " + member.address +
                ", which this server cannot use: " + member.error +
                ". Messages do not pass between the two.",
            "Set cluster_advertise on " + member.name +
                " to an address that all servers can reach, or open that port."};
  }
  const std::string text =
      "There has been no route to " +
      (member.name.empty() ? member.address : member.name + " (" + member.address + ")") + " for " +
      time + ": " + member.error + ".";
  if (member.state == State::kMissing)
    return {"missing_route", Severity::kError, text, FixOfRoute(member.error)};
  // No file lists it and no server announces it. If streams need it, member_offline says so.
  return {"missing_route", Severity::kInfo, text,
          "Unless that server was stopped on purpose, start it, or check the network."};
}

void DiagnoseStreamHost(const ClusterSnapshot& cluster, const Options& options, Diagnoses& out) {
  if (!cluster.streams_conflict.empty()) {
    out.push_back({"stream_conflict", Severity::kError, cluster.streams_conflict + ".",
                   "The log of this server says which servers disagree and what to change."});
  }
  if (!cluster.streams_waiting.empty()) {
    out.push_back({"streams_waiting", Severity::kError, cluster.streams_waiting + ".",
                   "Start the missing servers with their own stores, which loses nothing."});
  }
  if (options.jetstream.enabled && options.server_name.empty() && !cluster.streams_replicated) {
    out.push_back({"server_name", Severity::kWarning,
                   "This server has no server_name, so the cluster does not replicate: one server "
                   "holds all streams.",
                   "Give each server a server_name of its own, and restart them one at a time."});
  }
  if (cluster.streams_replicated && options.cluster.routes.empty() &&
      !options.jetstream.confirm_stores) {
    out.push_back({"no_routes", Severity::kWarning,
                   "This server has no routes. If it starts without its store, it will take itself "
                   "for a new cluster, and acknowledge messages that the others never get.",
                   "List its own address or those of the others in cluster.routes, and reload."});
  }
}

}  // namespace

void DiagnoseReaders(const Summary& summary, int64_t now_ns, Diagnoses& out) {
  uint64_t listed = 0;
  uint64_t listed_links = 0;
  for (const SlowReader& reader : summary.slow) {
    listed += !reader.is_route && !reader.is_link && !reader.is_gateway;
    listed_links += reader.is_link;
    out.push_back(DiagnoseReader(reader, now_ns));
  }
  if (summary.slow_clients > listed) {
    out.push_back(
        {"slow_consumer", Severity::kWarning,
         "More clients are behind: " + std::to_string(summary.slow_clients - listed) + ".",
         "/connz?sort=pending lists them."});
  }
  if (summary.slow_links > listed_links) {
    out.push_back(
        {"slow_link", Severity::kWarning,
         "More links are behind: " + std::to_string(summary.slow_links - listed_links) + ".",
         "/connz?sort=pending lists them."});
  }
  for (const SlowReader& reader : summary.closed) out.push_back(DiagnoseReader(reader, now_ns));
}

void DiagnoseMesh(const std::vector<PeerSum>& peers, const std::string& name,
                  const std::string& software, Diagnoses& out) {
  std::map<std::string, std::string> names = {{software, name}};
  for (const PeerSum& peer : peers) {
    if (!peer.member.is_connected()) {
      out.push_back(DiagnosePeer(peer.member));
      out.back().server = peer.member.name;
      continue;
    }
    std::string& list = names[peer.member.software];
    list += (list.empty() ? "" : ", ") + peer.member.name;
  }
  if (names.size() == 1) return;
  std::string text = "The servers run different versions: ";
  for (const auto& [version, list] : names) {
    text.append(version).append(" on ").append(list).append(
        version == names.rbegin()->first ? "." : "; ");
  }
  out.push_back({"mixed_versions", Severity::kInfo, std::move(text),
                 "Finish the upgrade, one server at a time. Run martlet can-stop before each."});
}

void DiagnoseServer(const ServerSnapshot& server, Diagnoses& out) {
  constexpr int64_t kSoonNs = int64_t{14} * 86'400 * 1'000'000'000;
  for (const auto& [port, ns, is_first] : server.certificates) {
    if (ns - server.now_ns > kSoonNs) continue;
    const bool has_ended = ns <= server.now_ns;
    out.push_back(
        {"certificate", has_ended ? Severity::kError : Severity::kWarning,
         (is_first ? "The certificate of the " : "An authority or further certificate of the ") +
             std::string(port) + " port " + (has_ended ? "expired" : "expires") + " at " +
             SecondText(ns) + ".",
         "Replace its files and reload the configuration."});
  }
  if (server.cluster && server.cluster->diagnose_credentials)
    server.cluster->diagnose_credentials(out);
  // Without the reason, which can quote a secret of the file.
  if (server.reload_failed) {
    out.push_back({"reload", Severity::kWarning,
                   "The last reload was refused. The earlier users, certificates and other "
                   "settings still apply.",
                   "The log has the reason. Correct the configuration and reload."});
  }
  if (server.streams.disk_error != 0) {
    out.push_back(
        {"disk", Severity::kError,
         "JetStream cannot write to its disk: " + base::GoErrno(server.streams.disk_error) + ".",
         "Enlarge or repair the disk, and streams go on by themselves. Remove no file in "
         "store_dir: that loses messages."});
  }
  if (server.cluster) DiagnoseStreamHost(*server.cluster, server.options, out);
}

}  // namespace martlet::monitor
