#include "jetstream/stream.h"

#include <chrono>
#include <utility>

#include "base/go_text.h"
#include "jetstream/account.h"
#include "jetstream/headers.h"
#include "jetstream/stream_backup.h"
#include "store/subject_filter.h"

namespace martlet::jetstream {

Stream::Stream(Account& account, StreamConfig config, std::unique_ptr<StreamFiles> files,
               int64_t created_ns, std::unique_ptr<store::MessageLog> log)
    : account_(account),
      context_(account.context()),
      config_(std::move(config)),
      created_ns_(created_ns),
      storage_(*this, std::move(files), std::move(log)) {
  ++context_.streams;
  Configure();
}

Stream::~Stream() {
  --context_.streams;
  account_.AddUsage(config_.storage, -static_cast<int64_t>(counted_bytes_));
}

AccountId Stream::account_id() const { return account_.id(); }

std::string Stream::Label() const { return account_.name() + " > " + name(); }

// Follows the configuration, whatever it was before.
void Stream::Configure() {
  intake_.Configure();
  if (config_.allow_direct && !direct_get_) direct_get_.emplace(*this);
  if (!config_.allow_direct) direct_get_.reset();
  writer_.Configure();
  sources_.Configure();
}

void Stream::Update(StreamConfig config) {
  const Retention before = config_.retention;
  config_ = std::move(config);
  Configure();
  retention_.EnforceAllLimits();
  ReportUsage();
  expiry_.Arm();
  if (config_.retention != before && config_.retention == Retention::kInterest) {
    retention_.DropUnneeded();
  }
}

std::string Stream::Load() {
  const std::string label = "stream '" + Label() + "'";
  const int64_t began = context_.now();
  if (!storage_.Load()) return context_.disk->error();
  if (std::string error = TakeOver({}); !error.empty()) return error;
  const std::chrono::nanoseconds took(context_.now() - began);
  context_.host.Report(base::LogLevel::kInfo,
                       "  Restored " + std::to_string(log_.state().messages) + " messages for " +
                           label + " in " + base::GoDuration(took));
  return {};
}

std::string Stream::TakeOver(const std::vector<ConsumerRecord>& consumers) {
  const store::ReadCheck reads(log_);
  if (std::string error = sources_.Recover(); !error.empty()) return error;
  Recall();
  if (reads.failed()) return context_.disk->error();
  if (std::string error = consumers_.Load(consumers); !error.empty()) return error;
  // Only now is it known which messages are needed.
  retention_.EnforceAllLimits();
  if (config_.retention != Retention::kLimits) retention_.DropUnneeded();
  ReportUsage();
  expiry_.Arm();
  log_.CloseReader();
  return {};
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
    scheduler_.OnStored(message.subject, message.headers, at, message.time_ns);
    if (message.headers.empty()) continue;
    const int64_t ttl =
        config_.allow_message_ttl ? ReadTtl(HeaderOf(message.headers, "Nats-TTL")).value_or(0) : 0;
    expiry_.Add(at, message.time_ns, ttl);
    const std::string id(HeaderOf(message.headers, "Nats-Msg-Id"));
    if (at >= recent && !id.empty()) writer_.RecallId(id, at, message.time_ns);
  }
  if (log_.Read(log_.state().last_sequence, message)) {
    writer_.RecallLastId(HeaderOf(message.headers, "Nats-Msg-Id"));
  }
}

bool Stream::Read(uint64_t sequence, store::StoredMessage& message) {
  if (IsHidden(sequence)) return false;
  if (log_.Read(sequence, message)) return true;
  DropDamaged(sequence);
  return false;
}

uint64_t Stream::Append(std::string_view subject, std::string_view headers, std::string_view body,
                        int64_t time_ns, int64_t ttl_seconds) {
  const uint64_t sequence = log_.Append(subject, headers, body, time_ns);
  storage_.Change();
  expiry_.Add(sequence, time_ns, ttl_seconds);
  const store::Subject& stored = *log_.subjects().Find(subject);
  for (const auto& [name, consumer] : consumers_) consumer->OnStored(sequence, stored);
  scheduler_.OnStored(subject, headers, sequence, time_ns);
  retention_.OnStored(subject);
  ReportUsage();
  return sequence;
}

void Stream::SkipTo(uint64_t sequence, int64_t time_ns) {
  const uint64_t last = log_.state().last_sequence;
  if (sequence <= last) return;
  log_.Skip(time_ns, sequence - last);
  storage_.Change();
}

bool Stream::Remove(uint64_t sequence, bool lasting) {
  const store::Subject* const subject = log_.SubjectOf(sequence);
  if (subject == nullptr) return false;
  for (const auto& [name, consumer] : consumers_) consumer->OnRemoved(sequence, *subject);
  for (StreamBackup* const backup : backups_) backup->OnRemoved(*this, sequence);
  log_.Remove(sequence, lasting);
  storage_.Change();
  ReportUsage();
  return true;
}

bool Stream::DropDamaged(uint64_t sequence) {
  const uint64_t bytes = log_.state().bytes;
  if (log_.Has(sequence) && log_.read_refused()) {
    storage_.NoteUnreadable(sequence);
    return false;
  }
  if (!Remove(sequence)) return false;
  storage_.NoteLost(sequence, bytes - log_.state().bytes);
  context_.host.Report(base::LogLevel::kError, "JetStream has lost message " +
                                                   std::to_string(sequence) + " of '" + Label() +
                                                   "': its file is damaged");
  return true;
}

uint64_t Stream::Purge(const PurgeRequest& request) {
  if (request.below == 1) return 0;
  const store::SubjectFilter filter({request.filter});
  const uint64_t first = log_.state().first_sequence;
  uint64_t matching = log_.Count(filter, first);
  uint64_t purged = 0;
  if (filter.all() && request.keep == 0 && backups_.empty()) {
    purged = log_.RemoveBelow(request.below == 0 ? log_.state().last_sequence + 1 : request.below);
  } else {
    for (uint64_t at = log_.Next(filter, first);
         at != 0 && matching > request.keep && (request.below == 0 || at < request.below);
         at = log_.Next(filter, at + 1), --matching) {
      for (StreamBackup* const backup : backups_) backup->OnRemoved(*this, at);
      log_.Remove(at);
      ++purged;
    }
  }
  storage_.Change();
  ReportUsage();
  if (purged > 0) {
    for (const auto& [name, consumer] : consumers_) consumer->OnPurged(log_.state().first_sequence);
  }
  return purged;
}

void Stream::OnInterestChanged() {
  if (config_.retention == Retention::kInterest) retention_.DropUnneeded();
}

void Stream::ReportUsage() {
  const uint64_t bytes = log_.state().bytes;
  if (bytes == counted_bytes_) return;
  account_.AddUsage(config_.storage, static_cast<int64_t>(bytes - counted_bytes_));
  counted_bytes_ = bytes;
}

}  // namespace martlet::jetstream
