#include "companion/cli/requests.h"

#include "base/go_text.h"
#include "companion/cli/interrupt.h"

namespace martlet::cli {

Requests::Requests(Session& session, std::string_view domain)
    : session_(session),
      api_(domain.empty() ? "$JS.API." : "$JS." + std::string(domain) + ".API.") {
  inbox_.Subscribe(session_);
}

absl::StatusOr<Received> Requests::Ask(std::string_view subject, const std::vector<Header>& headers,
                                       std::string_view body) {
  const std::string inbox = inbox_.NewSubject();
  if (absl::Status sent = session_.Publish(subject, inbox, headers, body); !sent.ok()) return sent;
  if (timeout_ > session_.timeout()) {
    if (absl::Status complaint = session_.Flush(); !complaint.ok()) return complaint;
  }
  const uint64_t deadline_ns = DeadlineIn(timeout_);
  while (std::optional<Received> reply = session_.Next(deadline_ns)) {
    if (reply->subject != inbox) continue;  // too late for a request before
    if (!IsNoResponders(*reply)) return *std::move(reply);
    return absl::UnavailableError("no responders available for request");
  }
  if (Interrupted()) return absl::CancelledError("interrupted");
  if (!session_.lost().ok()) return session_.lost();
  // "Permissions violation" says more than that there was no answer.
  if (absl::Status complaint = session_.Flush(); !complaint.ok()) return complaint;
  return absl::DeadlineExceededError("no answer within " + base::GoDuration(timeout_));
}

absl::StatusOr<std::string> Requests::AskApi(const std::string& verb, std::string_view body) {
  auto reply = Ask(api_ + verb, {}, body);
  if (absl::IsUnavailable(reply.status()) && session_.lost().ok()) {
    return absl::UnavailableError("JetStream is not enabled for this account or server");
  }
  if (!reply.ok()) return reply.status();
  if (const auto answer = client::ReadApiAnswer(reply->payload); !answer.ok()) {
    return answer.status();
  }
  return std::move(reply->payload);
}

absl::Status Requests::AskForAll(const std::string& verb, std::string_view member,
                                 std::string_view filter,
                                 absl::FunctionRef<void(const std::string& element)> visit) {
  int64_t offset = 0;
  while (true) {
    std::string body = "{\"offset\":" + std::to_string(offset);
    if (!filter.empty()) body.append(",").append(filter);
    const auto answer = AskApi(verb, body + "}");
    if (!answer.ok()) return answer.status();
    const auto members = client::Members::Read(*answer);
    if (!members.ok()) return members.status();
    const std::vector<std::string> page = members->List(member);
    for (const std::string& element : page) visit(element);
    offset += static_cast<int64_t>(page.size());
    // A list can become shorter while it is read: an empty page is its end, whatever the total.
    if (page.empty() || offset >= members->Number("total")) return absl::OkStatus();
  }
}

}  // namespace martlet::cli
