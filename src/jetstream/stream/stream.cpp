#include "jetstream/stream/stream.h"

#include <chrono>
#include <utility>

#include "base/fiber.h"
#include "base/go_parse.h"
#include "base/go_text.h"
#include "jetstream/account.h"
#include "jetstream/headers.h"
#include "jetstream/offload/stream_offload.h"
#include "store/subject_filter.h"

namespace martlet::jetstream {
namespace {

constexpr const char* kLastSequenceKey = "martlet.migrate.last_seq";

// A mirror does not hear of deleted messages at the end of its origin, whose sequences it must not
// use again. So whoever promotes it may name the last one. 0: nobody has.
uint64_t LastSequenceOfOrigin(const StreamConfig& config) {
  constexpr int64_t kMax = int64_t{1} << 62U;
  const auto found = config.metadata.find(kLastSequenceKey);
  if (found == config.metadata.end()) return 0;
  const int64_t sequence = base::ParseGoInt(found->second).value_or(0);
  return sequence > 0 && sequence < kMax ? static_cast<uint64_t>(sequence) : 0;
}

}  // namespace

Stream::Stream(Account& account, Context& context, StreamConfig config,
               std::unique_ptr<StreamFiles> files, int64_t created_ns,
               std::shared_ptr<store::MessageLog> log)
    : account_(account),
      context_(context),
      config_(std::move(config)),
      created_ns_(created_ns),
      storage_(*this, std::move(files), std::move(log)) {
  context_.stream = this;
  FollowMove(false);
  Configure();
}

Stream::~Stream() {
  if (context_.offload != nullptr) context_.offload->OnStreamEnded();
  move_.reset();
  context_.stream = nullptr;
  account_.catalog().Add(&Totals::messages, -static_cast<int64_t>(counted_messages_));
  account_.AddUsage(config_.storage, -static_cast<int64_t>(counted_bytes_));
}

AccountId Stream::account_id() const { return account_.id(); }

std::string Stream::Label() const { return account_.name() + " > " + name(); }

// Follows the configuration, whatever it was before.
void Stream::Configure() {
  storage_.Configure();
  intake_.Configure();
  OfferDirectGet();
  writer_.Configure();
  sources_.Configure();
}

void Stream::FollowMove(bool was_serving) {
  if (move_ != nullptr && !move_->Follow(was_serving)) move_.reset();
  if (move_ == nullptr && context_.settings.shares_streams())
    move_ = context_.engine.make_move(*this, writer_);
}

void Stream::OfferDirectGet() {
  if (!config_.allow_direct || !listens()) {
    direct_get_.reset();
  } else if (!direct_get_ || direct_get_->is_outdated()) {
    // The new subscriptions come first, or a request in between would find no responders.
    retired_get_ = std::exchange(direct_get_, std::make_unique<DirectGet>(context_, account_id()));
    if (retired_get_) retired_get_->Retire();
  }
  // A gateway does not give a queue group what was sent for the plain subscriptions of a move.
  if (retired_get_ && (!direct_get_ || !config_.move)) retired_get_.reset();
}

void Stream::TakeDirectGet(const Incoming& message) {
  DirectGet* const get =
      DirectGet::StreamIn(message.subject) == name() ? direct_get_.get() : sources_.origin_gets();
  if (get != nullptr) get->Take(message);
}

void Stream::Update(StreamConfig config) {
  const Retention before = config_.retention;
  const int64_t history = config_.max_messages_per_subject;
  const int64_t replicas = config_.replicas;
  // An update that was not answered is repeated.
  const bool is_promoted =
      !config.mirror && (config_.mirror || config_.metadata.contains(kLastSequenceKey));
  const bool was_hidden = config_.is_hidden();
  if (config.replacement && !config_.replacement) {
    context_.host.Report(base::LogLevel::kError,
                         "JetStream has set stream '" + Label() + "' aside at sequence " +
                             std::to_string(log_.state().last_sequence) + ", stored at " +
                             base::GoTime(log_.state().last_time_ns) + ": cluster " +
                             base::GoQuote(config.replacement->cluster) +
                             " had given this one up, and has replaced it with stream " +
                             base::GoQuote(config.replacement->stream));
  }
  config_ = std::move(config);
  FollowMove(!was_hidden);
  Configure();
  if (config_.is_hidden()) return;
  if (was_hidden) {
    Recall(0, {});  // the ids have come with the pages
    retention_.CatchUp();
    for (const auto& [name, consumer] : consumers_) consumer->WantDelivery();
  }
  if (is_promoted) SkipTo(LastSequenceOfOrigin(config_), log_.state().last_time_ns);
  retention_.EnforceAllLimits(history != config_.max_messages_per_subject);
  expiry_.Arm();
  expiry_.RemoveDue();
  if (config_.retention != before || config_.replicas != replicas) consumers_.FollowReplicas();
  if (config_.retention != before) OnInterestLost({}, 1);
}

void Stream::OnDeleted() {
  consumers_.DeleteAll();
  jobs_.Cancel();
  waiting_answers_.End();
  sources_.Stop(true);
}

bool Stream::BeginTurn() {
  // The source of a move stops listening a turn before it has answered the queued gets.
  if (listens()) OfferDirectGet();
  sources_.OfferOriginGets();
  return config_.is_hidden() || expiry_.BeginTurn();
}

void Stream::RemoveInSlices(absl::FunctionRef<void()> slice, absl::FunctionRef<bool()> goes_on) {
  constexpr int kSlicesMax = 16;  // loaded blocks stay in memory until the commit
  const auto removed = [this] { return log_.state().last_sequence - log_.state().messages; };
  const uint64_t before = removed();
  slice();
  // A replica in memory copies what it removes, until the commit.
  if (config_.storage != Storage::kFile) return;
  for (int slices = 1; goes_on() && slices < kSlicesMax && removed() - before < kSliceSteps / 4 &&
                       context_.engine.memory_level() < base::MemoryLevel::kShort;
       ++slices) {
    base::Fiber::Yield();
    slice();
  }
}

void Stream::ContinueWork(absl::FunctionRef<bool()> is_awaited) {
  if (!jobs_.empty()) {
    RemoveInSlices([this] { jobs_.Continue(Slice(context_)); },
                   [&] { return !jobs_.empty() && !is_awaited(); });
  }
  sources_.StoreFetched();
  ReportUsage();
}

void Stream::EndTurn() {
  waiting_answers_.Continue();
  sources_.Fetch();
  sources_.OfferOriginGets();
  ReportUsage();
  if (context_.wants_first_time) (void)log_.FirstTime();
  storage_.EndTurn(consumers_.size());
}

std::string Stream::Load(const std::vector<ConsumerRecord>& consumers, uint64_t ids_up_to) {
  const std::string label = "stream '" + Label() + "'";
  const int64_t began = context_.now();
  if (std::string error = storage_.Load(); !error.empty()) return error;
  if (std::string error = TakeOver(consumers, ids_up_to); !error.empty()) return error;
  const std::chrono::nanoseconds took(context_.now() - began);
  context_.host.Report(base::LogLevel::kInfo,
                       "  Restored " + std::to_string(log_.state().messages) + " messages for " +
                           label + " in " + base::GoDuration(took));
  return {};
}

std::string Stream::TakeOver(const std::vector<ConsumerRecord>& consumers, uint64_t ids_up_to) {
  const store::ReadCheck reads(log_);
  // A replica brings the positions in its sources with it.
  if (std::string error = context_.commits->has_log() ? "" : sources_.Recover(); !error.empty())
    return error;
  const bool gets_ids = ids_up_to == log_.state().last_sequence;
  RecentIds saved;
  if (!storage_.LoadIds(gets_ids ? nullptr : &saved)) return context_.disk->error();
  Recall(gets_ids ? 0 : context_.earlier_ids_from, saved);
  if (reads.failed()) return context_.disk->error();
  if (std::string error = consumers_.Load(consumers); !error.empty()) return error;
  // Only now is it known which messages are needed.
  if (!is_parked()) retention_.CatchUp();
  // A replica goes on in its next turns: clients wait for it, and each turn is one entry of its
  // log.
  if (!context_.commits->has_log()) jobs_.Finish();
  expiry_.Arm();
  while (expiry_.CanRemove() && !expiry_.RemoveDue() && !context_.commits->has_log())
    base::Fiber::Yield();
  ReportUsage();
  (void)log_.FirstTime();  // for lists, which cannot wait for a read
  storage_.OnLoaded();
  return {};
}

// What stands in the headers of messages, and is asked for later.
void Stream::Recall(uint64_t ids_end, const RecentIds& saved) {
  scheduler_.Recall();
  RecentIds& ids = writer_.ids();
  RecallIds(context_, log_, log_.FromTime(context_.now() - config_.duplicate_window_ns), ids_end,
            saved, ids);
  writer_.IndexIds();
  const uint64_t last = log_.state().last_sequence;
  if (store::StoredMessage message; log_.ReadHead(last, message)) {
    writer_.RecallLastId(HeaderOf(message.headers, "Nats-Msg-Id"));
  } else if (!ids.empty() && ids.newest().sequence == last) {
    writer_.RecallLastId(ids.newest().text);
  }
}

bool Stream::Read(uint64_t sequence, store::StoredMessage& message) {
  if (IsHidden(sequence)) return false;
  if (log_.Read(sequence, message)) return true;
  DropDamaged(sequence);
  return false;
}

bool Stream::ReadHead(uint64_t sequence, store::StoredMessage& message) {
  if (IsHidden(sequence)) return false;
  if (log_.ReadHead(sequence, message)) return true;
  // The bucket has all of a message whose stub is damaged.
  if (log_.IsStub(sequence) && !log_.read_refused() && !context_.commits->Repairs(sequence))
    return Read(sequence, message);
  DropDamaged(sequence);
  return false;
}

uint64_t Stream::Append(std::string_view subject, std::string_view headers, std::string_view body,
                        int64_t time_ns, int64_t ttl_seconds) {
  const uint64_t sequence = log_.state().last_sequence + 1;
  Apply(op::Append{{sequence, time_ns, subject, headers, body}});
  expiry_.Add(sequence, time_ns, ttl_seconds);
  consumers_.ForEachWanting(subject, [&](Consumer& consumer) {
    consumer.OnStored(sequence, subject);
    return true;
  });
  scheduler_.OnStored(subject, headers, sequence, time_ns);
  retention_.OnStored(subject);
  if (uncounted_bytes() > Totals::kUncountedBytesMax) ReportUsage();
  return sequence;
}

void Stream::SkipTo(uint64_t sequence, int64_t time_ns) {
  if (sequence > log_.state().last_sequence) Apply(op::SkipTo{sequence, time_ns});
}

namespace {

const store::Subject* PrepareRemoval(const store::MessageLog& log, uint64_t sequence,
                                     Context& context) {
  constexpr uint64_t kReadSteps = 64;
  const uint64_t reads = log.pager().section_reads();
  const uint64_t loads = log.pager().loads();
  const store::Subject* const subject = log.PrepareRemoval(sequence);
  context.steps += (log.pager().section_reads() - reads) * kReadSteps +
                   (log.pager().loads() - loads) * kLoadSteps;
  return subject;
}

}  // namespace

bool Stream::Remove(uint64_t sequence, bool lasting) {
  const store::Subject* const subject = PrepareRemoval(log_, sequence, context_);
  if (subject == nullptr) return false;
  consumers_.ForEachWanting(subject->text(), [&](Consumer& consumer) {
    consumer.OnRemoved(sequence, subject->text());
    return true;
  });
  Erase(sequence, subject->text(), lasting);
  return true;
}

void Stream::Erase(uint64_t sequence, std::string_view subject, bool lasting) {
  ++context_.steps;
  for (RemovalWatcher* const backup : backups_) backup->OnRemoved(*this, sequence);
  scheduler_.OnRemoved(subject, sequence);
  // Replicas compare their totals, so nothing may come back on one of them.
  Apply(op::Remove{sequence, lasting || context_.commits->has_log()});
  removed_after_ = log_.state().last_sequence;
  storage_.NoteRemoval();
}

bool Stream::DropDamaged(uint64_t sequence) {
  const uint64_t bytes = log_.state().bytes;
  if (log_.Has(sequence) && log_.read_refused()) {
    storage_.NoteUnreadable(sequence);
    return false;
  }
  if (log_.Has(sequence) && context_.commits->Repairs(sequence)) return false;
  if (!Remove(sequence)) return false;
  storage_.NoteLost(sequence, bytes - log_.state().bytes);
  context_.host.Report(base::LogLevel::kError, "JetStream has lost message " +
                                                   std::to_string(sequence) + " of '" + Label() +
                                                   "': its file is damaged");
  return true;
}

bool Stream::PurgeOne(uint64_t sequence) {
  const store::Subject* const subject = PrepareRemoval(log_, sequence, context_);
  if (subject == nullptr) return false;
  consumers_.OnPurging(sequence, subject->text());
  Erase(sequence, subject->text(), true);
  return true;
}

bool Stream::PurgeAll() {
  if (!backups_.empty() || (context_.commits->has_log() && config_.storage == Storage::kMemory))
    return false;
  Apply(op::RemoveBelow{log_.state().last_sequence + 1});
  scheduler_.Clear();
  consumers_.OnEmptied();
  storage_.NoteRemoval();
  return true;
}

void Stream::EndPurge() { consumers_.OnPurged(log_.state().first_sequence); }

void Stream::OnInterestLost(store::SubjectFilter filter, uint64_t from, bool of_follower) {
  if (config_.retention == Retention::kInterest ||
      (config_.retention == Retention::kWorkQueue && of_follower))
    retention_.DropUnneeded(std::move(filter), from);
}

void Stream::ReportUsage() {
  const store::LogState& state = log_.state();
  account_.catalog().Add(&Totals::messages,
                         static_cast<int64_t>(state.messages - counted_messages_));
  account_.AddUsage(config_.storage, uncounted_bytes());
  tier_share_.Set(account_.catalog(), config_, state.bytes, consumers_.size());
  counted_messages_ = state.messages;
  counted_bytes_ = state.bytes;
  if (context_.offload != nullptr) context_.offload->CountUsage();
}

}  // namespace martlet::jetstream
