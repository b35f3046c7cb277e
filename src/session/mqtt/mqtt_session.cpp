#include "session/mqtt/mqtt_session.h"

#include <algorithm>
#include <utility>

#include "session/client/client_session.h"
#include "session/mqtt/mqtt_account.h"
#include "session/mqtt/mqtt_client.h"
#include "session/mqtt/mqtt_limits.h"
#include "session/mqtt/mqtt_service.h"
#include "session/mqtt/publication.h"

namespace martlet::session {
namespace {

// For the last save, before subscribers get the will anyway.
constexpr uint64_t kWillWaitMs = 500;

}  // namespace

MqttSession::MqttSession(MqttAccount& account, uint64_t number, MqttClient* client,
                         mqtt::SessionRecord record, bool resumes)
    : account_(account),
      number_(number),
      client_(client),
      waits_for_store_(resumes || record.expiry_s != 0),
      since_ms_(account.context().timers.now()),
      store_(account, *this, std::move(record), resumes) {}

MqttSession::~MqttSession() { account_.RemoveSession(*this); }

void MqttSession::Begin(bool is_id_assigned) {
  account_.AddSession(*this, !is_id_assigned);
  if (!is_id_assigned) return AwaitPredecessor();
  store_.SkipLoad();
  Claim();
}

void MqttSession::AwaitPredecessor() {
  base::TimerWheel& timers = account_.context().timers;
  const uint64_t waited = timers.now() - since_ms_;
  const std::string subject = account_.PresenceSubject(hash());
  if (waited < mqtt_limits::kTakeoverMs &&
      account_.bus().HasInterest(account_.id(), subject, subject))
    return timers.Arm(timer_, 1 + waited / 8);
  account_.bus().Open(presence_, account_.id(), subject);
  Claim();
}

void MqttSession::Claim() {
  stage_ = waits_for_store_ ? Stage::kClaiming : Stage::kConnected;
  if (!waits_for_store_) {
    store_.Settle();
    client_->OnSessionReady(false);
  }
  store_.Continue();
}

void MqttSession::OnStored(SessionStore::Outcome outcome) {
  using Outcome = SessionStore::Outcome;
  // The record of a client that has left must not say for ever that it is connected.
  constexpr uint64_t kLastSaveMs = 3'600'000;
  if (outcome == Outcome::kLost) OnLost();
  const mqtt::Reason reason = outcome == Outcome::kSaved ? mqtt::Reason::kSuccess
                              : outcome == Outcome::kRefused || outcome == Outcome::kFull
                                  ? mqtt::Reason::kQuotaExceeded
                                  : mqtt::Reason::kServerUnavailable;
  if (stage_ == Stage::kEnded) {
    if (outcome != Outcome::kNoAnswer) SendWill(true);
    const bool may_pass =
        outcome == Outcome::kNoAnswer || (outcome == Outcome::kFull && has_ended_claim_);
    if (may_pass && store_.has_written() &&
        account_.context().timers.now() < since_ms_ + kLastSaveMs) {
      presence_.Close();
      if (has_claimed_will()) ClaimWill(record(), *record().will, mqtt_limits::UnixMs());
      store_.Continue(mqtt_limits::kRetryMs);
    }
    return FinishIfStored();
  }
  if (outcome == Outcome::kLost) return;
  if (stage_ == Stage::kClaiming) {
    // Without JetStream there is nothing to resume.
    const bool needs_nothing = outcome == Outcome::kNoJetStream && record().expiry_s == 0;
    // The messages that fill the store may be this session's.
    const bool may_drain = outcome == Outcome::kFull && store_.is_resumed();
    if (outcome != Outcome::kSaved && !needs_nothing && !may_drain)
      return client_->OnSessionRefused(
          outcome == Outcome::kCollision ? mqtt::Reason::kInvalidClientId : reason);
    stage_ = Stage::kConnected;
    store_.Settle();
    client_->OnSessionReady(store_.is_resumed());
    if (may_drain) store_.Continue(mqtt_limits::kRetryMs);
    return;
  }
  if (outcome == Outcome::kSaved) writes_.ReplaceHeld();
  if (outcome == Outcome::kNoAnswer || outcome == Outcome::kFull) {
    store_.Continue(mqtt_limits::kRetryMs);
  } else if (!store_.has_written() && !record().will) {
    presence_.Close();
  } else if (!presence_.is_open()) {
    account_.bus().Open(presence_, account_.id(), account_.PresenceSubject(hash()));
  }
  client_->OnSaved(reason);
}

void MqttSession::OnWillDue(const mqtt::Will& will) { PublishWill(will, writes_); }

void MqttSession::SendWill(bool stores) {
  if (will_ && account_.context().timers.now() < will_until_ms_)
    PublishWill(*will_, writes_, !std::exchange(is_will_delivered_, true), stores);
  if (stores) will_.reset();
}

void MqttSession::OnTimer() { stage_ == Stage::kEnded ? SendWill(false) : AwaitPredecessor(); }

void MqttSession::OnTakeover(bool is_late) {
  if (is_late) record().will.reset();
  will_until_ms_ = std::min(
      will_until_ms_, is_late ? 0 : account_.context().timers.now() + mqtt_limits::kTakeoverMs);
  if (client_ != nullptr) return client_->OnTakeover();
  // Without the subscription the new connection does not wait, and may have published already.
  presence_.is_open() ? SendWill(true) : will_.reset();
}

void MqttSession::OnSavedElsewhere(uint64_t sequence, bool was_announced) {
  if (!store_.IsReplacedBy(sequence, was_announced)) return;
  store_.Abandon();
  OnTakeover(was_announced);
  FinishIfStored();
}

void MqttSession::OnLost() {
  store_.Abandon();
  OnTakeover(true);
  FinishIfStored();
}

void MqttSession::End(Ending ending) {
  constexpr int64_t kReturnMs = 60'000;
  mqtt::SessionRecord& own = record();
  timer_.Disarm();
  writes_.StopHolding();
  const Stage before = std::exchange(stage_, Stage::kEnded);
  const ClientSession* const client = client_ == nullptr ? nullptr : &client_->client();
  client_ = nullptr;
  since_ms_ = account_.context().timers.now();
  if (before != Stage::kConnected && !store_.has_written()) store_.Abandon();
  store_.Settle();

  if (before != Stage::kConnected || ending == Ending::kWithoutWill ||
      (own.will && client != nullptr && !client->HasPublishPermission(own.will->subject))) {
    own.will.reset();
  }
  const bool may_return = ending == Ending::kForUpgrade && own.will;
  const bool is_delayed =
      own.will && own.will->delay_s > 0 && own.expiry_s > 0 && !store_.is_abandoned();
  if (!may_return && !is_delayed) will_ = std::exchange(own.will, std::nullopt);
  const bool is_taken_over = will_until_ms_ != UINT64_MAX;
  if (is_taken_over || !store_.has_written() || store_.is_abandoned()) SendWill(true);
  if (will_) account_.context().timers.Arm(timer_, kWillWaitMs);
  own.disconnected_ms = mqtt_limits::UnixMs() + (may_return ? kReturnMs : 0);
  own.has_ended = own.expiry_s == 0 && !may_return;
  if (will_ && will_->needs_store()) {
    will_->id = account_.service().NewMessageId();
    ClaimWill(own, *will_, own.disconnected_ms);
  }
  // A clean session that has not been saved may still have to discard an earlier one.
  store_.has_written() || !own.has_ended ? store_.Save() : store_.SaveOnlyToDiscard();
  FinishIfStored();
}

void MqttSession::EndClaim() {
  mqtt::SessionRecord& own = record();
  has_ended_claim_ = true;
  if (writes_.has_failed()) {
    ++own.will->failures;
  } else {
    own.will.reset();
    own.disconnected_ms = mqtt_limits::UnixMs();
    own.has_ended = own.expiry_s == 0;
  }
  store_.Save();
}

void MqttSession::FinishIfStored() {
  if (stage_ != Stage::kEnded || store_.is_busy() || !writes_.empty()) return;
  if (has_claimed_will() && !has_ended_claim_ && !will_ && !store_.is_abandoned())
    return EndClaim();
  presence_.Close();
  account_.service().Release(*this);
}

void MqttSession::OnAckDue(StoreQueue::Write& write) {
  if (client_ != nullptr) client_->OnAckDue(write);
}

void MqttSession::OnStoreProgress() {
  client_ != nullptr ? client_->OnStoreProgress() : FinishIfStored();
}

Recipient* MqttSession::publisher() { return client_ == nullptr ? nullptr : &client_->client(); }

void MqttSession::Export(handover::Writer& out) const {
  out.Enum(stage_);
  out.Flag(waits_for_store_);
  out.Flag(presence_.is_open());
  out.Text(EncodeWill(will_));
  out.Flag(is_will_delivered_);
  out.Flag(will_until_ms_ != UINT64_MAX);
  store_.Export(out);
  writes_.Export(out);
  const handover::Writer::Group client(out);
  if (client_ != nullptr) client_->ExportSession(out);
}

void MqttSession::Import(handover::Reader& in) {
  stage_ = in.Enum(Stage::kEnded);
  waits_for_store_ = in.Flag();
  if (in.Flag()) account_.bus().Open(presence_, account_.id(), account_.PresenceSubject(hash()));
  will_ = mqtt::DecodeWill(in.Text());
  is_will_delivered_ = in.Flag();
  if (in.Flag()) will_until_ms_ = 0;
  if (will_ && stage_ == Stage::kEnded) account_.context().timers.Arm(timer_, kWillWaitMs);
  store_.Import(in);
  writes_.Import(in);
  handover::Reader client = in.Group();
  if (stage_ == Stage::kEnded || !in.ok()) client_ = nullptr;
  if (client_ == nullptr) return;
  account_.AddSession(*this, false);
  client_->ImportSession(*this, client);
}

void MqttSession::OnTakenOver() {
  if (client_ == nullptr && stage_ != Stage::kEnded) return End(Ending::kForUpgrade);
  if (stage_ == Stage::kWaiting) return AwaitPredecessor();
  store_.Continue();
  FinishIfStored();
}

}  // namespace martlet::session
