#include "jetstream/replication/transfer/outgoing_transfer.h"

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <absl/container/flat_hash_set.h>

#include "base/check.h"
#include "base/simulator_hooks.h"
#include "jetstream/api/api.h"
#include "jetstream/replication/cluster.h"
#include "jetstream/replication/replica/replica.h"
#include "jetstream/strand.h"
#include "jetstream/stream/direct_get.h"
#include "jetstream/stream/stream.h"
#include "jetstream/upgrade/client_state.h"
#include "subject/subject.h"

namespace martlet::jetstream {
namespace {

constexpr uint64_t kSubscribeTimeoutMs = 5000;
// Of the whole pause, if a consumer is behind a slow gateway.
constexpr uint64_t kGatewaysTimeoutMs = 500;
// Raft gives up after one election timeout. These grow with its ticks.
constexpr uint64_t kStateTimeoutTicks = 10;
constexpr uint64_t kElectionTimeoutTicks = 20;

}  // namespace

struct OutgoingTransfer::State {
  MemberId successor;
  TransferTimer timer;
  TransferMarks marks;
  Phase phase = Phase::kSubscribing;
  uint64_t deadline = 0;
  note::Transfer sent = {};  // until it is confirmed
  uint64_t repeats_at = 0;
  uint64_t repeat_pause_ms = 0;
  bool is_confirmed = false;
  uint64_t rounds = 0;
  absl::flat_hash_set<std::string> told = {};  // subjects
  std::optional<TransferFence> fence = {};
  std::optional<std::weak_ptr<void>> gateway_fence = {};
  uint64_t gateways_deadline = 0;
  uint64_t input_rounds = 0;  // when the fence had passed
  bool defers_requests = false;
  bool had_stalled_route = false;  // at its beginning, and since the election
  std::vector<uint64_t> handled = {};
};

OutgoingTransfer::OutgoingTransfer(Replica& replica, Cluster& cluster, Strand& strand)
    : ReplicaPart(replica, cluster, strand) {}

OutgoingTransfer::~OutgoingTransfer() = default;

note::Transfer OutgoingTransfer::MakeNote(note::Transfer::Step step) const {
  return {.key = replica_.key(),
          .step = step,
          .term = replica_.leadership.term(),
          .attempt = attempts_};
}

ServerId OutgoingTransfer::successor() const {
  return state_ != nullptr ? raft::ServerOf(state_->successor) : 0;
}

void OutgoingTransfer::Begin(MemberId successor) {
  CHECK(!is_active());
  CHECK(!replica_.incoming.is_active());  // a message is checked by only one of the two
  ++attempts_;
  // Not by make_unique(), which cannot build an aggregate with a timer in place.
  state_.reset(new State{successor, TransferTimer(replica_, strand_.engine.timers),
                         TransferMarks(strand_.engine)});
  replica_.UpdateInputCheck();
  state_->had_stalled_route = !replica_.watch.HasPassedFence();
  cluster_.replicas().OnTransferChanged(replica_);
  ListSubjects();
  if (!strand_.settings.has_uplinks) return SendSubjects();
  state_->marks.Add(strand_.stream->account_id(), state_->sent, true);
  Enter(Phase::kJoining, kSubscribeTimeoutMs);
  state_->fence.emplace(cluster_, TransferFence::Kind::kAfterHubs);
  replica_.Poke();
}

void OutgoingTransfer::Enter(Phase phase, uint64_t timeout_ms) {
  // Only the subscriptions are repeated, and no later phase is skipped.
  SIMULATOR_CHECK(phase <= Phase::kSubscribing ||
                  static_cast<int>(phase) == static_cast<int>(state_->phase) + 1);
  SIMULATOR_CHECK(is_frozen_ == (phase >= Phase::kSendingState));
  SIMULATOR_CHECK(state_->is_confirmed || (phase != Phase::kFencing && phase != Phase::kElecting));
  state_->phase = phase;
  state_->deadline = replica_.now() + timeout_ms;
  state_->is_confirmed = false;
  state_->repeats_at = state_->repeat_pause_ms = 0;
  state_->timer.WakeBy(state_->deadline);
}

bool OutgoingTransfer::ListSubjects() {
  note::Transfer note = MakeNote(note::Transfer::Step::kSubscribe);
  bool has_news = state_->rounds == 0;
  const auto add = [&](std::vector<std::string> subjects, std::vector<std::string>& to) {
    for (std::string& subject : subjects) {
      if (!subject::IsValidFilter(subject) || !state_->told.insert(subject).second) continue;
      to.push_back(std::move(subject));
      has_news = true;
    }
  };
  const Stream& stream = *strand_.stream;
  add(stream.config().subjects, note.subjects);
  if (stream.config().allow_direct && !strand_.settings.options.replica_reads) {
    const std::string gets = std::string(kDirectPrefix) + strand_.name;
    add({gets, gets + ".>"}, note.requests);
  }
  for (const auto& [name, consumer] : stream.consumers()) {
    add(consumer->RequestSubjects(), note.requests);
    add(consumer->AckSubjects(), note.acks);
  }
  if (!has_news) return false;
  note.round = ++state_->rounds;
  state_->sent = std::move(note);
  return true;
}

void OutgoingTransfer::SendSubjects() {
  Enter(Phase::kSubscribing, kSubscribeTimeoutMs);
  Repeat();
}

void OutgoingTransfer::Repeat() {
  constexpr uint64_t kFirstPauseMs = 50;
  State& state = *state_;
  if (replica_.now() >= state.repeats_at) {
    state.repeat_pause_ms = std::max(2 * state.repeat_pause_ms, kFirstPauseMs);
    state.repeats_at = replica_.now() + state.repeat_pause_ms;
    cluster_.notes().Send(successor(), state.sent);
  }
  state.timer.WakeBy(std::min(state.repeats_at, state.deadline));
}

void OutgoingTransfer::OnNote(ServerId from, const note::Transfer& note) {
  if (state_ == nullptr || from != successor() || note.term != state_->sent.term ||
      note.attempt != attempts_)
    return;
  state_->is_confirmed |= note.step == note::Transfer::Step::kSubscribed
                              ? state_->phase == Phase::kSubscribing && note.round == state_->rounds
                              : state_->phase == Phase::kSendingState;
  replica_.Poke();
}

TransferAction OutgoingTransfer::Check(const Incoming& message, Arrival arrival) {
  if (state_->phase == Phase::kJoining) return TransferAction::kHandle;
  // A hub marks only one of the two copies.
  const bool is_marked = arrival.is_in_transfer != arrival.is_from_hub;
  if (state_->defers_requests && subject::IsStreamApi(message.subject) &&
      IsForServer(message.subject))
    return TransferAction::kDefer;
  if (state_->handled.size() < kHandledMax)
    state_->handled.push_back(MessageKey(message, is_marked ? kMarkedSeed : kUnmarkedSeed));
  return TransferAction::kHandle;
}

void OutgoingTransfer::OnAnswered(const note::Request& request) {
  if (state_ == nullptr) return;
  state_->handled.push_back(
      MessageKey({.subject = request.subject, .reply = request.reply}, kPerformedSeed));
}

void OutgoingTransfer::Work() {
  State& state = *state_;
  SIMULATOR_CHECK(state.sent.term == replica_.leadership.term());
  if (replica_.now() >= state.deadline) return OnTimeout();
  state.timer.WakeBy(state.deadline);
  // Once Raft has been asked, the successor may win at any time.
  if (state.phase == Phase::kElecting) return;
  if (strand_.engine.is_held) return Cancel();
  if (!cluster_.servers().CanLead(successor(), replica_.group().id())) return Cancel("cannot lead");
  if (state.handled.size() >= kHandledMax) return Cancel("is too slow for the stream's traffic");
  if (state.phase == Phase::kSendingState) return Elect();
  if (state.phase == Phase::kJoining) {
    if (state.fence->HasPassed(state.timer)) SendSubjects();
    return;
  }
  if (state.phase == Phase::kSubscribing) {
    if (!state.is_confirmed) return Repeat();
    state.marks.Clear();
    Enter(Phase::kFencing, kSubscribeTimeoutMs);
    state.fence.emplace(cluster_, TransferFence::Kind::kAfterHubs);
  }
  if (state.phase == Phase::kFencing) {
    if (!state.fence->HasPassed(state.timer)) return;
    Enter(Phase::kDraining, kSubscribeTimeoutMs);
    state.input_rounds = strand_.input_rounds();
    return replica_.Poke();
  }
  if (strand_.input_rounds() == state.input_rounds) return;
  // A server behind that route has sent its first messages only to the successor, which would store
  // them behind the later ones that this leader has had.
  if (state.had_stalled_route && replica_.watch.HasPassedFence()) return BeginAgain();
  // The successor has all further requests. If they went on making consumers, this would never end.
  state.defers_requests = true;
  // The successor drops the requests that this leader has taken, so only this one can answer them.
  if (!strand_.stream->waiting_answers().empty()) return;
  ListSubjects() ? SendSubjects() : Freeze();
}

void OutgoingTransfer::OnTimeout() {
  if (is_frozen_ || !cluster_.servers().HasPausedPeer())
    return Cancel("has not taken over in time");
  BeginAgain();
}

void OutgoingTransfer::BeginAgain() {
  const ServerId server = successor();
  Cancel();
  replica_.succession.HandOver(server);
}

void OutgoingTransfer::Freeze() {
  is_frozen_ = true;
  strand_.stream->jobs().Finish();
  replica_.leadership.Flush();
  if (state_ == nullptr || strand_.engine.closes) return;
  SIMULATOR_CHECK(!replica_.has_pending());
  state_->sent = MakeNote(note::Transfer::Step::kState);
  state_->sent.last_index = replica_.group().last_index();
  state_->sent.handled = std::move(state_->handled);
  for (const auto& [name, consumer] : strand_.stream->consumers()) {
    const ConsumerCursor& cursor = consumer->cursor();
    if (!cursor.filter().all() && !cursor.has_selected() && cursor.is_exact())
      state_->sent.backlogs.push_back({name, cursor.next(), cursor.undelivered()});
  }
  handover::Writer clients;
  size_t batch_bytes = kExportedBatchBytesMax;
  ExportConsumerClients(*strand_.stream, clients);
  strand_.stream->intake().Export(clients, batch_bytes);
  state_->sent.clients = clients.bytes();
  Enter(Phase::kSendingState, kStateTimeoutTicks * cluster_.TickMs());
  // The successor's deliveries take other routes, and must not overtake the last ones from here.
  state_->fence.emplace(cluster_, TransferFence::Kind::kInPause);
  state_->gateways_deadline = replica_.now() + kGatewaysTimeoutMs;
  Elect();
}

bool OutgoingTransfer::HavePassedGateways() {
  if (!state_->gateway_fence) {
    std::vector<std::string_view> subjects;
    for (const auto& [name, consumer] : strand_.stream->consumers()) {
      if (!consumer->last_destination().empty()) subjects.push_back(consumer->last_destination());
    }
    state_->gateway_fence = strand_.host.FenceGateways(strand_.stream->account_id(), subjects);
  }
  if (state_->gateway_fence->expired() || replica_.now() >= state_->gateways_deadline) return true;
  state_->timer.WakeBy(state_->gateways_deadline);
  return false;
}

void OutgoingTransfer::Elect() {
  const bool is_delivered = state_->fence->HasPassed(state_->timer);
  if (!state_->is_confirmed) return Repeat();
  if (!is_delivered || !HavePassedGateways()) return;
  if (!replica_.group().HandOver(state_->successor)) return Cancel("does not vote");
  Enter(Phase::kElecting, kElectionTimeoutTicks * cluster_.TickMs());
}

void OutgoingTransfer::CancelUnlessTo(ServerId server) {
  if (state_ != nullptr && !is_frozen_ && server != successor()) Cancel();
}

void OutgoingTransfer::Cancel(const char* why) {
  const note::Status* const status = cluster_.servers().StatusOf(successor());
  if (why != nullptr && status != nullptr) {
    replica_.Report(base::LogLevel::kWarning,
                    "keeps its leader, because " + status->server.name + " " + why);
  }
  cluster_.notes().Send(successor(), MakeNote(note::Transfer::Step::kCancel));
  begins_not_before_ = replica_.now() + 2 * cluster_.TickMs();
  if (state_->phase >= Phase::kSendingState) {
    // The open batches were only copied.
    handover::Failure failure;
    handover::Reader clients(state_->sent.clients, failure);
    ImportConsumerClients(clients, *strand_.stream);
    // No answer leaves before this entry, by which a late winner sees that its state is outdated.
    replica_.leadership.pipeline().entry().AddTotals();
  }
  strand_.RestoreDeferred();
  replica_.members.FollowBy(begins_not_before_);
  End();
}

void OutgoingTransfer::OnLeadershipEnded() {
  if (state_ == nullptr) return;
  if (state_->phase != Phase::kElecting) return Cancel();
  strand_.DropCopies();
  replica_.relay.PassOnUntil(replica_.now() + kRetryMs);
  last_index_ = state_->sent.last_index;
  awaits_successor_until_ = replica_.now() + kRetryMs;
  End();
}

void OutgoingTransfer::Follow() {
  constexpr uint64_t kLookMs = 2;
  if (!awaits_successor()) return;
  if (replica_.group().committed() <= last_index_ && replica_.now() < awaits_successor_until_)
    return replica_.FollowAt(replica_.now() + kLookMs);
  awaits_successor_until_ = 0;
  cluster_.replicas().OnTransferChanged(replica_);
}

void OutgoingTransfer::End() {
  state_.reset();
  replica_.UpdateInputCheck();
  is_frozen_ = false;
  cluster_.replicas().OnTransferChanged(replica_);
  replica_.Poke();
}

}  // namespace martlet::jetstream
