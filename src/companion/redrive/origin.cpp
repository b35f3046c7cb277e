#include "companion/redrive/origin.h"

#include <algorithm>

#include <absl/strings/str_cat.h>

#include "subject/subject.h"

namespace martlet::redrive {
namespace {

// What a file store counts for a message with headers, besides its texts.
constexpr size_t kRecordBytes = 34;
// A generous guess for `Nats-Stream-Source`, besides its three subjects.
constexpr int64_t kSourceHeaderBytes = 400;

// Empty if nothing is in the way.
std::string ObstacleIn(const Answer& info) {
  if (info.error == kStreamNotFound) return "does not exist";
  if (!info.status.ok()) return "cannot be examined: " + std::string(info.status.message());
  const client::Members& stream = info.body;
  if (stream.IsTrue("config.sealed")) return "is sealed";
  if (stream.IsTrue("config.no_ack")) return "does not acknowledge messages";
  if (stream.Text("config.retention") == "interest" && stream.Number("state.consumer_count") == 0) {
    return "has interest retention and no consumer";
  }
  return {};
}

bool AnyMatches(const std::vector<std::string>& filters, const std::string& literal) {
  return std::ranges::any_of(filters, [&](const std::string& filter) {
    return !filter.empty() && subject::Matches(filter, literal);
  });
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
  renaming_ = {};
  renaming_.Add(stream.Text("config.subject_transform.src"),
                stream.Text("config.subject_transform.dest"));
  sources_.clear();
  has_external_ = false;
  is_mirror_ = !stream.Text("config.mirror.name").empty();
  if (is_mirror_) AddSource(stream, "config.mirror.");
  for (const std::string& text : stream.List("config.sources")) {
    if (const auto source = client::Members::Read(text); source.ok()) AddSource(*source, "");
  }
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
  messages_.used =
      std::max<int64_t>(stream.Number("state.messages"), awaits_sourced_ ? messages_.used : 0);
  bytes_.used = std::max<int64_t>(stream.Number("state.bytes"), awaits_sourced_ ? bytes_.used : 0);
}

void Origin::AddSource(const client::Members& members, const std::string& prefix) {
  Source source = {.name = std::string(members.Text(prefix + "name"))};
  const bool is_external = !members.Text(prefix + "external.api").empty();
  has_external_ |= is_external;
  if (is_external || !IsStreamName(source.name)) return;
  const auto add_filter = [&](std::string_view one) {
    source.filters.emplace_back(one.empty() ? ">" : one);
  };
  for (const std::string& text : members.List(prefix + "subject_transforms")) {
    const absl::StatusOr<client::Members> transform = client::Members::Read(text);
    if (!transform.ok()) return;
    add_filter(transform->Text("src"));
    source.renaming.Add(transform->Text("src"), transform->Text("dest"));
  }
  if (source.filters.empty()) add_filter(members.Text(prefix + "filter_subject"));
  sources_.push_back(std::move(source));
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

absl::Status Origin::CheckIdentity(const std::string& created) const {
  if (!obstacle_.ok()) return obstacle_;
  if (!created.empty() && created != created_) {
    return Because(
        "is not the one that the copy came from; --from reaches copies in another account or "
        "domain, and --any-origin accepts a stream that was restored or created again");
  }
  return absl::OkStatus();
}

absl::StatusOr<std::string> Origin::PublishSubject(const std::string& stored) const {
  if (is_mirror_) return Because("is a mirror");
  for (const std::string& original : renaming_.Undo(stored)) {
    if (!AnyMatches(subjects_, original)) continue;
    if (absl::Status usable = CheckSubject(original); !usable.ok()) return usable;
    return original;
  }
  if (has_external_) return Because("does not listen on the subject, and has an external source");
  return Because(renaming_.empty() || subjects_.empty()
                     ? "does not listen on the subject"
                     : "has a transform that cannot be undone for the subject");
}

std::vector<std::string> Origin::SourceNames() const {
  std::vector<std::string> names(sources_.size());
  std::ranges::transform(sources_, names.begin(), &Source::name);
  return names;
}

std::vector<Hop> Origin::SourcesOf(const std::string& stored) const {
  std::vector<Hop> hops;
  for (const std::string& arrived : renaming_.Undo(stored)) {
    for (const Source& source : sources_) {
      for (const std::string& original : source.renaming.Undo(arrived)) {
        if (AnyMatches(source.filters, original)) hops.push_back({source.name, original});
      }
    }
  }
  return hops;
}

absl::Status Origin::Admit(const std::string& stored, size_t payload_bytes, bool is_sourced) {
  if (!obstacle_.ok()) return obstacle_;
  if (wanted_ && !AnyMatches(*wanted_, stored))
    return Because("has interest retention and no consumer for the subject");
  auto size = static_cast<int64_t>(payload_bytes);
  if (max_payload_ > 0 && size > max_payload_)
    return absl::FailedPreconditionError("with its new id the message exceeds max_payload");
  if (is_sourced && !is_mirror_) size += kSourceHeaderBytes + 3 * std::ssize(stored);
  if (max_msg_size_ > 0 && size > max_msg_size_)
    return Because("has a max_msg_size below that of the message with its new id");
  const int64_t bytes = size + static_cast<int64_t>(kRecordBytes + stored.size());
  if (bytes_.max > 0 && bytes > bytes_.max) return Because("is smaller than the message");
  if (!messages_.Allows(1) || !bytes_.Allows(bytes)) return obstacle_ = Because("is full");
  awaits_sourced_ |= is_sourced;
  ++messages_.used;
  bytes_.used += bytes;
  return absl::OkStatus();
}

absl::StatusOr<const Answer*> Origin::FindAck(const std::vector<Answer>& answers,
                                              const Answer& info) const {
  if (info.error == kStreamNotFound) return Because("was deleted during the redrive");
  if (info.status.ok() && info.body.Text("created") != created_)
    return Because("was deleted and created again during the redrive");
  const auto is_refusal = [](const Answer& one) { return !one.status.ok(); };
  if (const auto refusal = std::ranges::find_if(answers, is_refusal); refusal != answers.end()) {
    return absl::FailedPreconditionError(absl::StrCat(
        std::ranges::all_of(answers, is_refusal) ? "refused for stream " + name_
                                                 : "one of several streams on its subject refused",
        ": ", refusal->status.message()));
  }
  if (!info.status.ok()) return Because(ObstacleIn(info));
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
