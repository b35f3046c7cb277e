#include "session/mqtt/copy_scope.h"

#include <algorithm>
#include <utility>

#include "auth/nkey.h"
#include "base/go_text.h"
#include "delivery/leaf_peer.h"
#include "delivery/route_exports.h"
#include "mqtt/headers.h"
#include "mqtt/write_order.h"
#include "session/mqtt/mqtt_account.h"
#include "session/mqtt/mqtt_service.h"
#include "session/mqtt/publication.h"
#include "session/owned_message.h"
#include "subject/cluster_scope.h"

namespace martlet::session {
namespace {

// No publisher can set these: mqtt::StoredHeaders() removes them.
constexpr std::string_view kCopySideHeader = "Martlet-Mqtt-Side";
constexpr std::string_view kCopyOnlyHeader = "Martlet-Mqtt-Only";
constexpr std::string_view kSideOfNobody = "-";

constexpr std::string_view kUnknownOrigin = "a rule covers the topic, and they name no origin";
constexpr std::string_view kPeerCannotCheck =
    "a rule covers the topic, and the server behind the link cannot apply it to its devices";
constexpr std::string_view kFurtherServers =
    "a rule covers the topic, and across further links or gateways it cannot be told on which "
    "side of the rule a device is";

// The directions in which a topic may not cross.
struct TopicDenials {
  bool exports = false;
  bool imports = false;

  bool any() const { return exports || imports; }
};

TopicDenials DenialsOfRoutes(const Options& options, std::string_view topic) {
  if (options.cluster.port == 0) return {};
  return {delivery::IsDeniedBy(options.cluster.exports, topic),
          delivery::IsDeniedBy(options.cluster.import, topic)};
}

TopicDenials DenialsOfLink(const leaf::Rules& rules, std::string_view topic) {
  return {!rules.Sends(topic), !rules.Takes(topic)};
}

const delivery::LeafPeer* UplinkTowardStreams(MqttAccount& account) {
  for (const std::string_view probe : {"$MQTT.msgs.x", "$MQTT.rmsgs.x"}) {
    for (const subject::Filter* filter :
         account.context().cache.Match(account.id(), probe).leaves) {
      const delivery::LeafPeer& peer = delivery::PeerOf(*filter);
      if (peer.holder == leaf::Holder::kUplink && peer.import == nullptr &&
          filter->text().ends_with("msgs.>"))
        return &peer;
    }
  }
  return nullptr;
}

// They stay in force while the link is down, or the streams have no leaders.
TopicDenials DenialsTowardStreams(MqttAccount& account, std::string_view topic) {
  if (account.has_local_streams() || account.context().options->leafnodes.remotes.empty())
    return {};
  MqttAccount::Uplink& known = account.uplink();
  const delivery::LeafPeer* const peer = UplinkTowardStreams(account);
  if (peer != nullptr && known.rules != peer->rules) known = {peer->rules, peer->takes_passed_on};
  return known.rules == nullptr ? TopicDenials() : DenialsOfLink(*known.rules, topic);
}

// Empty: it is not the subject of a copy.
std::string_view TopicOfCopy(std::string_view subject) {
  constexpr std::string_view kEndOfPrefix = "msgs.";
  if (!subject::IsMqttCopy(subject)) return {};
  return subject.substr(subject.find(kEndOfPrefix) + kEndOfPrefix.size());
}

std::string_view HeadersOfCopy(const Message& message) {
  return message.payload.substr(0, message.header_bytes);
}

// A consumer's delivery, or the answer to a direct get. Empty: it is neither.
std::string_view TopicOfDelivery(const Message& message) {
  if (!message.shown_subject.empty() || !message.subject.starts_with(mqtt::kReplyPrefix))
    return TopicOfCopy(message.shown_subject);
  return TopicOfCopy(mqtt::LastHeader(HeadersOfCopy(message), "Nats-Subject"));
}

std::string SideOfLeaf(std::string_view name) {
  return auth::ShortHash(std::string("leaf ").append(name));
}

std::string HashOfServer(const ShardContext& context) {
  return context.mqtt != nullptr ? context.mqtt->server_hash()
                                 : auth::ShortHash(context.settings->info.server_name);
}

// The members of a leaf cluster are on one side of their links.
std::string SideOfServer(const ShardContext& context) {
  const Options& options = *context.options;
  if (options.leafnodes.remotes.empty()) return HashOfServer(context);
  const auto& own = context.settings->info;
  const std::string& name = options.cluster.port != 0 ? own.cluster : own.server_name;
  // Saves a SHA-256 for each copy.
  thread_local std::string hashed_name;
  thread_local std::string side;
  if (side.empty() || hashed_name != name) {
    hashed_name = name;
    side = SideOfLeaf(name);
  }
  return side;
}

// Whether servers that do not share this one's side may be on the same side of a rule.
bool HasFurtherServers(const Options& options, const TopicDenials& routes) {
  return options.leafnodes.port != 0 || options.gateway.port != 0 ||
         (routes.any() && !options.leafnodes.remotes.empty());
}

// It also makes a whole block of whatever a peer has sent.
std::string WithSide(std::string_view headers, std::string_view side, bool confines) {
  std::string marked = mqtt::ReplaceHeader(headers, kCopySideHeader, {});
  mqtt::AddHeader(kCopySideHeader, side, marked);
  if (confines) mqtt::AddHeader(kCopyOnlyHeader, "1", marked);
  return marked;
}

// Only what its reader needs to acknowledge it and to go on.
std::string EmptiedHeaders(std::string_view headers) {
  std::string kept = std::string(mqtt::kHeadersBegin).append("\r\n");
  mqtt::ForEachHeader(headers, [&](std::string_view name, std::string_view value) {
    if ((name.starts_with("Nats-") || name == "Nmqtt-Pub") && value.find('\r') == value.npos)
      mqtt::AddHeader(name, value, kept);
  });
  return WithSide(kept, kSideOfNobody, true);
}

// nats-server and 0.2.0 close a leaf link that brings more than max_payload.
bool MarkOutgrowsLinks(const ShardContext& context, AccountId account, size_t bytes,
                       std::string_view side) {
  if (!HasLeafLinks(*context.options)) return false;
  const size_t added = kCopySideHeader.size() + side.size() + std::string_view(":\r\n").size();
  const auto outgrows = [&](int64_t limit) {
    return std::cmp_less_equal(bytes, limit) && std::cmp_greater(bytes + added, limit);
  };
  const accounts::Version* const version = context.versions.Find(account);
  return outgrows(context.options->max_payload_bytes) ||
         (version != nullptr && outgrows(version->options().max_payload_bytes));
}

std::string WithheldWarning(std::string_view account, std::string_view topic,
                            std::string_view why) {
  return "MQTT messages on " + base::GoQuote(topic) + " for account " + base::GoQuote(account) +
         " are withheld from devices: " + std::string(why);
}

}  // namespace

std::optional<std::string_view> WithCopyScope(MqttAccount& account, std::string_view stored_subject,
                                              std::string_view headers, size_t body_bytes,
                                              std::string& buffer) {
  const ShardContext& context = account.context();
  const Options& options = *context.options;
  if (options.cluster.port == 0 && options.gateway.port == 0 && !HasLeafLinks(options))
    return headers;
  const std::string_view topic = TopicOfCopy(stored_subject);
  if (topic.empty() || !headers.ends_with("\r\n")) return headers;
  const TopicDenials routes = DenialsOfRoutes(options, topic);
  const TopicDenials link = DenialsTowardStreams(account, topic);
  const bool confines = routes.exports || link.exports;
  if (confines && !account.has_local_streams() && account.uplink().rules != nullptr &&
      !account.uplink().heeds_sides) {
    account.LogRarely(WithheldWarning(account.name(), topic, kPeerCannotCheck));
    return std::nullopt;
  }
  const bool is_denied = routes.any() || link.any();
  if (is_denied && HasFurtherServers(options, routes))
    account.LogRarely(WithheldWarning(account.name(), topic, kFurtherServers));
  // Also without a rule here: another side may have one, now or after a reload.
  const std::string side = routes.any() ? HashOfServer(context) : SideOfServer(context);
  if (!is_denied && MarkOutgrowsLinks(context, account.id(), headers.size() + body_bytes, side))
    return headers;
  buffer.reserve(headers.size() + kCopySideHeader.size() + side.size() + 3);
  buffer = headers;
  // The same mapping or import on another side makes a copy that is of no use here.
  if (is_denied && !mqtt::LastHeader(headers, kCopyTrailHeader).empty()) {
    const std::string id = IdOfCopy(mqtt::LastHeader(headers, "Nats-Msg-Id"), side, {});
    buffer = mqtt::ReplaceHeader(headers, "Nats-Msg-Id", id);
  }
  mqtt::AddHeader(kCopySideHeader, side, buffer);
  if (confines) mqtt::AddHeader(kCopyOnlyHeader, "1", buffer);
  return std::string_view(buffer);
}

bool IsConfinedCopy(std::string_view headers) {
  return headers.find(kCopyOnlyHeader) != headers.npos &&
         !mqtt::LastHeader(headers, kCopyOnlyHeader).empty();
}

bool IsCopyInScope(MqttAccount& account, std::string_view subject, std::string_view headers,
                   bool is_retained) {
  const ShardContext& context = account.context();
  if (subject.empty()) return false;
  const TopicDenials routes = DenialsOfRoutes(*context.options, subject);
  const bool needs_own_side =
      IsConfinedCopy(headers) || DenialsTowardStreams(account, subject).imports;
  if (!needs_own_side && !routes.any()) return true;
  const std::string_view side = mqtt::LastHeader(headers, kCopySideHeader);
  const std::string& server = account.service().server_hash();
  // Another server may have stored the will of a device that was here.
  if (side == server || (is_retained && mqtt::LastHeader(headers, "Nmqtt-ROrigin") == server))
    return true;
  // No member has confined a copy that it has not made, or that a gateway has brought.
  const bool needs_own_server =
      routes.imports || (routes.exports && (side.empty() || context.options->gateway.port != 0));
  if (!needs_own_server && (!needs_own_side || side == SideOfServer(context))) return true;
  if (side.empty()) {
    account.LogRarely(WithheldWarning(account.name(), subject, kUnknownOrigin));
  } else if (side != kSideOfNobody && HasFurtherServers(*context.options, routes)) {
    account.LogRarely(WithheldWarning(account.name(), subject, kFurtherServers));
  }
  return false;
}

bool MayWriterUseOurStreams(const Message& copy) {
  const std::optional<mqtt::WriteTag> tag = mqtt::WriteTag::Parse(copy.reply);
  return tag ? tag->is_local == 0 : !copy.reply.empty();
}

bool CopyScreen::Take(const Message& message, std::optional<OwnedMessage>& changed) {
  const std::string_view topic = TopicOfCopy(message.subject);
  if (topic.empty()) return true;
  const TopicDenials link = DenialsOfLink(rules_, topic);
  const TopicDenials routes = DenialsOfRoutes(*context_.options, topic);
  if (!link.any() && !routes.any()) return true;
  const bool is_shared = MayWriterUseOurStreams(message);
  if (link.imports && !is_shared) return false;
  const std::string_view headers = HeadersOfCopy(message);
  if (IsConfinedCopy(headers)) return true;
  const bool confines = link.imports || routes.exports;
  // For the routes, the message of a side with its own streams begins on this server.
  const bool begins_here = routes.any() && !is_shared;
  const std::string side = begins_here ? HashOfServer(context_) : PeerSide();
  // Without a side it could not return to its publisher's devices.
  const bool needs_side = begins_here || mqtt::LastHeader(headers, kCopySideHeader).empty();
  if (confines ||
      (needs_side && !MarkOutgrowsLinks(context_, message.account, message.payload.size(), side))) {
    changed.emplace(message, WithSide(headers, side, confines),
                    message.payload.substr(headers.size()));
  }
  return true;
}

void CopyScreen::Pass(const Message& run, Send send) {
  for (uint32_t i = 0; i < run.count; ++i) {
    Message one = run;
    one.payload = run.payload_line(i).substr(0, run.payload.size());
    one.picks = nullptr;
    one.count = 1;
    if (const std::string_view stored = TopicOfCopy(one.subject); !stored.empty()) {
      PassCopy(one, stored, send);
    } else if (const std::string_view delivered = TopicOfDelivery(one); !delivered.empty()) {
      PassDelivery(one, delivered, send);
    } else {
      send(one);
    }
  }
}

// One that is denied comes here only on the way to its publisher's streams.
void CopyScreen::PassCopy(const Message& copy, std::string_view topic, Send send) {
  const std::string_view headers = HeadersOfCopy(copy);
  const bool is_confined = IsConfinedCopy(headers);
  if (!is_confined && !DenialsOfLink(rules_, topic).exports) return send(copy);
  if (!peer_heeds_sides()) return Warn(topic, kPeerCannotCheck);
  if (is_confined) return send(copy);
  std::string side(mqtt::LastHeader(headers, kCopySideHeader));
  if (side.empty() || side.find('\r') != side.npos) side = SideOfServer(context_);
  if (!copy.leaf_origin().empty()) Warn(topic, kFurtherServers);
  send(OwnedMessage(copy, WithSide(headers, side, true), copy.payload.substr(headers.size()))
           .view());
}

void CopyScreen::PassDelivery(const Message& delivery, std::string_view topic, Send send) {
  constexpr size_t kAcksMax = 65536;  // a further one is delivered again
  const std::string_view headers = HeadersOfCopy(delivery);
  const bool is_barred = DenialsOfLink(rules_, topic).exports ||
                         (!peer_heeds_sides() && IsConfinedCopy(headers)) ||
                         (DenialsOfRoutes(*context_.options, topic).imports &&
                          mqtt::LastHeader(headers, kCopySideHeader) != HashOfServer(context_));
  if (!is_barred || IsFromPeer(headers)) return send(delivery);
  if (mqtt::LastHeader(headers, kCopySideHeader).empty()) Warn(topic, kUnknownOrigin);
  // A Martlet would take the lack of a delivery for a loss, and ask for it again.
  if (peer_heeds_sides()) return send(OwnedMessage(delivery, EmptiedHeaders(headers), {}).view());
  if (!delivery.reply.starts_with(subject::AckSubject::kRoot) || acks_.size() >= kAcksMax) return;
  acks_.emplace_back(delivery.reply);
  if (!ack_timer_.armed()) context_.timers.Arm(ack_timer_, 1);
}

const std::array<std::string, 3>& CopyScreen::PeerSides() {
  if (peer_sides_.front().empty()) {
    peer_sides_ = {SideOfLeaf(role_.origin.empty() ? role_.peer_name : role_.origin),
                   SideOfLeaf(role_.peer_name), auth::ShortHash(role_.peer_name)};
  }
  return peer_sides_;
}

bool CopyScreen::IsFromPeer(std::string_view headers) {
  return std::ranges::count(PeerSides(), mqtt::LastHeader(headers, kCopySideHeader)) != 0 ||
         mqtt::LastHeader(headers, "Nmqtt-ROrigin") == PeerSides().back();
}

void CopyScreen::Warn(std::string_view topic, std::string_view why) {
  constexpr uint64_t kIntervalMs = 60'000;
  if (context_.timers.now() < next_warning_ms_) return;
  next_warning_ms_ = context_.timers.now() + kIntervalMs;
  context_.log.Write(base::LogLevel::kWarning,
                     WithheldWarning(context_.accounts[role_.account].name, topic, why));
}

// Otherwise they would stay pending, and at last stop the messages that the device may have.
void CopyScreen::SendAcks() {
  for (const std::string& subject : std::exchange(acks_, {})) {
    const OwnedMessage ack({.account = role_.account, .subject = subject}, {}, {});
    context_.delivery->Publish(ack.view(), nullptr,
                               context_.cache.MatchOnce(role_.account, subject));
  }
}

}  // namespace martlet::session
