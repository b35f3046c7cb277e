#include "jetstream/supercluster/cluster_calls.h"

#include "jetstream/shared/wire.h"
#include "jetstream/strands.h"
#include "jetstream/supercluster/name_rules.h"
#include "jetstream/supercluster/own_changes.h"
#include "jetstream/supercluster/own_streams.h"
#include "jetstream/supercluster/requests.h"
#include "jetstream/supercluster/supercluster.h"

namespace martlet::jetstream {

ClusterCalls::ClusterCalls(Context& context, const DirectoryStore& store)
    : engine_(context.engine),
      store_(store),
      inlet_(context, context.settings.system_account.value(), kCallSubject,
             Handler::Bind<&ClusterCalls::OnMessage>(this)) {}

void ClusterCalls::Send(const std::string& cluster, CallMessage message) {
  message.sender = engine_.settings.gateway_name;
  engine_.host.SendToCluster(cluster, {.account = engine_.settings.system_account.value(),
                                       .subject = kCallSubject,
                                       .body = ToWire(message)});
}

ClusterCalls::Texts ClusterCalls::Call(CallMessage::Kind kind, const std::string& account,
                                       const Texts& arguments) {
  constexpr uint64_t kRepeatMs = 500;
  const uint64_t id = ++last_id_;
  const Texts& replies = replies_[id];
  for (int left = kind == CallMessage::Kind::kNames ? 3 : 6; left > 0; --left) {
    const ClusterLinks links = engine_.interest.ClusterLinks();
    size_t expected = replies.size();
    for (const auto& [cluster, texts] : arguments) {
      if (replies.contains(cluster) || !IsReachable(links, cluster)) continue;
      ++expected;
      Send(cluster, {.kind = kind, .id = id, .account = account, .texts = texts});
    }
    engine_.Await(kRepeatMs, [&] { return replies.size() >= expected; });
  }
  return std::move(replies_.extract(id).mapped());
}

ApiError ClusterCalls::PurgeElsewhere(const std::string& account) {
  Texts asked;
  for (const auto& [name, cluster] : store_.directory().clusters()) {
    if (name != engine_.settings.gateway_name && cluster.accounts.contains(account)) asked[name];
  }
  const Texts replies = Call(CallMessage::Kind::kPurge, account, asked);
  for (const auto& [name, texts] : asked) {
    if (!replies.contains(name)) return ClusterUnreachable(name);
  }
  return {};
}

// Without a reply the caller asks again.
void ClusterCalls::Purge(const CallMessage& call) {
  if (!store_.term() || !store_.is_settled()) return;
  const auto open = std::make_shared<size_t>(1);
  const auto done = [open, sender = call.sender, id = call.id](EngineContext& first,
                                                               const ApiError& error) {
    if (!error && --*open == 0 && first.supercluster != nullptr)
      first.supercluster->calls().Send(sender, {.id = id});
  };
  for (const StreamKey& key : OwnKeys(engine_, store_.directory())) {
    auto config = key.account == call.account ? OwnStream(engine_, key).config : nullptr;
    if (config == nullptr) continue;
    ++*open;
    ApplyOwnChange(engine_, {key, std::move(config)}, done);
  }
  done(engine_, {});
}

void ClusterCalls::Watch(const std::string& cluster, note::Request request) {
  constexpr uint64_t kTimeoutMs = 4000;
  std::deque<Watched>& all = watched_[cluster];
  if (all.size() < kWatchedMax)
    all.push_back({++last_id_, engine_.timers.now() + kTimeoutMs, std::move(request)});
}

void ClusterCalls::Tick() {
  if (engine_.is_held) watched_.clear();  // it would not hear the replies
  for (auto& [cluster, all] : watched_) {
    for (; !all.empty() && all.front().until <= engine_.timers.now(); all.pop_front())
      FailRequest(engine_, std::move(all.front().request), ClusterUnreachable(cluster));
    if (!all.empty()) Send(cluster, {.kind = CallMessage::Kind::kPing, .id = all.back().id});
  }
  std::erase_if(watched_, [](const auto& one) { return one.second.empty(); });
}

void ClusterCalls::OnMessage(const Incoming& message) {
  constexpr size_t kWaitingMax = 256;
  std::optional<CallMessage> call = ReadCallMessage(message.body);
  if (!call || !engine_.host.ServesStreams()) return;
  if (call->kind == CallMessage::Kind::kPing) return Send(call->sender, {.id = call->id});
  if (call->kind != CallMessage::Kind::kReply) {
    if (!store_.term() || !store_.is_settled()) return;
    if (call->kind == CallMessage::Kind::kNames) return Answer(Strands::Current(), *call);
    if (call->kind == CallMessage::Kind::kPurge) {
      Strand& meta = engine_.strands->Of({}, kMetaStrand);
      if (meta.posted_calls() < kWaitingMax)
        meta.Post([this, asked = *std::move(call)](Strand&) { Purge(asked); });
      return;
    }
    Strand& strand = engine_.strands->Of(call->account, " remote lists");
    if (strand.posted_calls() < kWaitingMax)
      strand.Post([this, asked = *std::move(call)](Strand& turn) { Answer(turn, asked); });
    return;
  }
  if (const auto found = replies_.find(call->id); found != replies_.end()) {
    found->second[call->sender] = std::move(call->texts);
    engine_.awaiting.WakeAll();
  }
  const auto found = watched_.find(call->sender);
  if (found == watched_.end() || call->id > last_id_) return;
  while (!found->second.empty() && found->second.front().id <= call->id) found->second.pop_front();
}

void ClusterCalls::Answer(Context& turn, const CallMessage& call) {
  const Account* const account = engine_.find_account(call.account);
  const bool is_served = account != nullptr && account->enabled();
  CallMessage reply = {.id = call.id};
  if (call.kind == CallMessage::Kind::kNames) {
    reply.texts = is_served && engine_.directory.offline().size() == 0
                      ? account->listing().Names(call.texts.front())
                      : store_.directory().Names(engine_.settings.gateway_name, call.account,
                                                 call.texts.front());
  } else if (is_served) {
    for (auto& info : engine_.registry->Describe(turn, *account, call.texts))
      reply.texts.push_back(std::move(info).value_or(""));
  }
  Send(call.sender, std::move(reply));
}

}  // namespace martlet::jetstream
