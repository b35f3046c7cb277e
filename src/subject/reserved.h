// Where a message may go that the server sends on a client's behalf. Pure.
//
// A client chooses reply, deliver and republish subjects, but the server publishes to them, and no
// permission is checked then. These rules keep such a message from acting as a request, or as a
// write to a stream, that the client could not have made itself.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string_view>

namespace martlet::subject {

/// Why the server sends a message.
enum class Purpose : uint8_t {
  kResponse,   // to the reply subject of a request
  kDelivery,   // a consumer's message or status, to a deliver subject or the reply of a pull
  kRepublish,  // to the destination in a stream's configuration
  kEvent,      // to a subject that the server chose
};

/// `$JS.API` or `$JS.<domain>.API`, and everything below them.
constexpr bool IsStreamApi(std::string_view subject) {
  if (!subject.starts_with("$JS.")) return false;
  subject.remove_prefix(4);
  const std::string_view second = subject.substr(0, subject.find('.'));
  if (second == "API") return true;
  // A stream may be named API.
  if (second == "ACK" || second == "FC" || second == "SNAPSHOT" || second == "EVENT") return false;
  subject.remove_prefix(second.size());
  return subject == ".API" || subject.starts_with(".API.");
}

/// Under these prefixes, the present one and that of old nats-servers, gateways return responses.
/// What follows them is published without a check of permissions.
constexpr bool IsGatewayReply(std::string_view subject) {
  return (subject.size() > 5 && subject.starts_with("_GR_.")) ||
         (subject.size() > 4 && subject.starts_with("$GR."));
}

/// Whether no client may publish on this subject, whatever its permissions.
constexpr bool IsForServersOnly(std::string_view subject) {
  return IsGatewayReply(subject) || subject.starts_with("$NRG.");
}

/// Whether clients are refused this reply subject.
constexpr bool IsReservedReply(std::string_view reply) {
  return reply.starts_with("_R_.") || (reply.size() > 4 && reply.starts_with("$JS.")) ||
         IsGatewayReply(reply);
}

/// A gateway of nats-server puts `_GR_.<cluster>.<server>.` in front of a reply subject that other
/// clusters may not have heard of yet. Each of the two is a hash of six characters.
inline constexpr size_t kGatewayPrefixBytes = 19;
constexpr bool HasGatewayPrefix(std::string_view subject) {
  return subject.size() > kGatewayPrefixBytes && subject.starts_with("_GR_.");
}
constexpr std::string_view WithoutGatewayPrefix(std::string_view subject) {
  if (HasGatewayPrefix(subject)) [[unlikely]]
    subject.remove_prefix(kGatewayPrefixBytes);
  return subject;
}

/// The reply of a request whose latency is measured: `_R_.<prefix>.<id>.<server>.T`.
constexpr bool IsTrackedReply(std::string_view reply) {
  return reply.ends_with(".T") && reply.starts_with("_R_.");
}

/// Whether it would end a field or a line of the protocol. Subjects from JSON or headers may.
constexpr bool BreaksControlLine(std::string_view subject) {
  // A loop that the compiler vectorizes: hardly any subject has such a low byte.
  unsigned char lowest = UINT8_MAX;
  for (const char c : subject) lowest = std::min(lowest, static_cast<unsigned char>(c));
  if (lowest > ' ') return false;
  bool found = false;
  for (const char c : subject) found |= c == ' ' || c == '\t' || c == '\r' || c == '\n';
  return found;
}

/// Whether a message on this subject instructs a server, or passes for one of its events.
constexpr bool IsReservedDestination(std::string_view subject) {
  if (BreaksControlLine(subject)) return true;
  if (!subject.starts_with('$')) return IsReservedReply(subject);
  const std::string_view root = subject.substr(0, subject.find('.', subject.find('.') + 1));
  return root == "$JS.ACK" || root == "$JS.FC" || root == "$JS.SNAPSHOT" || root == "$JS.EVENT" ||
         root == "$SYS.REQ" || IsForServersOnly(subject) || IsStreamApi(subject);
}

/// Whether the server may send the message at all.
constexpr bool MaySend(Purpose purpose, std::string_view subject) {
  // Other servers give requests from other accounts and clusters such replies; clients cannot.
  const bool relayed = purpose != Purpose::kRepublish &&
                       (subject.starts_with("_R_.") || subject.starts_with("_GR_."));
  if (relayed || purpose == Purpose::kEvent) return !BreaksControlLine(subject);
  return !IsReservedDestination(subject);
}

/// Whether a stream that listens on its subject stores it. Whoever may configure a stream may
/// connect it to others, by sources as by republishing; whoever may only use one may not.
constexpr bool MayStore(Purpose purpose) {
  return purpose == Purpose::kRepublish || purpose == Purpose::kEvent;
}

}  // namespace martlet::subject
