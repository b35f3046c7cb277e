#include "jetstream/stream.h"

#include <algorithm>
#include <chrono>
#include <limits>
#include <utility>

#include "base/ascii.h"
#include "base/go_parse.h"
#include "base/go_text.h"
#include "jetstream/account.h"
#include "jetstream/advisory.h"
#include "jetstream/counter.h"
#include "jetstream/headers.h"
#include "jetstream/rfc3339.h"
#include "jetstream/stream_backup.h"
#include "subject/subject.h"

namespace martlet::jetstream {
namespace {

constexpr int64_t kNeverExpires = -1;
constexpr std::string_view kZeroTime = "0001-01-01T00:00:00Z";
constexpr size_t kSubjectsInAnswer = 100'000;

// Seconds; 0: none. Nothing: it is wrong. Source: reference parseMessageTTL.
std::optional<int64_t> ReadTtl(std::string_view text) {
  if (text.empty()) return 0;
  if (base::EqualNoCase(text, "never")) return kNeverExpires;
  if (const auto duration = base::ParseGoDuration(text); duration.ok()) {
    const int64_t seconds = duration->count() / kSecondNs;
    return seconds < 1 ? std::nullopt : std::optional<int64_t>(seconds);
  }
  const auto number = base::ParseGoInt(text);
  if (!number || *number < 0 || !base::IsDigit(text.front())) return std::nullopt;
  return number;
}

std::string TimeOrZero(int64_t time_ns) {
  return time_ns == 0 ? std::string(kZeroTime) : base::GoTime(time_ns);
}

ApiError StoreFailed(std::string text) { return {10077, std::move(text), 503}; }

}  // namespace

struct Stream::Wanted {
  bool rolls_up_subject = false;
  bool rolls_up_all = false;
  std::string_view id;
  int64_t ttl_seconds = 0;
};

Stream::Stream(Account& account, StreamConfig config, std::unique_ptr<StreamFiles> files,
               int64_t created_ns, std::unique_ptr<store::MessageLog> log)
    : account_(account),
      context_(account.context()),
      config_(std::move(config)),
      created_ns_(created_ns),
      files_(std::move(files)),
      own_log_(
          log != nullptr
              ? std::move(log)
              : std::make_unique<store::MessageLog>(
                    files_ == nullptr ? nullptr : files_->Blocks(context_.settings.block_bytes),
                    std::max<uint64_t>(config_.first_sequence, 1))),
      log_(*own_log_),
      positions_(files_ == nullptr ? std::nullopt : std::optional(files_->Sources())) {
  ++context_.streams;
  if (files_ != nullptr) log_.UseJournal(*context_.journal);
  Subscribe();
}

Stream::~Stream() {
  --context_.streams;
  account_.AddUsage(config_.storage, -static_cast<int64_t>(counted_bytes_));
  std::erase(context_.changed_streams, this);
  std::erase(context_.failed_streams, this);
  std::erase(context_.copying_streams, this);
}

AccountId Stream::account_id() const { return account_.id(); }

// To what the configuration says, whatever it was before.
void Stream::Subscribe() {
  std::erase_if(inlets_, [&](const auto& inlet) {
    return std::find(config_.subjects.begin(), config_.subjects.end(), inlet.first) ==
           config_.subjects.end();
  });
  for (const std::string& subject : config_.subjects) {
    std::unique_ptr<Inlet>& inlet = inlets_[subject];
    if (inlet != nullptr) continue;
    inlet = std::make_unique<Inlet>(context_, account_id(), subject,
                                    Handler::Bind<&Stream::OnPublish>(this));
  }
  if (config_.allow_direct && !direct_get_) direct_get_.emplace(*this);
  if (!config_.allow_direct) direct_get_.reset();
  transform_.reset();
  if (config_.transform) {
    transform_.emplace(config_.transform->source, config_.transform->destination);
  }
  republish_.reset();
  if (config_.republish) {
    republish_.emplace(config_.republish->source, config_.republish->destination);
  }
  duplicates_.set_window(config_.duplicate_window_ns);
  ChooseSources();
}

// Files
// --------------------------------------------------------------------------------------------

bool Stream::Save(const StreamConfig& config) {
  if (files_ == nullptr) return true;
  // A start looks for copies only behind what the positions know.
  return (config.sources.empty() || positions_.Save(log_, true)) &&
         files_->Save({account_.name(), created_ns_, config});
}

void Stream::RemoveFiles() {
  if (files_ != nullptr) files_->Remove();
}

void Stream::Change() {
  if (files_ == nullptr || std::exchange(changed_, true)) return;
  context_.changed_streams.push_back(this);
}

bool Stream::CommitUnsynced() {
  return Conclude(positions_.Prepare(log_, false) ? log_.Commit(false) : log_.Apply(false));
}

void Stream::Sync() {
  if (files_ == nullptr) return;
  const bool journaled = context_.settings.options.sync_interval.count() == 0 &&
                         config_.persist_mode != PersistMode::kAsync;
  if (journaled || (positions_.Prepare(log_, true) && log_.Commit(true))) {
    log_.SaveReached();
  } else {
    context_.host.Report(base::LogLevel::kError, "JetStream cannot sync '" + account_.name() +
                                                     " > " + name() +
                                                     "': " + context_.disk->error());
  }
}

bool Stream::Conclude(bool stored) {
  changed_ = false;
  if (stored) positions_.OnCommitted();
  if (std::exchange(failed_, !stored) == !stored) return stored;
  if (stored) {
    std::erase(context_.failed_streams, this);
    for (const auto& [name, consumer] : consumers_) consumer->WantDelivery();
  } else {
    context_.failed_streams.push_back(this);
    context_.host.Report(base::LogLevel::kError, "JetStream cannot store messages of '" +
                                                     account_.name() + " > " + name() +
                                                     "': " + context_.disk->error());
  }
  return stored;
}

void Stream::Load() {
  const std::string label = "stream '" + account_.name() + " > " + name() + "'";
  context_.host.Report(base::LogLevel::kInfo, "  Starting restore for " + label);
  const int64_t began = context_.now();
  const store::LoadReport& report = damage_ = log_.Load();
  if (report.unreadable || report.damaged_bytes > 0) {
    context_.host.Report(base::LogLevel::kWarning,
                         "  Passed over " + std::to_string(report.damaged_bytes) +
                             " damaged bytes in the files of " + label +
                             (report.unreadable ? ", and whole files that cannot be read" : ""));
  }
  if (is_mirror_ && log_.torn_behind()) damage_ = {};  // it copies them again
  if (!report.lost.empty()) {
    context_.host.Report(base::LogLevel::kError,
                         "  Up to " + std::to_string(report.lost.size()) + " messages of " + label +
                             " are damaged or were being written in a crash, from sequence " +
                             std::to_string(report.lost.front()) +
                             " on; the stream's info lists them");
  }
  TakeOver({});
  const std::chrono::nanoseconds took(context_.now() - began);
  context_.host.Report(base::LogLevel::kInfo,
                       "  Restored " + std::to_string(log_.state().messages) + " messages for " +
                           label + " in " + base::GoDuration(took));
}

void Stream::TakeOver(const std::vector<ConsumerRecord>& consumers) {
  MendCopies();
  Recall();
  if (files_ != nullptr) {
    for (const std::string& id : files_->Consumers()) LoadConsumer(id);
  } else {
    for (const ConsumerRecord& record : consumers) {
      consumers_.emplace(record.name, std::make_unique<Consumer>(*this, record, std::nullopt));
    }
  }
  EnforceAllLimits();
  if (config_.retention != Retention::kLimits) DropUnneeded();
  ReportUsage();
  ArmExpiry();
}

// A crash may have left later copies and taken earlier ones, which would never come again.
void Stream::MendCopies() {
  const uint64_t whole = log_.torn_behind().value_or(log_.state().last_sequence);
  if (is_mirror_) {
    (void)log_.CutBack();
    return;
  }
  const store::SubjectFilter all;
  store::StoredMessage message;
  for (uint64_t at = log_.Next(all, whole + 1); at != 0; at = log_.Next(all, at + 1)) {
    if (log_.Read(at, message) && !HeaderOf(message.headers, "Nats-Stream-Source").empty()) {
      Remove(at);
    }
  }
  // They must not come back beside new copies.
  if (log_.torn_behind()) (void)log_.Commit(true);
  log_.AcceptGap();
  positions_.Load(log_, whole, !config_.sources.empty());
}

// What stands in the headers of messages, and is asked for later.
void Stream::Recall() {
  const store::SubjectFilter all;
  const uint64_t recent = log_.FromTime(context_.now() - config_.duplicate_window_ns);
  const bool ttls =
      config_.allow_message_ttl || config_.marker_ttl_ns > 0 || config_.allow_schedules;
  store::StoredMessage message;
  for (uint64_t at = log_.Next(all, ttls ? log_.state().first_sequence : recent); at != 0;
       at = log_.Next(all, at + 1)) {
    if (!config_.allow_schedules && !log_.HasHeaders(at)) continue;
    if (!log_.Read(at, message)) continue;
    NoteSchedule(message.subject, message.headers, at, message.time_ns);
    if (message.headers.empty()) continue;
    const int64_t ttl =
        config_.allow_message_ttl ? ReadTtl(HeaderOf(message.headers, "Nats-TTL")).value_or(0) : 0;
    if (ttl > 0) expiries_.emplace(message.time_ns + ttl * kSecondNs, at);
    const std::string id(HeaderOf(message.headers, "Nats-Msg-Id"));
    if (at >= recent && !id.empty()) duplicates_.Add(id, at, message.time_ns);
  }
  if (log_.Read(log_.state().last_sequence, message)) {
    last_id_ = HeaderOf(message.headers, "Nats-Msg-Id");
  }
}

void Stream::LoadConsumer(const std::string& id) {
  store::Checkpoint checkpoint = files_->Consumer(id);
  std::string text;
  ConsumerRecord record;
  if (!checkpoint.Load(text) || !ReadFields(text, {.strict = false}, record).empty()) {
    context_.host.Report(base::LogLevel::kError, "  Cannot read a consumer of '" + account_.name() +
                                                     " > " + name() + "': " + id +
                                                     " is damaged and stays as it is");
    return;
  }
  const std::string name = record.name;
  consumers_.emplace(name, std::make_unique<Consumer>(*this, record, std::move(checkpoint)));
}

// Publishing
// ---------------------------------------------------------------------------------------

void Stream::OnPublish(const Incoming& message) {
  if (config_.allow_atomic && !message.headers.empty()) {
    const std::string_view batch = HeaderOf(message.headers, "Nats-Batch-Id");
    if (!batch.empty()) return OnBatch(batch, message);
  }
  std::string headers(message.headers);
  uint64_t sequence = 0;
  bool duplicate = false;
  const ApiError error =
      Store(headers, StoredSubject(message.subject), message.body, sequence, duplicate);
  std::string more = duplicate ? ",\"duplicate\": true" : "";
  store::StoredMessage stored;
  if (config_.allow_counter && !error && !duplicate && log_.Read(sequence, stored)) {
    more = ",\"val\":\"" + TotalOf(stored.body) + "\"";
  }
  Acknowledge(message.reply, error, sequence, more);
}

std::string Stream::StoredSubject(std::string_view subject) {
  if (transform_) {
    if (auto mapped = transform_->Apply(subject, context_.random)) return *std::move(mapped);
  }
  return std::string(subject);
}

void Stream::OnBatch(std::string_view id, const Incoming& message) {
  AtomicBatches::Outcome outcome = batches_.Take(id, message, context_.now());
  if (!batch_timer_.armed()) OnBatchTimer();
  if (!outcome.abandoned.empty()) TellAbandoned(id, outcome.abandoned);
  if (!outcome.error && outcome.complete.empty()) {
    if (!message.reply.empty()) context_.Send(account_id(), message.reply, {}, {});
    return;
  }
  uint64_t last = 0;
  if (!outcome.error) outcome.error = StoreBatch(outcome.complete, last);
  std::string more;
  if (!outcome.error) {
    json::AppendQuoted(id, more);
    more = ",\"batch\":" + more + ",\"count\":" + std::to_string(outcome.complete.size());
  }
  Acknowledge(message.reply, outcome.error, last, more);
}

ApiError Stream::StoreBatch(std::vector<AtomicBatches::Message>& batch, uint64_t& sequence) {
  bool duplicate = false;
  trial_.emplace();
  ApiError error;
  for (AtomicBatches::Message& message : batch) {
    message.subject = StoredSubject(message.subject);
    std::string headers = message.headers;
    error = Store(headers, message.subject, message.body, sequence, duplicate);
    if (error) break;
    ++trial_->messages;
    trial_->bytes += log_.SizeOf(message.subject, headers, message.body);
    BatchTrial::OfSubject& subject = trial_->subjects[message.subject];
    ++subject.messages;
    subject.last = LastSequence();
  }
  const uint64_t bytes = trial_->bytes;
  trial_.reset();
  if (error) return error;
  const uint64_t before = log_.state().last_sequence;
  log_.BeginBatch(batch.size(), bytes);
  stores_batch_ = true;
  for (AtomicBatches::Message& message : batch) {
    error = Store(message.headers, message.subject, message.body, sequence, duplicate);
    if (error) break;
  }
  stores_batch_ = false;
  if (!error) return {};
  // A start would take later messages with these sequences for parts of a torn batch.
  while (log_.state().last_sequence < before + batch.size()) log_.Skip(log_.state().last_time_ns);
  for (uint64_t at = before + 1; at <= before + batch.size(); ++at) Remove(at);
  Change();
  return error;
}

void Stream::OnBatchTimer() {
  for (const std::string& id : batches_.Expire(context_.now())) {
    TellAbandoned(id, "timeout");
    context_.host.WantWork();
  }
  if (!batches_.empty()) context_.ArmAt(batch_timer_, context_.now() + kSecondNs);
}

void Stream::TellAbandoned(std::string_view id, std::string_view reason) {
  Advise(context_, account_id(), "ADVISORY.STREAM.BATCH_ABANDONED." + name(),
         "advisory.v1.stream_batch_abandoned", [&](json::Writer& json) {
           json.Member("stream", std::string_view(name()));
           json.Member("batch", id);
           json.Member("reason", reason);
         });
}

uint64_t Stream::LastSequence() const {
  return log_.state().last_sequence + (trial_ ? trial_->messages : 0);
}

uint64_t Stream::LastOf(std::string_view subject) const {
  if (trial_) {
    const auto staged = trial_->subjects.find(subject);
    if (staged != trial_->subjects.end()) return staged->second.last;
  }
  return log_.Last(subject);
}

ApiError Stream::Store(std::string& headers, std::string_view subject, std::string_view body,
                       uint64_t& sequence, bool& duplicate, const store::StoredMessage* original) {
  constexpr size_t kRecordBytesMax = size_t{32} << 20U;
  if (config_.storage == Storage::kFile && log_.SizeOf(subject, headers, body) > kRecordBytesMax) {
    return StoreFailed("message too large");
  }
  if (failed_) return StoreFailed(context_.disk_failure);
  if (config_.sealed) return {10109, "invalid operation on sealed stream"};
  if (config_.max_message_bytes >= 0 &&
      headers.size() + body.size() > static_cast<size_t>(config_.max_message_bytes)) {
    return {10054, "message size exceeds maximum allowed"};
  }
  if (headers.size() > std::numeric_limits<uint16_t>::max()) {
    return {10097, "header size exceeds maximum allowed of 64k"};
  }
  Wanted wanted;
  const bool mirrored = is_mirror_ && original != nullptr;
  // The clock may be set back; time in a stream never is.
  const int64_t now =
      mirrored ? original->time_ns : std::max(context_.now(), log_.state().last_time_ns);
  if (!headers.empty()) {
    // What is copied was checked in its origin.
    if (original == nullptr) {
      if (ApiError error = CheckHeaders(headers, subject, body)) return error;
      const bool replaces = !HeaderOf(headers, "Nats-Schedule").empty();
      if (replaces && HeaderOf(headers, "Nats-Rollup").empty()) {
        AddHeader(headers, "Nats-Rollup", "sub");
      }
    }
    wanted.id = HeaderOf(headers, "Nats-Msg-Id");
    if (!wanted.id.empty() && !mirrored) {
      sequence = duplicates_.Find(wanted.id, now);
      duplicate = sequence != 0;
      if (trial_ && (duplicate || !trial_->ids.emplace(wanted.id).second)) {
        return {10201, "atomic publish batch contains duplicate message id"};
      }
      if (duplicate) return {};
    }
    const std::string_view last_id = HeaderOf(headers, "Nats-Expected-Last-Msg-Id");
    if (trial_ && !last_id.empty()) {
      return {10177, "atomic publish unsupported header used: Nats-Expected-Last-Msg-Id"};
    }
    if (!last_id.empty() && last_id != last_id_) return {10070, "wrong last msg ID: " + last_id_};
    const bool may_roll_up = config_.allow_rollup && !config_.deny_purge;
    if (original == nullptr || may_roll_up) {
      if (ApiError error = CheckRollup(HeaderOf(headers, "Nats-Rollup"), wanted)) return error;
    }
  }
  const std::string id(wanted.id);  // the headers may change
  std::string total;
  if (config_.allow_counter) {
    if (HeaderOf(headers, "Nats-Incr").empty()) {
      return {10169, "message counter increment is missing"};
    }
    store::StoredMessage last;
    const bool has_last = log_.Read(log_.Last(subject), last);
    total = body;
    if (ApiError error = Count(has_last ? &last : nullptr, subject, headers, total)) return error;
    body = total;
    if (static_cast<int64_t>(headers.size() + body.size()) > context_.settings.max_payload_bytes) {
      return {10054, "message size exceeds maximum allowed"};
    }
  }
  const JetStreamOptions& server = context_.settings.options;
  const bool memory = config_.storage == Storage::kMemory;
  const auto staged = static_cast<int64_t>(trial_ ? trial_->bytes : 0);
  const bool is_full =
      (memory ? context_.usage.memory : context_.usage.store) + staged >
          (memory ? server.max_memory_bytes : server.max_store_bytes) ||
      (files_ != nullptr && !context_.HasDiskRoom(log_.SizeOf(subject, headers, body)));
  if (is_full && !stores_batch_) {
    return {10023, "insufficient resources", 503};
  }

  const auto remember = [&] {
    last_id_ = id;
    if (!id.empty() && config_.duplicate_window_ns > 0) duplicates_.Add(id, sequence, now);
  };
  if (mirrored) SkipTo(original->sequence - 1, now);
  if (config_.retention == Retention::kInterest && !HasInterest(subject)) {
    if (trial_) return {};
    sequence = log_.Skip(now);
    Change();
    remember();
    RollUp(wanted, subject, 0);
    return {};
  }
  const auto size = static_cast<int64_t>(log_.SizeOf(subject, headers, body));
  if (account_.IsFull(config_.storage, size + staged)) {
    return {10002, "resource limits exceeded for account"};
  }
  const std::optional<int64_t> ttl = ReadTtl(HeaderOf(headers, "Nats-TTL"));
  if (!ttl) return {10165, "invalid per-message TTL"};
  int64_t ttl_seconds = config_.allow_message_ttl ? *ttl : 0;
  const int64_t marker_seconds = config_.marker_ttl_ns / kSecondNs;
  if (ttl_seconds > 0 && ttl_seconds < marker_seconds && config_.max_messages_per_subject != 1) {
    ttl_seconds = marker_seconds;
    headers = WithoutHeader(headers, "Nats-TTL");
    AddHeader(headers, "Nats-TTL", static_cast<uint64_t>(ttl_seconds));
  }
  const bool rolls_up = wanted.rolls_up_subject || wanted.rolls_up_all;
  if (ApiError error = CheckRoom(subject, headers, body, rolls_up)) return error;
  if (trial_) return {};
  const uint64_t previous = republish_ ? log_.Last(subject) : 0;
  sequence = Append(subject, headers, body, now, ttl_seconds);
  remember();
  RollUp(wanted, subject, 1);
  if (config_.allow_rollup && !config_.deny_purge &&
      HeaderOf(headers, "Nats-Schedule-Next") == "purge") {
    Purge({.filter = std::string(HeaderOf(headers, "Nats-Scheduler")), .below = 0, .keep = 0});
  }
  if (republish_) RepublishMessage(subject, headers, body, sequence, now, previous);
  return {};
}

ApiError Stream::CheckRollup(std::string_view rollup, Wanted& wanted) const {
  if (rollup.empty()) return {};
  if (!config_.allow_rollup || config_.deny_purge) return {10111, "rollup not permitted", 500};
  wanted.rolls_up_subject = base::EqualNoCase(rollup, "sub");
  wanted.rolls_up_all = base::EqualNoCase(rollup, "all");
  if (wanted.rolls_up_subject || wanted.rolls_up_all) return {};
  std::string lower(rollup);
  for (char& c : lower) c = c >= 'A' && c <= 'Z' ? static_cast<char>(c + 32) : c;
  return {10111, "rollup value invalid: " + base::GoQuote(lower), 500};
}

bool Stream::Takes(std::string_view subject) const {
  return std::any_of(config_.subjects.begin(), config_.subjects.end(),
                     [&](const std::string& own) { return subject::Matches(own, subject); });
}

ApiError Stream::CheckSchedule(std::string_view headers, std::string_view subject) const {
  const bool has_schedule = !HeaderOf(headers, "Nats-Schedule").empty();
  if (has_schedule && !config_.allow_schedules) return {10188, "message schedules is disabled"};
  ApiError error;
  const int64_t now = context_.now();
  if (has_schedule && !NextFiring(headers, now, now, error)) return error;
  if (!has_schedule) return {};
  const std::string_view ttl = HeaderOf(headers, "Nats-Schedule-TTL");
  if (!ReadTtl(ttl)) return {10191, "message schedules invalid per-message TTL"};
  ApiError invalid_rollup = {10192, "message schedules invalid rollup"};
  const std::string_view rollup = HeaderOf(headers, "Nats-Schedule-Rollup");
  if (!rollup.empty() && rollup != "sub") return invalid_rollup;
  if (!ttl.empty() && !config_.allow_message_ttl) return {10166, "per-message TTL is disabled"};
  const std::string_view target = HeaderOf(headers, "Nats-Schedule-Target");
  if (!subject::IsValidLiteral(target) || target == subject || !Takes(target)) {
    return {10190, "message schedules target is invalid"};
  }
  const std::string_view source = HeaderOf(headers, "Nats-Schedule-Source");
  if (!source.empty() && (source == target || source == subject ||
                          !subject::IsValidLiteral(source) || !Takes(source))) {
    return {10203, "message schedules source is invalid"};
  }
  const std::string_view own_rollup = HeaderOf(headers, "Nats-Rollup");
  return own_rollup.empty() || own_rollup == "sub" ? ApiError() : invalid_rollup;
}

// A client may end a schedule together with a message, but not fire it.
ApiError Stream::CheckScheduler(std::string_view headers, std::string_view subject) const {
  const std::string_view scheduler = HeaderOf(headers, "Nats-Scheduler");
  const std::string_view next = HeaderOf(headers, "Nats-Schedule-Next");
  if (scheduler.empty() && next.empty()) return {};
  ApiError invalid = {10212, "message schedules invalid scheduler"};
  if (next != "purge" || scheduler == subject || !subject::IsValidLiteral(scheduler)) {
    return invalid;
  }
  if (!config_.allow_schedules) return {10188, "message schedules is disabled"};
  store::StoredMessage last;
  const bool is_other =
      log_.Read(log_.Last(scheduler), last) && HeaderOf(last.headers, "Nats-Schedule").empty();
  return is_other ? invalid : ApiError();
}

ApiError Stream::CheckIncrement(std::string_view headers, std::string_view body) const {
  const std::string_view increment = HeaderOf(headers, "Nats-Incr");
  if (increment.empty()) return {};
  ApiError invalid = {10171, "message counter increment is invalid"};
  if (!ReadInteger(increment)) return invalid;
  if (!config_.allow_counter) return {10168, "message counters is disabled"};
  if (!body.empty()) return {10170, "message counter has payload"};
  // The total depends on all that was counted before, so nothing may depend on that again.
  for (const std::string_view name :
       {"Nats-Rollup", "Nats-Expected-Stream", "Nats-Expected-Last-Msg-Id",
        "Nats-Expected-Last-Sequence", "Nats-Expected-Last-Subject-Sequence",
        "Nats-Expected-Last-Subject-Sequence-Subject"}) {
    if (!HeaderOf(headers, name).empty()) return invalid;
  }
  return {};
}

ApiError Stream::CheckHeaders(std::string_view headers, std::string_view subject,
                              std::string_view body) const {
  if (ApiError error = CheckIncrement(headers, body)) return error;
  const std::string_view stream = HeaderOf(headers, "Nats-Expected-Stream");
  if (!stream.empty() && stream != name()) return {10060, "expected stream does not match"};
  const std::optional<int64_t> ttl = ReadTtl(HeaderOf(headers, "Nats-TTL"));
  if (ttl && *ttl != 0 && !config_.allow_message_ttl) {
    return {10166, "per-message TTL is disabled"};
  }
  if (ApiError error = CheckExpected(headers, subject)) return error;
  if (!config_.allow_atomic && !HeaderOf(headers, "Nats-Batch-Id").empty()) {
    return {10174, "atomic publish is disabled"};
  }
  if (headers.find("\r\nNats-Schedule") != headers.npos) {
    if (ApiError error = CheckSchedule(headers, subject)) return error;
    if (ApiError error = CheckScheduler(headers, subject)) return error;
  }
  if (!HeaderOf(headers, "Nats-Stream-Source").empty()) {
    return {10227, "message stream source header is not allowed"};
  }
  return {};
}

ApiError Stream::CheckExpected(std::string_view headers, std::string_view subject) const {
  const auto wrong = [](uint64_t last) {
    return ApiError{10071, "wrong last sequence: " + std::to_string(last)};
  };
  // What is no number never matches.
  const auto differs = [](std::string_view text, uint64_t last) {
    const auto number = base::ParseGoInt(text);
    return !number || static_cast<uint64_t>(*number) != last;
  };
  const std::string_view of_subject = HeaderOf(headers, "Nats-Expected-Last-Subject-Sequence");
  const std::string_view other = HeaderOf(headers, "Nats-Expected-Last-Subject-Sequence-Subject");
  if (!of_subject.empty()) {
    const uint64_t last = LastOf(other.empty() ? subject : other);
    if (differs(of_subject, last)) return wrong(last);
  } else if (!other.empty()) {
    return {10193, "missing sequence for expected last sequence per subject"};
  }
  const std::string_view expected = HeaderOf(headers, "Nats-Expected-Last-Sequence");
  const uint64_t last = LastSequence();
  const bool is_late = trial_ && trial_->messages > 0;  // only the first of a batch can expect one
  return !expected.empty() && (is_late || differs(expected, last)) ? wrong(last) : ApiError();
}

// Only with discard new; else the oldest messages make room afterwards.
ApiError Stream::CheckRoom(std::string_view subject, std::string_view headers,
                           std::string_view body, bool rollup) const {
  if (config_.discard != Discard::kNew) return {};
  const store::Subject* const known = log_.subjects().Find(subject);
  uint64_t of_subject = known == nullptr ? 0 : known->messages;
  uint64_t messages = log_.state().messages;
  uint64_t bytes = log_.state().bytes;
  if (trial_) {
    const auto staged = trial_->subjects.find(subject);
    if (staged != trial_->subjects.end()) of_subject += staged->second.messages;
    messages += trial_->messages;
    bytes += trial_->bytes;
  }
  const bool replaces = config_.max_messages_per_subject > 0 &&
                        of_subject >= static_cast<uint64_t>(config_.max_messages_per_subject);
  if (replaces && config_.discard_new_per_subject && !rollup) {
    return StoreFailed("maximum messages per subject exceeded");
  }
  if (config_.max_messages > 0 && !replaces &&
      messages >= static_cast<uint64_t>(config_.max_messages)) {
    return StoreFailed("maximum messages exceeded");
  }
  const uint64_t size = log_.SizeOf(subject, headers, body);
  if (config_.max_bytes <= 0 || bytes + size <= static_cast<uint64_t>(config_.max_bytes)) {
    return {};
  }
  store::StoredMessage oldest;
  const bool makes_room = replaces && known != nullptr && log_.Read(known->first, oldest) &&
                          log_.SizeOf(oldest.subject, oldest.headers, oldest.body) >= size;
  return makes_room ? ApiError() : StoreFailed("maximum bytes exceeded");
}

uint64_t Stream::Append(std::string_view subject, std::string_view headers, std::string_view body,
                        int64_t time_ns, int64_t ttl_seconds) {
  const uint64_t sequence = log_.Append(subject, headers, body, time_ns);
  Change();
  if (ttl_seconds > 0) expiries_.emplace(time_ns + ttl_seconds * kSecondNs, sequence);
  const store::Subject& stored = *log_.subjects().Find(subject);
  for (const auto& [name, consumer] : consumers_) consumer->OnStored(sequence, stored);
  NoteSchedule(subject, headers, sequence, time_ns);
  const std::string text(subject);
  if (config_.max_messages_per_subject > 0) EnforceSubjectLimit(text);
  EnforceLimits();
  ReportUsage();
  if (!expiry_timer_.armed() || ttl_seconds > 0) ArmExpiry();
  return sequence;
}

void Stream::EnforceSubjectLimit(const std::string& subject) {
  for (;;) {
    const store::Subject* const known = log_.subjects().Find(subject);
    if (known == nullptr || known->messages <= config_.max_messages_per_subject) return;
    Remove(known->first, false);
  }
}

void Stream::EnforceLimits() {
  // Such a stream refuses messages instead, even if an update has lowered its limits.
  if (config_.discard == Discard::kNew) return;
  const store::LogState& state = log_.state();
  while (
      state.messages > 0 &&
      ((config_.max_messages > 0 && state.messages > static_cast<uint64_t>(config_.max_messages)) ||
       (config_.max_bytes > 0 && state.bytes > static_cast<uint64_t>(config_.max_bytes)))) {
    Remove(state.first_sequence, false);
  }
}

void Stream::ReportUsage() {
  const uint64_t bytes = log_.state().bytes;
  if (bytes == counted_bytes_) return;
  account_.AddUsage(config_.storage, static_cast<int64_t>(bytes - counted_bytes_));
  counted_bytes_ = bytes;
}

void Stream::RollUp(const Wanted& wanted, std::string_view subject, uint64_t keep) {
  if (wanted.rolls_up_subject) Purge({.filter = std::string(subject), .below = 0, .keep = keep});
  if (wanted.rolls_up_all) Purge({.filter = {}, .below = 0, .keep = keep});
}

void Stream::RepublishMessage(std::string_view subject, std::string_view headers,
                              std::string_view body, uint64_t sequence, int64_t time_ns,
                              uint64_t previous) {
  const auto target = republish_->Apply(subject, context_.random);
  if (!target || !subject::IsValidLiteral(*target)) return;
  std::string all(headers);
  AddHeader(all, "Nats-Stream", name());
  AddHeader(all, "Nats-Subject", subject);
  AddHeader(all, "Nats-Sequence", sequence);
  AddHeader(all, "Nats-Time-Stamp", base::GoTime(time_ns));
  AddHeader(all, "Nats-Last-Sequence", previous);
  if (config_.republish->headers_only) AddHeader(all, "Nats-Msg-Size", body.size());
  context_.outbox.Send({.account = account_id(),
                        .subject = *target,
                        .headers = all,
                        .body = config_.republish->headers_only ? std::string_view() : body,
                        .is_copy = true});
}

void Stream::Acknowledge(std::string_view reply, const ApiError& error, uint64_t sequence,
                         std::string_view more) {
  if (reply.empty() || config_.no_ack) return;
  std::string body;
  const std::string& domain = context_.settings.options.domain;
  if (error) {
    json::Writer json(body);
    json.BeginObject();
    WriteError(error, json);
    json.Member("stream", std::string_view(name()));
    json.Member("seq", 0);
    json.EndObject();
  } else {
    body = "{\"stream\":\"" + name() + "\"";
    if (!domain.empty()) body += ",\"domain\":\"" + domain + "\"";
    body += ",\"seq\":" + std::to_string(sequence);
    body.append(more).append("}");
  }
  context_.Send(account_id(), reply, {}, body);
}

// Mirrors and sources
// ------------------------------------------------------------------------------

// Those that stay go on where they are.
void Stream::ChooseSources() {
  std::vector<std::unique_ptr<SourceFeed>> before = std::exchange(feeds_, {});
  if (is_mirror_ != config_.mirror.has_value()) {
    for (const std::unique_ptr<SourceFeed>& feed : before) feed->Leave();
    before.clear();
  }
  is_mirror_ = config_.mirror.has_value();
  const auto add = [&](const StreamSource& source, const std::string& consumer, auto make) {
    const auto known = std::find_if(before.begin(), before.end(), [&](const auto& feed) {
      return feed != nullptr && feed->source() == source && feed->consumer() == consumer;
    });
    feeds_.push_back(known == before.end() ? make() : std::move(*known));
  };
  if (is_mirror_) {
    const std::string consumer = SourceConsumerName(*this, {});
    add(*config_.mirror, consumer,
        [&] { return std::make_unique<MirrorFeed>(*this, *config_.mirror, consumer); });
  }
  for (const StreamSource& source : config_.sources) {
    const std::string key = source.Key();
    const auto same = std::count_if(config_.sources.begin(), config_.sources.end(),
                                    [&](const auto& other) { return other.name == source.name; });
    const std::string consumer = SourceConsumerName(*this, same > 1 ? key : std::string());
    add(source, consumer,
        [&] { return std::make_unique<MergeFeed>(*this, source, consumer, positions_.Of(key)); });
  }
  for (const std::unique_ptr<SourceFeed>& feed : before) {
    if (feed != nullptr) feed->Leave();
  }
  std::erase(context_.copying_streams, this);
  if (feeds_.empty()) return;
  context_.copying_streams.push_back(this);
  log_.KeepOrder();
}

bool Stream::CopySources() {
  if (failed_) return false;
  if (is_mirror_ && !feeds_.front()->is_waiting() && !log_.CutBack()) feeds_.front()->Wait();
  bool more = false;
  for (const std::unique_ptr<SourceFeed>& feed : feeds_) more |= feed->Step();
  return more;
}

void Stream::LeaveSources() {
  for (const std::unique_ptr<SourceFeed>& feed : feeds_) feed->Leave();
}

Copied Stream::Copy(const store::StoredMessage& original, std::string_view subject,
                    std::string headers, ApiError& error) {
  const std::string stored = StoredSubject(subject);
  // What a crash leaves of a turn is in order only within a file.
  if (log_.WouldSplit(stored, headers, original.body)) {
    Change();
    return Copied::kLater;
  }
  uint64_t sequence = 0;
  bool duplicate = false;
  error = Store(headers, stored, original.body, sequence, duplicate, &original);
  return error ? Copied::kRefused : duplicate ? Copied::kDuplicate : Copied::kStored;
}

void Stream::SkipTo(uint64_t sequence, int64_t time_ns) {
  const uint64_t last = log_.state().last_sequence;
  if (sequence <= last) return;
  log_.Skip(time_ns, sequence - last);
  Change();
}

// Removing
// -----------------------------------------------------------------------------------------

bool Stream::Remove(uint64_t sequence, bool lasting) {
  const store::Subject* const subject = log_.SubjectOf(sequence);
  if (subject == nullptr || removing_ == sequence) return false;
  const uint64_t outer = std::exchange(removing_, sequence);
  for (const auto& [name, consumer] : consumers_) consumer->OnRemoved(sequence, *subject);
  removing_ = outer;
  for (StreamBackup* const backup : backups_) backup->OnRemoved(*this, sequence);
  log_.Remove(sequence, lasting);
  Change();
  ReportUsage();
  return true;
}

bool Stream::Read(uint64_t sequence, store::StoredMessage& message) {
  if (IsHidden(sequence)) return false;
  if (log_.Read(sequence, message)) return true;
  DropDamaged(sequence);
  return false;
}

bool Stream::DropDamaged(uint64_t sequence) {
  const uint64_t bytes = log_.state().bytes;
  if (log_.Has(sequence) && log_.read_refused()) {
    context_.host.Report(base::LogLevel::kError,
                         "JetStream cannot read message " + std::to_string(sequence) + " of '" +
                             account_.name() + " > " + name() +
                             "', and consumers wait until it can or the message is deleted: " +
                             context_.disk->error());
    return false;
  }
  if (!Remove(sequence)) return false;
  damage_.AddLost(sequence, 1);
  damage_.damaged_bytes += bytes - log_.state().bytes;
  context_.host.Report(base::LogLevel::kError,
                       "JetStream has lost message " + std::to_string(sequence) + " of '" +
                           account_.name() + " > " + name() + "': its file is damaged");
  return true;
}

uint64_t Stream::Purge(const PurgeRequest& request) {
  if (request.below == 1) return 0;
  const store::SubjectFilter filter({request.filter});
  const uint64_t first = log_.state().first_sequence;
  uint64_t matching = log_.Count(filter, first);
  uint64_t purged = 0;
  if (filter.all() && request.keep == 0) {
    purged = log_.RemoveBelow(request.below == 0 ? log_.state().last_sequence + 1 : request.below);
  } else {
    for (uint64_t at = log_.Next(filter, first);
         at != 0 && matching > request.keep && (request.below == 0 || at < request.below);
         at = log_.Next(filter, at + 1), --matching) {
      log_.Remove(at);
      ++purged;
    }
  }
  Change();
  ReportUsage();
  if (purged > 0) {
    for (const auto& [name, consumer] : consumers_) consumer->OnPurged(log_.state().first_sequence);
  }
  return purged;
}

// Schedules
// ----------------------------------------------------------------------------------------

// Any other message on its subject ends a schedule. What a schedule has produced says when it is
// due again, so that a start finds it.
void Stream::NoteSchedule(std::string_view subject, std::string_view headers, uint64_t sequence,
                          int64_t time_ns) {
  if (!config_.allow_schedules) return;
  ApiError error;
  const std::string own(subject);
  const std::string scheduler(HeaderOf(headers, "Nats-Scheduler"));
  if (!HeaderOf(headers, "Nats-Schedule").empty()) {
    if (const auto firing = NextFiring(headers, time_ns, context_.now(), error)) {
      schedules_.Set(own, {sequence, firing->time_ns});
    }
  } else if (scheduler.empty()) {
    schedules_.Remove(own);
  } else if (const auto next = ParseTime(HeaderOf(headers, "Nats-Schedule-Next"))) {
    const uint64_t last = log_.Last(scheduler);
    if (last != 0) schedules_.Set(scheduler, {last, *next});
  }
  if (schedules_.next_due_ns() != INT64_MAX) {
    context_.ArmAt(schedule_timer_, schedules_.next_due_ns());
  }
}

void Stream::OnSchedule() {
  while (schedules_.next_due_ns() <= context_.now()) {
    const std::string subject = schedules_.next_subject();
    const Schedules::Entry entry = schedules_.Of(subject);
    const int64_t again = Fire(subject, entry);
    schedules_.Remove(subject);
    if (again != INT64_MAX) schedules_.Set(subject, {entry.sequence, again});
  }
  if (schedules_.next_due_ns() != INT64_MAX) {
    context_.ArmAt(schedule_timer_, schedules_.next_due_ns());
  }
  context_.host.WantWork();
}

int64_t Stream::Fire(const std::string& subject, const Schedules::Entry& entry) {
  store::StoredMessage message;
  if (!log_.Read(entry.sequence, message)) return INT64_MAX;  // it was removed
  const std::string schedule(message.headers);
  const int64_t now = context_.now();
  ApiError error;
  const auto next = NextFiring(schedule, entry.due_ns, now, error);
  if (!next) return INT64_MAX;
  const std::string_view source = HeaderOf(schedule, "Nats-Schedule-Source");
  if (!source.empty()) (void)log_.Read(log_.Last(source), message);
  const std::string body(message.body);
  std::string headers(message.headers);
  for (const std::string_view prefix : {"Nats-Schedule", "Nats-Expected-"}) {
    headers = WithoutHeaders(headers, prefix);
  }
  for (const std::string_view name : {"Nats-Msg-Id", "Nats-TTL", "Nats-Rollup"}) {
    headers = WithoutHeader(headers, name);
  }
  AddHeader(headers, "Nats-Scheduler", subject);
  AddHeader(headers, "Nats-Schedule-Next",
            next->repeats ? base::GoTime(next->time_ns) : std::string("purge"));
  const std::string_view ttl = HeaderOf(schedule, "Nats-Schedule-TTL");
  if (!ttl.empty()) AddHeader(headers, "Nats-TTL", ttl);
  const std::string_view rollup = HeaderOf(schedule, "Nats-Schedule-Rollup");
  if (!rollup.empty()) AddHeader(headers, "Nats-Rollup", rollup);
  const std::string target = StoredSubject(HeaderOf(schedule, "Nats-Schedule-Target"));
  uint64_t sequence = 0;
  bool duplicate = false;
  if (Store(headers, target, body, sequence, duplicate, &message)) return now + kSecondNs;
  return next->repeats ? next->time_ns : INT64_MAX;
}

void Stream::ArmExpiry() {
  int64_t due = std::numeric_limits<int64_t>::max();
  if (config_.max_age_ns > 0 && log_.state().messages > 0) {
    due = log_.FirstTime() + config_.max_age_ns;
  }
  if (!expiries_.empty()) due = std::min(due, expiries_.begin()->first);
  if (due == std::numeric_limits<int64_t>::max()) return expiry_timer_.Disarm();
  // Messages that never expire may stand in front.
  constexpr int64_t kSoonestNs = 50'000'000;
  context_.ArmAt(expiry_timer_, std::max(due, context_.now() + kSoonestNs));
}

void Stream::OnExpiry() {
  const int64_t now = context_.now();
  const store::SubjectFilter all;
  store::StoredMessage message;
  for (uint64_t at = log_.Next(all, log_.state().first_sequence); config_.max_age_ns > 0 && at != 0;
       at = log_.Next(all, at + 1)) {
    if (!log_.Read(at, message)) {
      if (DropDamaged(at)) continue;
      break;
    }
    if (message.time_ns + config_.max_age_ns > now) break;
    if (ReadTtl(HeaderOf(message.headers, "Nats-TTL")) != kNeverExpires) Expire(at);
  }
  while (!expiries_.empty() && expiries_.begin()->first <= now) {
    const uint64_t sequence = expiries_.begin()->second;
    expiries_.erase(expiries_.begin());
    Expire(sequence);
  }
  ArmExpiry();
  context_.host.WantWork();
}

void Stream::Expire(uint64_t sequence) {
  store::StoredMessage message;
  if (!Read(sequence, message)) return;
  const std::string subject(message.subject);
  const bool leaves_marker = config_.marker_ttl_ns > 0 &&
                             log_.subjects().Find(subject)->messages == 1 &&
                             HeaderOf(message.headers, "Nats-Marker-Reason").empty() &&
                             HeaderOf(message.headers, "KV-Operation") != "PURGE";
  Remove(sequence);
  if (!leaves_marker) return;
  std::string headers;
  const int64_t seconds = config_.marker_ttl_ns / kSecondNs;
  AddHeader(headers, "Nats-Marker-Reason", "MaxAge");
  AddHeader(headers, "Nats-TTL", base::GoDuration(std::chrono::seconds(seconds)));
  AddHeader(headers, "Nats-Rollup", "sub");
  Append(subject, headers, {}, std::max(context_.now(), log_.state().last_time_ns), seconds);
}

// Consumers
// ----------------------------------------------------------------------------------------

Consumer* Stream::FindConsumer(std::string_view name) const {
  const auto found = consumers_.find(name);
  return found == consumers_.end() ? nullptr : found->second.get();
}

bool Stream::HasInterest(std::string_view subject) const {
  return std::any_of(consumers_.begin(), consumers_.end(), [&](const auto& consumer) {
    return consumer.second->filter().Matches(subject);
  });
}

// Whether no other consumer of a work queue wants any of the same messages.
bool Stream::IsPartition(std::string_view own_name, const ConsumerConfig& config) const {
  const std::vector<std::string> filters = config.AllFilters();
  for (const auto& [name, other] : consumers_) {
    if (name == own_name) continue;
    const std::vector<std::string> taken = other->config().AllFilters();
    if (taken.empty() || filters.empty()) return false;
    for (const std::string& filter : filters) {
      for (const std::string& its : taken) {
        if (subject::Overlap(filter, its)) return false;
      }
    }
  }
  return true;
}

ApiError Stream::CheckNewConsumer(const ConsumerConfig& config) const {
  int64_t consumers_max = config_.max_consumers;
  const int64_t account_max = account_.limits().max_consumers;
  if (consumers_max <= 0 || (account_max > 0 && account_max < consumers_max)) {
    consumers_max = account_max;
  }
  constexpr int64_t kDefaultMax = 1000;
  if (consumers_max <= 0) {
    const int64_t server_max = context_.settings.options.max_consumers;
    consumers_max = server_max > 0 ? server_max : kDefaultMax;
  }
  if (static_cast<int64_t>(consumers_.size()) >= consumers_max) {
    return {10026, "maximum consumers limit reached"};
  }
  if (config_.retention != Retention::kWorkQueue || config.direct) return {};
  if (config.ack_policy != AckPolicy::kExplicit && config.ack_policy != AckPolicy::kFlowControl) {
    return {10098, "workqueue stream requires explicit ack"};
  }
  if (config.deliver_policy != DeliverPolicy::kAll) {
    return {10101, "consumer must be deliver all on workqueue stream"};
  }
  if (!consumers_.empty() && config.AllFilters().empty()) {
    return {10099, "multiple non-filtered consumers not allowed on workqueue stream"};
  }
  if (!IsPartition({}, config)) {
    return {10100, "filtered consumer not unique on workqueue stream"};
  }
  return {};
}

ApiError Stream::TakeConsumer(ConsumerConfig config, std::string_view action, bool pedantic,
                              Consumer*& taken) {
  const Settings& settings = context_.settings;
  const AccountLimits& limits = account_.limits();
  if (ApiError error = FillIn(settings, limits, config_, pedantic, config)) return error;
  if (ApiError error = Check(settings, limits, config_, config)) return error;
  const int level = config.ack_policy == AckPolicy::kFlowControl ? 4
                    : !config.pause_until.empty() || config.priority_policy != PriorityPolicy::kNone
                        ? 1
                        : 0;
  StampMetadata(level, config.metadata);
  const std::string name = config.durable.empty() ? config.name : config.durable;
  if (Consumer* const known = name.empty() ? nullptr : FindConsumer(name)) {
    if (action == "create" && !(config == known->config())) {
      return {10148, "consumer already exists"};
    }
    if (config_.retention == Retention::kWorkQueue && !IsPartition(name, config)) {
      return {10100, "filtered consumer not unique on workqueue stream"};
    }
    if (!(config == known->config())) {
      if (std::string wrong = CheckUpdate(known->config(), config); !wrong.empty()) {
        return {10012, std::move(wrong), 500};
      }
      if (config.deliver_subject != known->config().deliver_subject &&
          context_.host.IsWanted(account_id(), known->config().deliver_subject, Audience::kAnybody,
                                 {})) {
        return {10013, "consumer name already in use"};
      }
      known->Update(std::move(config));
    }
    taken = known;
    return {};
  }
  if (action == "update") return {10149, "consumer does not exist"};
  if (ApiError error = CheckNewConsumer(config)) return error;
  if (config.durable.size() > kNameBytesMax) {
    return {10102, "consumer name is too long, maximum allowed is 255"};
  }
  if (name.size() > kNameBytesMax) {
    return {10012, "error creating store for consumer", 500};
  }
  const std::string own = name.empty() ? context_.NewId().substr(0, 8) : name;
  std::optional<store::Checkpoint> checkpoint;
  if (files_ != nullptr && !config.memory_storage) {
    checkpoint.emplace(files_->Consumer(StreamFiles::NewConsumerId(context_.NewId())));
  }
  taken = consumers_
              .emplace(own, std::make_unique<Consumer>(*this, std::move(config), own,
                                                       std::move(checkpoint)))
              .first->second.get();
  const bool lasting = taken->is_durable();
  if (taken->Save(lasting) && (!lasting || files_ == nullptr || files_->SyncNames())) return {};
  DeleteConsumer(*taken);
  taken = nullptr;
  return {10012, "error creating store for consumer: " + context_.disk->error(), 500};
}

// Nothing is left to do for it.
void Stream::Forget(Consumer& consumer) {
  std::erase(context_.ready, &consumer);
  std::erase(context_.changed_consumers, &consumer);
  if (files_ != nullptr && consumer.is_durable()) files_->SyncNames();
}

void Stream::DeleteConsumer(Consumer& consumer, std::string_view status) {
  auto node = consumers_.extract(consumer.name());
  if (node.empty()) return;
  const std::unique_ptr<Consumer> gone = std::move(node.mapped());
  gone->Finish(status, false);
  Forget(*gone);
  OnInterestChanged();
}

void Stream::Retire(Consumer& consumer) {
  auto node = consumers_.extract(consumer.name());
  if (node.empty()) return;
  consumer.Finish("409 Consumer Deleted", false);
  Forget(consumer);
  retired_.push_back(std::move(node.mapped()));
  OnInterestChanged();
  context_.host.WantWork();
}

void Stream::BuryRetired() { retired_.clear(); }

void Stream::OnInterestChanged() {
  if (config_.retention == Retention::kInterest) DropUnneeded();
}

void Stream::OnAcknowledged(uint64_t sequence) {
  if (config_.retention == Retention::kLimits) return;
  const store::Subject* const subject = log_.SubjectOf(sequence);
  if (subject == nullptr) return;
  const bool needed = std::any_of(consumers_.begin(), consumers_.end(), [&](const auto& consumer) {
    return consumer.second->Needs(sequence, subject->text());
  });
  if (!needed) Remove(sequence, false);
}

// After a consumer has gone or wants less, or a start. A work queue keeps what nobody wants yet.
void Stream::DropUnneeded() {
  if (config_.retention == Retention::kLimits) return;
  const store::SubjectFilter all;
  for (uint64_t at = log_.Next(all, log_.state().first_sequence); at != 0;
       at = log_.Next(all, at + 1)) {
    if (config_.retention == Retention::kInterest || HasInterest(log_.SubjectOf(at)->text())) {
      OnAcknowledged(at);
    }
  }
}

void Stream::Update(StreamConfig config) {
  const Retention before = config_.retention;
  config_ = std::move(config);
  Subscribe();
  EnforceAllLimits();
  ReportUsage();
  ArmExpiry();
  if (config_.retention != before && config_.retention == Retention::kInterest) DropUnneeded();
}

void Stream::EnforceAllLimits() {
  if (config_.max_messages_per_subject > 0) {
    std::vector<std::string> subjects;
    log_.subjects().ForEachMatching("", [&](const store::Subject& subject) {
      if (subject.messages > config_.max_messages_per_subject) {
        subjects.emplace_back(subject.text());
      }
      return true;
    });
    for (const std::string& subject : subjects) EnforceSubjectLimit(subject);
  }
  EnforceLimits();
}

// Answers
// ------------------------------------------------------------------------------------------

size_t Stream::CountSubjects(std::string_view filter) const {
  size_t count = 0;
  log_.subjects().ForEachMatching(filter, [&](const store::Subject&) {
    ++count;
    return true;
  });
  return count;
}

void Stream::WriteState(json::Writer& json, bool with_removed, std::string_view subjects_filter,
                        size_t offset) const {
  const store::LogState& state = log_.state();
  json.Key("state");
  json.BeginObject();
  json.Member("messages", state.messages);
  json.Member("bytes", state.bytes);
  json.Member("first_seq", state.first_sequence);
  json.Member("first_ts", std::string_view(TimeOrZero(log_.FirstTime())));
  json.Member("last_seq", state.last_sequence);
  json.Member("last_ts", std::string_view(TimeOrZero(state.last_time_ns)));
  json.OptionalMember("num_subjects", log_.subjects().size());
  if (!subjects_filter.empty()) {
    json.Key("subjects");
    json.BeginObject();
    size_t number = 0;
    log_.subjects().ForEachMatching(subjects_filter, [&](const store::Subject& subject) {
      if (number++ >= offset) json.Member(subject.text(), subject.messages);
      return number < offset + kSubjectsInAnswer;
    });
    json.EndObject();
  }
  json.OptionalMember("num_deleted", log_.removed());
  if (with_removed && log_.removed() > 0) {
    json.Key("deleted");
    json.BeginArray();
    for (const uint64_t sequence : log_.RemovedSequences()) json.Value(sequence);
    json.EndArray();
  }
  if (!damage_.lost.empty()) {
    json.Key("lost");
    json.BeginObject();
    json.Key("msgs");
    json.BeginArray();
    for (const uint64_t sequence : damage_.lost) json.Value(sequence);
    json.EndArray();
    json.Member("bytes", damage_.damaged_bytes);
    json.EndObject();
  }
  json.Member("consumer_count", consumers_.size());
  json.EndObject();
}

void Stream::WriteSources(json::Writer& json) const {
  if (feeds_.empty()) return;
  json.Key(is_mirror_ ? "mirror" : "sources");
  if (!is_mirror_) json.BeginArray();
  for (const std::unique_ptr<SourceFeed>& feed : feeds_) feed->WriteInfo(json);
  if (!is_mirror_) json.EndArray();
}

void Stream::WriteInfo(json::Writer& json, bool stamped, bool with_removed,
                       std::string_view subjects_filter, size_t offset) {
  StreamConfig shown = config_;
  if (stamped) shown.metadata = ShownMetadata(std::move(shown.metadata));
  json.Key("config");
  WriteFields(shown, json);
  json.Member("created", std::string_view(base::GoTime(created_ns_)));
  WriteState(json, with_removed, subjects_filter, offset);
  json.OptionalMember("domain", context_.settings.options.domain);
  WriteSources(json);
  json.Member("ts", std::string_view(base::GoTime(context_.now())));
}

}  // namespace martlet::jetstream
