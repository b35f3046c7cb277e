#include "jetstream/replication/requests/request_performer.h"

#include <utility>

#include "jetstream/api/cluster_requests.h"
#include "jetstream/replication/cluster.h"
#include "jetstream/replication/replica/replica.h"
#include "jetstream/strands.h"
#include "jetstream/stream/stream.h"

namespace martlet::jetstream {
namespace {

using Outcome = RequestRecord::Outcome;
using Row = RequestTable::Row;
using State = RequestTable::State;
using Verdict = RequestTable::Verdict;

bool HasNamedConsumer(const Context& turn, const RequestTarget& target) {
  return turn.stream != nullptr &&
         turn.stream->consumers().Find(std::string(target.consumer)) != nullptr;
}

bool IsAnsweredBy(const Row& row, const Context& turn) {
  return row.state == State::kAnswering && row.stream == turn.name &&
         row.request.account == turn.account_name;
}

}  // namespace

uint64_t RequestPerformer::now() const { return cluster_.engine().timers.now(); }

void RequestPerformer::Run(Account& account, Context& turn, const Incoming& message, Id id) {
  const RequestTarget target = TargetOf(message);
  const bool is_for_stream = target.scope == Scope::kStream && turn.name == target.name;
  const Row* row = table_.Find(id);
  if (row == nullptr) return;
  if (row->state < State::kQueued || (is_for_stream && turn.stream == nullptr))
    return table_.Move(id, State::kReturned, now());
  if (!is_for_stream && !LeadsMeta(account, target, message, id)) return;
  row = table_.Find(id);
  if (row == nullptr) return;
  const Verdict verdict = table_.Judge(*row, FindResponsibility(cluster_, account, target), now());
  if (!account.enabled()) {
    RefuseRequest(turn, message);
  } else if (verdict == Verdict::kRepeatAnswer ||
             (verdict == Verdict::kInDoubt && !IsHarmless(account, turn, message, *row))) {
    return Refuse(account, turn, message, id);
  } else if (is_for_stream) {
    return PerformOnStream(account, turn, message, id);
  } else if (target.scope == Scope::kChange) {
    return PerformOnMeta(account, turn, message, id);
  } else {
    PerformRequest(account, turn, message,
                   target.scope == Scope::kStream ? StreamNotFound() : ApiError());
  }
  Finish(account, turn, message, id);
}

bool RequestPerformer::LeadsMeta(const Account& account, const RequestTarget& target,
                                 const Incoming& message, Id id) {
  MetaRequests& requests = cluster_.engine().directory.meta_requests();
  const bool is_about_stream = IsAboutOneStream(account, target);
  if (requests.is_closed() || !cluster_.shared_meta().Confirm() ||
      !requests.Add(RequestKey(account, message), now())) {
    // The successor of a transfer performs all that is not on the list. But if it has not heard of
    // a deletion, it has left the requests for that stream to their leader.
    const bool is_handed_over = requests.is_closed() && !is_about_stream;
    table_.Move(id, is_handed_over ? State::kLeft : State::kReturned, now());
    return false;
  }
  if (!is_about_stream) return true;
  const StreamKey key = {account.name(), std::string(target.name)};
  if (cluster_.state().Find(key) == nullptr) {
    if (table_.Find(id) != nullptr) cluster_.receipts().AwaitLast(key);
    // "Not found" was true for a moment, unless the stream has only been in another cluster.
    const auto returned = cluster_.state().Find(key);
    if (returned == nullptr || returned->config.moves() == 0) return true;
  }
  // It was created meanwhile, and its leader may have performed the request.
  table_.Move(id, target.repeats ? State::kReturned : State::kLeft, now());
  return false;
}

bool RequestPerformer::IsHarmless(const Account& account, const Context& turn,
                                  const Incoming& message, const Row& row) const {
  const RequestTarget target = TargetOf(message);
  if (target.repeats) return !MayBeOutdated(account, turn, message, row);
  // An earlier meta leader may have forwarded it to the cluster that has the stream.
  return target.scope == Scope::kStream && turn.stream == nullptr &&
         (row.request.is_new_to_meta ||
          turn.engine.directory.names().OwnerOf({account.name(), row.stream}).empty());
}

bool RequestPerformer::MayBeOutdated(const Account& account, const Context& turn,
                                     const Incoming& message, const Row& row) const {
  const RequestTarget target = TargetOf(message);
  const RecentChanges& changes = cluster_.router().changes();
  // Unlike an original, a copy can be older than this process and what that remembers.
  const bool may_predate = row.is_copy && cluster_.uptime_ms() < RecentChanges::kKeptMs;
  const bool is_gone = cluster_.state().Find({account.name(), std::string(target.name)}) == nullptr;
  if (target.type == "stream_create")
    return is_gone && (may_predate || changes.MayBeDeleted({account.name(), target.name}, now()));
  // Without a stream, "not found" is right however old the request is.
  if (target.type != "consumer_create" || (is_gone && turn.stream == nullptr)) return false;
  const RecentChanges::Name name = {account.name(), target.name, target.consumer};
  return HasNamedConsumer(turn, target)
             ? changes.WasUpdatedByAnother(name, message.body)
             : !target.consumer.empty() && (may_predate || changes.WasDeleted(name));
}

void RequestPerformer::Refuse(Account& account, Context& turn, const Incoming& message, Id id) {
  const Row* const row = table_.Find(id);
  if (row == nullptr) return;
  row->record.outcome == Outcome::kDone
      ? RepeatAnswer(account, turn, message, std::string(row->record.answer))
      : AnswerWithoutLeader(account, turn, message);
  Finish(account, turn, message, id);
}

void RequestPerformer::PerformOnStream(Account& account, Context& turn, const Incoming& message,
                                       Id id) {
  const RequestTarget target = TargetOf(message);
  const uint64_t key = table_.Find(id)->key;
  if (target.type == "consumer_create" && HasNamedConsumer(turn, target))
    cluster_.router().changes().OnUpdated({account.name(), target.name, target.consumer},
                                          message.body, now());
  table_.Move(id, State::kAnswering, now());
  WaitingAnswers& waiting = turn.stream->waiting_answers();
  const size_t waited = waiting.size();
  const bool has_job = PerformRequest(account, turn, message);
  // The consumer is gone with this entry. Only its messages take longer.
  if (has_job && target.type == "consumer_delete" && turn.member != nullptr)
    ReplicaOf(turn)->leadership.Record({key, Outcome::kDone});
  const auto finish = [this, &turn, id, key, has_reply = !message.reply.empty()] {
    turn.outbox.Defer([this, &turn, id, key, has_reply] {
      table_.OnAnswered(id, key, now());
      if (has_reply) cluster_.receipts().SendBehindAnswer({turn.account_name, turn.name}, key);
    });
  };
  if (waiting.size() > waited) return waiting.AfterLast(finish);
  has_job ? turn.stream->jobs().Then(finish) : finish();
}

void RequestPerformer::PerformOnMeta(Account& account, Context& turn, const Incoming& message,
                                     Id id) {
  const uint64_t key = table_.Find(id)->key;
  const bool is_recorded = TargetOf(message).is_recorded && !turn.settings.shares_streams();
  meta_change_ = {id, key, is_recorded};
  table_.Move(id, State::kAnswering, now());
  PerformRequest(account, turn, message);
  const std::optional<Running> ended = std::exchange(meta_change_, std::nullopt);
  if (!ended) return;
  if (ended->is_recorded) meta_records_.Add({key, Outcome::kUnknown});
  meta_records_.Trim();
  Finish(account, turn, message, id);
}

bool RequestPerformer::Postpone(uint64_t key) {
  if (!meta_change_ || meta_change_->key != key) return false;
  table_.Move(std::exchange(meta_change_, std::nullopt)->id, State::kReturned, now());
  return true;
}

std::optional<std::string> RequestPerformer::TakeMetaRecords(const MetaChange& change) {
  if (meta_change_ && !(change.streams.empty() && change.removed_streams.empty()) &&
      std::exchange(meta_change_->is_recorded, false))
    meta_records_.Add({meta_change_->key, Outcome::kDone});
  return meta_records_.Take();
}

bool RequestPerformer::OnAnswer(const Account& account, Context& turn, const Incoming& message,
                                const ApiAnswer& answer, std::string_view body) {
  if (turn.member != nullptr && turn.stream != nullptr) {
    if (const RequestTarget target = TargetOf(message);
        target.is_recorded && target.scope == Scope::kStream)
      ReplicaOf(turn)->leadership.Record(
          {RequestKey(account, message), Outcome::kDone, std::string(body)}, !target.repeats);
    return true;
  }
  if (!meta_change_ || turn.name != kMetaStrand || turn.engine.closes) return true;
  // A meta leader that is deposed does not know whether its entry will be committed.
  bool is_deposed = answer.error_number() == NoCluster().number && !cluster_.meta().leads();
  // Or the next leader could perform what this one has refused.
  if (!is_deposed && answer.failed() && !TargetOf(message).repeats &&
      std::exchange(meta_change_->is_recorded, false)) {
    meta_records_.Add({meta_change_->key, Outcome::kDone, std::string(body)});
    is_deposed = !cluster_.meta().Propose({}) && !turn.engine.closes;
  }
  if (!is_deposed) return true;
  table_.Move(std::exchange(meta_change_, std::nullopt)->id, State::kWaiting, now());
  return false;
}

void RequestPerformer::Finish(const Account& account, Context& turn, const Incoming& message,
                              Id id) {
  const uint64_t key = RequestKey(account, message);
  table_.OnAnswered(id, key, now());
  if (message.reply.empty() || cluster_.performed().TakeSent(key)) return;
  const RequestTarget target = TargetOf(message);
  const bool has_own_shard = target.is_stream && target.scope != Scope::kChange;
  cluster_.receipts().Send(
      turn, has_own_shard ? StreamKey{account.name(), std::string(target.name)} : StreamKey(), key);
}

void RequestPerformer::Discard(Context& turn) {
  turn.outbox.Discard();
  table_.MoveAll(State::kWaiting, now(), [&](const Row& row) { return IsAnsweredBy(row, turn); });
}

void RequestPerformer::Close(Context& turn, GroupId group) {
  const StreamKey key = {turn.account_name, turn.name};
  Account& account = *cluster_.engine().find_account(key.account);
  turn.stream->jobs().Cancel();
  turn.stream->waiting_answers().End();
  turn.outbox.Discard();
  for (const Id id : table_.MoveAll(State::kTaken, now(),
                                    [&](const Row& row) { return IsAnsweredBy(row, turn); })) {
    const Row row = *table_.Find(id);
    PerformRequest(account, turn, ViewOf(account, row.request), StreamNotFound());
    table_.OnAnswered(id, row.key, now());
    if (!row.request.reply.empty()) cluster_.receipts().Send(key, row.key);
  }
  cluster_.receipts().SendLast(key, group);
}

}  // namespace martlet::jetstream
