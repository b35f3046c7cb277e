#include "companion/cli/inbox.h"

#include <algorithm>
#include <charconv>

namespace martlet::cli {

void Inbox::Subscribe(Session& session) {
  if (prefix_.empty()) prefix_ = session.NewInbox() + ".";
  session.Subscribe(prefix_ + "*", "");
}

absl::StatusOr<std::unique_ptr<Session>> Inbox::Connect(const ConnectionFlags& flags) {
  auto session = Session::Open(flags, Session::WhenLost::kFail);
  if (session.ok()) Subscribe(**session);
  return session;
}

uint64_t Inbox::NumberOf(const Received& reply) const {
  const std::string& subject = reply.subject;
  uint64_t number = UINT64_MAX;
  std::from_chars(subject.data() + std::min(prefix_.size(), subject.size()),
                  subject.data() + subject.size(), number);
  return number;
}

bool IsNoResponders(const Received& reply) {
  return reply.payload.empty() && FindHeader(reply.headers, "Status") == "503";
}

absl::Status NoJetStreamResponders() {
  return absl::UnavailableError("no responders; is JetStream enabled for this account?");
}

}  // namespace martlet::cli
