#include "shard/resolver_port.h"

#include <utility>

#include "session/server_settings.h"

namespace martlet::shard {

ResolverPort::ResolverPort(session::ShardContext& context) : Service(context) {
  if (context.settings->options.access.operators.empty()) return;
  context.on_system_link = [this] { SendToControl({.has_new_link = true}); };
  context.on_linked_servers = [this](size_t count) { SendToControl({.linked_servers = count}); };
}

void ResolverPort::Open() {
  const Options& options = context_.settings->options;
  if (options.access.operators.empty() || options.system_account.empty()) return;
  is_open_ = true;
  account_ = context_.accounts.NumberOf(options.system_account);
  Subscribe(account_, "$SYS.REQ.ACCOUNT.*.CLAIMS.UPDATE");
  Subscribe(account_, "$SYS.ACCOUNT.*.CLAIMS.UPDATE");
  const ResolverOptions::Kind kind = options.resolver.kind;
  if (kind != ResolverOptions::Kind::kFull && kind != ResolverOptions::Kind::kCache) return;
  Subscribe(account_, ResolverInbox(context_.settings->info.server_id) + "*");
  Subscribe(account_, kClaimsUpdateSubject);
  Subscribe(account_, kClaimsListSubject);
  Subscribe(account_, kClaimsDeleteSubject);
  if (kind != ResolverOptions::Kind::kFull) return;
  Subscribe(account_, "$SYS.REQ.ACCOUNT.*.CLAIMS.LOOKUP");
  JoinResponders();
}

void ResolverPort::JoinResponders() {
  responder_ = &SubscribeInGroup(account_, kClaimsPackSubject, "responder");
}

void ResolverPort::Close() {
  is_open_ = false;
  responder_ = nullptr;
  UnsubscribeAll();
}

void ResolverPort::OnMessage(const delivery::Subscription&, const delivery::Message& message,
                             const delivery::Source&) {
  constexpr size_t kBytesOfMessage = 256;
  WantWork();
  for (uint32_t i = 0; i < message.count; ++i) {
    if (bytes_ >= kBytesMax) {
      ++received_.dropped;
      continue;
    }
    std::string_view body = message.payload_line(i);
    body.remove_suffix(2);
    body.remove_prefix(message.header_bytes);
    const size_t bytes =
        kBytesOfMessage + message.subject.size() + message.reply.size() + body.size();
    bytes_ += bytes;
    received_.bytes += bytes;
    received_.messages.push_back(
        {std::string(message.subject), std::string(message.reply), std::string(body)});
  }
}

void ResolverPort::OnRecord(const ResolverRecord& record) {
  bytes_ -= record.batch->bytes;
  to_publish_.emplace_back(record.batch);
  WantWork();
}

void ResolverPort::Work() {
  const auto batches = std::exchange(to_publish_, {});
  if (!is_open_) return;
  for (const std::unique_ptr<ResolverBatch>& batch : batches) {
    for (const ResolverMessage& message : batch->messages) Send(message);
  }
  // The number of dropped messages waits for room, too.
  if (received_.messages.empty() && (received_.dropped == 0 || bytes_ >= kBytesMax)) return;
  SendToControl(std::exchange(received_, {}));
}

void ResolverPort::SendToControl(ResolverBatch batch) {
  context_.outbox.SendPlain(context_.outbox.interconnect().control(),
                            ResolverRecord{.batch = new ResolverBatch(std::move(batch))});
}

void ResolverPort::Send(const ResolverMessage& message) {
  if (message.reply.empty()) {
    return Respond(account_, message.subject, {}, {}, message.body, /*trusted=*/true);
  }
  // Members of this cluster would take all requests, and may all have missed the same updates.
  if (message.subject == kClaimsPackSubject && ++packs_asked_ % 2 == 1 &&
      PublishToOtherCluster(account_, message.subject, message.reply, message.body))
    return;
  // A queue group prefers its local member, but this request is for another server.
  const bool leaves = responder_ != nullptr && message.subject == kClaimsPackSubject;
  if (leaves) Unsubscribe(*responder_);
  if (!PublishOnce(account_, message.subject, message.reply, {}, message.body)) {
    received_.messages.push_back({.subject = message.reply, .is_unheard = true});
  }
  if (leaves) JoinResponders();
}

}  // namespace martlet::shard
