#include "jetstream/stream/stream_intake.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <optional>
#include <variant>

#include "jetstream/advisory.h"
#include "jetstream/headers.h"
#include "jetstream/stream/counter.h"
#include "jetstream/stream/refusal_report.h"
#include "jetstream/stream/stream.h"
#include "json/reader.h"
#include "json/writer.h"
#include "proto/dead_letter_marks.h"
#include "proto/trace_headers.h"
#include "subject/reserved.h"
#include "subject/subject.h"

namespace martlet::jetstream {
namespace {

// With the blank that the reference writes.
constexpr std::string_view kDuplicateMember = R"(,"duplicate": true)";

std::string BatchMembers(std::string_view id, uint64_t count) {
  std::string members = R"(,"batch":)";
  json::AppendQuoted(id, members);
  return members + R"(,"count":)" + std::to_string(count);
}

// An import replaces the reply subject, in which a fast batch has its parameters.
std::string ImportedBatchReply(std::string_view headers) {
  const std::string_view info = HeaderOf(headers, kRequestInfoHeader);
  std::string reply;
  if (info.find(kFastBatchSuffix) == info.npos) return reply;
  (void)json::ReadObject(info, [&](std::string_view name, const json::Value& value) {
    if (name == "reply" && value.text.ends_with(kFastBatchSuffix)) reply = value.text;
  });
  return reply;
}

// Clients can choose neither such a reply subject nor what an import says about the one that it has
// replaced.
bool IsDeadLetterOfServer(const Incoming& message) {
  const std::string_view reply = subject::WithoutGatewayPrefix(message.reply);
  if (!reply.starts_with("_R_.")) return reply.starts_with(proto::kDeadLetterReplyPrefix);
  const std::string_view info = HeaderOf(message.headers, kRequestInfoHeader);
  if (info.find(proto::kDeadLetterReplyPrefix) == info.npos) return false;
  bool is_letter = false;
  const auto read = [&](std::string_view name, const json::Value& value) {
    if (name == "reply") is_letter = value.text.starts_with(proto::kDeadLetterReplyPrefix);
  };
  return json::ReadObject(info, read).ok() && is_letter;
}

// The tracer has disabled the destination, without which the other header does not count.
bool IsTraceOnly(std::string_view headers) {
  return proto::IsProbe(proto::WithHeader(headers, proto::kTraceDestHeader, "any"));
}

}  // namespace

StreamIntake::StreamIntake(Stream& stream, StreamWriter& writer)
    : stream_(stream),
      context_(stream.context()),
      config_(stream.config()),
      writer_(writer),
      atomic_batches_(context_.settings.options, context_.engine.directory.atomic_batches),
      fast_batches_(context_.settings.options, context_.engine.directory.fast_batches) {
  json::Writer json(ack_prefix_);
  json.BeginObject();
  json.Member("stream", std::string_view(config_.name));
  json.OptionalMember("domain", context_.settings.options.domain);
  json.Key("seq");
  if (config_.name.starts_with("$MQTT_")) mqtt_order_ = std::make_unique<mqtt::WriteOrder>();
}

void StreamIntake::Configure() {
  if (!config_.allow_atomic) atomic_batches_.Clear();
  if (!config_.allow_batched) fast_batches_.Clear();
  if (!stream_.listens()) return inlets_.clear();
  for (const std::string& subject : config_.subjects) {
    if (HasWhitespace(subject)) continue;  // stored by an earlier release
    std::unique_ptr<Inlet>& inlet = inlets_[subject];
    if (inlet != nullptr) continue;
    inlet = std::make_unique<Inlet>(
        context_.engine, stream_.account_id(), subject,
        EngineContext::Receiver{Handler::Bind<&StreamIntake::OnPublish>(this), &context_, true});
  }
  // Afterwards, so that a subject of both configurations is never without a subscriber.
  std::erase_if(inlets_, [&](const auto& inlet) {
    return std::find(config_.subjects.begin(), config_.subjects.end(), inlet.first) ==
           config_.subjects.end();
  });
}

void StreamIntake::OnLatePublish(const Incoming& message) {
  if (std::any_of(config_.subjects.begin(), config_.subjects.end(),
                  [&](const std::string& own) { return subject::Matches(own, message.subject); })) {
    OnPublish(message);
  }
}

void StreamIntake::OnPublish(const Incoming& message) {
  if (!stream_.Admit(message)) [[unlikely]]
    return;
  // These depend on the last message of a subject. Others let removals wait, and share a commit.
  if (!message.headers.empty() && stream_.expiry().is_due() &&
      (config_.allow_counter ||
       !HeaderOf(message.headers, "Nats-Expected-Last-Subject-Sequence").empty())) {
    stream_.expiry().RemoveDue();
  }
  if (message.reply.ends_with(kFastBatchSuffix)) return OnFastBatch(message, message.reply);
  if (!message.headers.empty() && message.is_imported()) {
    const std::string original = ImportedBatchReply(message.headers);
    if (!original.empty()) return OnFastBatch(message, original);
  }
  if (config_.allow_atomic && !message.headers.empty()) {
    const std::string_view batch = HeaderOf(message.headers, "Nats-Batch-Id");
    if (!batch.empty()) return OnAtomicBatch(batch, message);
  }
  std::string more;
  if (mqtt_order_ != nullptr && !IsInOrder(message, more))
    return Refuse(message.reply, {10077, std::string(mqtt::kWriteOutOfOrder), 429});
  std::string headers = StoredHeaders(message.headers);
  // Its origin removes the message for this answer, so that waits for the commit.
  const bool is_dead_letter = !headers.empty() && IsDeadLetterOfServer(message);
  if (is_dead_letter) [[unlikely]]
    AddHeader(headers, kRequestInfoHeader, proto::kDeadLetterInfo);
  uint64_t sequence = 0;
  bool duplicate = false;
  const ApiError error = writer_.Store(headers, writer_.StoredSubject(message.subject),
                                       message.body, sequence, duplicate);
  if (error) return Refuse(message.reply, error);
  if (duplicate)
    return Acknowledge(message.reply, sequence, more.append(kDuplicateMember), !is_dead_letter);
  store::StoredMessage stored;
  if (config_.allow_counter && stream_.log().Read(sequence, stored)) {
    more = R"(,"val":)";
    json::AppendQuoted(TotalOf(stored.body), more);
  }
  Acknowledge(message.reply, sequence, more, !is_dead_letter);
}

bool StreamIntake::IsInOrder(const Incoming& message, std::string& more) {
  const std::optional<mqtt::WriteTag> tag = mqtt::WriteTag::Parse(message.reply);
  if (!tag) return true;
  const uint64_t id = mqtt::WriteTag::StreamId(stream_.created_ns());
  if (tag->stream != id) more = R"(,"stream_id":)" + std::to_string(id);
  return mqtt_order_->Admit(*tag, id);
}

proto::StreamTrial StreamIntake::Try(const Incoming& message) {
  proto::StreamTrial trial = {.stream = config_.name,
                              .subject = std::string(writer_.StoredSubject(message.subject))};
  const bool is_in_batch =
      message.reply.ends_with(kFastBatchSuffix) ||
      (message.is_imported() && !ImportedBatchReply(message.headers).empty()) ||
      (config_.allow_atomic && !HeaderOf(message.headers, "Nats-Batch-Id").empty());
  trial.error = is_in_batch && IsTraceOnly(message.headers)
                    ? "batch publish does not support trace-only messages"
                    : writer_.Try(StoredHeaders(message.headers), trial.subject, message.body);
  trial.no_interest = trial.error.empty() && config_.retention == Retention::kInterest &&
                      !stream_.consumers().HasInterest(trial.subject);
  return trial;
}

void StreamIntake::OnAtomicBatch(std::string_view id, const Incoming& message) {
  AtomicBatches::Outcome outcome = atomic_batches_.Take(id, message, context_.timers.now());
  ArmBatchTimer();
  if (!outcome.abandoned.empty()) TellAbandoned(id, outcome.abandoned);
  if (outcome.error) return Refuse(message.reply, outcome.error);
  if (outcome.complete.empty()) return Send(message.reply, {});
  uint64_t last = 0;
  if (const ApiError error = writer_.StoreBatch(outcome.complete, last)) {
    return Refuse(message.reply, error);
  }
  Acknowledge(message.reply, last, BatchMembers(id, outcome.complete.size()));
}

void StreamIntake::OnFastBatch(const Incoming& message, std::string_view parameters) {
  const std::optional<FastBatchRequest> request = ParseFastBatchReply(parameters);
  // Pings and commits are refused as well: their acks would cover what the disk has not taken.
  if (const ApiError error = writer_.CheckWritable(message.headers, message.body)) {
    if (request && stream_.storage().failed()) fast_batches_.Abandon(request->id);
    return Refuse(message.reply, error);
  }
  if (!config_.allow_batched) return Refuse(message.reply, {10205, "batch publish is disabled"});
  if (!request) return Refuse(message.reply, {10206, "batch publish pattern is invalid"});
  const auto store = [&] {
    FastBatches::StoreResult result;
    std::string headers = WithoutApiLevel(StoredHeaders(message.headers));
    result.error = writer_.Store(headers, writer_.StoredSubject(message.subject), message.body,
                                 result.sequence, result.duplicate);
    return result;
  };
  for (const FastBatches::Response& response :
       fast_batches_.Take(*request, message.headers, context_.timers.now(), store)) {
    Respond(message.reply, request->id, response);
  }
  ArmBatchTimer();
}

void StreamIntake::Respond(std::string_view reply, std::string_view id,
                           const FastBatches::Response& response) {
  if (const auto* error = std::get_if<ApiError>(&response)) return Refuse(reply, *error);
  if (const auto* last = std::get_if<FastBatches::FinalAck>(&response)) {
    const std::string duplicate(last->duplicate ? kDuplicateMember : "");
    return Acknowledge(reply, last->stream_sequence, duplicate + BatchMembers(id, last->count));
  }
  std::string body;
  json::Writer json(body);
  json.BeginObject();
  if (const auto* ack = std::get_if<FastBatches::FlowAck>(&response)) {
    json.Member("type", "ack");
    json.Member("seq", ack->sequence);
    json.Member("msgs", ack->window);
  } else if (const auto* gap = std::get_if<FastBatches::Gap>(&response)) {
    json.Member("type", "gap");
    json.Member("last_seq", gap->expected);
    json.Member("seq", gap->received);
  } else if (const auto* failed = std::get_if<FastBatches::MessageError>(&response)) {
    json.Member("type", "err");
    json.Member("seq", failed->sequence);
    WriteError(failed->error, json);
  }
  json.EndObject();
  Send(reply, body);
}

// All batches have the same timeout, so an armed timer is never too late.
void StreamIntake::ArmBatchTimer() {
  if (batch_timer_.armed()) return;
  const uint64_t due = std::min(atomic_batches_.next_timeout_ms(), fast_batches_.next_timeout_ms());
  const uint64_t now = context_.timers.now();
  if (due != UINT64_MAX) context_.timers.Arm(batch_timer_, std::max(due, now + 1) - now);
}

void StreamIntake::OnBatchTimer() {
  fast_batches_.Expire(context_.timers.now());
  for (const std::string& id : atomic_batches_.Expire(context_.timers.now())) {
    TellAbandoned(id, "timeout");
  }
  ArmBatchTimer();
}

void StreamIntake::TellAbandoned(std::string_view id, std::string_view reason) {
  Advise(context_, stream_.account_id(), "ADVISORY.STREAM.BATCH_ABANDONED." + stream_.name(),
         "advisory.v1.stream_batch_abandoned", [&](json::Writer& json) {
           json.Member("stream", std::string_view(stream_.name()));
           json.Member("batch", id);
           json.Member("reason", reason);
         });
}

void StreamIntake::Acknowledge(std::string_view reply, uint64_t sequence, std::string_view more,
                               bool may_precede_commit) {
  if (reply.empty()) return;
  std::string& ack = context_.text_buffer.assign(ack_prefix_);
  std::array<char, 20> digits;
  ack.append(digits.data(), std::to_chars(digits.begin(), digits.end(), sequence).ptr);
  Send(reply, ack.append(more) += '}', may_precede_commit);
}

void StreamIntake::Refuse(std::string_view reply, const ApiError& error) {
  ReportRefusedMessage(stream_, error);
  Send(reply, RefusalOf(error));
}

void StreamIntake::RefuseDropped(std::string_view reply) { Send(reply, RefusalOf(NoCluster())); }

std::optional<uint64_t> StreamIntake::SequenceIn(const Outgoing& message) const {
  if (message.purpose != Purpose::kResponse || !message.headers.empty()) return std::nullopt;
  if (message.body.starts_with(R"({"error":)") && message.body.ends_with(R"("seq":0})")) return 0;
  if (!message.body.starts_with(ack_prefix_)) return std::nullopt;
  const std::string_view digits = message.body.substr(ack_prefix_.size());
  uint64_t sequence = 0;
  std::from_chars(digits.begin(), digits.end(), sequence);
  return sequence != 0 ? std::optional(sequence) : std::nullopt;
}

std::vector<std::unique_ptr<Inlet>> StreamIntake::HandOver(Handler next) {
  std::vector<std::unique_ptr<Inlet>> inlets;
  for (auto& [subject, inlet] : std::exchange(inlets_, {})) {
    inlet->Redirect(next);
    inlets.push_back(std::move(inlet));
  }
  return inlets;
}

std::string StreamIntake::RefusalOf(const ApiError& error) const {
  std::string body;
  json::Writer json(body);
  json.BeginObject();
  WriteError(error, json);
  json.Member("stream", std::string_view(stream_.name()));
  json.Member("seq", 0);
  json.EndObject();
  return body;
}

void StreamIntake::Send(std::string_view reply, std::string_view body, bool may_precede_commit) {
  if (!reply.empty() && !config_.no_ack)
    context_.Send(stream_.account_id(), reply, {}, body, may_precede_commit);
}

}  // namespace martlet::jetstream
