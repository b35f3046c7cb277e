#include "jetstream/replication/requests/request_router.h"

#include <algorithm>
#include <utility>

#include <absl/hash/hash.h>

#include "base/check.h"
#include "base/hash.h"
#include "jetstream/api/cluster_requests.h"
#include "jetstream/replication/cluster.h"
#include "jetstream/replication/replica/replica.h"
#include "jetstream/strands.h"
#include "jetstream/stream/stream.h"

namespace martlet::jetstream {
namespace {

uint64_t CopyKey(const Account& account, const Incoming& message) {
  return absl::HashOf(account.id(), message.subject, message.reply, message.body);
}

bool HasNamedConsumer(const Context& turn, const RequestTarget& target) {
  return turn.stream != nullptr &&
         turn.stream->consumers().Find(std::string(target.consumer)) != nullptr;
}

bool IsForStreamShard(const RequestTarget& target) {
  return target.is_stream && target.scope != Scope::kChange;
}

bool IsNew(const Account& account, uint64_t now) {
  return account.is_resolved() && now < account.known_since_ms() + RequestCopies::kNewAccountMs;
}

}  // namespace

uint64_t RequestRouter::RequestKey(const Account& account, const Incoming& message) {
  return MessageKey(message, base::HashBytes(account.name(), 0));
}

note::Request CopyOf(const Account& account, const Incoming& message) {
  return {account.name(), std::string(message.subject), std::string(message.reply),
          std::string(message.headers), std::string(message.body)};
}

Incoming ViewOf(const Account& account, const note::Request& request) {
  return {account.id(), request.subject, request.reply, request.headers, request.body};
}

unsigned RequestRouter::ShardOf(std::string_view account, const RequestTarget& target) const {
  return IsForStreamShard(target) ? cluster_.engine().directory.ShardOf(account, target.name) : 0;
}

unsigned RequestRouter::ShardOf(const note::Request& request) const {
  if (!subject::IsStreamApi(request.subject)) return 0;
  const RequestTarget target = TargetOf({.subject = request.subject, .body = request.body});
  if (request.config_version == 0) return ShardOf(request.account, target);
  return cluster_.engine().directory.ShardOf(request.account, target.name);
}

bool RequestRouter::IsForMeta(const Account& account, const RequestTarget& target) const {
  return !account.enabled() || !target.is_stream || target.scope != Scope::kStream ||
         cluster_.state().Find({account.name(), std::string(target.name)}) == nullptr;
}

bool RequestRouter::IsSettledByReceipt(const Account& account, const RequestTarget& target) const {
  return target.scope == Scope::kStream && account.enabled() &&
         cluster_.receipts().are_sent_by_all();
}

void RequestRouter::PassOn(const Account& account, const RequestTarget& target, ServerId leader,
                           const Incoming& message) {
  if (!account.is_resolved() || leader != cluster_.shared_meta().view().leader ||
      !IsForMeta(account, target))
    return;
  note::Request request = CopyOf(account, message);
  request.may_be_heard = true;
  cluster_.notes().Send(leader, std::move(request));
}

bool RequestRouter::IsFirstCopy(const Account& account, const Incoming& message,
                                bool is_passed_on) {
  const uint64_t now = cluster_.engine().timers.now();
  const bool is_new = IsNew(account, now);
  if (!is_new && (is_passed_on || copies_.empty())) return !is_passed_on;
  return copies_.IsFirst(CopyKey(account, message), is_passed_on, is_new, now);
}

RequestRouter::Decision RequestRouter::Decide(const Account& account, const RequestTarget& target,
                                              bool is_late) const {
  if (!account.enabled() || !target.is_stream || target.scope != Scope::kStream) {
    return DecideForMeta(target, is_late);
  }
  return DecideForStream({account.name(), std::string(target.name)}, target, is_late);
}

RequestRouter::Decision RequestRouter::DecideForMeta(const RequestTarget& target,
                                                     bool is_late) const {
  const MetaView meta = cluster_.shared_meta().view();
  if (meta.leads) {
    if (!is_late && !meta.is_settled) return {Action::kWait, cluster_.self()};
    if (target.scope == Scope::kChange) return {Action::kPerform, 0, kMetaStrand};
    const bool stays = !target.is_stream || target.scope == Scope::kRestore;
    return {Action::kPerform, 0, stays ? target.name : kAccountStrand};
  }
  if (meta.leader != 0 && meta.leader != cluster_.self()) return {Action::kLeave, meta.leader};
  return {is_late ? Action::kRefuse : Action::kWait};
}

RequestRouter::Decision RequestRouter::DecideForStream(const StreamKey& key,
                                                       const RequestTarget& target,
                                                       bool is_late) const {
  const Replica* const replica = cluster_.replicas().Find(key);
  if (cluster_.engine().find_account(key.account)->Find(key.name) != nullptr &&
      (replica == nullptr || !replica->leadership.is_replaced())) {
    return {Action::kPerform, 0, target.name};
  }
  const auto assignment = cluster_.state().Find(key);
  if (assignment == nullptr) return DecideForMeta(target, is_late);
  const ServerId leader = replica == nullptr ? 0 : raft::ServerOf(replica->group().leader());
  if (leader != 0 && leader != cluster_.self() && cluster_.servers().IsOnline(leader)) {
    return {Action::kLeave, leader};
  }
  const std::vector<ServerId> servers = assignment->Servers();
  const auto speaker =
      std::ranges::find_if(servers, [&](auto id) { return cluster_.servers().IsOnline(id); });
  if (speaker == servers.end()) {
    if (cluster_.servers().HasLeavingReplica(*assignment)) return {Action::kLeave};
    // One server says so, unless there is none to agree on.
    const Decision decision = DecideForMeta(target, is_late);
    return decision.action == Action::kPerform ? Decision{Action::kRefuse} : decision;
  }
  if (assignment->On(cluster_.self()) == nullptr) return {Action::kLeave};
  if (!is_late) return {Action::kWait};
  return {*speaker == cluster_.self() || leader == cluster_.self() ? Action::kRefuse
                                                                   : Action::kLeave};
}

Strand& RequestRouter::StrandOf(const Account& account, const RequestTarget& target,
                                const Decision& decision) {
  Strands& strands = *cluster_.engine().strands;
  if (decision.strand == kMetaStrand) return strands.Of({}, kMetaStrand);
  Strand& strand = strands.Of(account.name(), decision.strand);
  if (target.scope == Scope::kRestore && target.makes_files) strand.ExpectFiles();
  return strand;
}

Strand* RequestRouter::Route(Account& account, const Incoming& message, const Sender& sender) {
  const RequestTarget target = TargetOf(message);
  if (target.name.empty() || ShardOf(account.name(), target) != cluster_.engine().shard ||
      !IsFirstCopy(account, message, false)) {
    return nullptr;
  }
  Receipts& receipts = cluster_.receipts();
  const uint64_t key = RequestKey(account, message);
  const bool expects_receipt = !message.reply.empty() && receipts.OnHeard(key, sender);
  if (!target.only_reads() && stalled_.HasHeldBack(sender.fence, cluster_.engine().timers.now())) {
    RefuseHeldBack(account, target, message);
    return nullptr;
  }
  Strand* const strand = RouteFirstCopy(account, target, message, sender, expects_receipt);
  // The meta leader would take over a request that is still in its own queue.
  const bool is_queued_for_meta = strand != nullptr && IsForMeta(account, target);
  if (expects_receipt && target.scope == Scope::kStream && !is_queued_for_meta &&
      !receipts.ledger().IsWatched(key))
    Watch(account, target, RequestLedger::kAnyLeader, message);
  return strand;
}

void RequestRouter::RefuseHeldBack(const Account& account, const RequestTarget& target,
                                   const Incoming& message) {
  const uint64_t now = cluster_.engine().timers.now();
  // The next leader must not take it for a request that nobody has had.
  if (IsForMeta(account, target) && cluster_.shared_meta().view().leads)
    cluster_.engine().directory.meta_requests().Add(RequestKey(account, message), now);
  Keep({.request = CopyOf(account, message), .until = now + kKeepMs, .is_held_back = true});
  cluster_.WantRetry();
}

Strand* RequestRouter::RouteFirstCopy(Account& account, const RequestTarget& target,
                                      const Incoming& message, const Sender& sender,
                                      bool expects_receipt) {
  Replica* const replica = cluster_.replicas().Find({account.name(), std::string(target.name)});
  if (target.steps_down && replica != nullptr) replica->succession.StayPut();
  const bool is_for_meta = IsForMeta(account, target);
  // The creation of a stream can overtake a request, such as a purge that has had its answer.
  const auto fence = is_for_meta ? std::nullopt : changes_.FenceOf({account.name(), target.name});
  if (fence && IsAnswered(account, message)) return nullptr;
  const bool predates_stream = sender.fence < fence.value_or(0);
  if (!is_for_meta && !predates_stream && replica != nullptr && replica->incoming.takes_copies())
    return &replica->strand();
  const bool leads_meta = is_for_meta && cluster_.shared_meta().view().leads;
  if (leads_meta) FollowMetaTerm();
  MetaRequests& meta_requests = cluster_.engine().directory.meta_requests();
  bool is_old =
      target.scope == Scope::kStream
          ? predates_stream || (replica != nullptr && replica->watch.PredatesRequest(sender))
          : cluster_.shared_meta().PredatesLeader(sender);
  if (leads_meta && meta_term_.is_inherited && cluster_.shared_meta().PredatesLeader(sender)) {
    if (TakeInherited(account, target, message)) return nullptr;
    is_old = WasAway() || IsAnswered(account, message);
  }
  const bool is_recent =
      is_for_meta && !leads_meta && (expects_receipt || !IsSettledByReceipt(account, target));
  if (is_recent) Remember(account, message);
  if (is_old && !target.repeats && (expects_receipt || !predates_stream)) {
    // The next leader must not take it for a request that nobody has performed.
    if (leads_meta) meta_requests.Add(RequestKey(account, message), cluster_.engine().timers.now());
    Watch(account, target, 0, message);
    return nullptr;
  }
  const Decision decision = Decide(account, target, false);
  if (decision.action == Action::kPerform && !is_old) return &StrandOf(account, target, decision);
  if (decision.action == Action::kLeave) {
    PassOn(account, target, decision.leader, message);
    Watch(account, target, decision.leader, message);
    return nullptr;
  }
  const bool is_own =
      decision.leader == cluster_.self() ||
      (target.scope == Scope::kStream && replica != nullptr && replica->group().is_leader());
  Keep({.request = CopyOf(account, message),
        .until = cluster_.engine().timers.now() + kKeepMs,
        .is_own = is_own && !is_old,
        .is_recent = is_recent,
        .may_lack_receipt = !is_for_meta && !is_own && !expects_receipt});
  if (decision.action != Action::kWait) cluster_.WantRetry();
  return nullptr;
}

bool RequestRouter::HasDeletedStream(const Context& turn) const {
  if (!changes_.WasDeleted({turn.account_name, turn.name})) return false;
  const auto assignment = cluster_.state().Find({turn.account_name, turn.name});
  return assignment == nullptr || turn.stream == nullptr ||
         (turn.member != nullptr && ReplicaOf(turn)->group().id() != assignment->group);
}

void RequestRouter::Perform(Account& account, Context& context, const Incoming& message) {
  const RequestTarget target = TargetOf(message);
  const bool is_for_stream = target.scope == Scope::kStream && context.name == target.name;
  // If the stream was deleted while it waited for this turn, another server may have answered.
  if (is_for_stream && HasDeletedStream(context) && IsAnswered(account, message)) return;
  // A request is on the wrong shard if it was queued before the server joined its cluster.
  if (is_for_stream ? context.stream == nullptr
                    : ShardOf(account.name(), target) != context.engine.shard) {
    return is_for_stream && IsForMeta(account, target) ? KeepForMeta(account, target, message)
                                                       : Keep(account, message);
  }
  if (!is_for_stream) {
    MetaRequests& meta_requests = context.engine.directory.meta_requests();
    const bool is_confirmed = !meta_requests.is_closed() && cluster_.shared_meta().Confirm();
    if (!is_confirmed && !meta_requests.is_closed()) return KeepForMeta(account, target, message);
    // It is the successor's, or this server's again if the transfer fails.
    if (!is_confirmed ||
        !meta_requests.Add(RequestKey(account, message), context.engine.timers.now())) {
      // A successor that had not heard of a deletion has left it to the stream's leader.
      const bool is_deleted =
          target.scope == Scope::kStream && changes_.WasDeleted({account.name(), target.name});
      return IsSettledByReceipt(account, target) || is_deleted
                 ? KeepForMeta(account, target, message, true)
                 : Remember(account, message);
    }
  }
  if (!account.enabled()) {
    RefuseRequest(context, message);
  } else if (is_for_stream || target.scope != Scope::kStream) {
    if (target.type == "consumer_create" && HasNamedConsumer(context, target))
      changes_.OnUpdated({account.name(), target.name, target.consumer}, message.body,
                         context.engine.timers.now());
    const bool has_job = PerformRequest(account, context, message);
    const bool is_postponed =
        !kept_.empty() && kept_.back().is_own && kept_.back().request.reply == message.reply;
    if (is_postponed) return;
    if (is_for_stream && !message.reply.empty())
      cluster_.receipts().Track(context, CopyOf(account, message), RequestKey(account, message),
                                has_job);
  } else if (cluster_.state().Find({account.name(), std::string(target.name)}) == nullptr) {
    // A deletion can overtake both a request and its receipt.
    if (!IsAnswered(account, message))
      cluster_.receipts().AwaitLast({account.name(), std::string(target.name)});
    if (IsAnswered(account, message)) return;  // also if another copy has passed this one
    PerformRequest(account, context, message, StreamNotFound());
  } else {
    return target.repeats ? KeepForMeta(account, target, message)
                          : Watch(account, target, 0, message);
  }
  SendReceipt(account, context, message);
}

void RequestRouter::Keep(const Account& account, const Incoming& message) {
  Keep({CopyOf(account, message), cluster_.engine().timers.now() + kKeepMs, true});
}

// Meanwhile another may say "not found", and the client may create the stream.
void RequestRouter::KeepForMeta(const Account& account, const RequestTarget& target,
                                const Incoming& message, bool is_handed_over) {
  note::Request request = CopyOf(account, message);
  request.is_new_to_meta = is_handed_over;
  Keep({.request = std::move(request),
        .until = cluster_.engine().timers.now() + kKeepMs,
        .is_own = true,
        .is_in_doubt = target.scope == Scope::kStream && account.enabled()});
}

void RequestRouter::Keep(Kept kept) {
  if (!subject::MaySend(Purpose::kResponse, kept.request.reply)) kept.request.reply.clear();
  if (kept_bytes_ + kept.request.bytes() > kKeptBytesMax) {
    // The meta leader answers its own copy.
    if (!kept.request.may_be_heard) Refuse(std::move(kept.request));
    return;
  }
  kept_bytes_ += kept.request.bytes();
  kept_.push_back(std::move(kept));
}

// On a strand that never waits, so that refusals do not pile up.
void RequestRouter::Refuse(note::Request request, ApiError error) {
  Account* const account = cluster_.engine().find_account(request.account);
  if (account == nullptr || request.reply.empty()) return;
  cluster_.engine()
      .strands->Of(account->name(), " refusals")
      .Post([account, request = std::move(request), error = std::move(error)](Strand& turn) {
        Incoming message = ViewOf(*account, request);
        if (request.is_system && turn.settings.system_account)
          message.account = *turn.settings.system_account;
        PerformRequest(*account, turn, message, error);
      });
}

void RequestRouter::SendReceipt(const Account& account, Context& turn, const Incoming& message) {
  if (message.reply.empty()) return;
  const RequestTarget target = TargetOf(message);
  cluster_.receipts().Send(
      turn,
      IsForStreamShard(target) ? StreamKey{account.name(), std::string(target.name)} : StreamKey(),
      RequestKey(account, message));
}

bool RequestRouter::IsAnswered(const Account& account, const Incoming& message) const {
  return cluster_.receipts().ledger().IsAnswered(RequestKey(account, message));
}

bool RequestRouter::MayBeOutdated(const Account& account, const Context& turn,
                                  const Incoming& message) const {
  const RequestTarget target = TargetOf(message);
  const bool is_gone = cluster_.state().Find({account.name(), std::string(target.name)}) == nullptr;
  if (target.type == "stream_create")
    return is_gone &&
           changes_.MayBeDeleted({account.name(), target.name}, turn.engine.timers.now());
  // Without a stream, "not found" is right however old the request is.
  if (target.type != "consumer_create" || (is_gone && turn.stream == nullptr)) return false;
  const RecentChanges::Name name = {account.name(), target.name, target.consumer};
  return HasNamedConsumer(turn, target) ? changes_.WasUpdatedByAnother(name, message.body)
                                        : !target.consumer.empty() && changes_.WasDeleted(name);
}

void RequestRouter::Retry() {
  const uint64_t now = cluster_.engine().timers.now();
  ForgetRecent(now);
  CHECK(kept_.empty() == (kept_bytes_ == 0) && recent_.empty() == (recent_bytes_ == 0));
  if (cluster_.shared_meta().view().leads) FollowMetaTerm();
  for (Kept& kept : std::exchange(kept_, {})) {
    kept_bytes_ -= kept.request.bytes();
    if (!Dispatch(kept)) Keep(std::move(kept));
  }
  cluster_.performed().Retry();
  copies_.Expire(now);
}

// A note travels on another connection than the client's subscription to the reply, and can
// overtake it. The response would then find nobody.
bool RequestRouter::AwaitsReplyInterest(const note::Request& request, uint64_t until) const {
  EngineContext& engine = cluster_.engine();
  if (engine.timers.now() >= until || request.reply.empty()) return false;
  const Account* const account = engine.find_account(request.account);
  if (account == nullptr || (request.may_be_heard && !IsNew(*account, engine.timers.now())))
    return false;
  const AccountId requester =
      request.is_system ? engine.settings.system_account.value_or(account->id()) : account->id();
  return !engine.interest.IsWanted(requester, request.reply, Audience::kAnybodyOrStream, {});
}

// Only the copy from a route tells whether it is older than this server's leadership.
bool RequestRouter::AwaitsOwnCopy(const Account& account, Kept& kept) {
  EngineContext& engine = cluster_.engine();
  const uint64_t now = engine.timers.now();
  if (now >= kept.interest_until || !IsNew(account, now) ||
      copies_.Has(CopyKey(account, ViewOf(account, kept.request))))
    return false;
  if (kept.fence == 0) kept.fence = engine.host.FenceRoutes();
  return !engine.host.HasPassed(kept.fence);
}

bool RequestRouter::Dispatch(Kept& kept) {
  if (AwaitsReplyInterest(kept.request, kept.interest_until)) return false;
  Account* const account = cluster_.engine().find_account(kept.request.account);
  if (account == nullptr || !account->is_known()) {
    constexpr uint64_t kLookupMs = 2000;  // the default timeout of resolvers
    const uint64_t now = cluster_.engine().timers.now();
    if (!kept.request.may_be_heard) return now >= kept.until;
    kept.interest_until = now + kReplyInterestMs;
    return now >= kept.until + kLookupMs;
  }
  if (kept.request.may_be_heard && AwaitsOwnCopy(*account, kept)) return false;
  const RequestTarget target = TargetOf(ViewOf(*account, kept.request));
  if (std::exchange(kept.request.may_be_heard, false)) {
    if (!IsFirstCopy(*account, ViewOf(*account, kept.request), true)) return true;
    cluster_.receipts().ledger().OnHeard(RequestKey(*account, ViewOf(*account, kept.request)),
                                         cluster_.engine().timers.now());
    // Its sender may not know the stream or the next meta leader yet. Either has another copy.
    kept.is_own = Decide(*account, target, false).action != Action::kLeave;
  }
  if (target.name.empty()) return true;
  if (const unsigned shard = ShardOf(account->name(), target); shard != cluster_.engine().shard) {
    if (!cluster_.is_ready()) return cluster_.engine().timers.now() >= kept.until;
    cluster_.team().Post(shard, [kept](Cluster& owner) {
      owner.router().Keep(kept);
      owner.WantRetry();
    });
    return true;
  }
  Decision decision = Decide(*account, target, cluster_.engine().timers.now() >= kept.until);
  if (decision.action == Action::kWait) return false;
  if (kept.is_held_back) {
    if (decision.action == Action::kLeave) return true;
    decision.action = Action::kRefuse;
  }
  const bool finds_no_stream = target.scope == Scope::kStream && IsForMeta(*account, target) &&
                               (account->Find(std::string(target.name)) == nullptr ||
                                changes_.WasDeleted({account->name(), target.name}));
  // Its leader had it before the deletion, as during this server's upgrade.
  if (finds_no_stream && kept.may_lack_receipt) return true;
  if (decision.action == Action::kLeave && kept.is_own && decision.leader != 0 &&
      (target.repeats || finds_no_stream)) {
    cluster_.notes().Send(decision.leader, std::move(kept.request));
    return true;
  }
  kept.is_own &= !kept.is_in_doubt;
  if (decision.action == Action::kLeave && !kept.is_own) {
    Watch(*account, target, decision.leader, ViewOf(*account, kept.request));
    PassOn(*account, target, decision.leader, ViewOf(*account, kept.request));
    return true;
  }
  // An earlier meta leader may have forwarded it to the cluster that has the stream.
  const bool is_harmless =
      finds_no_stream &&
      (kept.request.is_new_to_meta || cluster_.engine()
                                          .directory.names()
                                          .OwnerOf({account->name(), std::string(target.name)})
                                          .empty());
  // A leader that this server did not know of may have performed it.
  const bool performs =
      decision.action == Action::kPerform && (kept.is_own || target.repeats || is_harmless);
  if (!performs) decision.strand = kAccountStrand;
  StrandOf(*account, target, decision)
      .Post([this, account, performs, is_own = kept.is_own,
             request = std::move(kept.request)](Strand& turn) {
        const Incoming message = ViewOf(*account, request);
        if (!is_own && IsAnswered(*account, message)) return;
        if (performs && (is_own || !MayBeOutdated(*account, turn, message)))
          return Perform(*account, turn, message);
        AnswerWithoutLeader(*account, turn, message);
        SendReceipt(*account, turn, message);
      });
  return true;
}

void RequestRouter::OnRequest(note::Request request) {
  const uint64_t now = cluster_.engine().timers.now();
  const Account* const account = cluster_.engine().find_account(request.account);
  if (!subject::IsStreamApi(request.subject)) return;
  if ((account == nullptr || !account->is_known()) &&
      !cluster_.engine().host.WantAccount(request.account, false))
    return;
  if (!subject::MaySend(Purpose::kResponse, request.reply)) request.reply.clear();
  if (request.config_version != 0) return cluster_.performed().OnRequest(std::move(request));
  Keep({std::move(request), now + kKeepMs, false, now + kReplyInterestMs});
  Retry();
}

}  // namespace martlet::jetstream
