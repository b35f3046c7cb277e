#include "leaf/handshake/objections.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <initializer_list>

#include "base/go_text.h"

namespace martlet::leaf {
namespace {

using proto::CloseReason;

constexpr std::string_view kSameClusterError = "remote leafnode has same cluster name";
constexpr std::string_view kVersionError = "connection rejected since minimum version required is";
constexpr std::string_view kLoopError = "Loop detected";

Objection Told(std::string_view text, CloseReason reason = CloseReason::kProtocolViolation) {
  return {.error = std::string(text), .log = std::string(text), .reason = reason};
}

// The cluster's name becomes a word in the lines of routes.
std::optional<Objection> CheckPeerNames(std::string_view cluster,
                                        std::initializer_list<std::string_view> others) {
  if (cluster.find_first_of(" \t\r\n") != cluster.npos) {
    return Told("cluster name cannot contain spaces");
  }
  if (cluster == "_") return Told("cluster name is reserved");
  const auto is_long = [](std::string_view name) { return name.size() > kNameBytesMax; };
  if (!is_long(cluster) && std::ranges::none_of(others, is_long)) return std::nullopt;
  return Told("a name is longer than " + std::to_string(kNameBytesMax) + " bytes");
}

std::array<uint32_t, 3> VersionNumbers(std::string_view text) {
  if (text.starts_with('v')) text.remove_prefix(1);
  std::array<uint32_t, 3> numbers = {};
  const char* at = text.data();
  const char* const end = at + text.size();
  for (size_t i = 0; i < numbers.size(); ++i) {
    if (i > 0 && (at == end || *at++ != '.')) return {};
    const std::from_chars_result read = std::from_chars(at, end, numbers[i]);
    if (read.ec != std::errc()) return {};
    at = read.ptr;
  }
  return numbers;
}

}  // namespace

std::optional<Objection> CheckConnect(const proto::LeafConnect& connect,
                                      std::string_view own_cluster, std::string_view min_version) {
  if (!connect.lang.empty()) {
    return Told("attempted to connect to leaf node port", CloseReason::kIncorrectPort);
  }
  std::optional<Objection> objection =
      CheckPeerNames(connect.cluster, {connect.name, connect.server_id, connect.remote_account,
                                       connect.domain, connect.version, connect.gateway});
  if (objection) return objection;
  if (!own_cluster.empty() && connect.cluster == own_cluster) {
    return Told(kSameClusterError, CloseReason::kClusterNamesIdentical);
  }
  if (!connect.gateway.empty()) {
    return Told("Rejecting connection from gateway " + base::GoQuote(connect.gateway) +
                    " on the leafnode port",
                CloseReason::kWrongGateway);
  }
  if (IsVersionAtLeast(connect.version, min_version)) return std::nullopt;
  return Told(std::string(kVersionError) + " " + base::GoQuote(min_version),
              CloseReason::kMinimumVersionRequired);
}

// Routes and gateways get no client_id, and clients neither of the other two.
std::optional<Objection> CheckPort(const proto::LeafInfo& info) {
  if (info.client_id != 0 && (info.info_on_connect || !info.leafnode_urls.empty())) {
    return std::nullopt;
  }
  return Objection{.log = "attempted to connect to wrong port",
                   .reason = CloseReason::kIncorrectPort};
}

std::optional<Objection> CheckNames(const proto::LeafInfo& info) {
  return CheckPeerNames(info.cluster, {info.server_name, info.server_id, info.remote_account,
                                       info.domain, info.version});
}

Objection LoopObjection(std::string_view account) {
  Objection objection =
      Told(std::string(kLoopError) + " for leafnode account=" + base::GoQuote(account) +
           ". Delaying attempt to reconnect for 30s");
  objection.refusal = Refusal::kLoop;
  return objection;
}

Objection PermissionObjection(bool is_message, std::string_view subject) {
  const std::string action = is_message ? "Publish" : "Subscription";
  const std::string quoted = base::GoQuote(subject);
  return {.error = "Permissions Violation for " + action + " to " + quoted,
          .log = action + " Violation on " + quoted + " - Check other side configuration",
          .refusal = Refusal::kPermissions};
}

// By its start, since an error about permissions repeats a subject that any client can choose.
Refusal RefusalIn(std::string_view error) {
  if (error.starts_with('\'')) error.remove_prefix(1);
  if (error.starts_with(kSameClusterError)) return Refusal::kSameCluster;
  if (error.starts_with(kVersionError)) return Refusal::kVersion;
  return error.starts_with(kLoopError) ? Refusal::kLoop : Refusal::kNone;
}

bool IsVersionAtLeast(std::string_view version, std::string_view minimum) {
  return VersionNumbers(version) >= VersionNumbers(minimum);
}

}  // namespace martlet::leaf
