#include "companion/redrive/origin.h"

#include <algorithm>

#include <absl/strings/str_cat.h>

#include "subject/subject.h"

namespace martlet::redrive {
namespace {

// What a file store counts for a message with headers, besides its texts.
constexpr size_t kRecordBytes = 34;

// Empty if nothing is in the way.
std::string ObstacleIn(const Answer& info) {
  if (info.error == kStreamNotFound) return "does not exist";
  if (!info.status.ok()) return "cannot be examined: " + std::string(info.status.message());
  const client::Members& stream = info.body;
  if (!stream.Text("config.mirror.name").empty()) return "is a mirror";
  if (stream.IsTrue("config.sealed")) return "is sealed";
  if (stream.IsTrue("config.no_ack")) return "does not acknowledge messages";
  if (stream.Text("config.retention") == "interest" && stream.Number("state.consumer_count") == 0) {
    return "has interest retention and no consumer";
  }
  return {};
}

std::string TransformedBy(const client::Members& stream) {
  const std::string_view destination = stream.Text("config.subject_transform.dest");
  std::string_view source = stream.Text("config.subject_transform.src");
  if (source.empty()) source = ">";
  return destination.empty() || destination == source ? "" : std::string(source);
}

}  // namespace

void Origin::Update(const Answer& info) {
  if (!obstacle_.ok()) return;
  if (const std::string obstacle = ObstacleIn(info); !obstacle.empty()) {
    obstacle_ = Because(obstacle);
    return;
  }
  const client::Members& stream = info.body;
  created_ = stream.Text("created");
  domain_ = stream.Text("domain");
  last_sequence_ = stream.Number("state.last_seq");
  max_msg_size_ = stream.Number("config.max_msg_size");
  subjects_ = stream.List("config.subjects");
  transformed_ = TransformedBy(stream);
  wanted_.reset();
  if (stream.Text("config.retention") == "interest") {
    wanted_.emplace();
    next_consumer_ = 0;
  }
  messages_.max = stream.Number("config.max_msgs");
  bytes_.max = stream.Number("config.max_bytes");
  // Such a stream is always at its limit, and is meant to drop its history. It must only not drop
  // what this redrive has sent. In a queue, the oldest message is unfinished work.
  if (stream.Text("config.retention") == "limits" && stream.Text("config.discard") == "old") return;
  messages_.used = std::max<int64_t>(stream.Number("state.messages"), 0);
  bytes_.used = std::max<int64_t>(stream.Number("state.bytes"), 0);
}

void Origin::AddConsumers(const Answer& page) {
  constexpr int64_t kConsumersMax = 1'000'000;
  if (!page.status.ok()) {
    obstacle_ =
        Because("has consumers that cannot be listed: " + std::string(page.status.message()));
    return;
  }
  const std::vector<std::string> consumers = page.body.List("consumers");
  for (const std::string& text : consumers) {
    const absl::StatusOr<client::Members> consumer = client::Members::Read(text);
    if (!consumer.ok() || !consumer->Has("config.ack_policy")) continue;
    std::vector<std::string> filters = consumer->List("config.filter_subjects");
    const std::string_view one = consumer->Text("config.filter_subject");
    if (filters.empty()) filters.emplace_back(one.empty() ? ">" : one);
    wanted_->insert(wanted_->end(), filters.begin(), filters.end());
  }
  *next_consumer_ += std::ssize(consumers);
  if (consumers.empty() || *next_consumer_ >= std::min(page.body.Number("total"), kConsumersMax))
    next_consumer_.reset();
}

absl::Status Origin::Admit(const DeadLetter& letter, size_t body_bytes) {
  if (!obstacle_.ok()) return obstacle_;
  if (!letter.stream_created.empty() && letter.stream_created != created_) {
    return Because(
        "is not the one that the copy came from; --from reaches copies in another account or "
        "domain, and --any-origin accepts a stream that was restored or created again");
  }
  const auto matches = [&](const std::string& filter) {
    return !filter.empty() && subject::Matches(filter, letter.subject);
  };
  if (std::ranges::none_of(subjects_, matches)) return Because("does not listen on the subject");
  // The copy has the subject as it was stored, and the one that was published is not known.
  if (matches(transformed_)) return Because("would transform the subject again");
  if (wanted_ && std::ranges::none_of(*wanted_, matches))
    return Because("has interest retention and no consumer for the subject");
  const auto size = static_cast<int64_t>(letter.headers.size() + body_bytes);
  if (max_payload_ > 0 && size > max_payload_)
    return absl::FailedPreconditionError("with its new id the message exceeds max_payload");
  if (max_msg_size_ > 0 && size > max_msg_size_)
    return Because("has a max_msg_size below that of the message with its new id");
  const int64_t bytes = size + static_cast<int64_t>(kRecordBytes + letter.subject.size());
  if (bytes_.max > 0 && bytes > bytes_.max) return Because("is smaller than the message");
  if (!messages_.Allows(1) || !bytes_.Allows(bytes)) return obstacle_ = Because("is full");
  ++messages_.used;
  bytes_.used += bytes;
  return absl::OkStatus();
}

absl::StatusOr<const Answer*> Origin::FindAck(const std::vector<Answer>& answers,
                                              const Answer& info) const {
  const auto is_refusal = [](const Answer& one) { return !one.status.ok(); };
  if (const auto refusal = std::ranges::find_if(answers, is_refusal); refusal != answers.end()) {
    return absl::FailedPreconditionError(absl::StrCat(
        std::ranges::all_of(answers, is_refusal) ? "refused for stream " + name_
                                                 : "one of several streams on its subject refused",
        ": ", refusal->status.message()));
  }
  for (const Answer& ack : answers) {
    const int64_t sequence = ack.body.Number("seq");
    if (ack.body.Text("stream") == name_ && ack.body.Text("domain") == domain_ &&
        (sequence > last_sequence_ || ack.body.IsTrue("duplicate")) &&
        sequence <= info.body.Number("state.last_seq")) {
      return &ack;
    }
  }
  // A mapping of the account, or a stream in another domain, has taken the subject.
  return absl::FailedPreconditionError("stored by another stream than " + name_);
}

absl::Status Origin::Because(const std::string& what) const {
  return absl::FailedPreconditionError("stream " + name_ + " " + what);
}

}  // namespace martlet::redrive
