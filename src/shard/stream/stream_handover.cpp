#include "shard/stream/stream_handover.h"

#include <algorithm>

#include "jetstream/upgrade/engine_handover.h"
#include "shard/stream/stream_port.h"
#include "store/journal.h"
#include "subject/reserved.h"
#include "subject/subject.h"

namespace martlet::shard {

StreamHandover::StreamHandover(StreamPort& port)
    : port_(port), fibers_([&port] { port.OnCall(); }) {}

// Placeholders remain if the shard ends without having run.
StreamHandover::~StreamHandover() { port_.UnsubscribeAll(); }

bool StreamHandover::Close() {
  if (phase_ == Phase::kServing && !port_.is_stopping_ && !port_.awaits_mesh_) {
    failure_.clear();
    if (port_.engine_ != nullptr) {
      port_.engine_->handover().BeginMoves();
      Enter(Phase::kMovingMemory);
    } else {
      Prepare();
    }
  }
  Work();
  return phase_ == Phase::kClosed && !is_cancelled_;
}

void StreamHandover::Prepare() {
  if (port_.engine_ != nullptr) port_.engine_->handover().Flush();
  Enter(Phase::kPreparing);
}

void StreamHandover::Cancel() {
  is_frozen_ = false;
  failure_.clear();
  if (phase_ == Phase::kServing || phase_ >= Phase::kGone) return;
  if (phase_ < Phase::kIdle || (phase_ == Phase::kIdle && port_.directory_.agreement().Retract()))
    return Serve();
  is_cancelled_ = true;
  port_.OnCall();
}

bool StreamHandover::Open(const cluster::StoreRecord& record) {
  if (phase_ != Phase::kImported) return false;
  port_.serves_ = true;
  if (record.cluster != 0) port_.membership_ = record;
  return true;
}

void StreamHandover::Work() {
  fibers_.RunReady([] { return true; });
  while (Advance()) continue;
  if (phase_ == Phase::kServing || (phase_ == Phase::kClosed && !is_cancelled_)) {
    timer_.Disarm();
  } else if (!timer_.armed()) {
    port_.context_.timers.Arm(timer_, 1);
  }
}

void StreamHandover::OnTimer() {
  polling_.WakeAll();
  port_.OnCall();
}

void StreamHandover::Enter(Phase phase) {
  phase_ = phase;
  entered_ms_ = port_.context_.timers.now();
}

bool StreamHandover::Advance() {
  jetstream::ShardAgreement& agreement = port_.directory_.agreement();
  switch (phase_) {
    case Phase::kServing:
      return false;
    case Phase::kMovingMemory:
      if (!port_.engine_->handover().ContinueMoves()) {
        port_.OnCall();
        return false;
      }
      Prepare();
      return true;
    case Phase::kPreparing:
    case Phase::kMovingLeaders:
    case Phase::kDraining:
    case Phase::kIdle:
    case Phase::kClosing:
      return AdvanceToClosed();
    case Phase::kClosed:
      if (is_cancelled_) Withdraw();
      return phase_ != Phase::kClosed;
    case Phase::kGone:
      if (agreement.round() == round_ || fibers_.busy() > 0) return false;
      Load();
      return true;
    case Phase::kImported:
      Load();
      return true;
    case Phase::kLoading:
      if (fibers_.busy() > 0) return false;
      agreement.NoteLoaded();
      Enter(Phase::kResuming);
      if (port_.engine_ != nullptr) port_.engine_->SetServers(port_.frames_.Servers());
      port_.OnCall();
      return true;
    case Phase::kResuming:
      if (!agreement.all_loaded() ||
          (!IsEngineReady() && port_.context_.timers.now() < entered_ms_ + kElectionMs)) {
        return false;
      }
      Serve();
      return true;
  }
  return false;
}

// Without its routes, a member would take the others to be down and not ask what it has missed.
bool StreamHandover::IsEngineReady() const {
  return port_.engine_ == nullptr ||
         ((port_.knows_routes_ || !port_.is_member()) && port_.engine_->handover().is_ready());
}

bool StreamHandover::AdvanceToClosed() {
  constexpr const char* kDiskFails = "JetStream cannot write to its disk";
  jetstream::Engine* const engine = port_.engine_.get();
  jetstream::ShardAgreement& agreement = port_.directory_.agreement();
  if (phase_ <= Phase::kMovingLeaders &&
      (port_.requests_.is_hung() || port_.directory_.Count().disk_error != 0)) {
    failure_ = kDiskFails;
    return false;
  }
  if (phase_ <= Phase::kDraining && engine != nullptr && engine->handover().has_tasks()) {
    if (phase_ != Phase::kPreparing || port_.context_.timers.now() >= entered_ms_ + kBackupsMs)
      failure_ = "a backup or a restore of a stream is in progress";
    return false;
  }
  if (phase_ == Phase::kPreparing) {
    if (engine != nullptr && !engine->handover().is_flushed()) return false;
    if (engine != nullptr) engine->HandOver();
    Enter(Phase::kMovingLeaders);
    return true;
  }
  if (phase_ == Phase::kMovingLeaders) {
    if (engine != nullptr && !engine->handover().has_handed_over() &&
        port_.context_.timers.now() <
            entered_ms_ + kLeadersMs + (engine->has_transfers() ? kDrainMs : 0)) {
      return false;
    }
    failure_.clear();
    if (port_.stream_shard() == 0) agreement.SetFirstHolds(true);
    if (!agreement.first_holds()) return false;
    if (engine != nullptr) engine->handover().Hold();
    Enter(Phase::kDraining);
    return true;
  }
  if (phase_ == Phase::kClosing) {
    if (engine != nullptr && !engine->is_closed()) return false;
    // Neither binary could start with a journal that the disk does not let it replay.
    if (!is_cancelled_ && port_.directory_.Count().disk_error != 0) failure_ = kDiskFails;
    if (!is_cancelled_ && !WriteMemory()) return false;
    Enter(Phase::kClosed);
    return true;
  }
  if (phase_ == Phase::kIdle) {
    if (!agreement.all_idle()) return false;
    // The last receipts of the other shards may have to leave through this one.
    if (engine != nullptr && port_.engine_works()) engine->Work();
  }
  // Again in kIdle, because another shard may have asked for something meanwhile.
  if (!port_.files_.is_saved() || !port_.held_responses_.empty() ||
      (engine != nullptr && !engine->handover().is_idle())) {
    if (port_.context_.timers.now() >= entered_ms_ + kDrainMs) {
      failure_ =
          "a stream has not finished its work: it may lack a majority of its replicas, or wait for "
          "its disk";
    }
    return false;
  }
  if (phase_ == Phase::kDraining) {
    agreement.NoteIdle();
    Enter(Phase::kIdle);
    return true;
  }
  Enter(Phase::kClosing);
  if (engine == nullptr) return true;
  max_store_bytes_ = engine->settings().options.max_store_bytes;
  engine_state_ = engine->handover().TakeState();
  engine->Close();
  return true;
}

// A slice in each turn, so that the shard goes on reading its rings.
bool StreamHandover::WriteMemory() {
  using Progress = jetstream::KeptMemory::Progress;
  if (!failure_.empty()) return false;
  const Progress progress = memory_.Write();
  if (progress == Progress::kFailed) failure_ = memory_.error();
  if (progress == Progress::kMore) port_.OnCall();
  return progress == Progress::kDone;
}

void StreamHandover::Withdraw() {
  is_cancelled_ = false;
  Enter(Phase::kGone);
  port_.directory_.agreement().NoteAway();
  if (port_.engine_ != nullptr) port_.engine_->handover().Withdraw();
  port_.engine_.reset();
  round_ = port_.directory_.agreement().round();
  if (port_.directory_.agreement().NoteGone()) fibers_.Start(this, [this] { BeginRound(); });
}

// A journal is left if the disk has refused a write while an engine closed.
void StreamHandover::BeginRound() {
  constexpr uint64_t kRetryMs = 1000;
  while (port_.disk_ != nullptr && !store::Journal::Recover(*port_.disk_)) {
    port_.Report(base::LogLevel::kError,
                 "JetStream cannot replay its journal and tries again: " + port_.disk_->error());
    const uint64_t until_ms = port_.context_.timers.now() + kRetryMs;
    while (port_.context_.timers.now() < until_ms) polling_.Wait();
    if (port_.is_stopping_) {
      port_.serves_ = false;
      break;
    }
  }
  port_.directory_.BeginRound();
}

// On a fiber, so that the shard goes on reading its rings: a full one would pause core traffic.
void StreamHandover::Load() {
  Enter(Phase::kLoading);
  for (const auto& [number, subscription] : port_.numbers_.all()) {
    const subject::Filter& filter = *subscription->filter;
    placeholders_.emplace(Key(filter.account(), KindOf(number), filter.text()), number);
  }
  if (!port_.serves_) return;
  port_.StartEngine(port_.membership_);
  port_.engine_->handover().Hold();
  fibers_.Start(this, [this] {
    port_.engine_->Load();
    port_.engine_->handover().SetState(std::exchange(engine_state_, {}));
  });
}

void StreamHandover::Serve() {
  if (port_.stream_shard() == 0) port_.directory_.agreement().SetFirstHolds(false);
  const bool was_held = holds();
  const bool is_new = phase_ == Phase::kResuming;
  phase_ = Phase::kServing;
  failure_.clear();
  if (is_new) port_.directory_.agreement().NoteBack();
  max_store_bytes_.reset();
  memory_.Cancel();
  for (const auto& [key, number] : std::exchange(placeholders_, {})) port_.Unsubscribe(number);
  jetstream::Engine* const engine = port_.engine_.get();
  const std::string unreadable = held_.Drain(
      port_.context_.accounts,
      [&](uint64_t number, const jetstream::Incoming& message, const jetstream::Sender& sender) {
        if (engine != nullptr) engine->Take(number, message, sender);
      });
  if (!unreadable.empty())
    port_.Report(base::LogLevel::kError, "JetStream has lost messages: " + unreadable);
  for (const auto& [connection, shard] : std::exchange(paused_, {})) {
    port_.Resume({.connection = connection, .shard = shard});
  }
  if (engine != nullptr) {
    if (was_held) engine->handover().Release();
    port_.is_leaving_ ? engine->HandOver() : engine->handover().LeadAgain();
    if (is_new && port_.context_.shard == port_.first_shard_)
      port_.Report(base::LogLevel::kInfo, "JetStream serves again");
  }
  for (const std::function<void()>& call : std::exchange(deferred_, {})) call();
  port_.OnCall();
}

void StreamHandover::Hold(uint64_t subscription, bool is_as_client,
                          const jetstream::Incoming& message, jetstream::Sender sender) {
  // A mirror or source asks its origin anew, from the last message that it has stored.
  if (is_as_client) {
    if (phase_ == Phase::kResuming && port_.engine_ != nullptr)
      port_.engine_->Take(subscription, message);
    return;
  }
  // If this member is elected meanwhile, the leader before it may have had the message too.
  sender.fence = std::min(sender.fence, port_.fences_.last());
  held_.Add(subscription, message, sender);
  if (held_.bytes() > kPauseBytes && sender.connection != 0 && !is_frozen_ &&
      paused_.emplace(sender.connection, sender.shard).second) {
    port_.Pause(sender);
  }
}

uint64_t StreamHandover::Claim(subject::AccountId account, std::string_view subject, Kind kind) {
  const auto found = placeholders_.find({account, kind, subject});
  if (found == placeholders_.end()) return 0;
  const uint64_t number = found->second;
  placeholders_.erase(found);
  return number;
}

StreamHandover::Kind StreamHandover::KindOf(uint64_t subscription) const {
  if (port_.as_client_.contains(subscription)) return Kind::kAsClient;
  return port_.numbers_.all().at(subscription)->filter->queued() ? Kind::kShared : Kind::kPlain;
}

void StreamHandover::Export(handover::Writer& out) const {
  const handover::Writer::Group own(out);
  out.Flag(port_.serves_);
  out.Signed(max_store_bytes_.value_or(-1));
  out.Number(port_.fences_.last());
  out.Number(port_.numbers_.last());
  {
    const handover::Writer::Group all(out);
    for (const auto& [number, subscription] : port_.numbers_.all()) {
      const handover::Writer::Group one(out);
      out.Number(number);
      out.Number(subscription->filter->account());
      out.Enum(KindOf(number));
      out.Text(subscription->filter->text());
    }
  }
  held_.Export(out);
  out.Text(engine_state_);
  memory_.Export(out);
}

void StreamHandover::Import(handover::Reader& in) {
  handover::Reader own = in.Group();
  port_.serves_ = own.Flag();
  if (const int64_t bytes = own.Signed(); bytes >= 0) max_store_bytes_ = bytes;
  port_.fences_.set_last(own.Number(UINT64_MAX / 2));
  const uint64_t made = own.Number(UINT64_MAX / 2);
  for (handover::Reader all = own.Group(); all.more();) {
    all.Group().Isolate([&](handover::Reader& one) {
      const uint64_t number = one.Number(made);
      const subject::AccountId account = port_.context_.accounts.Read(one);
      const Kind kind = one.Enum(Kind::kAsClient);
      const std::string_view filter = one.Text();
      if (number == 0 || port_.numbers_.all().contains(number) || !subject::IsValidFilter(filter) ||
          subject::BreaksControlLine(filter)) {
        one.Fail("a subscription of JetStream");
      }
      if (!one.ok()) return;
      port_.numbers_.set_last(number - 1);
      kind == Kind::kShared ? port_.SubscribeInGroup(account, filter)
                            : port_.Subscribe(account, filter);
      if (kind == Kind::kAsClient) port_.as_client_.try_emplace(number, account, filter);
    });
  }
  port_.numbers_.set_last(made);
  held_.Import(own);
  engine_state_ = own.Text();
  memory_.Import(own);
  phase_ = Phase::kImported;
  port_.directory_.agreement().NoteAway();
  port_.OnCall();
}

}  // namespace martlet::shard
