// The members of ConsumerSet that load, create and update consumers.
#include <algorithm>
#include <cstdint>
#include <deque>
#include <optional>
#include <utility>

#include "jetstream/account.h"
#include "jetstream/consumer/consumer_set.h"
#include "jetstream/consumer/queue_settings.h"
#include "jetstream/own_metadata.h"
#include "jetstream/stream/stream.h"
#include "store/checkpoint.h"
#include "subject/subject.h"

namespace martlet::jetstream {
namespace {

// Those of the consumers that a stream is about to restore.
class Backlogs {
 public:
  explicit Backlogs(Stream& stream)
      : stream_(stream), counted_(LogTotals::Of(stream.log().state())) {}

  void Add(const ConsumerRecord& record) { requests_.push_back(ConsumerCursor::BacklogOf(record)); }
  void Count() { stream_.context().steps += store::CountEach(stream_.log(), requests_); }
  /// In the order of Add(). Null if restoring an earlier consumer has changed the log, or after
  /// a read error.
  const store::CountRequest* Next() {
    const store::CountRequest& next = requests_[taken_++];
    return counted_.Match(stream_.log().state()) && !reads_.failed() ? &next : nullptr;
  }

 private:
  Stream& stream_;
  const LogTotals counted_;
  const store::ReadCheck reads_{stream_.log()};
  std::vector<store::CountRequest> requests_;
  size_t taken_ = 0;
};

ApiError SecondUnfiltered() {
  return {10099, "multiple non-filtered consumers not allowed on workqueue stream"};
}

bool IsFollowerBecomingRemote(const ConsumerConfig& before, const ConsumerConfig& after) {
  return IsForFollower(before) && !before.is_push() && after.sourcing &&
         after.ack_policy == AckPolicy::kFlowControl && before.direct == after.direct &&
         before.memory_storage == after.memory_storage;
}

// `known` may be null.
ApiError ReadFeatures(const Consumer* known, ConsumerConfig& config, QueueSettings& features) {
  config.metadata.erase(kActiveKey);
  config.metadata.erase(kActiveKeyForJava);
  EraseEndedSettings(config.metadata);
  if (known != nullptr) KeepPinnedSettings(known->config().metadata, config.metadata);
  std::string wrong =
      CheckOwnKeys(config.metadata, {kOrderByKey, kOrderWindowKey, kDeadLetterKey, kPinnedKey},
                   known != nullptr ? &known->config().metadata : nullptr);
  if (wrong.empty()) wrong = ReadQueueSettings(config, features);
  return wrong.empty() ? ApiError() : ApiError{10012, std::move(wrong)};
}

}  // namespace

std::string ConsumerSet::Load(const std::vector<ConsumerRecord>& records) {
  if (std::string error = files_ != nullptr ? LoadFiles() : ""; !error.empty()) return error;
  Backlogs backlogs(stream_);
  for (const ConsumerRecord& record : records) backlogs.Add(record);
  backlogs.Count();
  for (const ConsumerRecord& record : records) {
    const store::CountRequest* const backlog = backlogs.Next();
    if (Find(record.name) != nullptr) continue;
    Add(std::make_unique<Consumer>(stream_, record, backlog, std::nullopt));
  }
  return {};
}

ApiError ConsumerSet::RaiseQueueFormat(EngineContext& engine) {
  if (engine.RaiseQueueFormat()) return {};
  return {10012, "error creating store for consumer: " + engine.disk->error(), 500};
}

bool ConsumerSet::Import(const std::vector<ConsumerRecord>& records) {
  Backlogs backlogs(stream_);
  for (const ConsumerRecord& record : records) {
    if (record.queue && RaiseQueueFormat(context_.engine)) return false;
    backlogs.Add(record);
  }
  backlogs.Count();
  return std::ranges::all_of(records, [&](const ConsumerRecord& record) {
    const store::CountRequest* const backlog = backlogs.Next();
    Consumer* consumer = Find(record.name);
    if (consumer == nullptr)
      consumer =
          &Add(std::make_unique<Consumer>(stream_, record, backlog, NewCheckpoint(record.config)));
    consumer->WantWholeSave();
    return files_ == nullptr || consumer->Save(true);
  });
}

std::optional<store::Checkpoint> ConsumerSet::NewCheckpoint(const ConsumerConfig& config) const {
  if (files_ == nullptr || config.memory_storage || (config.direct && config.sourcing))
    return std::nullopt;
  return files_->Consumer(StreamFiles::NewConsumerId(context_.NewId()));
}

// No consumer starts before all are read.
std::string ConsumerSet::LoadFiles() {
  const auto ids = files_->Consumers();
  if (!ids) return context_.disk->error();
  struct Found {
    ConsumerRecord record;
    store::Checkpoint checkpoint;
    bool needs_save;
  };
  std::deque<Found> found;
  for (const std::string& id : *ids) {
    store::Checkpoint checkpoint = files_->Consumer(id);
    std::string text;
    ConsumerRecord record;
    std::vector<std::string> changes;
    const bool intact = checkpoint.Load(text, &changes);
    if (checkpoint.refused()) return checkpoint.read_error();
    if (intact && ReadConsumer(text, changes, record)) {
      const bool needs_save = !changes.empty() || !checkpoint.copies_are_whole();
      found.push_back({std::move(record), std::move(checkpoint), needs_save});
    } else if (checkpoint.is_blank()) {
      (void)checkpoint.Remove();  // its creation was interrupted
    } else if (config_.retention == Retention::kInterest &&
               (intact || !files_->IsCrashLeftover(checkpoint))) {
      return "the consumer in " + checkpoint.path() +
             ".* is damaged: restore these files, or remove them to give up its messages";
    } else {
      context_.host.Report(base::LogLevel::kError, "  Cannot read a consumer of '" +
                                                       stream_.Label() + "': " + id +
                                                       " is damaged and stays as it is");
    }
  }
  // The previous process may have ended before it had synced the name of a file.
  const bool are_named = !found.empty() && files_->SyncNames();
  Backlogs backlogs(stream_);
  for (const Found& one : found) backlogs.Add(one.record);
  backlogs.Count();
  for (; !found.empty(); found.pop_front()) {
    auto& [record, checkpoint, needs_save] = found.front();
    if (are_named) checkpoint.OnDirectorySynced();
    Consumer& consumer =
        Add(std::make_unique<Consumer>(stream_, record, backlogs.Next(), std::move(checkpoint)));
    if (needs_save || !are_named) consumer.WantWholeSave();
  }
  return {};
}

ApiError ConsumerSet::Take(ConsumerConfig config, std::string_view action, bool pedantic,
                           Consumer*& taken) {
  const Settings& settings = context_.settings;
  const AccountLimits* const of_tier = LimitsFor(config);
  if (of_tier == nullptr) return NoTier();
  const AccountLimits& limits = *of_tier;
  if (ApiError error = FillIn(settings, limits, config_, pedantic, config)) return error;
  if (ApiError error = Check(settings, limits, config_, config)) return error;
  const int level = config.ack_policy == AckPolicy::kFlowControl ? 4
                    : !config.pause_until.empty() || config.priority_policy != PriorityPolicy::kNone
                        ? 1
                        : 0;
  StampMetadata(level, config.metadata);
  const std::string name = config.durable.empty() ? config.name : config.durable;
  Consumer* const known = name.empty() ? nullptr : Find(name);
  QueueSettings features;
  if (ApiError error = ReadFeatures(known, config, features)) return error;
  if (known != nullptr) {
    if (action == "create" && !(config == known->config())) {
      return {10148, "consumer already exists"};
    }
    if (ApiError error = Update(*known, name, std::move(config), features)) return error;
    taken = known;
    return {};
  }
  if (action == "update") return {10149, "consumer does not exist"};
  return Create(name, std::move(config), features, taken);
}

ApiError ConsumerSet::Update(Consumer& known, const std::string& name, ConsumerConfig config,
                             const QueueSettings& features) {
  if (config_.retention == Retention::kWorkQueue && !IsForFollower(config) &&
      !IsPartition(name, config)) {
    if (config.AllFilters().empty()) return SecondUnfiltered();
    return {10100, "filtered consumer not unique on workqueue stream"};
  }
  if (config == known.config() && features == known.features()) return {};
  // A move has put the follower into another cluster. Deleting its consumer would drop messages.
  if (context_.settings.shares_streams() && IsFollowerBecomingRemote(known.config(), config)) {
    known.Update(std::move(config));
    return {};
  }
  if (std::string wrong = CheckUpdate(known.config(), config); !wrong.empty()) {
    return {10012, std::move(wrong), 500};
  }
  if (config.deliver_subject != known.config().deliver_subject &&
      context_.interest.IsWanted(stream_.account_id(), known.config().deliver_subject,
                                 Audience::kAnybody, {})) {
    return {10013, "consumer name already in use"};
  }
  if (!features.AddedTo(known.features()).empty()) {
    if (ApiError error = RaiseQueueFormat(context_.engine)) return error;
  }
  if (std::string wrong = known.SetFeatures(features); !wrong.empty())
    return {10012, std::move(wrong)};
  known.Update(std::move(config));
  return {};
}

ApiError ConsumerSet::Create(const std::string& name, ConsumerConfig config,
                             const QueueSettings& features, Consumer*& taken) {
  if (ApiError error = CheckNew(config)) return error;
  if (config.durable.size() > kNameBytesMax) {
    return {10102, "consumer name is too long, maximum allowed is 255"};
  }
  if (name.size() > kNameBytesMax) {
    return {10012, "error creating store for consumer", 500};
  }
  if (!features.AddedTo({}).empty()) {
    if (ApiError error = RaiseQueueFormat(context_.engine)) return error;
  }
  const std::string own = name.empty() ? context_.NewId().substr(0, 8) : name;
  std::optional<store::Checkpoint> checkpoint = NewCheckpoint(config);
  stream_.jobs().FinishForConsumers();
  const store::ReadCheck reads(stream_.log());  // of the search for its start
  taken = &Add(std::make_unique<Consumer>(stream_, std::move(config), own, std::move(checkpoint)));
  (void)taken->SetFeatures(features);  // only held or pending messages can prevent it
  if (!reads.failed() && SaveNew(*taken)) return {};
  ApiError error = {10012, "error creating store for consumer: " + context_.disk->error(), 500};
  (void)taken->checkpoint().RemoveFiles();
  Erase(*std::exchange(taken, nullptr));
  return error;
}

// The commit of the turn does the rest for all new durable consumers together. But if the later
// writes bypass the journal, so must the first, or a replay would undo them.
bool ConsumerSet::SaveNew(Consumer& consumer) {
  return consumer.is_durable() && context_.settings.syncs_always()
             ? consumer.checkpoint().MakeFile()
             : consumer.Save(consumer.is_durable());
}

// Source: reference ConsumerConfig.replicas. But a direct consumer stays in the tier of its stream,
// or a stream could not be mirrored from an account without R1.
const AccountLimits* ConsumerSet::LimitsFor(const ConsumerConfig& config) const {
  const Account& account = stream_.account();
  if (config.replicas > 0 && config.replicas <= config_.replicas)
    return account.LimitsFor(config.replicas);
  const bool is_single = config.replicas == 0 && config.durable.empty() && !config.direct &&
                         config_.retention == Retention::kLimits;
  return account.LimitsFor(is_single ? 1 : config_.replicas);
}

// The stream's limit is for all its consumers, and the account's for those of one tier.
bool ConsumerSet::HasRoom(const ConsumerConfig& config, const AccountLimits& limits) const {
  int64_t stream_max = config_.max_consumers;
  if (stream_max <= 0 && limits.max_consumers <= 0)
    stream_max = DefaultMaxConsumers(context_.settings, config_.name);
  // Those of mirrors and sources have a bound of their own.
  const bool is_apart = IsForFollower(config);
  const int64_t present = is_apart ? for_followers_ : std::ssize(consumers_) - for_followers_;
  if (is_apart && present < kDefaultMaxConsumers) return true;
  if (stream_max > 0 && present >= stream_max) return false;
  if (limits.max_consumers <= 0 || present < limits.max_consumers) return true;
  int64_t of_tier = 0;
  for (const auto& [name, other] : consumers_) {
    of_tier += IsForFollower(other->config()) == is_apart && LimitsFor(other->config()) == &limits;
  }
  return of_tier < limits.max_consumers;
}

ApiError ConsumerSet::CheckNew(const ConsumerConfig& config) const {
  const AccountLimits* const limits = LimitsFor(config);
  if (limits == nullptr) return NoTier();
  if (!HasRoom(config, *limits)) return {10026, "maximum consumers limit reached"};
  if (config_.retention != Retention::kWorkQueue || IsForFollower(config)) return {};
  if (config.ack_policy != AckPolicy::kExplicit && config.ack_policy != AckPolicy::kFlowControl) {
    return {10098, "workqueue stream requires explicit ack"};
  }
  if (config.deliver_policy != DeliverPolicy::kAll) {
    return {10101, "consumer must be deliver all on workqueue stream"};
  }
  if (std::ssize(consumers_) > for_followers_ && config.AllFilters().empty())
    return SecondUnfiltered();
  if (!IsPartition({}, config)) {
    return {10100, "filtered consumer not unique on workqueue stream"};
  }
  return {};
}

// Whether no other consumer of a work queue wants any of the same messages.
bool ConsumerSet::IsPartition(std::string_view own_name, const ConsumerConfig& config) const {
  std::vector<std::string> filters = config.AllFilters();
  if (filters.empty()) filters.emplace_back(">");
  return std::all_of(filters.begin(), filters.end(), [&](const std::string& filter) {
    return index_.ForEachOverlapping(filter, [&](const Consumer& other) {
      const std::vector<std::string>& taken = other.filter().filters();
      return other.name() == own_name || IsForFollower(other.config()) ||
             (!other.filter().all() &&
              std::none_of(taken.begin(), taken.end(),
                           [&](const auto& its) { return subject::Overlap(filter, its); }));
    });
  });
}

}  // namespace martlet::jetstream
