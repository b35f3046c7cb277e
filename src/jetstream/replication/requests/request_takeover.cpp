// The part of RequestRouter that takes over what another leader has left unanswered.
#include <algorithm>
#include <utility>

#include "jetstream/replication/cluster.h"
#include "jetstream/replication/requests/request_router.h"
#include "jetstream/strands.h"

namespace martlet::jetstream {

void RequestRouter::Remember(const Account& account, const Incoming& message) {
  const uint64_t now = cluster_.engine().timers.now();
  recent_.push_back({CopyOf(account, message), now + MetaRequests::kRememberedMs, true});
  recent_.back().heard_at = cluster_.engine().host.SteadyMs();
  if (const RequestTarget target = TargetOf(message);
      target.scope == Scope::kStream && account.enabled()) {
    recent_.back().stream = target.name;
    has_recent_streams_ = true;
  }
  recent_bytes_ += recent_.back().request.bytes();
  ForgetRecent(now);
}

void RequestRouter::OnNewStream(const StreamKey& key, bool is_just_created) {
  EngineContext& engine = cluster_.engine();
  const bool returns = changes_.WasDeleted({key.account, key.name});
  // Its leader has not had those for an earlier stream of that name.
  if (returns) LeaveTo(0, key);
  if (is_just_created)
    changes_.OnCreated({key.account, key.name}, returns ? engine.host.FenceRoutes() : 0,
                       engine.timers.now());
  if (!std::exchange(has_recent_streams_, false)) return;
  std::erase_if(recent_, [&](const Kept& kept) {
    const bool is_for_it = kept.stream == key.name && kept.request.account == key.account;
    if (is_for_it) recent_bytes_ -= kept.request.bytes();
    has_recent_streams_ |= !is_for_it && !kept.stream.empty();
    return is_for_it;
  });
}

void RequestRouter::ForgetRecent(uint64_t up_to) {
  for (; !recent_.empty() && (recent_.front().until <= up_to || recent_bytes_ > kRecentBytesMax);
       recent_.pop_front()) {
    recent_bytes_ -= recent_.front().request.bytes();
  }
}

bool RequestRouter::WasAway() const {
  const uint64_t now = cluster_.engine().timers.now();
  return cluster_.engine().host.SteadyMs() >= away_from_ || now < was_away_until_;
}

bool RequestRouter::TakeInherited(const Account& account, const RequestTarget& target,
                                  const Incoming& message) {
  if (!cluster_.engine().directory.meta_requests().TakeInherited(RequestKey(account, message)))
    return false;
  if (IsSettledByReceipt(account, target) && IsForMeta(account, target))
    Watch(account, target, RequestLedger::kAnyLeader, message, kKeepMs);
  return true;
}

void RequestRouter::FollowMetaTerm() {
  const uint64_t now = cluster_.engine().timers.now();
  MetaRequests& meta_requests = cluster_.engine().directory.meta_requests();
  const MetaRequests::Term term = meta_requests.term();
  if (std::exchange(meta_term_, term).number == term.number) return;
  ForgetRecent(now);
  if (term.is_inherited) {
    std::erase_if(kept_, [&](const Kept& kept) {
      if (kept.is_recent) kept_bytes_ -= kept.request.bytes();
      return kept.is_recent;
    });
  }
  for (Kept& kept : std::exchange(recent_, {})) {
    const Account* const account = cluster_.engine().find_account(kept.request.account);
    if (account == nullptr) continue;
    const Incoming message = ViewOf(*account, kept.request);
    const RequestTarget target = TargetOf(message);
    // The leader of a stream that this server did not know yet may have performed it.
    const bool needs_receipt = IsSettledByReceipt(*account, target);
    const bool is_sure =
        IsForMeta(*account, target) &&
        (target.scope != Scope::kStream || needs_receipt || target.repeats || !account->enabled());
    if (term.is_inherited && is_sure && !needs_receipt)
      cluster_.receipts().ledger().Unwatch(RequestKey(*account, message));
    if (!term.is_inherited) {
      meta_requests.Add(RequestKey(*account, message), now);
    } else if (!TakeInherited(*account, target, message) && is_sure) {
      kept.until = now + kKeepMs;
      // The note of a leader that was just elected lists only what it still remembered itself.
      const bool is_old =
          cluster_.engine().host.SteadyMs() >= kept.heard_at + MetaRequests::kRememberedMs;
      kept.request.is_new_to_meta = !WasAway() && !is_old && !IsAnswered(*account, message);
      kept.is_own = !needs_receipt && kept.request.is_new_to_meta;
      Keep(std::move(kept));
    }
  }
  recent_bytes_ = 0;
  cluster_.WantRetry();
}

void RequestRouter::Watch(const Account& account, const RequestTarget& target, ServerId leader,
                          const Incoming& message, uint64_t wait_ms) {
  if (message.reply.empty() || !cluster_.receipts().are_complete()) return;
  if (leader == 0) {
    const auto stream = cluster_.state().Find({account.name(), std::string(target.name)});
    if (stream != nullptr && stream->peers.size() == 1) leader = stream->peers.front().server();
  }
  const uint64_t now = cluster_.engine().timers.now();
  cluster_.receipts().ledger().Watch(RequestKey(account, message),
                                     {CopyOf(account, message), leader, now, now + wait_ms});
}

bool RequestRouter::IsForDeletedStream(const note::Request& request) const {
  const RequestTarget target = TargetOf({.subject = request.subject});
  return target.scope == Scope::kStream && changes_.WasDeleted({request.account, target.name}) &&
         cluster_.state().Find({request.account, std::string(target.name)}) == nullptr;
}

// A leader that is only silent may yet answer, unless it has been replaced.
bool RequestRouter::IsOrphan(const RequestLedger::Watched& watched) const {
  const auto& [request, leader, since, not_before] = watched;
  const Account* const account = cluster_.engine().find_account(request.account);
  if (account == nullptr) return false;
  const RequestTarget target = TargetOf(ViewOf(*account, request));
  if (leader == RequestLedger::kAnyLeader && !IsForMeta(*account, target)) return false;
  const bool is_overdue = cluster_.engine().timers.now() >= since + kKeepMs;
  // The leader of a deleted stream has not failed, so its receipt is worth waiting for. So is
  // the meta leader's for its "not found", once the name is in use again.
  if (target.scope == Scope::kStream && changes_.WasDeleted({account->name(), target.name}) &&
      !is_overdue &&
      (!IsForMeta(*account, target) ||
       !cluster_.receipts().HasLast({request.account, std::string(target.name)})))
    return false;
  const Action action = Decide(*account, target, false).action;
  if (action == Action::kLeave) return is_overdue && IsForDeletedStream(request);
  return action == Action::kPerform ||
         (leader != 0 && leader != cluster_.self() && leader != RequestLedger::kAnyLeader &&
          !cluster_.servers().IsReachable(leader));
}

void RequestRouter::LeaveTo(ServerId leader, const StreamKey& key) {
  cluster_.receipts().ledger().LeaveTo(leader, [&](const note::Request& request) {
    const RequestTarget target = TargetOf({.subject = request.subject});
    return target.scope == Scope::kStream && target.name == key.name &&
           request.account == key.account;
  });
}

void RequestRouter::AwaitMetaLeader(uint64_t key, std::function<void(Strand&)> refuse) {
  constexpr size_t kWaitsMax = 1024;
  if (system_waits_.size() >= kWaitsMax) {
    // While the disk holds up the strand, refusals would only pile up.
    if (!cluster_.disk().hangs())
      cluster_.engine().strands->Of({}, kMetaStrand).Post(std::move(refuse));
    return;
  }
  system_waits_.push_back({key, cluster_.engine().timers.now() + kKeepMs,
                           cluster_.receipts().are_complete(), std::move(refuse)});
}

void RequestRouter::Tick() {
  const uint64_t now = cluster_.engine().timers.now();
  RequestLedger& ledger = cluster_.receipts().ledger();
  Host& host = cluster_.engine().host;
  const uint64_t steady = host.SteadyMs();
  if (steady >= away_from_) was_away_until_ = now + 2 * MetaRequests::kRememberedMs;
  if (cluster_.shared_meta().view().is_current) away_from_ = steady + MetaRequests::kRememberedMs;
  changes_.Expire(now);
  stalled_.Forget([&](uint64_t fence) { return host.HasPassed(fence); });
  if (cluster_.servers().HasSilentRoute())
    stalled_.OnSilence(now, [&] { return host.FenceRoutes(); });
  cluster_.receipts().Tick();
  const auto is_orphan = [this](const RequestLedger::Watched& one) { return IsOrphan(one); };
  for (note::Request& request : ledger.TakeOrphans(now, cluster_.TickMs() / 2, is_orphan)) {
    const bool passes_on = IsForDeletedStream(request);
    Keep({.request = std::move(request),
          .until = now + kKeepMs,
          .is_own = passes_on,
          .is_in_doubt = passes_on});
  }
  std::erase_if(system_waits_, [&](SystemWait& wait) {
    const MetaView meta = cluster_.shared_meta().view();
    if (ledger.IsAnswered(wait.key) || cluster_.meta().transfer().WasPerformed(wait.key) ||
        (!wait.expects_receipt && meta.leader != 0 && meta.leader != cluster_.self()))
      return true;
    if (!meta.leads && now < wait.until) return false;
    cluster_.engine().strands->Of({}, kMetaStrand).Post(std::move(wait.refuse));
    return true;
  });
}

}  // namespace martlet::jetstream
