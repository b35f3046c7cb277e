#include "delivery/stored_reads.h"

#include <string>

#include "proto/stored_reads.h"
#include "subject/reserved.h"

namespace martlet::delivery {
namespace {

// A part of a picked run has its payload elsewhere than in `payload`.
std::optional<proto::ShownMessage> DeniedMessageIn(const Message& run, uint32_t number,
                                                   const auth::Permissions& limits,
                                                   std::string_view queue) {
  const std::string_view payload = run.payload_line(number).substr(0, run.payload.size());
  std::optional<proto::ShownMessage> shown = proto::ReadShownMessage(
      payload.substr(0, run.header_bytes), payload.substr(run.header_bytes));
  if (shown && !limits.DeniesReceive(shown->subject, queue)) shown.reset();
  return shown;
}

}  // namespace

bool MayBeStoredRead(const Message& request, const subject::MatchResult& match) {
  return (subject::IsStreamApi(request.subject) || !match.leaves.empty()) &&
         proto::IsStoredRead(request.subject);
}

bool BecomesDirectGet(std::string_view before, const Message& request) {
  return proto::IsDirectGet(request.subject) && !proto::IsDirectGet(before);
}

OwnedMessage RestrictRead(const Message& read, const auth::Permissions* limits,
                          const Options& options) {
  std::string headers(read.payload.substr(0, read.header_bytes));
  if (limits != nullptr && !limits->withheld_filters().empty())
    headers = proto::WithWithheld(headers, limits->withheld_filters());
  std::string_view body = read.payload.substr(read.header_bytes);
  const std::optional<std::string> changed =
      proto::IsDirectGet(read.subject) ? proto::WithHeadersWanted(body) : std::nullopt;
  if (changed) body = *changed;
  // It would close a link, and must not go without its header.
  if (static_cast<int64_t>(headers.size() + body.size()) > options.max_payload_bytes)
    return {read, {}, proto::kUnreadableRequest};
  return {read, headers, body};
}

bool ShowsDenied(const Message& run, const auth::Permissions& limits, std::string_view queue) {
  for (uint32_t i = 0; i < run.count; ++i) {
    if (DeniedMessageIn(run, i, limits, queue)) return true;
  }
  return false;
}

std::optional<OwnedMessage> Withhold(const Message& answer, const auth::Permissions& limits,
                                     std::string_view queue) {
  const std::optional<proto::ShownMessage> denied = DeniedMessageIn(answer, 0, limits, queue);
  if (!denied) return std::nullopt;
  if (denied->is_direct) return OwnedMessage(answer, proto::WithheldStatus(denied->pending), {});
  return OwnedMessage(answer, {}, proto::WithheldResponse());
}

}  // namespace martlet::delivery
