// A stream under construction, whose content is imported or restored.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "archive/consumer_state.h"
#include "jetstream/consumer/consumer_config.h"
#include "jetstream/fields.h"
#include "jetstream/offload/stub_list.h"
#include "jetstream/settings.h"
#include "jetstream/stream/stream_config.h"
#include "jetstream/stream/stream_files.h"
#include "store/disk.h"
#include "store/message_log.h"
#include "store/record.h"

namespace martlet::jetstream {

/// Takes messages with their original sequences and times, and consumers with their positions.
/// Nothing is visible before Finish(). An unfinished draft is removed, at the latest at the next
/// start.
///
/// Thread: one.
class StreamDraft {
 public:
  /// Behind it sequences have other meanings, here and in the files of nats-server.
  static constexpr uint64_t kSequenceMax = uint64_t{1} << 62U;

  /// `config` is complete and checked. Without a disk, or if the configuration says so, all is in
  /// memory.
  StreamDraft(store::Disk* disk, const std::string& id, StreamConfig config);
  ~StreamDraft();
  StreamDraft(const StreamDraft&) = delete;
  StreamDraft& operator=(const StreamDraft&) = delete;

  /// Once, before all else. False: the disk says why.
  bool Begin() { return files_ == nullptr || files_->MakeUnfinished(); }

  /// REQUIRES: it is in files.
  const std::string& id() const { return files_->id(); }
  const StreamConfig& config() const { return config_; }
  const store::LogState& state() const { return log_->state(); }
  const store::MessageLog& log() const { return *log_; }

  /// Add() then passes each message to `keep`, and the log gets its stub with the next Commit() or
  /// Reach(). A null one ends that, before the first message.
  void KeepOnlyStubs(std::function<void(const store::StoredMessage&)> keep) {
    keep_ = std::move(keep);
  }
  /// The next stub begins a block.
  void EndStubBlock() {
    AppendStubs();
    continues_block_ = false;
  }
  /// Where the bodies are. Before Finish().
  void set_offload(std::optional<OffloadRecord> record) { offload_ = std::move(record); }
  const std::optional<OffloadRecord>& offload() const { return offload_; }

  /// Adds a message and returns an empty text, or the reason for refusing it. It must follow all
  /// earlier ones; sequences in between count as removed.
  std::string Add(const store::StoredMessage& message);
  bool Remove(uint64_t sequence) { return log_->Remove(sequence); }
  void RemoveBelow(uint64_t sequence) { log_->RemoveBelow(sequence); }
  /// All up to this sequence were given away.
  void Reach(uint64_t sequence, int64_t time_ns);

  /// Adds a consumer and completes its configuration. Returns an empty text, or the reason for
  /// refusing it.
  std::string Add(std::string_view name, int64_t created_ns, ConsumerConfig config,
                  const archive::ConsumerState& state);
  /// Gives the last consumer the position of a record with a QueueRecord, and returns as Add().
  std::string SetQueuePosition(ConsumerRecord record);
  /// See QueueRecord::epoch_ns.
  void SetQueueEpochs(int64_t now_ns);
  /// Add() for the files of nats-server: `meta.inf`, and `o.dat` if it is there. Call it after
  /// the last message. It also returns a text for a consumer that was added without its position.
  std::string AddConsumer(std::string_view name, std::string_view meta,
                          const std::string* position);
  const std::vector<ConsumerRecord>& consumers() const { return consumers_; }
  /// The number of messages that retention removes at the start, given these consumers.
  uint64_t CountWithoutInterest() const;

  /// Writes the content so far. If it returns false, the disk has the reason.
  bool Commit() {
    AppendStubs();
    return log_->Commit(false);
  }
  /// Puts all where a start finds it. False: the disk says why.
  bool Finish(const std::string& account, int64_t created_ns);

  // For the new owner of the stream, after Finish().
  std::unique_ptr<StreamFiles> TakeFiles() { return std::move(files_); }
  std::unique_ptr<store::MessageLog> TakeLog() { return std::move(log_); }

 private:
  void AppendStubs();
  uint64_t StartOf(const ConsumerConfig& config, int64_t created_ns) const;

  StreamConfig config_;
  std::unique_ptr<StreamFiles> files_;  // null: in memory
  std::unique_ptr<store::MessageLog> log_;
  std::vector<ConsumerRecord> consumers_;
  std::set<std::string, std::less<>> consumer_names_;
  std::function<void(const store::StoredMessage&)> keep_;
  bool continues_block_ = false;
  StubList stubs_;
  uint64_t last_stub_ = 0;
  std::optional<OffloadRecord> offload_;
  bool finished_ = false;
};

/// For configurations that another server has accepted before.
Settings WithoutLimits();

/// The members of a file `meta.inf`.
struct ForeignStream : StreamConfig {
  using IsObject = void;
  std::string created;

  template <class F, class Self>
  static void Fields(F& field, Self& self) {
    StreamConfig::Fields(field, static_cast<StreamConfig&>(self));
    field("created", self.created);
  }
};
struct ForeignConsumer : ConsumerConfig {
  using IsObject = void;
  std::string created;

  template <class F, class Self>
  static void Fields(F& field, Self& self) {
    ConsumerConfig::Fields(field, static_cast<ConsumerConfig&>(self));
    field("created", self.created);
  }
};

}  // namespace martlet::jetstream
