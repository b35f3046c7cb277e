// The reasons why a connection ends.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

namespace martlet::proto {

/// The names are those of the reference in the log and in /connz
/// (docs/internals/spec/monitoring-and-logs.md section 2).
enum class CloseReason : uint8_t {
  kClientClosed,
  kReadError,
  kWriteError,
  kParseError,
  kProtocolViolation,
  kAuthenticationFailure,
  kBadClientProtocolVersion,
  kNoRespondersRequiresHeaders,
  kMaximumConnectionsExceeded,
  kMaximumAccountConnectionsExceeded,
  kMaximumMessagePayloadExceeded,
  kMaximumControlLineExceeded,
  kStaleConnection,
  kSlowConsumerPendingBytes,
  kSlowConsumerWriteDeadline,
  kServerShutdown,
  kKicked,
  // Only for routes.
  kAuthenticationTimeout,
  kDuplicateRoute,
  kRouteRemoved,
  kClusterNameConflict,
  kDuplicateServerName,
  kIncorrectPort,
  kWrongGateway,
  kMissingAccount,
  kTlsHandshakeFailure,
  kProxyNotTrusted,
  kProxyRequired,
  // Only for users with a JWT.
  kAuthenticationExpired,
  kMaximumSubscriptionsExceeded,
  kCredentialsRevoked,
  // Only for links to leaf nodes and hubs.
  kDuplicateLeaf,
  kMinimumVersionRequired,
  kClusterNamesIdentical,
  // Only for MQTT.
  kDuplicateClientId,
  kInternalError,
};
inline constexpr size_t kCloseReasons = static_cast<size_t>(CloseReason::kInternalError) + 1;

constexpr std::string_view Name(CloseReason reason) {
  switch (reason) {
    case CloseReason::kClientClosed:
      return "Client Closed";
    case CloseReason::kReadError:
      return "Read Error";
    case CloseReason::kWriteError:
      return "Write Error";
    case CloseReason::kParseError:
      return "Parse Error";
    case CloseReason::kProtocolViolation:
      return "Protocol Violation";
    case CloseReason::kAuthenticationFailure:
      return "Authentication Failure";
    case CloseReason::kBadClientProtocolVersion:
      return "Bad Client Protocol Version";
    case CloseReason::kNoRespondersRequiresHeaders:
      return "No Responders Requires Headers";
    case CloseReason::kMaximumConnectionsExceeded:
      return "Maximum Connections Exceeded";
    case CloseReason::kMaximumAccountConnectionsExceeded:
      return "Maximum Account Connections Exceeded";
    case CloseReason::kMaximumMessagePayloadExceeded:
      return "Maximum Message Payload Exceeded";
    case CloseReason::kMaximumControlLineExceeded:
      return "Maximum Control Line Exceeded";
    case CloseReason::kStaleConnection:
      return "Stale Connection";
    case CloseReason::kSlowConsumerPendingBytes:
      return "Slow Consumer (Pending Bytes)";
    case CloseReason::kSlowConsumerWriteDeadline:
      return "Slow Consumer (Write Deadline)";
    case CloseReason::kServerShutdown:
      return "Server Shutdown";
    case CloseReason::kKicked:
      return "Kicked";
    case CloseReason::kAuthenticationTimeout:
      return "Authentication Timeout";
    case CloseReason::kDuplicateRoute:
      return "Duplicate Route";
    case CloseReason::kRouteRemoved:
      return "Route Removed";
    case CloseReason::kClusterNameConflict:
      return "Cluster Name Conflict";
    case CloseReason::kDuplicateServerName:
      return "Duplicate Server Name";
    case CloseReason::kIncorrectPort:
      return "Incorrect Port";
    case CloseReason::kWrongGateway:
      return "Wrong Gateway";
    case CloseReason::kMissingAccount:
      return "Missing Account";
    case CloseReason::kTlsHandshakeFailure:
      return "TLS Handshake Failure";
    case CloseReason::kProxyNotTrusted:
      return "Proxy Not Trusted";
    case CloseReason::kProxyRequired:
      return "Proxy Required";
    case CloseReason::kAuthenticationExpired:
      return "Authentication Expired";
    case CloseReason::kMaximumSubscriptionsExceeded:
      return "Maximum Subscriptions Exceeded";
    case CloseReason::kCredentialsRevoked:
      return "Credentials Revoked";
    case CloseReason::kDuplicateLeaf:
      return "Duplicate Remote LeafNode Connection";
    case CloseReason::kMinimumVersionRequired:
      return "Minimum Version Required";
    case CloseReason::kClusterNamesIdentical:
      return "Cluster Names Identical";
    case CloseReason::kDuplicateClientId:
      return "Duplicate Client ID";
    case CloseReason::kInternalError:
      return "Internal Error";
  }
  return "Client Closed";
}

/// Whether pending output is still sent. It is not if sending was what failed.
constexpr bool FlushesOutput(CloseReason reason) {
  switch (reason) {
    case CloseReason::kReadError:
    case CloseReason::kWriteError:
    case CloseReason::kSlowConsumerPendingBytes:
    case CloseReason::kSlowConsumerWriteDeadline:
      return false;
    default:
      return true;
  }
}

}  // namespace martlet::proto
