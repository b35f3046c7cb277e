#include "session/system/linked_servers.h"

#include <memory>
#include <string_view>

#include "delivery/request_info.h"
#include "json/reader.h"
#include "proto/trace_headers.h"
#include "session/gateway/gateway_context.h"
#include "session/system/system_requests.h"

namespace martlet::session {
namespace {

Whence WhenceOfCluster(ShardContext& context, std::string_view cluster) {
  if (cluster == context.options->gateway.name) return Whence::kOwnCluster;
  return context.gateway->replies.FindCluster(ReplyRouter::HashOf(cluster)) == nullptr
             ? Whence::kBeyondLink
             : Whence::kOtherCluster;
}

}  // namespace

void LinkedServers::Open(AccountId system) {
  const Options& options = context_.settings->options;
  const bool has_links = options.leafnodes.port != 0 || !options.leafnodes.remotes.empty();
  if (!may_open_ || (!has_links && options.gateway.port == 0)) return;
  may_open_ = false;
  Subscribe(system, "$SYS.SERVER.*.STATSZ");
  Subscribe(system, "$SYS.SERVER.*.SHUTDOWN");
}

void LinkedServers::Close() {
  may_open_ = false;
  UnsubscribeAll();
  sweep_timer_.Disarm();
}

void LinkedServers::OnMessage(const Subscription&, const Message& message,
                              const delivery::Source& source) {
  constexpr size_t kIdBytesMax = 128;
  constexpr size_t kPrefixBytes = std::string_view("$SYS.SERVER.").size();
  const std::string_view id =
      message.subject.substr(kPrefixBytes, message.subject.rfind('.') - kPrefixBytes);
  if (id.size() > kIdBytesMax || WhenceOf(context_, message, source) == Whence::kOwnCluster) return;
  const auto known = heard_ms_.find(std::string(id));
  if (message.subject.ends_with(".SHUTDOWN")) {
    if (known == heard_ms_.end()) return;
    heard_ms_.erase(known);
    context_.stats.linked_servers.Subtract();
    context_.on_linked_servers(heard_ms_.size());
  } else if (known != heard_ms_.end()) {
    known->second = context_.timers.now();
  } else if (heard_ms_.size() < kServersMax) {
    heard_ms_.emplace(id, context_.timers.now());
    context_.stats.linked_servers.Add();
    WantWork();
  }
}

void LinkedServers::Work() {
  TellOfNewcomer(context_);
  context_.on_linked_servers(heard_ms_.size());
  if (!sweep_timer_.armed()) context_.timers.Arm(sweep_timer_, kSilentMs);
}

void LinkedServers::OnSweepTimer() {
  constexpr uint64_t kSweepMs = 10'000;
  const uint64_t now = context_.timers.now();
  context_.stats.linked_servers.Subtract(
      absl::erase_if(heard_ms_, [now](const auto& one) { return now - one.second >= kSilentMs; }));
  context_.on_linked_servers(heard_ms_.size());
  if (!heard_ms_.empty()) context_.timers.Arm(sweep_timer_, kSweepMs);
}

void LinkedServers::Export(handover::Writer& out) const {
  const handover::Writer::Group ids(out);
  for (const auto& [id, heard_ms] : heard_ms_) out.Text(id);
}

void LinkedServers::Import(handover::Reader& in) {
  for (handover::Reader ids = in.Group(); ids.more() && heard_ms_.size() < kServersMax;) {
    if (heard_ms_.emplace(ids.Text(), context_.timers.now()).second)
      context_.stats.linked_servers.Add();
  }
  if (!heard_ms_.empty()) WantWork();
}

Whence WhenceOf(ShardContext& context, const Message& message, const delivery::Source& source) {
  constexpr size_t kReadBytesMax = 65536;  // the server comes first, and the rest may be megabytes
  if (HasCrossedLink(message, source)) return Whence::kBeyondLink;
  if (context.gateway == nullptr || !IsFromPeer(source.origin)) return Whence::kOwnCluster;
  std::string cluster;
  bool names_server = false;
  const auto take = [&](std::string_view name, const json::Value& value) {
    names_server |= name == "id";
    if (name == "cluster") cluster = value.text;
  };
  const std::string_view body = message.payload.substr(message.header_bytes, kReadBytesMax);
  (void)json::ReadObject(body, [&](std::string_view name, const json::Value& value) {
    if (name == "server") (void)json::ReadObject(value.text, take);
    if (message.subject.ends_with(".SHUTDOWN")) take(name, value);
  });
  return names_server ? WhenceOfCluster(context, cluster) : Whence::kOwnCluster;
}

bool IsAskedBeyondLink(ShardContext& context, const Message& request,
                       const delivery::Source& source) {
  using delivery::kRequestInfoHeader;
  if (HasCrossedLink(request, source)) return true;
  if (context.gateway == nullptr || !IsFromPeer(source.origin)) return false;
  const std::string_view headers = request.payload.substr(0, request.header_bytes);
  // The user may have written one of two.
  if (headers.find(kRequestInfoHeader) != headers.rfind(kRequestInfoHeader)) return true;
  std::string cluster;
  bool names_server = false;  // Martlet's imports do so only with `share`
  const auto take = [&](std::string_view name, const json::Value& value) {
    names_server |= name == "server";
    if (name == "cluster") cluster = value.text;
  };
  if (!json::ReadObject(proto::FindHeader(headers, kRequestInfoHeader), take).ok()) return true;
  return names_server && WhenceOfCluster(context, cluster) == Whence::kBeyondLink;
}

void TellOfNewcomer(ShardContext& context) {
  auto notice = std::make_unique<SystemRequest>();
  notice->tells_of_newcomer = true;
  context.outbox.SendPlain(context.outbox.interconnect().control(),
                           SystemRequestRecord{RecordKind::kSystemRequest, notice.release()});
}

}  // namespace martlet::session
