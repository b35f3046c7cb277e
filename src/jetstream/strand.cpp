#include "jetstream/strand.h"

#include "base/simulator_hooks.h"
#include "jetstream/api_error.h"
#include "jetstream/consumer/consumer.h"
#include "jetstream/group_member.h"
#include "jetstream/offload/stream_offload.h"
#include "jetstream/strands.h"
#include "jetstream/stream/stream.h"

namespace martlet::jetstream {
namespace {

// A stream that began on one server, as by a restore, cannot keep the promise of an ack yet.
bool AwaitsCopies(const Context& context) {
  if (context.stream == nullptr || !context.engine.registry->places_streams() ||
      context.stream->config().no_ack)
    return false;
  return context.member != nullptr ? context.member->awaits_copies()
                                   : context.stream->config().replicas > 1;
}

}  // namespace

Strand::Strand(EngineContext& its_engine, std::string its_account, std::string its_name)
    : Context(its_engine, std::move(its_account), std::move(its_name)) {
  commits = &committer_;
}

Strand::~Strand() = default;

void Strand::SetMember(std::unique_ptr<GroupMember> its_member) {
  own_member_ = std::move(its_member);
  member = own_member_.get();
  commits = member != nullptr ? static_cast<CommitPath*>(member) : &committer_;
  if (offload != nullptr && member != nullptr) offload->CountUsage();
}

void Strand::DropMember() { SetMember(nullptr); }

// Flat, as Outbox::Publish() is.
[[gnu::flatten]] void Strand::Queue(uint64_t subscription, const Incoming& message, Arrival arrival,
                                    bool is_delivery) {
  // Other servers may pass on a reply that ours would have refused. Nobody responds to a delivery.
  const std::string_view reply = is_delivery || subject::MaySend(Purpose::kResponse, message.reply)
                                     ? message.reply
                                     : std::string_view();
  const size_t before = input_.bytes();
  input_.Add({subscription, message.account, arrival},
             {message.subject, reply, message.headers, message.body});
  engine.strands->queued_bytes += input_.bytes() - before;
  if (arrival.is_publish && !reply.empty() && pace.OnPublish() && in_turn_)
    engine.awaiting.WakeAll();
  WantWork();
}

void Strand::QueueTrial(const Incoming& message, OnTrial done) {
  trials_.push_back(std::move(done));
  Queue(0, message, {});
}

void Strand::RestoreDeferred() {
  if (deferred_ == nullptr) return;
  Input later = input_.TakeAll();
  const auto add = [&](const Destination& to, const Input::Parts& parts) { input_.Add(to, parts); };
  std::exchange(deferred_, nullptr)->Drain(add);
  later.Drain(add);
  WantWork();
}

void Strand::DropCopies() {
  engine.strands->queued_bytes -= input_.bytes() + (deferred_ != nullptr ? deferred_->bytes() : 0);
  deferred_.reset();
  input_.Drain([&](const Destination& to, const Input::Parts& parts) {
    if (!to.arrival.reaches_successor) input_.Add(to, parts);
  });
  engine.strands->queued_bytes += input_.bytes();
}

void Strand::Pause(const Sender& sender) {
  if (paused_.emplace(sender.connection, sender.shard).second) host.Pause(sender);
}

void Strand::ResumeSenders() {
  for (const auto& [connection, shard] : std::exchange(paused_, {})) {
    host.Resume({.connection = connection, .shard = shard});
  }
}

bool Strand::uses_disk() const {
  if (member != nullptr) return member->has_files();
  return stream == nullptr ? expects_files_ : stream->storage().files() != nullptr;
}

void Strand::RunCalls(std::vector<std::function<void(Strand&)>>& calls) {
  shared_reads.reset();
  // A call may close the stream, or give it another commit path.
  if (!calls.empty() && committer_.has_pending()) {
    committer_.Commit();
    outbox.Collect();
  }
  for (const auto& call : std::exchange(calls, {})) call(*this);
}

void Strand::HandleMessages() {
  engine.strands->queued_bytes -= input_.bytes();
  expects_files_ = false;
  if (!paused_.empty()) ResumeSenders();
  shared_reads.reset();
  Slice slice(*this);
  const bool awaits_copies = AwaitsCopies(*this);
  input_.Drain([&](const Destination& to, const std::array<std::string_view, 4>& parts) {
    slice.YieldIfUsed();
    steps += StepsFor(parts[3].size());
    const auto receiver = engine.receivers.find(to.subscription);
    const Incoming message = {to.account, parts[0], parts[1], parts[2], parts[3]};
    const bool is_checked = member != nullptr && member->checks_input();
    if (is_checked && IsForTransfer(to, message)) [[unlikely]]
      return;
    if (awaits_copies && to.arrival.is_publish && !message.reply.empty()) [[unlikely]] {
      Send(message.account, message.reply, {}, ErrorResponse(NoCluster()));
    } else if (receiver != engine.receivers.end()) {
      const Handler handle = receiver->second.handler;
      if (!is_checked || !member->IsRelayedCopy(message)) handle(message);
    } else if (to.subscription == 0) {
      HandleTrial(message);
    } else {
      HandleLate(to, message);
    }
    if (outbox.is_full() || commits->is_full()) {
      commits->Commit();
      outbox.Collect();
    }
  });
  shared_reads.reset();
  ++input_rounds_;
}

bool Strand::IsForTransfer(const Destination& to, const Incoming& message) {
  const TransferAction action = member->CheckTransfer(message, to.arrival);
  if (action != TransferAction::kDefer) return action == TransferAction::kDrop;
  if (deferred_ == nullptr) deferred_ = std::make_unique<Input>(engine.spare_buffers);
  const size_t before = deferred_->bytes();
  deferred_->Add(to, {message.subject, message.reply, message.headers, message.body});
  engine.strands->queued_bytes += deferred_->bytes() - before;
  return true;
}

void Strand::HandleTrial(const Incoming& message) {
  const OnTrial done = std::move(trials_.front());
  trials_.erase(trials_.begin());
  done(stream != nullptr ? stream->intake().Try(message)
                         : proto::StreamTrial{.stream = name, .error = "stream closed"});
}

// Its subscription has ended since it was queued.
void Strand::HandleLate(const Destination& to, const Incoming& message) {
  if (member != nullptr && !to.arrival.is_publish) {
    // A follower's subscription has brought it, before this member began to lead.
    const bool is_get = stream != nullptr && settings.options.replica_reads &&
                        message.subject.starts_with(kDirectPrefix);
    return is_get ? stream->TakeDirectGet(message) : member->OnLateRequest(message);
  }
  // Between two terms of this replica another leader may have had the message as well.
  if (!to.arrival.is_publish || stream == nullptr ||
      (member != nullptr && member->is_newly_elected()))
    return;
  stream->intake().OnLatePublish(message);
}

void Strand::CheckConsumers() {
  constexpr uint64_t kCheckSteps = 4;
  constexpr uint64_t kDeleteSteps = 128;
  const Slice slice(*this);
  unchecked_consumers.DrainWhile([&](Consumer& consumer) {
    steps += kCheckSteps;
    consumer.CheckInterest();
    return slice.has_room();
  });
  idle_consumers.DrainWhile([&](Consumer& consumer) {
    const bool is_inactive = consumer.CheckInactive();
    steps += is_inactive ? kDeleteSteps : 1;
    if (is_inactive && stream->consumers().Delete(consumer)) consumer.inactivity().Retry();
    return slice.has_room();
  });
}

void Strand::Deliver() {
  constexpr size_t kMessagesInTurn = 256;  // of one consumer; then the next one has its turn
  // Consumers of large messages share the slice in rounds. Otherwise the first one would take all
  // that may wait for a commit, and a slow disk would keep the others waiting.
  constexpr size_t kBytesInRound = 256 << 10;
  const Slice slice(*this);
  if (base::OnSimulatedState != nullptr && stream != nullptr) {
    for (const auto& [name, consumer] : stream->consumers()) consumer->CheckIsNotStalled();
  }
  for (bool has_more = true; std::exchange(has_more, false) && slice.has_room();) {
    ready.DrainWhile([&](Consumer& consumer) {
      ++steps;
      has_more |= consumer.Deliver(kMessagesInTurn, kBytesInRound);
      return slice.has_room();
    });
  }
  if (std::exchange(holds_deliveries, false)) commits->Commit();
}

// Returns whether any of them has more to do.
bool Strand::ContinueTasks() {
  bool more = false;
  std::erase_if(tasks, [&](const std::unique_ptr<Task>& task) {
    const Task::Progress progress = task->Continue();
    more |= progress == Task::Progress::kMore;
    return progress == Task::Progress::kDone;
  });
  return more;
}

// Beside a long job, answers that waited for the next turn would also wait for the job's next
// slice.
bool Strand::AwaitsCommit() {
  return !ready.empty() || !tasks.empty() || !followers_.empty() || on_closed_ ||
         (stream != nullptr && stream->has_work());
}

// Input, timers and calls wait until it is known who leads.
void Strand::TurnFrozen() {
  wants_work_ = false;
  commits->EndTurn();
  outbox.Close();
  in_turn_ = false;
  if (wants_work_ || !member->is_frozen()) WantWork();
}

void Strand::Turn() {
  in_turn_ = true;
  outbox.Collect();
  commits->BeginTurn();
  if (member != nullptr && member->is_frozen()) [[unlikely]]
    return TurnFrozen();
  const bool held = is_held();
  if (!held && !std::exchange(takes_input_first_, false)) timers.RunDue();
  RunCalls(next_calls_);
  // Calls wait like the input, because requests that have waited for a leader are among them.
  const bool serves = held || engine.closes || stream == nullptr || stream->BeginTurn();
  // One that comes while another waits is still older than some of the input.
  while (serves && !calls_.empty()) RunCalls(calls_);
  if (serves) HandleMessages();
  const bool delivers = serves && !held && !is_hidden();
  if (delivers) CheckConsumers();
  if (stream != nullptr) {
    stream->ContinueWork(
        [this] { return !outbox.empty() || !ready.empty() || !input_.empty() || !calls_.empty(); });
  }
  commits->EndInput(AwaitsCommit());
  wants_work_ = false;
  if (offload != nullptr) offload->Continue();
  if (delivers) Deliver();
  const bool tasks_go_on = ContinueTasks();
  if (serves && !is_hidden()) followers_.Serve();
  // What follows may wait for the disk. A survey that comes meanwhile needs the next turn.
  const bool serves_survey = wants_first_time;
  if (stream != nullptr) stream->EndTurn();
  commits->EndTurn();
  if (offload != nullptr && !offload->EndTurn()) offload.reset();
  outbox.Close();
  if (serves_survey) {
    wants_first_time = false;
    engine.awaiting.WakeAll();
  }
  if (on_closed_) {
    tasks.clear();
    closed_ = true;
    commits->Close();
    std::exchange(on_closed_, nullptr)();
  }
  EndTurn(tasks_go_on);
}

void Strand::EndTurn(bool tasks_go_on) {
  in_turn_ = false;
  if (closed_) return;
  // Deliveries may change the stream as well, but nobody waits for that.
  if (wants_work_ || !input_.empty() || !calls_.empty() || !next_calls_.empty() ||
      commits->has_work() || (stream != nullptr && stream->has_work())) {
    return WantWork();
  }
  if (is_held() || (is_hidden() && !takes_input_first_ && !timers.has_due() && !tasks_go_on))
    return;
  if (takes_input_first_ || timers.has_due() || !idle_consumers.empty() ||
      !unchecked_consumers.empty())
    return WantWork();
  if (ready.empty() && !tasks_go_on) return;
  // Who cannot take more now is not helped by asking all the time.
  host.IsCongested() ? timers.Arm(retry_timer_, 1) : WantWork();
}

bool Strand::is_hidden() const { return stream != nullptr && stream->config().is_hidden(); }

bool Strand::is_unused() {
  return !in_turn_ && !runnable_.linked() && stream == nullptr && member == nullptr && !stays_ &&
         tasks.empty() && followers_.empty() && offload == nullptr && !closed_ &&
         !committer_.has_pending();
}

}  // namespace martlet::jetstream
