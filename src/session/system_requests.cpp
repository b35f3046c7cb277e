#include "session/system_requests.h"

#include <utility>

namespace martlet::session {

SystemRequests::~SystemRequests() { Close(); }

void SystemRequests::Open() {
  const std::string& name = context_.settings->options.system_account;
  if (name.empty()) return;
  const AccountId account = context_.accounts.NumberOf(name);
  Subscribe(account, "$SYS.REQ.SERVER.PING");
  Subscribe(account, "$SYS.REQ.SERVER.PING.*");
  Subscribe(account, "$SYS.REQ.SERVER." + context_.settings->info.server_id + ".*");
  Subscribe(account, "$SYS.REQ.ACCOUNT.*.*");
}

void SystemRequests::OnMessage(const Subscription&, const Message& message,
                               const delivery::Source&) {
  if (message.reply.empty()) return;
  for (uint32_t i = 0; i < message.count; ++i) {
    std::string_view body = message.payload_line(i);
    body.remove_suffix(2);
    body.remove_prefix(message.header_bytes);
    auto* const request = new SystemRequest{.account = message.account,
                                            .subject = std::string(message.subject),
                                            .reply = std::string(message.reply),
                                            .body = std::string(body),
                                            .answer = {}};
    context_.outbox.SendPlain(context_.outbox.interconnect().control(),
                              SystemRequestRecord{RecordKind::kSystemRequest, request});
  }
}

void SystemRequests::OnAnswer(const SystemRequestRecord& record) {
  answered_.emplace_back(record.request);
  WantWork();
}

void SystemRequests::Work() {
  for (const auto& request : std::exchange(answered_, {})) {
    if (request->answer.empty()) continue;
    // The requester may be on another server, and the system account has no streams.
    Respond(request->account, request->reply, {}, {}, request->answer, /*trusted=*/true);
  }
}

}  // namespace martlet::session
