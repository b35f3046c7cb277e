#include "session/system_requests.h"

#include <utility>

#include "delivery/delivery.h"
#include "session/client_session.h"
#include "subject/subject.h"

namespace martlet::session {
namespace {

// Answers come to `<inbox><kind of reply>.<account>.<the client's reply>`, so nothing is
// remembered. Only the system account can publish there.
std::string InboxOf(const ServerSettings& settings) {
  return "$SYS._INBOX." + settings.info.server_id + ".";
}
constexpr char kTrusted = 't';  // see Delivery::Respond()
constexpr char kUntrusted = 'u';
constexpr size_t kReplyBytesMax = 512;  // the control line must fit into any route

}  // namespace

bool AskForOwnAccount(const Message& request, ClientSession& client) {
  const std::string_view subject = request.subject;
  if (subject != "$SYS.REQ.ACCOUNT.PING.CONNZ" && subject != "$SYS.REQ.SERVER.PING.CONNZ" &&
      subject != "$SYS.REQ.ACCOUNT.PING.STATZ") {
    return false;
  }
  ShardContext& context = client.context();
  const std::string& name = context.accounts[request.account].name;
  const auto system = context.accounts.Find(context.settings->options.system_account);
  // Such a name would address other accounts.
  if (!system || *system == request.account || request.reply.empty() || name == "PING" ||
      !subject::IsValidLiteral(name) || name.find('.') != name.npos) {
    return false;
  }
  const std::string of_account =
      "$SYS.REQ.ACCOUNT." + name + std::string(subject.substr(subject.rfind('.')));
  const std::string reply = InboxOf(*context.settings) +
                            (client.HasPublishPermission(request.reply) ? kTrusted : kUntrusted) +
                            "." + name + "." + std::string(request.reply);
  if (reply.size() > kReplyBytesMax) return false;
  // Without headers: nats-server would believe a Nats-Request-Info.
  const std::string_view options = request.payload.substr(request.header_bytes);
  const std::string size = std::to_string(options.size());
  const std::string line = std::string(options) + "\r\n";
  context.delivery->Publish({.account = *system,
                             .subject = of_account,
                             .reply = reply,
                             .size_text = size,
                             .payload = std::string_view(line).substr(0, options.size())},
                            nullptr);
  return true;
}

SystemRequests::~SystemRequests() { Close(); }

void SystemRequests::Open() {
  const std::string& name = context_.settings->options.system_account;
  if (name.empty()) return;
  const AccountId account = context_.accounts.NumberOf(name);
  account_ = account;
  inbox_ = InboxOf(*context_.settings);
  Subscribe(account, inbox_ + ">");
  Subscribe(account, "$SYS.REQ.SERVER.PING");
  Subscribe(account, "$SYS.REQ.SERVER.PING.*");
  Subscribe(account, "$SYS.REQ.SERVER." + context_.settings->info.server_id + ".*");
  Subscribe(account, "$SYS.REQ.ACCOUNT.*.*");
}

void SystemRequests::OnMessage(const Subscription&, const Message& message,
                               const delivery::Source&) {
  constexpr size_t kBytesOfRequest = 1024;
  for (uint32_t i = 0; i < message.count; ++i) {
    std::string_view body = message.payload_line(i);
    body.remove_suffix(2);
    body.remove_prefix(message.header_bytes);
    if (message.subject.starts_with(inbox_)) {
      returned_.push_back({std::string(message.subject.substr(inbox_.size())), std::string(body)});
      WantWork();
      continue;
    }
    auto request = std::make_unique<SystemRequest>();
    request->subject = message.subject;
    size_t& under_way = bytes_[request->is_of_account()];
    if (under_way >= kBytesMax) return;
    request->reply = message.reply;
    request->body = body;
    request->bytes = kBytesOfRequest + message.subject.size() + message.reply.size() + body.size();
    under_way += request->bytes;
    context_.outbox.SendPlain(context_.outbox.interconnect().control(),
                              SystemRequestRecord{RecordKind::kSystemRequest, request.release()});
  }
}

void SystemRequests::OnAnswer(const SystemRequestRecord& record) {
  bytes_[record.request->is_of_account()] -= record.request->bytes;
  answered_.emplace_back(record.request);
  WantWork();
}

void SystemRequests::Work() {
  for (const auto& request : std::exchange(answered_, {})) {
    if (request->answer.empty() || !account_) continue;
    // The requester may be on another server, and the system account has no streams.
    Respond(*account_, request->reply, {}, {}, request->answer, /*trusted=*/true);
  }
  for (const Returned& answer : std::exchange(returned_, {})) Return(answer);
}

void SystemRequests::Return(const Returned& answer) {
  const std::string_view address = answer.address;
  const size_t end = address.find('.', 2);
  if (end == address.npos) return;
  if (const auto account = context_.accounts.Find(address.substr(2, end - 2))) {
    Respond(*account, address.substr(end + 1), {}, {}, answer.body, address[0] == kTrusted);
  }
}

}  // namespace martlet::session
