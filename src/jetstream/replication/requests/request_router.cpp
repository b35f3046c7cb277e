#include "jetstream/replication/requests/request_router.h"

#include <algorithm>
#include <utility>

#include "base/hash.h"
#include "jetstream/api/system_requests.h"
#include "jetstream/replication/cluster.h"
#include "jetstream/replication/replica/replica.h"
#include "jetstream/strands.h"

namespace martlet::jetstream {
namespace {

using Duty = RequestTable::Duty;

// Whether this server may have missed the original of a request.
bool IsNew(const Account& account, uint64_t now) {
  return account.is_resolved() && now < account.known_since_ms() + request_times::kClientTimeoutMs;
}

RequestTarget TargetOfCopy(const note::Request& request) {
  return TargetOf({.subject = request.subject, .body = request.body});
}

}  // namespace

uint64_t RequestKey(const Account& account, const Incoming& message) {
  return MessageKey(message, base::HashBytes(account.name(), 0));
}

uint64_t RequestKey(const note::Request& request) {
  return MessageKey({{}, request.subject, request.reply, request.headers, request.body},
                    base::HashBytes(request.account, 0));
}

note::Request CopyOf(const Account& account, const Incoming& message) {
  return {account.name(), std::string(message.subject), std::string(message.reply),
          std::string(message.headers), std::string(message.body)};
}

Incoming ViewOf(const Account& account, const note::Request& request) {
  return {account.id(), request.subject, request.reply, request.headers, request.body};
}

uint64_t RequestRouter::now() const { return cluster_.engine().timers.now(); }

unsigned RequestRouter::ShardOf(std::string_view account, const RequestTarget& target) const {
  return target.is_stream && target.scope != Scope::kChange
             ? cluster_.engine().directory.ShardOf(account, target.name)
             : 0;
}

unsigned RequestRouter::ShardOf(const note::Request& request) const {
  if (!subject::IsStreamApi(request.subject)) return 0;
  const RequestTarget target = TargetOfCopy(request);
  if (request.config_version == 0) return ShardOf(request.account, target);
  return cluster_.engine().directory.ShardOf(request.account, target.name);
}

Strand& RequestRouter::StrandOf(const Account& account, const RequestTarget& target,
                                std::string_view name) {
  Strands& strands = *cluster_.engine().strands;
  if (name == kMetaStrand) return strands.Of({}, kMetaStrand);
  Strand& strand = strands.Of(account.name(), name);
  if (target.scope == Scope::kRestore && target.makes_files) strand.ExpectFiles();
  return strand;
}

RequestRouter::Row RequestRouter::MakeRow(const RequestTarget& target, note::Request request) {
  // As in Strand::Queue(), or the turn would compute another key.
  if (!subject::MaySend(Purpose::kResponse, request.reply)) request.reply.clear();
  const uint64_t key = RequestKey(request);
  return {.key = key,
          .request = std::move(request),
          .stream = target.scope == Scope::kStream ? std::string(target.name) : std::string()};
}

const RequestRouter::Row* RequestRouter::Hear(Row row, State state) {
  const Row* const added = table_.Hear(row, state, now());
  if (added == nullptr && state != State::kLeft && state != State::kInDoubt &&
      !row.request.may_be_heard)
    Refuse(std::move(row.request));
  return added;
}

Strand* RequestRouter::Route(Account& account, const Incoming& message, const Sender& sender) {
  const RequestTarget target = TargetOf(message);
  EngineContext& engine = cluster_.engine();
  if (target.name.empty() || ShardOf(account.name(), target) != engine.shard) return nullptr;
  Replica* const replica = cluster_.replicas().Find({account.name(), std::string(target.name)});
  if (target.steps_down && replica != nullptr) replica->succession.StayPut();
  const bool is_for_meta = IsForMeta(cluster_, account, target);
  const bool leads_meta = is_for_meta && cluster_.shared_meta().view().leads;
  if (leads_meta) FollowMetaTerm();
  const Responsibility here = FindResponsibility(cluster_, account, target);

  // Whether an earlier leader, or one of an earlier stream of that name, may have had it.
  const auto created = is_for_meta ? std::nullopt : changes_.FenceOf({account.name(), target.name});
  const bool predates_stream = sender.fence < created.value_or(0);
  const bool predates_meta = leads_meta && cluster_.shared_meta().PredatesLeader(sender);
  const bool is_old = target.scope != Scope::kStream
                          ? predates_meta
                          : predates_stream || (here.term != 0 && replica != nullptr &&
                                                replica->watch.PredatesRequest(sender));
  const bool is_inherited = predates_meta && meta_term_.is_inherited;

  Row row = MakeRow(target, CopyOf(account, message));
  row.group = here.group;
  row.term = is_old || is_inherited ? 0 : here.term;
  row.expects_receipt = !row.request.reply.empty() && cluster_.receipts().WillCome(sender);
  row.is_local = !sender.is_remote;
  row.may_be_unheard = !cluster_.servers().ReachesAll();
  // Each member gets its own copy from a hub, and an import gives each another reply subject.
  if (!row.request.reply.empty() && target.is_recorded && !predates_stream && !sender.is_from_hub &&
      (!is_for_meta || (target.scope == Scope::kChange && !engine.settings.shares_streams())))
    row.sent_after = table_.DateOf(sender.fence);
  if (is_for_meta) row.steady_ms = engine.host.SteadyMs();
  // The creation or deletion of a stream can overtake both a request and its receipt.
  const bool is_sure = row.term != 0 && !created && !(is_for_meta && !row.stream.empty());
  if (!table_.IsNew(row.key, is_sure, now())) return nullptr;

  const bool is_held_back = !target.only_reads() && stalled_.HasHeldBack(sender.fence, now());
  // If this server hands the meta group over, its successor must not take it for a request that
  // nobody has had.
  if (is_for_meta && (!leads_meta || is_held_back || (is_old && !is_inherited)))
    engine.directory.meta_requests().AddUnknown(row.key, now());
  if (is_held_back) {
    Hear(std::move(row), State::kHeldBack);
  } else if (!is_for_meta && !predates_stream && replica != nullptr &&
             replica->incoming.takes_copies()) {
    row.term = 0;
    return Hear(std::move(row), State::kShared) != nullptr ? &replica->strand() : nullptr;
  } else if (is_inherited) {
    if (const Row* const added = Hear(std::move(row), State::kWaiting)) Inherit(*added);
  } else if (is_old) {
    HearOld(std::move(row), target, predates_stream);
  } else if (here.duty == Duty::kPerform) {
    return Hear(std::move(row), State::kQueued) != nullptr ? &StrandOf(account, target, here.strand)
                                                           : nullptr;
  } else if (here.duty == Duty::kLeave) {
    row.leader = here.leader;
    if (const auto only = cluster_.state().Find({account.name(), row.stream});
        row.leader == 0 && only != nullptr && only->peers.size() == 1)
      row.leader = only->peers.front().server();
    if (is_for_meta) Offer(account, row);
    Hear(std::move(row), State::kLeft);
    return nullptr;
  } else {
    // A successor that has not heard of a deletion leaves it to the stream's leader.
    row.request.is_new_to_meta = leads_meta && !row.stream.empty();
    const State state = row.request.is_new_to_meta ? State::kReturned : State::kWaiting;
    Hear(std::move(row), state);
    if (here.duty == Duty::kWait) return nullptr;
  }
  cluster_.WantRetry();
  return nullptr;
}

void RequestRouter::HearOld(Row row, const RequestTarget& target, bool predates_stream) {
  const bool awaits_receipt = !target.repeats && (row.expects_receipt || !predates_stream);
  row.doubt_until = now() + cluster_.TickMs() / 2;
  reviews_all_ |= row.sent_after != 0;
  Hear(std::move(row), awaits_receipt ? State::kInDoubt : State::kWaiting);
}

void RequestRouter::Offer(const Account& account, const Row& row) {
  if (!account.is_resolved() || row.leader != cluster_.shared_meta().view().leader) return;
  note::Request copy = row.request;
  copy.may_be_heard = true;
  cluster_.notes().Send(row.leader, std::move(copy));
}

void RequestRouter::Perform(Account& account, Context& turn, const Incoming& message) {
  if (const Row* const row = table_.FindQueued(RequestKey(account, message)))
    cluster_.performer().Run(account, turn, message, row->id);
}

void RequestRouter::PerformEarly(Account& account, Context& turn, const Incoming& message) {
  const RequestTarget target = TargetOf(message);
  Row row = MakeRow(target, CopyOf(account, message));
  row.term = RequestTable::kAnyTerm;
  const bool is_here = ShardOf(account.name(), target) == turn.engine.shard;
  const Row* const added = Hear(std::move(row), is_here ? State::kQueued : State::kReturned);
  if (added != nullptr && is_here) cluster_.performer().Run(account, turn, message, added->id);
}

void RequestRouter::Keep(const Account& account, const Incoming& message) {
  if (cluster_.performer().Postpone(RequestKey(account, message))) return;
  Row row = MakeRow(TargetOf(message), CopyOf(account, message));
  row.term = RequestTable::kAnyTerm;
  Hear(std::move(row), State::kReturned);
}

void RequestRouter::OnRequest(note::Request request) {
  EngineContext& engine = cluster_.engine();
  if (!subject::IsStreamApi(request.subject) || (request.is_system && request.config_version == 0))
    return;
  const Account* const account = engine.find_account(request.account);
  const bool is_known = account != nullptr && account->is_known();
  if (!is_known && !engine.host.WantAccount(request.account, false)) return;
  if (!subject::MaySend(Purpose::kResponse, request.reply)) request.reply.clear();
  if (request.config_version != 0) return cluster_.performed().OnRequest(std::move(request));
  const RequestTarget target = TargetOfCopy(request);
  Row row = {.key = RequestKey(request),
             .stream = target.scope == Scope::kStream ? std::string(target.name) : std::string(),
             .expects_receipt = !request.reply.empty()};
  if (target.name.empty() || (request.may_be_heard && is_known && !IsNew(*account, now())) ||
      !table_.IsNewCopy(row.key, request.may_be_heard))
    return;
  if (request.is_new_to_meta && target.scope != Scope::kStream) row.term = RequestTable::kAnyTerm;
  // Only the original tells whether it is older than this server's leadership.
  if (row.term != RequestTable::kAnyTerm) row.fence = engine.host.FenceRoutes();
  row.request = std::move(request);
  Hear(std::move(row), State::kCopy);
  Retry();
}

void RequestRouter::AwaitMetaLeader(uint64_t key, note::Request request) {
  request.is_system = true;
  Row row = {.key = key,
             .request = std::move(request),
             .expects_receipt = cluster_.receipts().WillCome({})};
  // While the disk holds up the strand, refusals would only pile up.
  if (table_.Hear(row, State::kWaiting, now()) != nullptr || cluster_.disk().hangs()) return;
  cluster_.engine().strands->Of({}, kMetaStrand).Post([this, row = std::move(row)](Strand&) {
    RefuseSystemRequest(cluster_, row.key, row.request);
  });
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

// A note travels on another connection than the client's subscription to the reply, and can
// overtake it. The response would then find nobody.
bool RequestRouter::AwaitsReplyInterest(const note::Request& request, uint64_t until) const {
  EngineContext& engine = cluster_.engine();
  const Account* const account = engine.find_account(request.account);
  if (now() >= until || request.reply.empty() || account == nullptr) return false;
  const AccountId requester =
      request.is_system ? engine.settings.system_account.value_or(account->id()) : account->id();
  return !engine.interest.IsWanted(requester, request.reply, Audience::kAnybodyOrStream, {});
}

bool RequestRouter::IsCopyReady(const Account& account, const Row& row) const {
  const uint64_t until =
      std::max(row.heard_at, account.known_since_ms()) + request_times::kOtherRouteMs;
  return now() >= until || (!AwaitsReplyInterest(row.request, until) &&
                            (row.fence == 0 || cluster_.engine().host.HasPassed(row.fence)));
}

RequestTable::Situation RequestRouter::SituationOf(const Row& row) const {
  if (row.request.is_system) return SituationOfSystemRequest(row);
  const Account* const account = cluster_.engine().find_account(row.request.account);
  if (account == nullptr || !account->is_known()) {
    const bool is_late = now() >= row.since + request_times::kLongWaitMs;
    return {.duty = is_late ? Duty::kForget : Duty::kWait, .is_ready = false};
  }
  const RequestTarget target = TargetOfCopy(row.request);
  // It was queued before the server joined its cluster. A note takes it to the right shard.
  if (ShardOf(account->name(), target) != cluster_.engine().shard) {
    if (!cluster_.is_ready()) return {.duty = Duty::kWait, .late_duty = Duty::kForget};
    return {.duty = Duty::kLeave, .leader = cluster_.self()};
  }
  RequestTable::Situation situation = FindResponsibility(cluster_, *account, target);
  situation.is_ready = row.state != State::kCopy || IsCopyReady(*account, row);
  situation.leader_is_lost = row.leader != 0 && row.leader != cluster_.self() &&
                             !cluster_.servers().IsReachable(row.leader);
  return situation;
}

RequestTable::Situation RequestRouter::SituationOfSystemRequest(const Row& row) const {
  const MetaView meta = cluster_.shared_meta().view();
  if (cluster_.meta().transfer().WasPerformed(row.key) ||
      (!row.expects_receipt && meta.leader != 0 && meta.leader != cluster_.self()))
    return {Duty::kForget};
  return {meta.leads ? Duty::kRefuse : Duty::kWait, Duty::kRefuse};
}

void RequestRouter::Act(const RequestTable::Action& action) {
  using Kind = RequestTable::Action::Kind;
  const Row& row = *table_.Find(action.id);
  if (row.request.is_system) {
    return cluster_.engine().strands->Of({}, kMetaStrand).Post([this, id = row.id](Strand&) {
      const Row* const open = table_.Find(id);
      if (open == nullptr) return;
      RefuseSystemRequest(cluster_, open->key, open->request);
      table_.Move(id, State::kClosed, now());
    });
  }
  Account& account = *cluster_.engine().find_account(row.request.account);
  const RequestTarget target = TargetOfCopy(row.request);
  if (action.kind == Kind::kForward) return cluster_.notes().Send(row.leader, row.request);
  if (action.kind == Kind::kOffer) {
    if (IsForMeta(cluster_, account, target)) Offer(account, row);
    return;
  }
  const bool takes = action.kind == Kind::kTake;
  const std::string_view name =
      takes ? FindResponsibility(cluster_, account, target).strand : kAccountStrand;
  StrandOf(account, target, name)
      .Post([this, &account, takes, id = row.id, request = row.request](Strand& turn) {
        RequestPerformer& performer = cluster_.performer();
        takes ? performer.Run(account, turn, ViewOf(account, request), id)
              : performer.Refuse(account, turn, ViewOf(account, request), id);
      });
}

void RequestRouter::Review(bool all) {
  if (cluster_.shared_meta().view().leads) FollowMetaTerm();
  all |= std::exchange(reviews_all_, false);
  for (const RequestTable::Action& action : table_.Review(
           all, now(), cluster_.TickMs() / 2, [this](const Row& row) { return SituationOf(row); }))
    Act(action);
}

void RequestRouter::Retry() {
  Review(false);
  cluster_.performed().Retry();
}

void RequestRouter::Tick() {
  Host& host = cluster_.engine().host;
  const uint64_t steady = host.SteadyMs();
  if (steady >= away_from_) was_away_until_ = now() + 2 * MetaRequests::kRememberedMs;
  if (cluster_.shared_meta().view().is_current) away_from_ = steady + MetaRequests::kRememberedMs;
  changes_.Expire(now());
  stalled_.Forget([&](uint64_t fence) { return host.HasPassed(fence); });
  if (cluster_.servers().HasSilentRoute())
    stalled_.OnSilence(now(), [&] { return host.FenceRoutes(); });
  if (table_.WantsFence(now())) table_.OnFence(host.FenceRoutes(), now());
  cluster_.receipts().Tick();
  Review(true);
}

void RequestRouter::FollowMetaTerm() {
  const MetaRequests::Term term = cluster_.engine().directory.meta_requests().term();
  if (std::exchange(meta_term_, term).number == term.number) return;
  reviews_all_ = true;
  cluster_.WantRetry();
  if (!term.is_inherited) return;
  for (const RequestTable::Id id : table_.Undecided()) Inherit(*table_.Find(id));
}

void RequestRouter::Inherit(const Row& row) {
  if (row.request.is_system || row.group != 0 || row.term == RequestTable::kAnyTerm) return;
  EngineContext& engine = cluster_.engine();
  MetaRequests& requests = engine.directory.meta_requests();
  if (requests.TakeInherited(row.key)) return table_.Inherit(row.id, 0, now());
  // The list of a leader that was just elected has only what that still remembered itself. And the
  // leader of a stream that this server does not know yet may have performed it.
  const uint64_t steady = engine.host.SteadyMs();
  if (steady < std::min(away_from_, row.steady_ms + MetaRequests::kRememberedMs) &&
      now() >= was_away_until_ && !row.was_forwarded && (row.stream.empty() || row.expects_receipt))
    return table_.Inherit(row.id, meta_term_.number, now());
  requests.AddUnknown(row.key, now());
}

void RequestRouter::OnLeading(const StreamKey& key, bool is_transferred) {
  if (table_.size() == 0) return;
  reviews_all_ = true;
  if (!is_transferred) return;
  table_.MoveAll(State::kShared, now(), [&](const Row& row) {
    return (row.state == State::kLeft || row.state == State::kInDoubt) && row.group != 0 &&
           row.stream == key.name && row.request.account == key.account;
  });
}

void RequestRouter::OnCreated(const StreamKey& key) {
  const bool returns = changes_.WasDeleted({key.account, key.name});
  changes_.OnCreated({key.account, key.name}, returns ? cluster_.engine().host.FenceRoutes() : 0,
                     now());
}

void RequestRouter::OnEntry(GroupId group, std::optional<std::string_view> records) {
  table_.OnEntry(group, records, now(), [group](Row& row) {
    row.group = group;
    row.stream = TargetOfCopy(row.request).name;
  });
}

}  // namespace martlet::jetstream
