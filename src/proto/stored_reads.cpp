#include "proto/stored_reads.h"

#include "base/ascii.h"
#include "json/reader.h"
#include "proto/trace_headers.h"
#include "subject/reserved.h"

namespace martlet::proto {
namespace {

constexpr std::string_view kGetResponseType =
    R"({"type":"io.nats.jetstream.api.v1.stream_msg_get_response",)";

// Under the API's own names the same tokens may also be part of a key.
bool HasVerb(std::string_view subject, std::string_view verb) {
  constexpr std::string_view kApi = ".API";
  if (!subject::IsStreamApi(subject)) return subject.find(verb) != subject.npos;
  const size_t at = subject.find(".API.");
  return at != subject.npos && subject.substr(at + kApi.size()).starts_with(verb);
}

// Removes the last line from `lines`, which lack their final line end, if it begins with `start`.
std::optional<std::string_view> TakeLastHeader(std::string_view start, std::string_view& lines) {
  const size_t at = lines.rfind("\r\n");
  if (at == lines.npos || !lines.substr(at + 2).starts_with(start)) return std::nullopt;
  const std::string_view value = lines.substr(at + 2 + start.size());
  lines = lines.substr(0, at);
  return value;
}

// A republished message has Nats-Last-Sequence too, but no Nats-Num-Pending in front of it.
std::optional<ShownMessage> ReadDirectAnswer(std::string_view lines) {
  if (!lines.ends_with("\r\n\r\n")) return std::nullopt;
  lines.remove_suffix(4);
  std::optional<std::string_view> pending = std::string_view();
  if (TakeLastHeader("Nats-Last-Sequence: ", lines))
    pending = TakeLastHeader("Nats-Num-Pending: ", lines);
  if (!pending || !TakeLastHeader("Nats-Time-Stamp: ", lines) ||
      !TakeLastHeader("Nats-Sequence: ", lines))
    return std::nullopt;
  const std::optional<std::string_view> subject = TakeLastHeader("Nats-Subject: ", lines);
  if (!subject) return std::nullopt;
  return ShownMessage{.subject = std::string(*subject), .is_direct = true, .pending = *pending};
}

// The subject is the first member, so the encoded payload behind it is not read.
std::optional<ShownMessage> ReadGetResponse(std::string_view body) {
  constexpr std::string_view kMessage = R"("message":)";
  body.remove_prefix(kGetResponseType.size());
  if (!body.starts_with(kMessage)) return std::nullopt;
  body.remove_prefix(kMessage.size());
  const std::string head = std::string(body.substr(0, body.find(R"(,"seq":)"))) + "}";
  std::optional<ShownMessage> shown;
  (void)json::ReadObject(head, [&](std::string_view name, const json::Value& value) {
    if (name == "subject") shown.emplace().subject = value.text;
  });
  return shown;
}

}  // namespace

bool IsDirectGet(std::string_view subject) { return HasVerb(subject, ".DIRECT.GET."); }

bool IsStoredRead(std::string_view subject) {
  return IsDirectGet(subject) || HasVerb(subject, ".STREAM.MSG.GET.") ||
         HasVerb(subject, ".STREAM.SNAPSHOT.");
}

std::string WithWithheld(std::string_view block, std::string_view filters) {
  // A first line that the client has chosen must not hide the header from a reader.
  std::string plain = "NATS/1.0";
  const size_t end = block.find("\r\n");
  plain += end == block.npos ? "\r\n\r\n" : block.substr(end);
  std::string all(filters);
  const std::string_view earlier = FindHeader(plain, kWithholdHeader);
  if (!earlier.empty() && earlier != filters && earlier.find_first_of("\r\n") == earlier.npos)
    all.append(" ").append(earlier);
  return WithHeader(plain, kWithholdHeader, all);
}

std::optional<std::string> WithHeadersWanted(std::string_view body) {
  if (!base::Trim(body).starts_with('{')) return std::nullopt;
  bool declines = false;
  const auto read = json::ReadObject(body, [&](std::string_view name, const json::Value& value) {
    declines |= json::NameMatches(name, "no_hdr") && value.boolean;
  });
  // Another server's reader might accept it.
  if (!read.ok()) return std::string(kUnreadableRequest);
  if (!declines) return std::nullopt;
  // Of two members with one name, the last one counts.
  return std::string(body.substr(0, body.rfind('}'))).append(R"(,"no_hdr":false})");
}

std::optional<ShownMessage> ReadShownMessage(std::string_view headers, std::string_view body) {
  if (std::optional<ShownMessage> shown = ReadDirectAnswer(headers)) return shown;
  return body.starts_with(kGetResponseType) ? ReadGetResponse(body) : std::nullopt;
}

std::string WithheldStatus(std::string_view pending) {
  std::string block = "NATS/1.0 403 Permissions Violation for Stored Subject\r\n";
  // Without it, orbit.go concludes that the server does not support batches.
  if (!pending.empty()) block.append("Nats-Num-Pending: ").append(pending).append("\r\n");
  return block.append("\r\n");
}

std::string WithheldResponse() {
  return std::string(kGetResponseType) + R"("error":{"code":)" +
         std::to_string(kWithheldErrorCode) + R"(,"err_code":)" +
         std::to_string(kWithheldErrorNumber) + R"(,"description":")" +
         std::string(kWithheldError) + R"("}})";
}

}  // namespace martlet::proto
