#include "session/mqtt/copy_scope.h"

#include <algorithm>
#include <utility>

#include "auth/nkey.h"
#include "delivery/leaf_peer.h"
#include "mqtt/headers.h"
#include "session/mqtt/mqtt_account.h"
#include "session/mqtt/mqtt_service.h"
#include "session/mqtt/publication.h"
#include "subject/cluster_scope.h"

namespace martlet::session {
namespace {

// No publisher can set these: mqtt::StoredHeaders() removes them.
constexpr std::string_view kCopySideHeader = "Martlet-Mqtt-Side";
constexpr std::string_view kCopyOnlyHeader = "Martlet-Mqtt-Only";

struct CopyDenials {
  bool exports = false;
  bool imports = false;
};

// They stay in force while the link is down, or the streams have no leaders.
const leaf::Rules* RulesTowardStreams(MqttAccount& account) {
  for (const std::string_view probe : {"$MQTT.msgs.x", "$MQTT.rmsgs.x"}) {
    for (const subject::Filter* filter :
         account.context().cache.Match(account.id(), probe).leaves) {
      const delivery::LeafPeer& peer = delivery::PeerOf(*filter);
      if (peer.holder != leaf::Holder::kUplink || peer.import != nullptr ||
          !filter->text().ends_with("msgs.>"))
        continue;
      if (account.uplink_rules() != peer.rules) account.uplink_rules() = peer.rules;
      return peer.rules.get();
    }
  }
  return account.uplink_rules().get();
}

// Further servers on this side would not know its name, and their devices would lose messages.
CopyDenials DenialsOfCopy(MqttAccount& account, std::string_view subject) {
  ShardContext& context = account.context();
  const Options& options = *context.options;
  if (options.leafnodes.port != 0 || options.gateway.port != 0) return {};
  if (options.leafnodes.remotes.empty()) {
    const auto matches = [&](const std::string& rule) { return subject::Matches(rule, subject); };
    return {std::ranges::any_of(options.cluster.exports.deny, matches),
            std::ranges::any_of(options.cluster.import.deny, matches)};
  }
  if (account.has_local_streams()) return {};
  const leaf::Rules* const rules = RulesTowardStreams(account);
  if (rules == nullptr) return {};
  return {rules->DeniesSending(subject), rules->DeniesAlias(subject)};
}

std::string SideOfLeaf(std::string_view name) {
  return auth::ShortHash(std::string("leaf ").append(name));
}

// Only from names that are configured, because it has to outlast a restart.
std::string SideOfServer(const MqttAccount& account) {
  const Options& options = *account.context().options;
  if (options.leafnodes.remotes.empty()) return account.service().server_hash();
  const std::string& name = options.cluster.port != 0 ? options.cluster.name : options.server_name;
  // Saves a SHA-256 for each copy.
  thread_local std::string hashed_name;
  thread_local std::string side;
  if (side.empty() || hashed_name != name) {
    hashed_name = name;
    side = SideOfLeaf(name);
  }
  return side;
}

// nats-server and 0.2.0 close a leaf link that brings more than max_payload.
bool OutgrowsLeafLinks(const MqttAccount& account, size_t bytes, size_t added) {
  const ShardContext& context = account.context();
  if (!HasLeafLinks(*context.options)) return false;
  const auto outgrows = [&](int64_t limit) {
    return std::cmp_less_equal(bytes, limit) && std::cmp_greater(bytes + added, limit);
  };
  const accounts::Version* const version = context.versions.Find(account.id());
  return outgrows(context.options->max_payload_bytes) ||
         (version != nullptr && outgrows(version->options().max_payload_bytes));
}

}  // namespace

std::string_view WithCopyScope(MqttAccount& account, std::string_view stored_subject,
                               std::string_view headers, size_t body_bytes, std::string& buffer) {
  constexpr std::string_view kEndOfPrefix = "msgs.";
  const Options& options = *account.context().options;
  if (options.cluster.port == 0 && options.gateway.port == 0 && !HasLeafLinks(options))
    return headers;
  if (!subject::IsMqttCopy(stored_subject) || !headers.ends_with("\r\n")) return headers;
  const size_t at = stored_subject.find(kEndOfPrefix);
  const CopyDenials denials =
      DenialsOfCopy(account, stored_subject.substr(at + kEndOfPrefix.size()));
  const bool is_denied = denials.exports || denials.imports;
  // Also without a rule here: another side may have one, now or after a reload.
  const std::string side = SideOfServer(account);
  const size_t added = kCopySideHeader.size() + side.size() + std::string_view(":\r\n").size();
  if (!is_denied && OutgrowsLeafLinks(account, headers.size() + body_bytes, added)) return headers;
  buffer.reserve(headers.size() + added);
  buffer = headers;
  // The same mapping or import on another side makes a copy that is of no use here.
  if (is_denied && !mqtt::LastHeader(headers, kCopyTrailHeader).empty()) {
    const std::string id = IdOfCopy(mqtt::LastHeader(headers, "Nats-Msg-Id"), side, {});
    buffer = mqtt::ReplaceHeader(headers, "Nats-Msg-Id", id);
  }
  mqtt::AddHeader(kCopySideHeader, side, buffer);
  if (denials.exports) mqtt::AddHeader(kCopyOnlyHeader, "1", buffer);
  return buffer;
}

std::string ConfineCopy(std::string_view headers, std::string_view leaf_cluster) {
  // It also makes a whole block of whatever a peer has sent.
  std::string confined = mqtt::ReplaceHeader(headers, kCopySideHeader, {});
  mqtt::AddHeader(kCopySideHeader, SideOfLeaf(leaf_cluster), confined);
  mqtt::AddHeader(kCopyOnlyHeader, "1", confined);
  return confined;
}

bool IsConfinedCopy(std::string_view headers) {
  return headers.find(kCopyOnlyHeader) != headers.npos &&
         !mqtt::LastHeader(headers, kCopyOnlyHeader).empty();
}

bool IsCopyInScope(MqttAccount& account, std::string_view subject, std::string_view headers,
                   bool is_retained) {
  const bool is_confined = IsConfinedCopy(headers);
  if (!is_confined && !DenialsOfCopy(account, subject).imports) return true;
  const std::string_view side = mqtt::LastHeader(headers, kCopySideHeader);
  // From an earlier release or a JetStream publish. It may be this side's own, and would be lost.
  if (side.empty()) return !is_confined;
  // Another server may have stored the will of a device that was here.
  return side == SideOfServer(account) ||
         (is_retained &&
          mqtt::LastHeader(headers, "Nmqtt-ROrigin") == account.service().server_hash());
}

}  // namespace martlet::session
