#include "shard/shard.h"

#include <string>
#include <utility>

#include "base/check.h"
#include "session/mqtt/mqtt_service.h"

namespace martlet::shard {
namespace {

using delivery::Labour;
using delivery::RecordKind;

// Up to so many sends in a turn are system calls of our own: that spares their answers, which would
// be another turn. From there on one enter for all of them is cheaper (fan-out 1:100: by 3 %).
constexpr size_t kOwnSendsMax = 16;

}  // namespace

void Shard::Begin() {
  if (std::exchange(has_begun_, true)) return;
  context_.now_ns = measured_since_ns_ = now_ns_ = loop_->Now();
  running_ = base::RunningTime(now_ns_);
  context_.index.reclaimer().Online(id_);
  arrivals_.Open(shared_.steering.get(), busy_poll_ns_ != 0);
  for (const accounts::Change& change : shared_.first_accounts) imports_.Apply(change);
  if (id_ < shared_.placement.open_shards()) {
    clients_.Open();
    if (context_.options->mqtt.port != 0) mqtt_ = std::make_unique<session::MqttService>(context_);
  }
  if (id_ == 0) {
    system_requests_.Open();
    resolver_port_.Open();
    account_hints_.Open();
  }
  if (const unsigned open = shared_.placement.open_shards(); id_ >= open) {
    std::span<FrameLanes> lanes = shared_.frame_lanes;
    if (!lanes.empty()) lanes = lanes.subspan(size_t{id_ - open} * open, open);
    streams_ =
        std::make_unique<StreamPort>(*this, drops_, shared_.open_disk, *shared_.streams, open,
                                     lanes, [this](unsigned shard) { WakeIfAsleep(shard); });
  }
}

void Shard::Run(const std::function<void()>& begun) {
  Begin();
  if (streams_ != nullptr) streams_->SetOwnership(shared_.store_ownership);
  if (streams_ != nullptr && !shared_.streams_wait) streams_->Open(shared_.store_record);
  if (begun) begun();
  for (;;) {
    Turn();
    // Whoever waits for his departure alone waits no longer: nobody needs the index any more.
    if (routes_stop_ && connections_.size() == gone_.size() && !admission_.is_listening() &&
        (streams_ == nullptr || streams_->Close())) {
      break;
    }
    Wait();
  }
  departures_.Abandon();
  mqtt_.reset();
  system_requests_.Close();
  resolver_port_.Close();
  account_hints_.Close();
  api_relay_.Close();
  streams_.reset();
  imports_.Close();
  Reap();
  stop_timer_.Disarm();
  admission_.Close();
  drops_.Stop();
  trimmer_.Stop();
  Tell(RecordKind::kStopped);
  PublishAndWake();
  context_.index.reclaimer().Offline(id_);
}

void Shard::Turn() {
  context_.now_ns = now_ns_;
  const delivery::Work work = context_.work();
  turn_watch_.Begin(work);
  context_.shares.BeginTurn(work.steps());
  context_.timers.SetNow(running_.now_ms());
  if (stopping_) [[unlikely]]
    TellClientsGone();
  if (streams_ != nullptr && streams_->reads_control()) {
    DrainControl();
    streams_->TakeFrames();
  }
  if (reads_rings()) DrainInbound();
  ReadInput();
  if (streams_ != nullptr) streams_->RunCompletions();
  FireTimers();
  ResumePaused();
  if (routes_.has_frames()) routes_.SendFrames();
  if (!context_.services_at_work.empty()) [[unlikely]]
    session::DoServiceWork(context_);
  if (!departures_.empty()) {
    Measured(Labour::kClosing, [this] { departures_.Continue(); });
  }
  if (interest_.busy()) {
    Measured(Labour::kRoutes, [this] { interest_.Continue(); });
  }
  PublishAndWake();
  ChooseReceiveCap();
  SettleTouched();
  TellSettingsTaken();
  imports_.EndTurn();
  PublishAndWake();  // closing sessions may have had something to pass on
  if (!gone_.empty()) Measured(Labour::kClosing, [this] { Reap(); });
  output_watch_.Look();
  trimmer_.Watch();
  if (streams_ != nullptr) trimmer_.WatchStreams(streams_->MessageMemory());
  if (trimmer_.is_due()) [[unlikely]]
    Measured(Labour::kMemory, [this] { trimmer_.Trim(); });
  if (handover_.has_work()) [[unlikely]]
    handover_.Continue();
}

// The kernel hands over a few sockets at a time. To send after each few would cost a busy shard a
// send for every other message. It never waits for input here, so an idle one delays nothing.
// Other shards get their records afterwards too, for the same reason.
void Shard::ReadInput() {
  const base::Counter& received_bytes = loop_->stats().received_bytes;
  const uint64_t received_before = received_bytes.Get();
  const auto may_read_on = [&] {
    const uint64_t output_bytes = context_.stats.all_out_bytes() - settled_bytes_;
    return Tuning::Spreads(context_.touched.size(), output_bytes) &&
           received_bytes.Get() - received_before < Tuning::kReadOnBytes &&
           !context_.shares.RoundEnds(context_.Steps()) &&
           loop_->Now() - now_ns_ < Tuning::kReadOnNs;
  };
  loop_->RunCompletions(tuning().budget);
  while (may_read_on() && loop_->Poll()) {
    loop_->SubmitAndWait(0);
    loop_->RunCompletions(tuning().budget);
  }
}

void Shard::FireTimers() {
  if (handover_.is_frozen()) [[unlikely]]
    return;
  const uint64_t now_ms = running_.now_ms();
  const auto fire = [&] { context_.timers.Advance(now_ms); };
  context_.timers.NextTick() <= now_ms ? Measured(Labour::kTimers, fire) : fire();
}

void Shard::ChooseReceiveCap() {
  const uint64_t out_bytes = context_.stats.all_out_bytes();
  const uint64_t output_bytes = out_bytes - std::exchange(settled_bytes_, out_bytes);
  loop_->CapReceives(tuning().ReceiveCap(context_.touched.size(), output_bytes));
}

void Shard::PublishAndWake() {
  context_.outbox.Publish([this](unsigned member) { sleepers_.push_back(shared_.wakers[member]); });
  if (!sleepers_.empty()) {
    loop_->WakeAll(sleepers_);
    sleepers_.clear();
    has_woken_shard_ = true;
  }
  if (streams_ != nullptr) streams_->PublishFrames();
  routes_.PublishFrames([this](unsigned i) { WakeIfAsleep(shared_.placement.open_shards() + i); });
}

void Shard::WakeIfAsleep(unsigned member) {
  if (shared_.interconnect.TakeSleeper(member)) loop_->Wake(shared_.wakers[member]);
}

void Shard::ResumePaused() {
  if (context_.outbox.blocked()) [[unlikely]] {
    context_.FlushOutbox();
    drops_.Watch();
  }
  if (resume_.empty()) return;
  // Whoever has the most to do waits here, and there may be many of them.
  context_.shares.BeginRound(context_.Steps());
  auto waiting = std::exchange(resume_, {});
  auto next = waiting.begin();
  while (next != waiting.end() && !context_.shares.RoundEnds(context_.Steps())) {
    (*next++)->Resume();
  }
  resume_.insert(resume_.begin(), next, waiting.end());
}

void Shard::SettleTouched() {
  for (Connection* connection : std::exchange(settle_, {})) connection->session().Touch();
  while (!context_.touched.empty()) {
    settling_.swap(context_.touched);
    sends_itself_ = settling_.size() <= kOwnSendsMax || !loop_->is_uring();
    for (delivery::Session* session : settling_) __builtin_prefetch(&session->transport());
    for (delivery::Session* session : settling_) {
      session->ClearTouched();
      static_cast<Connection&>(session->transport()).Settle();
    }
    settling_.clear();
  }
}

void Shard::Reap() {
  if (gone_.empty()) return;
  for (Connection* connection : std::exchange(gone_, {})) {
    if (departures_.Has(connection->session())) {
      gone_.push_back(connection);
      continue;
    }
    std::erase(resume_, connection);
    std::erase(settle_, connection);
    absl::erase_if(offloaded_, [&](const auto& one) { return one.second == connection; });
    context_.shares.Forget(connection->session());
    connections_.erase(connection);
    delete connection;
  }
}

}  // namespace martlet::shard
