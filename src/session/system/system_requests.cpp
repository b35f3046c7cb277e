#include "session/system/system_requests.h"

#include <algorithm>
#include <charconv>
#include <utility>

#include <absl/strings/ascii.h>
#include <absl/strings/escaping.h>

#include "auth/nkey.h"
#include "base/ascii.h"
#include "delivery/delivery.h"
#include "delivery/gateway_choice.h"
#include "delivery/request_info.h"
#include "json/writer.h"
#include "proto/trace_headers.h"
#include "session/client/client_session.h"
#include "session/owned_message.h"
#include "session/system/link_requests.h"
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
constexpr std::string_view kCounted = "n.";  // and an id, in front of all that
constexpr std::string_view kEncoded = "e.";  // and the accepted encodings, likewise
constexpr std::string_view kCountSubject = "$SYS.REQ.ACCOUNT.NSUBS";
constexpr size_t kBytesOfRequest = 1024;
constexpr size_t kReplyBytesMax = 512;  // the control line must fit into any route

// The body of `$SYS.DEBUG.SUBSCRIBERS` is a subject and perhaps a queue group.
std::string SubscriberRequest(std::string_view account, std::string_view text) {
  text = base::Trim(text);
  const size_t blank = std::min(text.find(' '), text.size());
  const std::string_view queue = base::Trim(text.substr(blank));
  std::string body;
  json::Writer json(body);
  json.BeginObject();
  json.Member("acc", account);
  json.Member("subject", text.substr(0, blank));
  json.OptionalMember("queue", absl::Base64Escape({queue.data(), queue.size()}));
  json.EndObject();
  return body;
}

// The client's server compresses the answers, because it must first read who has sent them.
std::string EncodingPrefix(const Message& request) {
  constexpr size_t kAcceptedBytesMax = 64;
  std::string accepted(
      proto::FindHeader(request.payload.substr(0, request.header_bytes), "Accept-Encoding")
          .substr(0, kAcceptedBytesMax));
  if (accepted.empty()) return {};
  std::ranges::replace_if(
      accepted, [](char c) { return !absl::ascii_isalnum(static_cast<unsigned char>(c)); }, '-');
  return std::string(kEncoded) + accepted + ".";
}

// Whether the caller is in another cluster, which takes requests for its own meta group. A shorter
// filter for the reply is taken for that of an observer.
bool HasOtherMetaGroup(ShardContext& context, const Message& request) {
  subject::MatchResult match;  // the result of the cache is in use
  context.index.Match(request.account, request.reply, match);
  const subject::Filter* inbox = nullptr;
  const auto consider = [&](const subject::Filter* one) {
    if (inbox == nullptr || one->text().size() > inbox->text().size()) inbox = one;
  };
  std::ranges::for_each(match.plain, consider);
  std::ranges::for_each(match.remote, consider);
  std::ranges::for_each(match.leaves, consider);
  if (inbox == nullptr || !inbox->remote() || inbox->leaf() == nullptr ||
      !delivery::IsOfGateway(*inbox))
    return false;
  const delivery::GatewayPeer* const cluster = delivery::PeerOf(*inbox).gateway.get();
  match.Clear();
  context.index.Match(request.account, "$JS.API.SERVER.REMOVE", match);
  return std::ranges::any_of(match.leaves, [&](const subject::Filter* one) {
    return delivery::PeerOf(*one).gateway.get() == cluster && one->text().starts_with("$JS.API.");
  });
}

}  // namespace

bool AskAboutAccount(AccountId account, const Message& request, ClientSession& client) {
  const std::string_view subject = request.subject;
  const bool counts = subject == kSubscribersSubject;
  if (!counts && subject != "$SYS.REQ.ACCOUNT.PING.CONNZ" &&
      subject != "$SYS.REQ.SERVER.PING.CONNZ" && subject != "$SYS.REQ.ACCOUNT.PING.STATZ") {
    return false;
  }
  ShardContext& context = client.context();
  const std::string& name = context.accounts[request.account].name;
  const auto system = context.accounts.Find(context.settings->options.system_account);
  // Such a name would address other accounts.
  if (!system || (*system == request.account && !counts) || request.reply.empty() ||
      name == "PING" || !subject::IsValidLiteral(name) || name.find('.') != name.npos) {
    return false;
  }
  const std::string forwarded =
      counts ? std::string(kCountSubject)
             : "$SYS.REQ.ACCOUNT." + name + std::string(subject.substr(subject.rfind('.')));
  const std::string reply =
      InboxOf(*context.settings) +
      (counts ? std::string(kCounted) + auth::NewNuid() + "." : EncodingPrefix(request)) +
      (IsTrustedReply(request.reply, client) ? kTrusted : kUntrusted) + "." + name + "." +
      std::string(request.reply);
  if (reply.size() > kReplyBytesMax) return false;
  // Without headers: nats-server would believe a Nats-Request-Info.
  const std::string_view options = request.payload.substr(request.header_bytes);
  const OwnedMessage message(
      {.account = *system, .subject = forwarded, .reply = reply}, {},
      counts ? SubscriberRequest(context.accounts[account].name, options) : std::string(options));
  context.delivery->Publish(message.view(), nullptr);
  if (!counts) PassRequestToLinks(request, client);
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
  Subscribe(account, kCountSubject);
  linked_servers_.Open(account);
  if (context_.settings->options.jetstream.enabled) jetstream_refusal_.Open(account);
}

void SystemRequests::OnMessage(const Subscription&, const Message& message,
                               const delivery::Source& source) {
  for (uint32_t i = 0; i < message.count; ++i) {
    std::string_view body = message.payload_line(i);
    body.remove_suffix(2);
    const std::string_view headers = body.substr(0, message.header_bytes);
    body.remove_prefix(headers.size());
    if (message.subject.starts_with(inbox_)) {
      // An account of that name beyond a link need not be the client's. Its own link answers it.
      if (WhenceOf(context_, message.Part(i, 1), source) == Whence::kBeyondLink) continue;
      returned_.push_back({std::string(message.subject.substr(inbox_.size())), std::string(body),
                           !IsFromPeer(source.origin)});
      WantWork();
      continue;
    }
    auto request = std::make_unique<SystemRequest>();
    request->subject = message.subject;
    // Only an import adds this header, so a user outside the system account is asking. A link of
    // the system account is for operators, and does not show this side to the users beyond it.
    if (request->is_of_account() && delivery::MayHaveRequestInfo(headers) &&
        IsAskedBeyondLink(context_, message.Part(i, 1), source))
      continue;
    size_t& under_way = bytes_[request->is_of_account()];
    if (under_way >= kBytesMax) return;
    request->reply = message.reply;
    request->body = body;
    // Each import adds a header, also on a nats-server. Odd headers could hide that one from a
    // search.
    request->is_from_system_user =
        headers.empty() && !HasCrossedLink(message, source) && !IsFromGateway(source.origin);
    request->has_other_meta_group = message.subject == "$SYS.REQ.SERVER.PING.JSZ" &&
                                    !message.reply.empty() && HasOtherMetaGroup(context_, message);
    request->accepted_encoding =
        proto::FindHeader(headers, "Accept-Encoding").substr(0, kBytesOfRequest / 4);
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
  if (account_) linked_servers_.Open(*account_);  // a reload may have added the first remote
  for (const auto& request : std::exchange(answered_, {})) {
    if (request->answer.empty() || !account_) continue;
    if (request->only_encodes) {
      Return({request->reply, std::move(request->answer)}, request->answer_headers);
      continue;
    }
    // The requester may be on another server, and the system account has no streams.
    Respond(*account_, request->reply, {}, request->answer_headers, request->answer,
            /*trusted=*/true);
  }
  for (Returned& answer : std::exchange(returned_, {})) {
    if (answer.address.starts_with(kEncoded)) {
      Encode(std::move(answer));
    } else {
      answer.address.starts_with(kCounted) ? AddToCount(answer) : Return(answer);
    }
  }
}

// On the control shard, so that no client waits for it. Above the bound it stays uncompressed.
void SystemRequests::Encode(Returned answer) {
  const size_t end = answer.address.find('.', kEncoded.size());
  if (end == std::string::npos) return;
  auto request = std::make_unique<SystemRequest>();
  request->only_encodes = true;
  request->accepted_encoding = answer.address.substr(kEncoded.size(), end - kEncoded.size());
  request->reply = answer.address.erase(0, end + 1);
  size_t& under_way = bytes_[request->is_of_account()];
  if (under_way >= kBytesMax) return Return(answer);
  request->body = std::move(answer.body);
  request->bytes = kBytesOfRequest + request->body.size();
  under_way += request->bytes;
  context_.outbox.SendPlain(context_.outbox.interconnect().control(),
                            SystemRequestRecord{RecordKind::kSystemRequest, request.release()});
}

// Of this server, the members that listen to the request, and the servers of other clusters.
// SIZE_MAX: those have not been heard yet.
size_t SystemRequests::ExpectedAnswers() {
  const subject::MatchResult& match = context_.cache.Match(*account_, kCountSubject);
  size_t members = 1;
  size_t clusters = 0;
  for (const subject::Filter* filter : match.remote) members += filter->text() == kCountSubject;
  for (const subject::Filter* filter : match.leaves)
    clusters += filter->text() == kCountSubject && delivery::IsOfGateway(*filter);
  const size_t others = clusters == 0 ? 0 : context_.stats.linked_servers.Get();
  return others < clusters ? SIZE_MAX : members + others;
}

// A nats-server without clients of the account stays silent, so the last answer may never come.
void SystemRequests::AddToCount(const Returned& answer) {
  if (counts_.size() >= kCountsMax && !counts_.contains(answer.address)) return;
  Count& count = counts_[answer.address];
  uint64_t number = 0;
  std::from_chars(answer.body.data(), answer.body.data() + answer.body.size(), number);
  count.sum += number;
  count.has_local |= answer.is_local;
  if (++count.answers >= ExpectedAnswers() && count.has_local) {
    ReturnCount(answer.address, count);
    counts_.erase(answer.address);
    return;
  }
  if (count.due_ms == 0) count.due_ms = context_.timers.now() + kCountMs;
  if (!counts_timer_.armed()) context_.timers.Arm(counts_timer_, kCountMs);
}

void SystemRequests::ReturnCount(const std::string& address, const Count& count) {
  Return({address.substr(address.find('.', kCounted.size()) + 1), std::to_string(count.sum)});
}

void SystemRequests::OnCountsTimer() {
  constexpr uint64_t kLocalMs = 10'000;
  const uint64_t now = context_.timers.now();
  std::erase_if(counts_, [&](const auto& one) {
    const auto& [address, count] = one;
    if (now < count.due_ms + (count.has_local ? 0 : kLocalMs)) return false;
    if (count.has_local) ReturnCount(address, count);
    return true;
  });
  if (!counts_.empty()) context_.timers.Arm(counts_timer_, kCountMs / 10);
}

void SystemRequests::Return(const Returned& answer, std::string_view headers) {
  const std::string_view address = answer.address;
  const size_t end = address.find('.', 2);
  if (end == address.npos) return;
  if (const auto account = context_.accounts.Find(address.substr(2, end - 2))) {
    Respond(*account, address.substr(end + 1), {}, headers, answer.body, address[0] == kTrusted);
  }
}

}  // namespace martlet::session
