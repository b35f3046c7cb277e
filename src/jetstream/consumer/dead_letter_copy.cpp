#include "jetstream/consumer/dead_letter_copy.h"

#include <algorithm>
#include <array>

#include "base/ascii.h"
#include "base/go_text.h"
#include "jetstream/fields.h"
#include "jetstream/headers.h"
#include "jetstream/stream/stream_config.h"

namespace martlet::jetstream {
namespace {

// The headers that command a stream or a server, and those that the copy gets: a publisher must
// not be able to say where a redrive sends it.
bool IsLeftOutOfCopy(std::string_view line) {
  static constexpr std::array<std::string_view, 4> kPrefixes = {"nats-expected-", "nats-batch-",
                                                                "nats-schedule", "nats-trace-"};
  static constexpr std::array<std::string_view, 16> kNames = {
      "nats-rollup",    "nats-ttl",           "nats-incr",       "nats-required-api-level",
      "nats-msg-id",    "nats-stream",        "nats-subject",    "nats-stream-source",
      "nats-sequence",  "nats-last-sequence", "nats-time-stamp", "martlet-consumer",
      "martlet-msg-id", "martlet-deliveries", "martlet-reason",  "martlet-stream-created"};
  const std::string_view name = base::Trim(line.substr(0, line.find(':')));
  const auto begins = [&](std::string_view prefix) {
    return base::EqualNoCase(name.substr(0, prefix.size()), prefix);
  };
  const auto equals = [&](std::string_view one) { return base::EqualNoCase(name, one); };
  return std::ranges::any_of(kPrefixes, begins) || std::ranges::any_of(kNames, equals);
}

// Clients also end a line at a lone LF, so the lines are written anew.
std::string KeptHeaders(std::string_view headers) {
  std::string kept = "NATS/1.0\r\n";
  for (size_t end = headers.find_first_of("\r\n"); end != std::string_view::npos;) {
    const size_t begin = end + 1;
    end = headers.find_first_of("\r\n", begin);
    const std::string_view line = headers.substr(begin, end - begin);
    if (!line.empty() && !IsLeftOutOfCopy(line)) kept.append(line).append("\r\n");
  }
  return kept;
}

struct PublishError {
  using IsObject = void;
  int64_t number = 0;
  std::string description;

  template <class F, class Self>
  static void Fields(F& field, Self& self) {
    field("err_code", self.number);
    field("description", self.description);
  }
};

struct PublishAnswer {
  using IsObject = void;
  std::optional<PublishError> error;
  std::string stream;
  uint64_t sequence = 0;

  template <class F, class Self>
  static void Fields(F& field, Self& self) {
    field("error", self.error);
    field("stream", self.stream);
    field("seq", self.sequence);
  }
};

}  // namespace

std::string TerminatedReason(std::string_view text) {
  constexpr size_t kBytesMax = 256;
  return text.empty() ? "term" : "term: " + Excerpt(text, kBytesMax);
}

std::string Excerpt(std::string_view text, size_t bytes_max) {
  std::string excerpt;
  while (!text.empty()) {
    const base::Rune rune = base::DecodeRune(text);
    const size_t before = excerpt.size();
    base::AppendUtf8(rune.code < ' ' || rune.code == 0x7F ? ' ' : rune.code, excerpt);
    if (excerpt.size() > bytes_max) return excerpt.substr(0, before);
    text.remove_prefix(rune.bytes);
  }
  return excerpt;
}

// A backup or a transform can give a stored message a subject that cannot be published.
std::string DeadLetterSubject(const Death& death, std::string_view subject) {
  std::string text(kDeadLetterPrefix);
  text.append(death.stream).append(".").append(death.consumer).append(".");
  return text.append(IsPublishSubject(subject) ? subject : "_");
}

std::string DeadLetterHeaders(const Death& death, const store::StoredMessage& message) {
  std::string headers = KeptHeaders(message.headers);
  AddHeader(headers, "Nats-Stream", death.stream);
  AddHeader(headers, "Nats-Subject", message.subject);
  AddHeader(headers, "Nats-Sequence", message.sequence);
  AddHeader(headers, "Nats-Time-Stamp", base::GoTime(message.time_ns));
  AddHeader(headers, "Martlet-Stream-Created", base::GoTime(death.stream_created_ns));
  AddHeader(headers, "Martlet-Consumer", death.consumer);
  AddHeader(headers, "Martlet-Deliveries", death.deliveries);
  AddHeader(headers, "Martlet-Reason", death.reason);
  if (const std::string_view id = HeaderOf(message.headers, "Nats-Msg-Id"); !id.empty())
    AddHeader(headers, "Martlet-Msg-Id", id);
  AddHeader(headers, "Nats-Msg-Id",
            std::string(death.stream) + "." + std::string(death.consumer) + "." +
                std::to_string(death.epoch_ns) + "." + std::to_string(message.time_ns) + "." +
                std::to_string(message.sequence));
  return headers;
}

std::optional<std::string> ReadPublishAnswer(std::string_view body) {
  constexpr size_t kBytesMax = 200;
  PublishAnswer answer;
  if (!ReadFields(body, {.strict = false}, answer).empty()) return std::nullopt;
  if (answer.error) {
    const std::string who = answer.stream.empty() ? "the stream" : "stream " + answer.stream;
    return Excerpt(who + " refuses it: " + answer.error->description, kBytesMax);
  }
  if (answer.stream.empty() || answer.sequence == 0) return std::nullopt;
  return "";
}

bool IsRefusedForSize(std::string_view body) {
  constexpr int64_t kMessageTooLarge = 10054;
  constexpr int64_t kHeadersTooLarge = 10097;
  PublishAnswer answer;
  return ReadFields(body, {.strict = false}, answer).empty() && answer.error &&
         (answer.error->number == kMessageTooLarge || answer.error->number == kHeadersTooLarge);
}

}  // namespace martlet::jetstream
