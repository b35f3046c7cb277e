#include "companion/migrate/answers.h"

#include <algorithm>
#include <functional>
#include <utility>

#include <absl/strings/escaping.h>

#include "base/go_parse.h"

namespace martlet::migrate {
namespace {

// No meta leader, and a stream or consumer whose servers are down.
bool IsTemporary(uint64_t error) { return error == 10008 || error == 10118 || error == 10119; }

absl::Status Incomplete(std::string_view what) {
  return absl::DataLossError("the server's description of a " + std::string(what) +
                             " is incomplete");
}

bool ReadCount(const JsonObject& object, std::string_view name, uint64_t& count) {
  const std::optional<uint64_t> found = object.Count(name);
  count = found.value_or(0);
  return found.has_value();
}

JsonObject ConfigOf(const JsonObject& info) {
  JsonObject config = info.Object("config");
  JsonObject metadata = config.Object("metadata");
  metadata.EraseWithPrefix("_nats.");
  config.SetJson("metadata", metadata.Write());
  return config;
}

std::optional<std::vector<uint64_t>> ReadDeleted(const JsonObject& listed,
                                                 const StreamState& state) {
  std::vector<uint64_t> deleted;
  for (const std::string& text : listed.List("deleted")) {
    const auto sequence = static_cast<uint64_t>(base::ParseGoInt(text).value_or(0));
    if (sequence >= state.first && sequence <= state.last) deleted.push_back(sequence);
  }
  std::sort(deleted.begin(), deleted.end());
  deleted.erase(std::unique(deleted.begin(), deleted.end()), deleted.end());
  if (deleted.size() != state.gaps()) return std::nullopt;
  return deleted;
}

}  // namespace

Answer ReadAnswer(std::string_view payload) {
  std::optional<JsonObject> body = JsonObject::Read(payload);
  if (!body) return {absl::DataLossError("the answer is not a JSON object")};
  if (body->Has("error")) {
    const JsonObject error = body->Object("error");
    const uint64_t number = error.Count("err_code").value_or(0);
    return {{IsTemporary(number) ? absl::StatusCode::kUnavailable
                                 : absl::StatusCode::kFailedPrecondition,
             std::string(error.Text("description")) + " (" + std::to_string(number) + ")"},
            number};
  }
  if (body->Text("type").ends_with("_info_response")) {
    const JsonObject cluster = body->Object("cluster");
    if (cluster.Has("replicas") && cluster.Text("leader").empty()) {
      return {absl::UnavailableError("it has no leader")};
    }
  }
  return {absl::OkStatus(), 0, *std::move(body)};
}

absl::Status Within(std::string_view context, const absl::Status& status) {
  if (status.ok()) return status;
  return {status.code(), std::string(context) + ": " + std::string(status.message())};
}

absl::StatusOr<StreamFacts> ReadStream(const Answer& answer) {
  if (!answer.status.ok()) return answer.status;
  StreamFacts stream;
  stream.config = ConfigOf(answer.body);
  stream.name = stream.config.Text("name");
  stream.created = answer.body.Text("created");
  const JsonObject listed = answer.body.Object("state");
  StreamState& state = stream.state;
  if (stream.name.empty() || !ReadCount(listed, "messages", state.messages) ||
      !ReadCount(listed, "bytes", state.bytes) || !ReadCount(listed, "first_seq", state.first) ||
      !ReadCount(listed, "last_seq", state.last)) {
    return Incomplete("stream");
  }
  if (state.messages > 0 &&
      (state.first > state.last || state.messages > state.last - state.first + 1)) {
    return absl::DataLossError("the server counts more messages than the stream has sequences");
  }
  stream.deleted = ReadDeleted(listed, state);
  stream.mirror_error = answer.body.Object("mirror").Object("error").Text("description");
  return stream;
}

absl::StatusOr<ConsumerFacts> ReadConsumer(const Answer& answer) {
  if (!answer.status.ok()) return answer.status;
  ConsumerFacts consumer = {std::string(answer.body.Text("name")), ConfigOf(answer.body)};
  const JsonObject delivered = answer.body.Object("delivered");
  if (consumer.name.empty() || !answer.body.Has("config") ||
      !ReadCount(delivered, "consumer_seq", consumer.deliveries) ||
      !ReadCount(delivered, "stream_seq", consumer.delivered) ||
      !ReadCount(answer.body.Object("ack_floor"), "stream_seq", consumer.floor) ||
      !ReadCount(answer.body, "num_ack_pending", consumer.unacknowledged) ||
      !ReadCount(answer.body, "num_pending", consumer.undelivered)) {
    return Incomplete("consumer");
  }
  const JsonObject metadata = answer.body.Object("config").Object("metadata");
  consumer.follower = metadata.Text(metadata.Has("_nats.mirror.stream") ? "_nats.mirror.stream"
                                                                        : "_nats.src.stream");
  return consumer;
}

absl::StatusOr<StoredMessage> ReadMessage(const Answer& answer, uint64_t from) {
  if (answer.error == kMessageNotFound) return StoredMessage();
  if (!answer.status.ok()) return answer.status;
  const JsonObject stored = answer.body.Object("message");
  StoredMessage message = {.sequence = stored.Count("seq").value_or(0),
                           .time = std::string(stored.Text("time")),
                           .subject = std::string(stored.Text("subject")),
                           .data = std::string(stored.Text("data"))};
  const std::string_view headers = stored.Text("hdrs");
  if (message.sequence == 0 || message.sequence < from || message.time.empty() ||
      !absl::Base64Unescape({headers.data(), headers.size()}, &message.headers)) {
    return Incomplete("message");
  }
  return message;
}

}  // namespace martlet::migrate
