#include "jetstream/stream/stream_writer.h"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <limits>
#include <utility>

#include "base/go_text.h"
#include "jetstream/account.h"
#include "jetstream/headers.h"
#include "jetstream/offload/stream_offload.h"
#include "jetstream/sources/source_rules.h"
#include "jetstream/stream/counter.h"
#include "jetstream/stream/durability.h"
#include "jetstream/stream/stream.h"
#include "mqtt/stream_api.h"

namespace martlet::jetstream {
namespace {

ApiError ServerFull() { return {10023, "insufficient resources", 503}; }

}  // namespace

StreamWriter::StreamWriter(Stream& stream)
    : stream_(stream),
      context_(stream.context()),
      config_(stream.config()),
      log_(stream.storage().log()) {}

void StreamWriter::Configure() {
  transform_.reset();
  if (config_.transform && !config_.transform->destination.empty()) {
    transform_.emplace(config_.transform->source, config_.transform->destination);
  }
  republish_.reset();
  if (config_.republish) {
    republish_.emplace(config_.republish->source, config_.republish->destination);
  }
  const bool has_local_origin = config_.mirror && !IsExternal(context_.settings, *config_.mirror);
  const std::string_view why_no_direct =
      has_local_origin ? WhyNoMirrorDirect(context_.settings, config_) : "";
  const auto note_deliver = [&](const StreamSource& source) {
    if (!source.external || source.external->deliver_prefix.empty() ||
        IsExternal(context_.settings, source))
      return;
    context_.host.Report(
        base::LogLevel::kWarning,
        "Stream '" + stream_.Label() +
            "': external.deliver has no effect: messages are copied within the server");
  };
  if (config_.mirror) note_deliver(*config_.mirror);
  std::ranges::for_each(config_.sources, note_deliver);
  const bool is_placed =
      context_.engine.registry->places_streams() || context_.settings.shares_streams();
  for (const std::string& ignored : IgnoredSettings(config_, why_no_direct, is_placed))
    context_.host.Report(base::LogLevel::kWarning, "Stream '" + stream_.Label() + "': " + ignored);
  if (config_.persist_mode == PersistMode::kAsync && is_placed &&
      WhyReplicasSync(config_).empty()) {
    context_.host.Report(base::LogLevel::kInfo, "Stream '" + stream_.Label() +
                                                    "' has persist_mode async, and " +
                                                    std::string(kHeldGuarantee));
  }
}

void StreamWriter::RecallId(std::string_view id, uint64_t sequence, int64_t time_ns) {
  ids_.Add(id, sequence, time_ns);
  IndexIds();
}

void StreamWriter::IndexIds() {
  ids_.IndexAll();
  if (!id_timer_.armed() && !ids_.empty())
    context_.ArmAt(id_timer_, After(ids_.oldest().time_ns, config_.duplicate_window_ns));
}

uint64_t StreamWriter::FindId(std::string_view id, int64_t now_ns) {
  const int64_t old_ns = After(now_ns, -config_.duplicate_window_ns);
  ids_.ForgetUpTo(old_ns, 2);  // more than are added
  const auto find = [&](const RecentIds* ids) {
    const auto found = ids != nullptr ? ids->Find(id) : std::nullopt;
    return found && found->time_ns > old_ns ? found->sequence : 0;
  };
  const uint64_t sequence = find(&ids_);
  return sequence != 0 ? sequence : find(context_.earlier_ids);
}

// Only returns memory, so it need not be punctual.
void StreamWriter::OnIdTimer() {
  const int64_t now = context_.now();
  ids_.ForgetUpTo(After(now, -config_.duplicate_window_ns), kSliceSteps);
  stream_.storage().RemoveOldIds();
  if (ids_.empty()) return;
  const int64_t next = After(ids_.oldest().time_ns, config_.duplicate_window_ns);
  if (next != kNever) context_.ArmAt(id_timer_, next <= now ? now : After(next, kSecondNs));
}

std::string_view StreamWriter::StoredSubject(std::string_view subject) {
  auto mapped = transform_ ? transform_->Apply(subject, context_.random) : std::nullopt;
  if (!mapped) return subject;
  return mapped_ = *std::move(mapped);
}

ApiError StreamWriter::Store(std::string& headers, std::string_view subject, std::string_view body,
                             uint64_t& sequence, bool& duplicate,
                             const store::StoredMessage* original) {
  if (ApiError error = CheckStorable(subject, headers, body)) return error;
  const PublishChecks checks(config_, log_, trial_ ? &*trial_ : nullptr);
  const bool mirrored = stream_.sources().is_mirror() && original != nullptr;
  const int64_t arrived = mirrored ? original->time_ns : context_.ReadClock();
  // The clock may be set back; time in a stream never is.
  const int64_t now = mirrored ? arrived : std::max(arrived, log_.state().last_time_ns);
  std::string_view sent_id;
  Rollup rollup = Rollup::kNone;
  if (!headers.empty()) {
    // What is copied was checked in its origin.
    if (original == nullptr) {
      if (ApiError error = checks.CheckHeaders(headers, subject, body, arrived)) return error;
      const bool replaces = !HeaderOf(headers, "Nats-Schedule").empty();
      if (replaces && HeaderOf(headers, "Nats-Rollup").empty()) {
        AddHeader(headers, "Nats-Rollup", "sub");
      }
    }
    sent_id = HeaderOf(headers, "Nats-Msg-Id");
    if (!sent_id.empty() && !mirrored) {
      sequence = FindId(sent_id, now);
      duplicate = sequence != 0;
      if (trial_ && (duplicate || !trial_->ids.emplace(sent_id).second)) {
        return {10201, "atomic publish batch contains duplicate message id"};
      }
      if (duplicate) return FinishRollup(headers, sequence);
    }
    if (ApiError error = CheckLastId(headers)) return error;
    const bool may_roll_up = config_.allow_rollup && !config_.deny_purge;
    if (original == nullptr || may_roll_up) {
      const std::string_view value = HeaderOf(headers, "Nats-Rollup");
      if (ApiError error = checks.CheckRollup(value, subject, rollup)) return error;
    }
  }
  const std::string id(sent_id);  // the headers may change
  std::string total;
  if (config_.allow_counter) {
    if (HeaderOf(headers, "Nats-Incr").empty()) {
      return {10169, "message counter increment is missing"};
    }
    total = body;
    if (ApiError error = AddUp(subject, headers, total)) return error;
    body = total;
  }
  if (IsServerFull(subject, headers, body) && !stores_batch_) return ServerFull();

  const auto remember = [&] {
    last_id_ = id;
    if (!id.empty() && config_.duplicate_window_ns > 0) RecallId(id, sequence, now);
  };
  if (mirrored) stream_.SkipTo(original->sequence - 1, now);
  if (config_.retention == Retention::kInterest && !stream_.consumers().HasInterest(subject)) {
    if (trial_) return {};
    sequence = log_.state().last_sequence + 1;
    // Other replicas learn ids only from messages, and files only from their removals.
    if (!id.empty() && (context_.commits->has_log() || stream_.storage().files() != nullptr)) {
      std::string only_id;
      AddHeader(only_id, "Nats-Msg-Id", id);
      stream_.Apply(op::Append{{sequence, now, subject, only_id, {}}});
      stream_.Remove(sequence);
    }
    stream_.SkipTo(sequence, now);
    remember();
    RollUp(rollup, subject, 0);
    return {};
  }
  const auto size = static_cast<int64_t>(log_.SizeOf(subject, headers, body));
  if (stream_.account().IsFull(config_, size + UncountedBytes())) {
    if (stream_.account().LimitsFor(config_.replicas) == nullptr) return NoTier();
    return {10002, "resource limits exceeded for account"};
  }
  const std::optional<int64_t> ttl_seconds = ChooseTtl(headers);
  if (!ttl_seconds) return {10165, "invalid per-message TTL"};
  const bool rolls_up = rollup != Rollup::kNone;
  if (ApiError error = checks.CheckRoom(subject, headers, body, rolls_up)) return error;
  if (const base::MemoryLevel level =
          std::max(context_.engine.memory_level(), context_.peer_memory_level);
      level >= base::MemoryLevel::kShort && !stores_batch_) [[unlikely]] {
    if (ApiError error = checks.CheckMemory(subject, static_cast<uint64_t>(size), !id.empty(),
                                            rollup, level == base::MemoryLevel::kCritical))
      return error;
  }
  // Nothing records an unfinished rollup for the next start or leader.
  if (rolls_up && original == nullptr && !stores_batch_ &&
      !log_.CanRemove(rollup == Rollup::kSubject ? subject : std::string_view()))
    return StoreFailed(context_.disk->error());
  if (trial_) return {};
  const uint64_t previous = republish_ ? log_.Last(subject) : 0;
  sequence = stream_.Append(subject, headers, body, now, *ttl_seconds);
  remember();
  RollUp(rollup, subject, 1);
  if (config_.allow_rollup && !config_.deny_purge &&
      HeaderOf(headers, "Nats-Schedule-Next") == "purge") {
    PurgeNow(stream_, {.filter = std::string(HeaderOf(headers, "Nats-Scheduler"))});
  }
  if (republish_) RepublishMessage(subject, headers, body, sequence, now, previous);
  return {};
}

void StreamWriter::StoreMarker(std::string_view subject, uint64_t expired) {
  std::string headers;
  const int64_t seconds = config_.marker_ttl_ns / kSecondNs;
  AddHeader(headers, "Nats-Marker-Reason", "MaxAge");
  AddHeader(headers, "Nats-TTL", base::GoDuration(std::chrono::seconds(seconds)));
  AddHeader(headers, "Nats-Rollup", "sub");
  const int64_t now = std::max(context_.now(), log_.state().last_time_ns);
  const uint64_t sequence = stream_.Append(subject, headers, {}, now, seconds);
  if (republish_) RepublishMessage(subject, headers, {}, sequence, now, expired);
}

std::string StreamWriter::Try(std::string headers, std::string_view subject,
                              std::string_view body) {
  uint64_t sequence = 0;
  bool duplicate = false;
  trial_.emplace();
  const ApiError error = Store(headers, subject, body, sequence, duplicate);
  trial_.reset();
  return duplicate ? "msgid is duplicate" : error.text;
}

ApiError StreamWriter::StoreBatch(std::vector<AtomicBatches::Message>& batch, uint64_t& sequence) {
  bool duplicate = false;
  trial_.emplace();
  ApiError error;
  for (AtomicBatches::Message& message : batch) {
    message.subject = std::string(StoredSubject(message.subject));
    std::string headers = message.headers;
    error = Store(headers, message.subject, message.body, sequence, duplicate);
    if (error) break;
    ++trial_->messages;
    trial_->bytes += log_.SizeOf(message.subject, headers, message.body);
    ++trial_->subjects[message.subject];
  }
  const uint64_t bytes = trial_->bytes;
  trial_.reset();
  if (error) return error;
  const uint64_t before = log_.state().last_sequence;
  stream_.Apply(op::BeginBatch{before + 1, batch.size(), bytes});
  stores_batch_ = true;
  for (AtomicBatches::Message& message : batch) {
    error = Store(message.headers, message.subject, message.body, sequence, duplicate);
    if (error) break;
  }
  stores_batch_ = false;
  if (!error) return {};
  // A start would take later messages with these sequences for parts of a torn batch.
  while (log_.state().last_sequence < before + batch.size()) {
    stream_.SkipTo(log_.state().last_sequence + 1, log_.state().last_time_ns);
  }
  for (uint64_t at = before + 1; at <= before + batch.size(); ++at) stream_.Remove(at);
  return error;
}

ApiError StreamWriter::CheckWritable(std::string_view headers, std::string_view body) const {
  if (ApiError error = CheckStorable({}, headers, body)) return error;
  return IsOverServerLimit() ? ServerFull() : ApiError();
}

bool StreamWriter::HasRoomFor(const store::StoredMessage& message, bool is_promised) {
  const bool has_files = config_.storage == Storage::kFile && context_.disk != nullptr;
  const bool is_full = is_promised
                           ? has_files && !context_.engine.HasDiskRoom(log_.SizeOf(
                                              message.subject, message.headers, message.body))
                           : IsServerFull(message.subject, message.headers, message.body) ||
                                 stream_.account().IsFull(config_, UncountedBytes());
  return !stream_.storage().failed() && !is_full &&
         std::max(context_.engine.memory_level(), context_.peer_memory_level) <
             base::MemoryLevel::kShort;
}

ApiError StreamWriter::CheckStorable(std::string_view subject, std::string_view headers,
                                     std::string_view body) const {
  constexpr size_t kRecordBytesMax = size_t{32} << 20U;
  if (config_.storage == Storage::kFile && log_.SizeOf(subject, headers, body) > kRecordBytesMax) {
    return StoreFailed("message too large");
  }
  if (stream_.storage().failed()) return StoreFailed(context_.engine.disk_failure);
  if (config_.sealed) return {10109, "invalid operation on sealed stream"};
  if (config_.max_message_bytes >= 0 &&
      headers.size() + body.size() > static_cast<size_t>(config_.max_message_bytes)) {
    return {10054, "message size exceeds maximum allowed"};
  }
  if (headers.size() > std::numeric_limits<uint16_t>::max()) {
    return {10097, "header size exceeds maximum allowed of 64k"};
  }
  return {};
}

ApiError StreamWriter::CheckLastId(std::string_view headers) const {
  const std::string_view last_id = HeaderOf(headers, "Nats-Expected-Last-Msg-Id");
  // A traced message has a trial too.
  if (trial_ && !last_id.empty() && !HeaderOf(headers, "Nats-Batch-Id").empty()) {
    return {10177, "atomic publish unsupported header used: Nats-Expected-Last-Msg-Id"};
  }
  if (!last_id.empty() && last_id != last_id_) return {10070, "wrong last msg ID: " + last_id_};
  return {};
}

ApiError StreamWriter::AddUp(std::string_view subject, std::string& headers,
                             std::string& body) const {
  store::StoredMessage last;
  const uint64_t at = log_.Last(subject);
  const bool has_last = log_.Read(at, last);
  if (!has_last && at != 0 && log_.read_refused()) return StoreFailed(context_.disk->error());
  if (ApiError error = Count(has_last ? &last : nullptr, subject, headers, body)) return error;
  if (static_cast<int64_t>(headers.size() + body.size()) > context_.settings.max_payload_bytes) {
    return {10054, "message size exceeds maximum allowed"};
  }
  return {};
}

int64_t StreamWriter::UncountedBytes() const {
  return stream_.uncounted_bytes() + static_cast<int64_t>(trial_ ? trial_->bytes : 0);
}

bool StreamWriter::IsOverServerLimit() const {
  const Totals& totals = context_.engine.directory.totals();
  const JetStreamOptions& server = context_.settings.options;
  const bool memory = config_.storage == Storage::kMemory;
  // A stream that offloads reserves nothing, so it gets only what the others have not reserved.
  if (context_.offload != nullptr &&
      context_.offload->Room(UncountedBytes()) == RoomLevel::kExhausted && config_.offloads())
    return true;
  return (memory ? totals.memory.load() : totals.local_store()) + UncountedBytes() >
         (memory ? server.max_memory_bytes : server.max_store_bytes);
}

bool StreamWriter::IsServerFull(std::string_view subject, std::string_view headers,
                                std::string_view body) {
  const bool has_files = config_.storage == Storage::kFile && context_.disk != nullptr;
  if (IsOverServerLimit()) return true;
  if (!has_files) return false;
  const uint64_t bytes = log_.SizeOf(subject, headers, body);
  // Followers cannot refuse, and once most of them are full, not even a purge can be committed.
  if (context_.engine.HasDiskRoom(bytes) && !context_.peers_lack_disk) return false;
  // A PUBREL of MQTT is part of an ack, so it may use the room that is kept for acks.
  constexpr uint64_t kReleaseBytesMax = 256 << 10;
  return config_.name != mqtt::kReleaseStream || !body.empty() ||
         log_.state().bytes + bytes > kReleaseBytesMax;
}

std::optional<int64_t> StreamWriter::ChooseTtl(std::string& headers) const {
  const std::optional<int64_t> ttl = ReadTtl(HeaderOf(headers, "Nats-TTL"));
  if (!ttl) return std::nullopt;
  int64_t ttl_seconds = config_.allow_message_ttl ? *ttl : 0;
  const int64_t marker_seconds = config_.marker_ttl_ns / kSecondNs;
  if (ttl_seconds > 0 && ttl_seconds < marker_seconds && config_.max_messages_per_subject != 1) {
    ttl_seconds = marker_seconds;
    headers = WithoutHeader(headers, "Nats-TTL");
    AddHeader(headers, "Nats-TTL", static_cast<uint64_t>(ttl_seconds));
  }
  return ttl_seconds;
}

void StreamWriter::RollUp(Rollup rollup, std::string_view subject, uint64_t keep) {
  if (rollup == Rollup::kNone) return;
  const std::string_view filter = rollup == Rollup::kSubject ? subject : std::string_view();
  PurgeNow(stream_, {.filter = std::string(filter), .below = 0, .keep = keep});
}

// The files of whole blocks go only after the commit, so a crash can keep them beside the message
// that replaces them. Its publisher then has no answer, and the answer to a retry must not come
// before their removal.
ApiError StreamWriter::FinishRollup(std::string_view retry_headers, uint64_t sequence) {
  if (HeaderOf(retry_headers, "Nats-Rollup").empty() || !log_.Has(sequence)) return {};
  const store::ReadCheck reads(log_);
  // The stored message decides, because another one may come with the same id.
  store::StoredMessage stored;
  Rollup rollup = Rollup::kNone;
  if (stream_.ReadHead(sequence, stored)) {
    (void)PublishChecks(config_, log_, nullptr)
        .CheckRollup(HeaderOf(stored.headers, "Nats-Rollup"), stored.subject, rollup);
  }
  if (rollup != Rollup::kNone) {
    const std::string_view filter = rollup == Rollup::kSubject ? stored.subject : "";
    PurgeNow(stream_, {.filter = std::string(filter), .below = sequence});
  }
  return reads.failed() ? StoreFailed(context_.disk->error()) : ApiError();
}

void StreamWriter::RepublishMessage(std::string_view subject, std::string_view headers,
                                    std::string_view body, uint64_t sequence, int64_t time_ns,
                                    uint64_t previous) {
  const auto target = republish_->Apply(subject, context_.random);
  if (!target || !IsPublishSubject(*target)) return;
  std::string all(headers);
  AddHeader(all, "Nats-Stream", stream_.name());
  AddHeader(all, "Nats-Subject", subject);
  AddHeader(all, "Nats-Sequence", sequence);
  AddHeader(all, "Nats-Time-Stamp", base::GoTime(time_ns));
  AddHeader(all, "Nats-Last-Sequence", previous);
  if (config_.republish->headers_only) AddHeader(all, "Nats-Msg-Size", body.size());
  context_.outbox.Send({.account = stream_.account_id(),
                        .subject = *target,
                        .headers = all,
                        .body = config_.republish->headers_only ? std::string_view() : body,
                        .purpose = Purpose::kRepublish});
}

}  // namespace martlet::jetstream
