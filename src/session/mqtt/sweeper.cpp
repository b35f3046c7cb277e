#include "session/mqtt/sweeper.h"

#include <algorithm>
#include <optional>

#include "session/mqtt/mqtt_account.h"
#include "session/mqtt/mqtt_limits.h"
#include "session/mqtt/mqtt_service.h"
#include "session/mqtt/publication.h"
#include "session/mqtt/session_feeds.h"
#include "session/mqtt/session_store.h"

namespace martlet::session {
namespace {

constexpr uint64_t kSweepTickMs = 1000;
constexpr size_t kSweepJobsMax = 64;
constexpr uint64_t kPingIntervalMs = 3000;
// The body names an origin; sweepers that still hear from it answer.
constexpr std::string_view kOriginRequests = "$MQTT.sweep.origin";
// A server that restarts, or whose route is made anew, is back sooner.
constexpr unsigned kMissesUntilGone = 8;

}  // namespace

/// Carries out the plan for one record. As a connection that ends does, it holds up the next one
/// until the will is stored.
class Sweeper::Job final : private StoreQueue::Host {
 public:
  Job(Sweeper& sweeper, std::string hash)
      : sweeper_(sweeper), account_(sweeper.account_), hash_(std::move(hash)) {
    account_.bus().Open(presence_, account_.id(), account_.PresenceSubject(hash_));
    Send(LoadRequest(account_, hash_), &Job::OnLoaded);
  }

 private:
  void Send(ApiRequest request, void (Job::*then)(const mqtt::ApiReply&)) {
    request.repairs = false;
    account_.api().Send(call_, std::move(request),
                        [this, then](const mqtt::ApiReply& reply) { (this->*then)(reply); });
  }

  void OnLoaded(const mqtt::ApiReply& reply) {
    if (!reply.ok() && reply.error != mqtt::ApiError::kNoMessageFound) return Fail();
    const std::optional<mqtt::StoredMessage> stored = mqtt::ReadStoredMessage(reply.body);
    if (stored) record_ = mqtt::DecodeSessionRecord(stored->body);
    if (!record_) return Finish();
    sequence_ = stored->sequence;
    const bool had_ended = record_->has_ended;
    plan_ = Sweep(*record_, mqtt_limits::UnixMs(), sweeper_.IsGone(record_->origin),
                  mqtt_limits::SessionExpiryMax(*account_.context().options));
    has_expired_ = record_->has_ended && !had_ended && record_->expiry_s != 0;
    if (plan_.will && sweeper_.HasReturned(hash_)) return Fail();
    if (!plan_.will) presence_.Close();
    if (!plan_.saves) return Purge({});
    if (plan_.will && plan_.will->needs_store()) {
      if (plan_.will->id.empty()) plan_.will->id = account_.service().NewMessageId();
      ClaimWill(claim_.emplace(*record_), *plan_.will, mqtt_limits::UnixMs());
    }
    ApiRequest save = SaveRequest(account_, hash_, claim_ ? *claim_ : *record_, sequence_);
    // A nats-server keeps sessions in memory until it hears of another save.
    if (record_->connection.empty()) save.announces = hash_;
    Send(std::move(save), &Job::OnSaved);
  }

  void OnSaved(const mqtt::ApiReply& reply) {
    if (!reply.ok()) return Fail();
    sequence_ = reply.sequence;
    account_.WakeSweepers();
    if (has_expired_ && !claim_) account_.context().stats.mqtt_sessions_expired.Add();
    if (plan_.will && !sweeper_.HasReturned(hash_)) PublishWill(*plan_.will, writes_);
    if (writes_.empty()) EndClaim({});
  }

  void EndClaim(const mqtt::ApiReply& /*reply*/) {
    if (!claim_) return Purge({});
    if (writes_.has_failed() && ++claim_->will->failures < mqtt::kWillFailuresMax) {
      record_ = claim_;
      plan_ = {};
      has_expired_ = false;
    }
    claim_.reset();
    plan_.will.reset();
    Send(SaveRequest(account_, hash_, *record_, sequence_), &Job::OnSaved);
  }

  // By way of a request, because the next step may delete the queue that calls.
  void OnStoreProgress() override {
    if (writes_.empty()) Send({.kind = ApiRequest::Kind::kWait}, &Job::EndClaim);
  }
  void OnAckDue(StoreQueue::Write& /*write*/) override {}
  void CheckSession() override {}
  Recipient* publisher() override { return nullptr; }

  void Purge(const mqtt::ApiReply& /*reply*/) {
    presence_.Close();
    if (!plan_.cleans) return Finish();
    if (record_->log.empty()) return Clean(*record_);
    reader_.emplace(account_, hash_, *record_,
                    [this](const mqtt::ApiReply& reply, const SessionLogReader::Result& read) {
                      reply.ok() ? Clean(read.record) : Fail();
                    });
  }

  void Clean(const mqtt::SessionRecord& whole) {
    consumers_ = whole.ConsumerNames();
    purges_log_ = !whole.log.empty();
    if (!whole.may_hold_messages) return DeleteNext({});
    Send(PurgeHeldRequest(account_, whole.client_id, hash_), &Job::DeleteNext);
  }

  void DeleteNext(const mqtt::ApiReply& reply) {
    if (!reply.ok() && reply.error != mqtt::ApiError::kConsumerNotFound) return Fail();
    if (!consumers_.empty()) {
      Send(DeleteConsumerRequest(account_, consumers_.back()), &Job::DeleteNext);
      return consumers_.pop_back();
    }
    if (!plan_.removes) return Finish();
    if (std::exchange(purges_log_, false))
      return Send(PurgeLogsRequest(account_, hash_, sequence_), &Job::DeleteNext);
    // By its sequence, so a newer record stays.
    Send({.subject = account_.ApiSubject("STREAM.MSG.DELETE", mqtt::kSessionStream),
          .body = mqtt::DeleteMessageBody(sequence_)},
         &Job::OnRemoved);
  }

  void OnRemoved(const mqtt::ApiReply& reply) {
    if (!reply.ok()) return Fail();
    record_.reset();
    Finish();
  }

  void Fail() {
    const auto entry = sweeper_.entries_.find(hash_);
    if (entry != sweeper_.entries_.end()) {
      sweeper_.Schedule(hash_, entry->second,
                        mqtt_limits::UnixMs() + static_cast<int64_t>(mqtt_limits::kRetryMs));
    }
    End();
  }

  void Finish() {
    const auto entry = sweeper_.entries_.find(hash_);
    // A record that was read meanwhile is newer than what this job has seen.
    if (entry == sweeper_.entries_.end() ||
        entry->second.sequence <= std::max(sequence_, began_with_))
      sweeper_.Index(hash_, sequence_, record_ ? &*record_ : nullptr);
    End();
  }

  void End() {
    Sweeper& sweeper = sweeper_;
    sweeper.jobs_.erase(std::string(hash_));
    sweeper.ArmTimer();
  }

  Sweeper& sweeper_;
  MqttAccount& account_;
  const std::string hash_;
  const uint64_t began_with_ = sweeper_.entries_[hash_].sequence;
  uint64_t sequence_ = 0;
  std::optional<mqtt::SessionRecord> record_;
  std::optional<mqtt::SessionRecord> claim_;  // saved in its place until the will is stored
  mqtt::SweepPlan plan_;
  bool has_expired_ = false;
  bool purges_log_ = false;
  std::optional<SessionLogReader> reader_;
  std::vector<std::string> consumers_;
  MqttBus::Inbox presence_;
  StoreQueue writes_{account_, this};
  ApiClient::Pending call_;
};

Sweeper::Sweeper(MqttAccount& account) : account_(account) {
  MqttBus& bus = account.bus();
  bus.Open(pongs_, account.id(), account.reply_prefix() + "PONG.*",
           [this](const BusMessage& pong) { OnPong(pong); });
  bus.Open(requests_, account.id(), kOriginRequests,
           [this](const BusMessage& request) { OnAsked(request); });
  bus.Open(connect_notices_, account.id(), std::string(mqtt::kReplyPrefix) + "*.CONNECT.*.*",
           [this](const BusMessage& notice) { OnConnectNotice(notice); });
  Read();
}

Sweeper::~Sweeper() = default;

void Sweeper::Read() {
  reads_again_ = read_ != nullptr;
  if (reads_again_) return;
  read_began_ms_ = mqtt_limits::UnixMs();
  account_.api().Send(read_,
                      {.subject = account_.ApiSubject("DIRECT.GET", mqtt::kSessionStream),
                       .body = mqtt::NextMessagesBody(">", next_sequence_),
                       .kind = ApiRequest::Kind::kBatch,
                       .repairs = false},
                      [this](const mqtt::ApiReply& reply) { OnRead(reply); });
}

void Sweeper::OnRead(const mqtt::ApiReply& reply) {
  const mqtt::DirectReply found = mqtt::ReadDirectReply(reply.headers);
  const bool is_message = reply.ok() && !found.subject.empty();
  if (is_message && found.sequence >= next_sequence_) {
    next_sequence_ = found.sequence + 1;
    const std::optional<mqtt::SessionRecord> record = mqtt::DecodeSessionRecord(reply.body);
    const std::string hash(found.subject.substr(found.subject.rfind('.') + 1));
    // The stream of a hub without a domain also stores the sessions of its leaf nodes.
    if (found.subject == account_.SessionSubject(hash))
      Index(hash, found.sequence, record ? &*record : nullptr);
  }
  if (read_ != nullptr) return;
  read_ms_ = account_.context().timers.now();
  const bool has_more = is_message || (reply.ok() && found.pending.value_or(0) > 0);
  if (reply.ok() && !has_more) OnReadAll();
  if (!reply.ok()) {
    for (auto& [name, origin] : origins_) origin.missed = 0;
  }
  if (has_more || (reads_again_ && reply.ok())) Read();
  ArmTimer();
}

// An origin counts as absent only while the stream answers: else it may be this server that is cut
// off.
void Sweeper::OnReadAll() {
  DeleteUnusedShared(read_began_ms_);
  if (read_ms_ < counted_ms_ + kSweepTickMs / 2) return;
  counted_ms_ = read_ms_;
  bool has_died = false;
  for (auto& [name, origin] : origins_) {
    origin.missed = IsAbsent(name) ? origin.missed + 1 : 0;
    has_died |= origin.missed == kMissesUntilGone;
  }
  if (!has_died) return;
  for (auto& [hash, entry] : entries_) {
    if (entry.origin != nullptr && entry.origin->second.missed == kMissesUntilGone)
      Schedule(hash, entry, mqtt_limits::UnixMs());
  }
}

// A member that has lost its power keeps its routes, and so its interest, for minutes. Links to
// leaf nodes may be slow or metered, so those are left to their own pings.
void Sweeper::PingOrigins() {
  const uint64_t now = account_.context().timers.now();
  for (auto& [name, origin] : origins_) {
    if (IsAbsent(name))
      account_.bus().Send(account_.id(), kOriginRequests, account_.reply_prefix() + "PONG." + name,
                          {}, name);
    if (!origin.answers_pings || now < origin.ping_ms) continue;
    const std::string prefix = std::string(mqtt::kReplyPrefix) + name + ".";
    const std::string subject = prefix + "PING." + account_.service().origin();
    const bool is_member = account_.bus().HasRoutedInterest(account_.id(), subject, prefix);
    origin.pings = is_member ? origin.pings + 1 : 0;
    origin.ping_ms = now + (is_member ? kSweepTickMs : kPingIntervalMs);
    if (is_member) account_.bus().Send(account_.id(), subject, {}, {}, {});
  }
}

// Another sweeper's answer has a body. It keeps the origin from being given up, but does not count
// as hearing from it, or two sweepers would reassure each other for ever.
void Sweeper::OnPong(const BusMessage& pong) {
  const auto found = origins_.find(pong.subject.substr(pong.subject.rfind('.') + 1));
  if (found == origins_.end()) return;
  Origin& origin = found->second;
  origin.missed = 0;
  if (!pong.body.empty()) return;
  origin.pings = 0;
  origin.ping_ms = account_.context().timers.now() + kPingIntervalMs;
}

// Only the route between two members may be broken.
void Sweeper::OnAsked(const BusMessage& request) const {
  if (request.reply.starts_with(mqtt::kReplyPrefix) && origins_.contains(request.body) &&
      MayJudge(request.body) && !IsAbsent(request.body)) {
    account_.bus().Send(account_.id(), request.reply, {}, {}, request.body);
  }
}

void Sweeper::OnConnectNotice(const BusMessage& notice) {
  const std::string_view front = notice.subject.substr(0, notice.subject.rfind('.'));
  const auto entry = entries_.find(front.substr(front.rfind('.') + 1));
  if (entry != entries_.end() && notice.body.starts_with(account_.domain_token()))
    entry->second.returned_ms = account_.context().timers.now() + 1;
}

// A clean session publishes before its record replaces the old one.
bool Sweeper::HasReturned(const std::string& hash) const {
  constexpr uint64_t kSaveMs = 3000;
  const auto entry = entries_.find(hash);
  return entry != entries_.end() && entry->second.returned_ms != 0 &&
         account_.context().timers.now() < entry->second.returned_ms + kSaveMs;
}

// A leaf node may not be told of the interest of others. It knows its own earlier processes,
// though.
bool Sweeper::MayJudge(std::string_view origin) const {
  const Options& options = *account_.context().options;
  return account_.has_local_streams() || origin.starts_with(account_.service().server_hash()) ||
         (options.leafnodes.remotes.empty() && options.cluster.port != 0);
}

bool Sweeper::IsAbsent(std::string_view origin) const {
  if (account_.service().IsOwn(origin) || !MayJudge(origin)) return false;
  const auto known = origins_.find(origin);
  if (known != origins_.end() && known->second.pings > 1) return true;
  const std::string prefix = std::string(mqtt::kReplyPrefix).append(origin).append(".");
  return !account_.bus().HasInterest(account_.id(), prefix + "R", prefix);
}

bool Sweeper::IsGone(std::string_view origin) const {
  const auto found = origins_.find(origin);
  return found != origins_.end() && found->second.missed >= kMissesUntilGone && IsAbsent(origin);
}

void Sweeper::Index(const std::string& hash, uint64_t sequence, const mqtt::SessionRecord* record) {
  const MqttService& service = account_.service();
  if (const auto known = entries_.find(hash); known != entries_.end() && record != nullptr) {
    const Entry& before = known->second;
    if (before.sequence > sequence) return;
    if (!before.connection.empty() && before.connection != record->connection)
      account_.TellLost(before.origin->first, hash, before.connection);
  }
  Forget(hash);
  if (record == nullptr) return;
  const bool is_own = service.IsOwn(record->origin);
  if (is_own && record->is_swept) account_.TellLost(record->origin, hash, record->connection);
  const uint32_t expiry_max = mqtt_limits::SessionExpiryMax(*account_.context().options);
  // nats-server looks after its own, except that they never expire.
  if (record->connection.empty() && record->disconnected_ms == 0 && expiry_max == mqtt::kNever)
    return;

  Entry entry = {.sequence = sequence};
  int64_t due_ms = NextSweep(*record, expiry_max);
  if (record->disconnected_ms == 0) {
    entry.origin = &*origins_.try_emplace(record->origin).first;
    ++entry.origin->second.clients;
    entry.origin->second.answers_pings = !record->connection.empty();
    if (is_own) entry.connection = record->connection;
    if (IsGone(record->origin)) due_ms = mqtt_limits::UnixMs();
  } else if (!is_own && due_ms != mqtt::Deadlines::kNone) {
    due_ms += 1000 + static_cast<int64_t>(base::HashBytes(service.origin(), 0) % 1000);
  }
  for (const std::string& key : record->SharedFilters()) {
    const auto filter = record->filters.find(key);
    std::string name = SharedConsumerName(key);
    Shared& shared = shared_[name];
    if (!record->has_ended && filter != record->filters.end() && filter->second.qos > 0) {
      ++shared.members;
      shared.deletion.reset();
      unused_shared_.erase(name);
      entry.shared.push_back(std::move(name));
    } else if (shared.members == 0 && unused_shared_.insert(name).second) {
      shared.unused_since_ms = mqtt_limits::UnixMs();
    }
  }
  if (entry.origin == nullptr && entry.shared.empty() && due_ms == mqtt::Deadlines::kNone) return;
  Schedule(hash, entries_[hash] = std::move(entry), due_ms);
}

void Sweeper::Forget(const std::string& hash) {
  const auto found = entries_.find(hash);
  if (found == entries_.end()) return;
  Entry& entry = found->second;
  Schedule(hash, entry, mqtt::Deadlines::kNone);
  if (entry.origin != nullptr && --entry.origin->second.clients == 0)
    origins_.erase(origins_.find(entry.origin->first));
  for (const std::string& name : entry.shared) {
    Shared& shared = shared_[name];
    if (--shared.members > 0) continue;
    shared.unused_since_ms = mqtt_limits::UnixMs();
    unused_shared_.insert(name);
  }
  entries_.erase(found);
}

void Sweeper::Schedule(const std::string& hash, Entry& entry, int64_t due_ms) {
  if (entry.due_ms != mqtt::Deadlines::kNone) due_.erase({entry.due_ms, hash});
  entry.due_ms = due_ms;
  if (due_ms != mqtt::Deadlines::kNone) due_.emplace(due_ms, hash);
}

// A member saves its record before it looks for the consumer, and makes that again if it is gone.
void Sweeper::DeleteUnusedShared(int64_t read_from_ms) {
  constexpr int64_t kUnusedMs = 2000;
  for (const std::string& name : unused_shared_) {
    Shared& shared = shared_[name];
    if (shared.deletion != nullptr || read_from_ms < shared.unused_since_ms + kUnusedMs) continue;
    ApiRequest request = DeleteConsumerRequest(account_, name);
    request.repairs = false;
    account_.api().Send(shared.deletion, std::move(request),
                        [this, name](const mqtt::ApiReply& reply) {
                          if (reply.is_temporary) return;
                          unused_shared_.erase(name);
                          shared_.erase(name);
                        });
  }
}

void Sweeper::OnTimer() {
  // In case a wake-up was lost, or this server was cut off.
  constexpr uint64_t kReadIntervalMs = 15'000;
  const int64_t now_ms = mqtt_limits::UnixMs();
  while (!due_.empty() && due_.begin()->first <= now_ms && jobs_.size() < kSweepJobsMax) {
    const std::string hash = due_.begin()->second;
    const bool is_running = jobs_.contains(hash);
    Schedule(hash, entries_[hash], is_running ? now_ms + 100 : mqtt::Deadlines::kNone);
    if (!is_running) jobs_.emplace(hash, std::make_unique<Job>(*this, hash));
  }
  PingOrigins();
  const uint64_t since_read_ms = account_.context().timers.now() - read_ms_;
  const auto is_in_doubt = [this](const Origins::value_type& origin) {
    return origin.second.missed > 0 || IsAbsent(origin.first);
  };
  if (read_ == nullptr && since_read_ms >= kSweepTickMs / 2 &&
      (since_read_ms >= kReadIntervalMs || !unused_shared_.empty() ||
       std::ranges::any_of(origins_, is_in_doubt))) {
    Read();
  }
  ArmTimer();
}

void Sweeper::ArmTimer() {
  base::TimerWheel& timers = account_.context().timers;
  uint64_t delay_ms = kSweepTickMs;
  if (!due_.empty() && jobs_.size() < kSweepJobsMax) {
    delay_ms = static_cast<uint64_t>(
        std::clamp<int64_t>(due_.begin()->first - mqtt_limits::UnixMs(), 1, kSweepTickMs));
  }
  if (!timer_.armed() || timers.Left(timer_) > delay_ms) timers.Arm(timer_, delay_ms);
}

}  // namespace martlet::session
