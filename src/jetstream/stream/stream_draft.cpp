#include "jetstream/stream/stream_draft.h"

#include <algorithm>
#include <limits>
#include <map>
#include <optional>

#include "jetstream/consumer/queue_settings.h"
#include "jetstream/rfc3339.h"
#include "jetstream/stream/log_settings.h"
#include "json/writer.h"
#include "store/log_stubs.h"
#include "store/subject_filter.h"
#include "subject/filter_tree.h"

namespace martlet::jetstream {
namespace {

// It stands in a line of the protocol whenever the message is delivered.
bool IsSubject(std::string_view subject) {
  return !subject.empty() && subject.find_first_of(" \t\r\n") == subject.npos;
}

}  // namespace

StreamDraft::StreamDraft(store::Disk* disk, const std::string& id, StreamConfig config)
    : config_(std::move(config)) {
  config_.KeepPlace({});
  if (disk != nullptr && config_.storage == Storage::kFile) {
    files_ = std::make_unique<StreamFiles>(*disk, id);
  }
  log_ = std::make_unique<store::MessageLog>(files_ == nullptr ? nullptr : files_->Blocks(),
                                             std::max<uint64_t>(config_.first_sequence, 1));
  ConfigureLog(config_, nullptr, *log_);
}

StreamDraft::~StreamDraft() {
  if (finished_ || files_ == nullptr) return;
  log_.reset();
  files_->Remove();
}

std::string StreamDraft::Add(const store::StoredMessage& message) {
  const std::string name = "message sequence " + std::to_string(message.sequence);
  if (!IsSubject(message.subject)) return name + " has an invalid subject";
  const uint64_t last = std::max(log_->state().last_sequence, last_stub_);
  if (message.sequence <= last || message.sequence > kSequenceMax) return name + " out of order";
  if (keep_) {
    keep_(message);
    stubs_.Add(message);
    last_stub_ = message.sequence;
    return {};
  }
  if (message.sequence > last + 1) log_->SkipTo(message.sequence - 1, message.time_ns);
  log_->Append(message.subject, message.headers, message.body, message.time_ns);
  return {};
}

void StreamDraft::AppendStubs() {
  if (stubs_.empty()) return;
  store::LogStubs(*log_).Append(stubs_.Views(), SIZE_MAX, std::exchange(continues_block_, true));
  stubs_ = {};
}

void StreamDraft::Reach(uint64_t sequence, int64_t time_ns) {
  AppendStubs();
  const uint64_t last = log_->state().last_sequence;
  if (sequence > last && sequence <= kSequenceMax) log_->SkipTo(sequence, time_ns);
}

std::string StreamDraft::Add(std::string_view name, int64_t created_ns, ConsumerConfig config,
                             const archive::ConsumerState& state) {
  constexpr size_t kConsumersMax = 100'000;
  if (!IsAssetName(name)) return "has an invalid name";
  if (consumer_names_.size() == kConsumersMax) return "is one too many";
  if (!consumer_names_.emplace(name).second) return "is there twice";
  if (config.durable.empty()) config.name = name;
  config.replicas = std::min<int64_t>(config.replicas, config_.replicas);
  const Settings settings = WithoutLimits();
  ApiError error = FillIn(settings, {}, config_, false, config);
  if (!error) error = Check(settings, {}, config_, config);
  if (error) return "is not valid here: " + error.text;
  ConsumerRecord record;
  record.name = std::string(name);
  record.created_ns = created_ns;
  record.config = std::move(config);
  record.next = state.delivered.stream + 1;
  record.delivered = {state.delivered.consumer, state.delivered.stream};
  record.floor = {state.floor.consumer, state.floor.stream};
  for (const archive::ConsumerState::Pending& one : state.pending) {
    record.pending.insert(record.pending.end(), {static_cast<int64_t>(one.sequence),
                                                 static_cast<int64_t>(one.delivery), one.time_ns});
  }
  for (const archive::ConsumerState::Redelivered& one : state.redelivered) {
    record.redelivered.insert(record.redelivered.end(), {one.sequence, one.times});
  }
  consumers_.push_back(std::move(record));
  return {};
}

std::string StreamDraft::SetQueuePosition(ConsumerRecord record) {
  ConsumerRecord& last = consumers_.back();
  QueueSettings settings;
  if (std::string wrong = ReadQueueSettings(last.config, settings); !wrong.empty())
    return "is not valid here: " + wrong;
  if (!record.queue || record.delivered.size() != 2 || record.floor.size() != 2 ||
      record.pending.size() % 3 != 0 || record.redelivered.size() % 2 != 0 ||
      record.position() == 0 || !ReadKeyList(record.queue->keys, [](uint64_t, KeyHash) {}) ||
      last.config.ack_policy != AckPolicy::kExplicit)
    return "has an invalid position";
  last.delivered = std::move(record.delivered);
  last.floor = std::move(record.floor);
  last.pending = std::move(record.pending);
  last.redelivered = std::move(record.redelivered);
  last.queue = std::move(record.queue);
  last.set_position(last.queue->next);
  return {};
}

void StreamDraft::SetQueueEpochs(int64_t now_ns) {
  for (ConsumerRecord& consumer : consumers_) {
    if (consumer.queue) consumer.queue->epoch_ns = now_ns;
  }
}

std::string StreamDraft::AddConsumer(std::string_view name, std::string_view meta,
                                     const std::string* position) {
  ForeignConsumer consumer;
  if (std::string wrong = ReadFields(meta, {.strict = false}, consumer); !wrong.empty()) {
    return "has a damaged configuration: " + wrong;
  }
  const auto state = position == nullptr ? std::optional<archive::ConsumerState>()
                                         : archive::ReadConsumerState(*position);
  const int64_t created_ns = ParseTime(consumer.created).value_or(0);
  archive::ConsumerState start = state.value_or(archive::ConsumerState());
  // A replica has no position before the first delivery.
  if (start.delivered.consumer == 0 && start.delivered.stream == 0) {
    start.delivered.stream = start.floor.stream = StartOf(consumer, created_ns) - 1;
  }
  std::string wrong = Add(name, created_ns, consumer, start);
  if (!wrong.empty()) return wrong;
  return state ? ""
               : "has no stored position, and begins at sequence " +
                     std::to_string(start.delivered.stream + 1);
}

// Where the consumer began when it was created. In doubt it gets too much rather than too little.
uint64_t StreamDraft::StartOf(const ConsumerConfig& config, int64_t created_ns) const {
  uint64_t first = 1;
  if (config.deliver_policy == DeliverPolicy::kByStartSequence) {
    first = config.start_sequence;
  } else if (config.deliver_policy == DeliverPolicy::kByStartTime) {
    first = log_->FromTime(ParseTime(config.start_time).value_or(0));
  } else if (config.deliver_policy == DeliverPolicy::kNew) {
    first = log_->FromTime(created_ns);
  }
  return std::max<uint64_t>(first, 1);
}

uint64_t StreamDraft::CountWithoutInterest() const {
  if (config_.retention == Retention::kLimits) return 0;
  std::set<uint64_t> delivered;            // and not acknowledged
  std::map<std::string, uint64_t> firsts;  // by filter, the first sequence that a consumer needs
  for (const ConsumerRecord& consumer : consumers_) {
    for (size_t i = 0; i < consumer.pending.size(); i += 3) {
      delivered.insert(static_cast<uint64_t>(consumer.pending[i]));
    }
    for (size_t i = 0; i < consumer.redelivered.size(); i += 2) {
      delivered.insert(consumer.redelivered[i]);
    }
    if (consumer.queue) {
      ReadKeyList(consumer.queue->keys,
                  [&](uint64_t sequence, KeyHash /*key*/) { delivered.insert(sequence); });
    }
    const bool acks_each = consumer.config.ack_policy == AckPolicy::kExplicit;
    const uint64_t first = acks_each ? consumer.position() : consumer.floor.back() + 1;
    const store::SubjectFilter wanted(consumer.config.AllFilters());
    for (const std::string& filter :
         wanted.all() ? std::vector<std::string>{">"} : wanted.filters()) {
      uint64_t& lowest = firsts.try_emplace(filter, first).first->second;
      lowest = std::min(lowest, first);
    }
  }
  subject::FilterTree<uint64_t> readers;
  for (const auto& [filter, first] : firsts) readers.Add(filter, first);
  uint64_t count = 0;
  const store::SubjectFilter all;
  for (uint64_t at = log_->Next(all, 1); at != 0; at = log_->Next(all, at + 1)) {
    const store::Subject* const subject = log_->SubjectOf(at);
    if (subject == nullptr) break;  // Finish() fails
    bool has_reader = false;
    const bool is_unneeded = readers.ForEachMatching(subject->text(), [&](uint64_t first) {
      has_reader = true;
      return at < first;
    });
    // A work queue keeps messages for consumers that do not exist yet.
    if (config_.retention != Retention::kInterest && !has_reader) continue;
    if (is_unneeded && !delivered.contains(at)) ++count;
  }
  return count;
}

bool StreamDraft::Finish(const std::string& account, int64_t created_ns) {
  const uint64_t last = log_->state().last_sequence;
  for (ConsumerRecord& consumer : consumers_) {
    consumer.set_position(std::min(consumer.position(), last + 1));
    for (std::vector<uint64_t>* const position : {&consumer.delivered, &consumer.floor}) {
      position->back() = std::min(position->back(), last);
    }
  }
  // A removal may have failed.
  if (log_->read_errors() > 0 || !log_->Commit(true)) return false;
  if (files_ != nullptr) {
    const auto checkpoint = [&](size_t index) {
      return files_->Consumer(StreamFiles::NewConsumerId(std::to_string(index + 1)));
    };
    for (size_t i = 0; i < consumers_.size(); ++i) {
      std::string text;
      json::Writer json(text);
      WriteFields(consumers_[i], json);
      if (!checkpoint(i).WriteBoth(text)) return false;
    }
    for (size_t i = 0; i < consumers_.size(); ++i) {
      if (!checkpoint(i).SyncBoth()) return false;
    }
    // This also syncs the names of those files.
    if (!files_->Save({account, created_ns, config_, std::nullopt, offload_}) || !files_->Finish())
      return false;
  }
  finished_ = true;
  return true;
}

Settings WithoutLimits() {
  constexpr int64_t kMost = std::numeric_limits<int64_t>::max();
  return {.options = {.enabled = true, .max_memory_bytes = kMost, .max_store_bytes = kMost}};
}

}  // namespace martlet::jetstream
