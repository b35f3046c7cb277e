#include "companion/redrive/answer.h"

#include <string>
#include <utility>

namespace martlet::redrive {
namespace {

// No leader, a stream whose servers are down, and an id whose first message is not committed yet.
bool IsTemporary(int64_t error) { return error == 10008 || error == 10118 || error == 10158; }

}  // namespace

std::optional<Answer> ReadAnswer(std::string_view payload) {
  absl::StatusOr<client::Members> body = client::Members::Read(payload);
  if (!body.ok()) return std::nullopt;
  if (body->Number("error.code") != 0) {
    const int64_t error = body->Number("error.err_code");
    return Answer{
        {IsTemporary(error) ? absl::StatusCode::kUnavailable
                            : absl::StatusCode::kFailedPrecondition,
         std::string(body->Text("error.description")) + " (" + std::to_string(error) + ")"},
        error};
  }
  const bool is_ack = !body->Text("stream").empty() && body->Number("seq") > 0;
  if (!is_ack && !body->Text("type").starts_with("io.nats.jetstream.")) return std::nullopt;
  // A member without a leader answers with what it has, which may be old.
  if (body->Has("cluster.replicas") && body->Text("cluster.leader").empty()) {
    return Answer{absl::UnavailableError("the stream has no leader")};
  }
  return Answer{absl::OkStatus(), 0, *std::move(body)};
}

bool IsDeleted(const Answer& answer) {
  constexpr int64_t kSequenceNotFound = 10043;
  constexpr int64_t kDeleteFailed = 10057;  // also if deletes are denied
  if (answer.status.ok()) return answer.body.IsTrue("success");
  return answer.error == kSequenceNotFound || answer.error == kMessageNotFound ||
         (answer.error == kDeleteFailed &&
          std::string(answer.status.message()).starts_with("no message found"));
}

}  // namespace martlet::redrive
