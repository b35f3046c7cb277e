// The five streams of MQTT, the requests to JetStream for them, and its answers.
//
// Names, subjects and configurations are nats-server's, so that both can serve the same sessions.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace martlet::mqtt {

inline constexpr std::string_view kSessionStream = "$MQTT_sess";
inline constexpr std::string_view kMessageStream = "$MQTT_msgs";
inline constexpr std::string_view kRetainedStream = "$MQTT_rmsgs";
inline constexpr std::string_view kHeldStream = "$MQTT_qos2in";
inline constexpr std::string_view kReleaseStream = "$MQTT_out";
inline constexpr std::array kStreams = {kSessionStream, kMessageStream, kRetainedStream,
                                        kHeldStream, kReleaseStream};

inline constexpr std::string_view kSessionPrefix = "$MQTT.sess.";
inline constexpr std::string_view kMessagePrefix = "$MQTT.msgs.";
inline constexpr std::string_view kRetainedPrefix = "$MQTT.rmsgs.";
inline constexpr std::string_view kHeldPrefix = "$MQTT.qos2.in.";
inline constexpr std::string_view kReleasePrefix = "$MQTT.out.pubrel.";
inline constexpr std::string_view kReplyPrefix = "$MQTT.JSA.";
inline constexpr std::string_view kReleaseConsumerPrefix = "$MQTT_PUBREL_";

/// The stream that has the consumer of this name.
constexpr std::string_view StreamOfConsumer(std::string_view name) {
  return name.starts_with(kReleaseConsumerPrefix) ? kReleaseStream : kMessageStream;
}

/// A token or a header that is all digits.
std::optional<uint64_t> ParseCount(std::string_view text);
/// With the dot in front.
void AppendToken(uint64_t number, std::string& subject);

/// What a session's subjects in kHeldStream begin with. `hash` is that of the client id.
std::string HeldSubjectPrefix(std::string_view client_id, std::string_view hash);

/// The body of STREAM.CREATE. `domain_token` is empty, or the domain and a dot.
std::string StreamConfig(std::string_view stream, std::string_view domain_token, int replicas);
/// The body of a STREAM.UPDATE that adds what nats-server leaves off. Empty: nothing is missing.
std::string CompletedStreamConfig(std::string_view stream, std::string_view config);

struct ConsumerSettings {
  std::string_view name;
  std::string_view deliver_subject;  // empty: members of a shared subscription pull from it
  std::span<const std::string> filters;
  int64_t ack_wait_ns = 0;
  int64_t max_ack_pending = 0;
  int64_t inactive_threshold_ns = 0;
  bool memory_storage = false;
};
std::string ConsumerConfig(const ConsumerSettings& settings);
std::string CreateConsumerBody(std::string_view stream, std::string_view config);
std::string LastMessageBody(std::string_view subject);
std::string DeleteMessageBody(uint64_t sequence);
std::string PurgeBody(std::string_view filter);
std::string PurgeBeforeBody(std::string_view filter, uint64_t sequence);
/// For STREAM.MSG.GET, of the first message from `sequence` on.
std::string NextMessageBody(std::string_view filter, uint64_t sequence);
/// For a direct get of the next messages from `sequence` on.
std::string NextMessagesBody(std::string_view filter, uint64_t sequence);
/// The same for several filters. It is refused if they match more than 1,024 subjects.
std::string LastMessagesBody(std::span<const std::string> filters, uint64_t sequence);

/// The codes of JetStream's errors that have a meaning here.
enum class ApiError : int64_t {
  kNone = 0,
  kNoAnswer = -1,  // in time
  kUnreadable = -2,
  kNoSuitablePeers = 10005,
  kConsumerNotFound = 10014,
  kNoMessageFound = 10037,
  kNotEnabledForAccount = 10039,
  kStreamNameInUse = 10058,
  kStreamNotFound = 10059,
  kWrongLastSequence = 10071,
  kNotClustered = 10074,
  kNotEnabled = 10076,
  kStoreFailed = 10077,
  kWrongLastSequenceInFlight = 10164,
};

/// Any answer: of the API, to a publish, to an ack, or one message of a direct get.
struct ApiReply {
  std::string_view headers = {};
  std::string_view body = {};
  int status = 0;  // of the first line of the headers
  ApiError error = ApiError::kNone;
  std::string description = {};
  bool is_temporary = false;  // the same request may succeed later
  uint64_t sequence = 0;      // of an acknowledged publish
  std::string domain = {};    // the same
  uint64_t stream_id = 0;     // the same, if its WriteTag had another one

  bool ok() const { return error == ApiError::kNone; }
  bool lacks_jetstream() const {
    return error == ApiError::kNotEnabled || error == ApiError::kNotEnabledForAccount;
  }
  /// The limits of a stream have the same code.
  bool is_disk_error() const {
    return error == ApiError::kStoreFailed && !description.starts_with("maximum ");
  }
  bool is_conflict() const {
    return error == ApiError::kWrongLastSequence || error == ApiError::kWrongLastSequenceInFlight;
  }
};
/// The status in the first line of a header block; 0: there is none.
int StatusOf(std::string_view headers);
ApiReply ReadApiReply(std::string_view headers, std::string_view body);

/// One answer to a direct get.
struct DirectReply {
  std::string_view subject;  // empty: it ends the batch, and is no message
  uint64_t sequence = 0;
  std::optional<uint64_t> pending;  // after it. Nothing: the server knows no batches
};
DirectReply ReadDirectReply(std::string_view headers);

struct StoredMessage {
  uint64_t sequence = 0;
  std::string headers;
  std::string body;
  std::string subject;
};
/// From the answer to STREAM.MSG.GET.
std::optional<StoredMessage> ReadStoredMessage(std::string_view body);

struct StreamInfo {
  std::string config;   // JSON
  std::string subject;  // the first
  int64_t replicas = 1;
  bool allows_ttl = false;
};
StreamInfo ReadStreamInfo(std::string_view body);

/// A page of the answer to STREAM.NAMES.
struct StreamNames {
  std::vector<std::string> names;
  uint64_t total = 0;
};
StreamNames ReadStreamNames(std::string_view body);

struct ConsumerInfo {
  uint64_t delivered = 0;  // a consumer sequence
  uint64_t delivered_sequence = 0;
  uint64_t ack_floor_sequence = 0;
  uint64_t unacknowledged = 0;
  uint64_t undelivered = 0;
  bool can_reset = false;
};
ConsumerInfo ReadConsumerInfo(std::string_view body);

/// What the reply subject of a delivery says.
struct DeliveryInfo {
  std::string_view prefix;  // up to the consumer's name, with the dot behind it
  std::string_view consumer;
  uint64_t count = 0;     // of this message's deliveries
  uint64_t sequence = 0;  // in the stream
  uint64_t delivery = 0;  // the consumer sequence
  uint64_t pending = 0;
};
std::optional<DeliveryInfo> ReadDeliveryInfo(std::string_view reply);

}  // namespace martlet::mqtt
