#include "session/mqtt/link_copies.h"

#include <optional>
#include <string>
#include <utility>

#include "auth/nkey.h"
#include "delivery/import_trail.h"
#include "mqtt/headers.h"
#include "mqtt/topic.h"
#include "mqtt/write_order.h"
#include "session/mqtt/copy_scope.h"
#include "session/mqtt/mqtt_account.h"
#include "session/mqtt/mqtt_limits.h"
#include "session/mqtt/mqtt_service.h"
#include "session/mqtt/publication.h"
#include "subject/cluster_scope.h"

namespace martlet::session {
namespace {

// In the second copy that a mapping adds to a shared stream: the hash of the leaf cluster that has
// had the first one, and must not map or import it again. Or kMappedForAll.
constexpr std::string_view kMappedForHeader = "Martlet-Mqtt-Mapped";
constexpr std::string_view kMappedForAll = "*";

bool IsSubjectOfTopic(std::string_view subject, const Options& options) {
  return subject::IsValidLiteral(subject) && !mqtt::IsServerSubject(subject) &&
         mqtt_limits::FitsAsSubject(subject.size(), options);
}

/// One copy, while it is being published.
class LinkCopy {
 public:
  LinkCopy(MqttService& service, const Message& copy, const delivery::Source& source)
      : service_(service),
        context_(service.context()),
        copy_(copy),
        source_(source),
        tag_(mqtt::WriteTag::Parse(copy.reply)),
        prefix_(copy.subject.starts_with(mqtt::kRetainedPrefix) ? mqtt::kRetainedPrefix
                                                                : mqtt::kMessagePrefix),
        subject_(copy.subject.substr(prefix_.size())),
        headers_(copy.payload.substr(0, copy.header_bytes)),
        body_(copy.payload.substr(copy.header_bytes)),
        trail_(mqtt::LastHeader(headers_, kCopyTrailHeader)) {}

  /// Returns whether it is still needed as it came.
  bool Pass() {
    if (!IsSubjectOfTopic(subject_, *context_.options)) return true;
    if (HasCircled(subject_)) return Discard();
    if (!delivery::IsTrail(trail_) || IsConfinedCopy(headers_) || IsMappedForUs()) return true;
    std::string buffer;
    std::string_view mapped = MapSubject(context_, copy_.account, subject_, buffer).subject;
    if (mapped != subject_ && !IsSubjectOfTopic(mapped, *context_.options)) mapped = {};
    if (mapped != subject_ && HasCircled(mapped)) return Discard();
    if (prefix_ == mqtt::kMessagePrefix && !mapped.empty()) Import(mapped);
    if (mapped == subject_) return true;
    // Sessions on the other side read the same stream, and no mapping applies to them.
    const bool is_shared =
        MayWriterUseOurStreams(copy_) || (!account().has_local_streams() && HasStreams());
    if (!mapped.empty()) is_shared ? StoreAlso(mapped) : PublishAs(mapped);
    return is_shared;
  }

 private:
  MqttAccount& account() const { return service_.AccountOf(copy_.account); }
  bool is_from_hub() const { return source_.origin == Origin::kUplink; }

  bool HasStreams() const {
    const Importers::Streams streams = service_.importers().StreamsOf(copy_.account);
    return streams == Importers::Streams::kInCluster ||
           (streams == Importers::Streams::kRemote && !account().has_local_streams());
  }

  bool IsMappedForUs() const {
    const std::string_view side = mqtt::LastHeader(headers_, kMappedForHeader);
    if (side.empty()) return false;
    const auto& own = context_.settings->info;
    return side == kMappedForAll ||
           side == auth::ShortHash(own.cluster.empty() ? own.server_name : own.cluster);
  }

  bool HasCircled(std::string_view subject) const {
    if (trail_.empty() || subject.empty()) return false;
    Message place = copy_;
    place.subject = subject;
    // Otherwise it cannot have left from here: another cluster may have the same name.
    return delivery::EndsAt(trail_, context_.TrailStepFor(place)) &&
           (service_.importers().HasAny(copy_.account) ||
            context_.versions.RoutingOf(copy_.account) != nullptr);
  }

  // Its sender would repeat it without an answer.
  bool Discard() const {
    if (tag_ && tag_->is_local == 0 && subject::IsValidLiteral(copy_.reply))
      service_.bus().Send(copy_.account, copy_.reply, {}, {}, R"({"duplicate":true})");
    return false;
  }

  // The same for each attempt, and on each member of a leaf cluster, which all get the copy.
  // Empty: another member makes the further copies.
  std::string Id() const {
    const std::string_view id = mqtt::LastHeader(headers_, "Nats-Msg-Id");
    if (id.starts_with(mqtt::kQos2IdPrefix) && id.find('\r') == id.npos) return std::string(id);
    if (copy_.reply.starts_with(mqtt::kReplyPrefix) && handover::IsWord(copy_.reply)) {
      const std::string_view writer = tag_ ? tag_->writer : copy_.reply;
      return std::string(mqtt::kQos2IdPrefix).append(writer.substr(mqtt::kReplyPrefix.size())) +
             "." + std::to_string(tag_ ? tag_->number : 0);
    }
    if (is_from_hub() &&
        service_.bus().HasRoutedInterest(copy_.account, copy_.subject, std::string(prefix_) + ">"))
      return {};
    return service_.NewMessageId();
  }

  void Import(std::string_view subject) const {
    const auto copies = service_.importers().CopiesOf(copy_.account, subject);
    if (copies.empty()) return;
    const mqtt::Marks marks = mqtt::ReadMarks(headers_);
    const std::string id = Id();
    StoreQueue& writes = account().own_writes();
    if (marks.qos == 0 || marks.is_from_stream || id.empty() || !HasRoomForCopies(writes)) return;
    std::string headers = mqtt::StoredHeaders(headers_);
    mqtt::AddHeader(kCopyTrailHeader, ExtendCopyTrail(context_, trail_, copy_.account, subject),
                    headers);
    StoreImportedCopies({.subject = subject, .headers = {}, .body = body_, .message_id = id},
                        copies, headers, writes, &source_);
  }

  // Also to queue groups, through which a stream gets its messages while it changes its leader.
  void PublishAs(std::string_view mapped) const {
    const std::string subject = std::string(prefix_).append(mapped);
    const std::string headers =
        mqtt::ReplaceHeader(headers_, "Nmqtt-RTopic", mqtt::SubjectToTopic(mapped));
    Message changed = service_.bus().Compose(copy_.account, subject, headers, body_);
    changed.set_leaf_origin(copy_.leaf_origin());
    // A hub sends a copy to each member.
    const auto queues = is_from_hub() ? std::optional(std::string_view()) : std::nullopt;
    context_.delivery->PublishLinked(changed, queues, source_,
                                     context_.cache.Match(copy_.account, subject));
  }

  void StoreAlso(std::string_view mapped) const {
    if (!HasStreams()) return PublishAs(mapped);
    const std::string id = Id();
    StoreQueue& writes = account().own_writes();
    if (id.empty() || !HasRoomForCopies(writes)) return;
    std::string headers = mqtt::ReplaceHeader(mqtt::StoredHeaders(headers_), "Nmqtt-RTopic",
                                              mqtt::SubjectToTopic(mapped));
    if (const std::string_view ttl = mqtt::LastHeader(headers_, "Nats-TTL");
        !ttl.empty() && handover::IsWord(ttl))
      mqtt::AddHeader("Nats-TTL", ttl, headers);
    mqtt::AddHeader("Nats-Msg-Id", IdOfCopy(id, {}, mapped), headers);
    mqtt::AddHeader(kCopyTrailHeader, ExtendCopyTrail(context_, trail_, copy_.account, subject_),
                    headers);
    mqtt::AddHeader(
        kMappedForHeader,
        is_from_hub() ? std::string(kMappedForAll) : auth::ShortHash(copy_.leaf_origin()), headers);
    writes.Add({.kind = StoreQueue::Kind::kOptional,
                .account = copy_.account,
                .subject = std::string(prefix_).append(mapped),
                .headers = std::move(headers),
                .body = std::string(body_)});
  }

  MqttService& service_;
  ShardContext& context_;
  const Message& copy_;
  const delivery::Source& source_;
  const std::optional<mqtt::WriteTag> tag_;
  const std::string_view prefix_, subject_, headers_, body_, trail_;
};

}  // namespace

bool PassLinkCopies(MqttService& service, const Message& run, const delivery::Source& source) {
  return !subject::IsMqttCopy(run.subject) || run.count != 1 ||
         LinkCopy(service, run, source).Pass();
}

}  // namespace martlet::session
