#include "companion/redrive/dead_letter.h"

#include <algorithm>

#include "base/ascii.h"
#include "proto/dead_letter_marks.h"
#include "subject/reserved.h"
#include "subject/subject.h"

namespace martlet::redrive {
namespace {

constexpr std::string_view kCopyPrefix = "$DLQ.";
constexpr size_t kNameBytesMax = 255;
// A server ends the connection for a control line of over 4,096 bytes, which includes the reply.
constexpr size_t kSubjectBytesMax = 3900;

bool HasBlankOrControl(std::string_view text) {
  return std::ranges::any_of(text, [](unsigned char c) { return c <= ' ' || c == 127; });
}

bool StartsNoCase(std::string_view text, std::string_view lower) {
  return base::EqualNoCase(text.substr(0, lower.size()), lower);
}

// `$` also covers buckets, where an old value would replace a newer one, and MQTT's sessions.
bool IsReserved(std::string_view subject) {
  return subject.starts_with('$') || subject.starts_with("_INBOX.") ||
         subject::IsReservedDestination(subject);
}

// Returns false for a line that some clients would read as two. Of several headers with one name
// the last counts, because the server adds its own after those of the publisher.
bool SplitHeaders(std::string_view block, DeadLetter& letter) {
  letter.headers = "NATS/1.0\r\n";
  // The first line may have a status, which would pass for the server's.
  for (size_t end = block.find("\r\n"); end != block.npos;) {
    block.remove_prefix(end + 2);
    end = block.find("\r\n");
    const std::string_view line = block.substr(0, end);
    if (line.empty()) break;
    if (line.find_first_of("\r\n") != line.npos) return false;
    const size_t colon = std::min(line.find(':'), line.size());
    const std::string_view name = base::Trim(line.substr(0, colon));
    const std::string_view value = base::Trim(line.substr(std::min(colon + 1, line.size())));
    if (name == "Nats-Stream") letter.stream = value;
    if (name == "Nats-Subject") letter.subject = value;
    if (name == "Martlet-Stream-Created") letter.stream_created = value;
    if (name == "Martlet-Consumer") letter.consumer = value;
    if (name == "Martlet-Reason") letter.reason = value;
    // A stream removes only this very spelling from what is published.
    if (line.starts_with("Nats-Request-Info:"))
      letter.is_verified = value == proto::kDeadLetterInfo;
    if (StartsNoCase(name, "nats-") || StartsNoCase(name, "martlet-")) continue;
    letter.headers.append(line).append("\r\n");
  }
  return true;
}

}  // namespace

bool IsStreamName(std::string_view name) {
  return !name.empty() && name.size() <= kNameBytesMax && !HasBlankOrControl(name) &&
         name.find_first_of(".*>/\\") == name.npos;
}

absl::Status CheckSubject(std::string_view subject) {
  if (subject.size() > kSubjectBytesMax || HasBlankOrControl(subject) ||
      !subject::IsValidLiteral(subject)) {
    return absl::InvalidArgumentError("Nats-Subject is not a literal subject");
  }
  if (IsReserved(subject)) return absl::InvalidArgumentError("the subject is reserved");
  return absl::OkStatus();
}

absl::StatusOr<DeadLetter> ReadDeadLetter(std::string_view holder, const Copy& copy) {
  DeadLetter letter;
  if (!SplitHeaders(copy.headers, letter)) {
    return absl::InvalidArgumentError("a header has a line break");
  }
  if (letter.stream.empty() || letter.subject.empty() || letter.consumer.empty() ||
      letter.reason.empty()) {
    return absl::InvalidArgumentError("not a dead letter");
  }
  if (!IsStreamName(letter.stream)) {
    return absl::InvalidArgumentError("Nats-Stream is not the name of a stream");
  }
  if (letter.stream == holder) {
    return absl::InvalidArgumentError("the origin is the dead-letter stream itself");
  }
  if (absl::Status usable = CheckSubject(letter.subject); !usable.ok()) return usable;
  if (copy.subject.starts_with(kCopyPrefix) &&
      copy.subject.substr(kCopyPrefix.size()) !=
          letter.stream + "." + letter.consumer + "." + letter.subject) {
    return absl::InvalidArgumentError("the headers disagree with the $DLQ subject");
  }
  // The time tells this copy from one with the same sequence in an earlier stream of that name.
  letter.headers += "Nats-Msg-Id: redrive " + std::string(holder) + " " +
                    std::to_string(copy.sequence) + " " + copy.time + "\r\n\r\n";
  return letter;
}

}  // namespace martlet::redrive
