// Takes a new message through the checks and into its stream.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "jetstream/api_error.h"
#include "jetstream/context.h"
#include "jetstream/stream/atomic_batches.h"
#include "jetstream/stream/publish_checks.h"
#include "jetstream/stream/recent_ids.h"
#include "jetstream/stream/stream_config.h"
#include "store/message_log.h"
#include "subject/transform.h"

namespace martlet::jetstream {

class Stream;

/// Stores the messages of publishers, sources and schedules: checks them, drops duplicates, and
/// does what their headers ask for. It answers nobody.
///
/// Ownership:  its stream's.
/// Thread:     that of the engine.
/// Source:     docs/internals/spec/jetstream-api.md section 4.
class StreamWriter {
 public:
  explicit StreamWriter(Stream& stream);
  StreamWriter(const StreamWriter&) = delete;
  StreamWriter& operator=(const StreamWriter&) = delete;

  /// Follows the stream's current configuration, and warns of settings that have no effect.
  void Configure();
  /// A stored message within the duplicate window has this id.
  void RecallId(std::string_view id, uint64_t sequence, int64_t time_ns);
  /// After a start: the id of the last message.
  void RecallLastId(std::string_view id) { last_id_ = id; }
  /// Some may have left the duplicate window.
  RecentIds& ids() { return ids_; }
  /// After some were added to ids().
  void IndexIds();
  const std::string& last_id() const { return last_id_; }

  /// The subject after the stream's transform: the argument, or valid until the next call.
  std::string_view StoredSubject(std::string_view subject);
  /// `subject` comes from StoredSubject(); `headers` may be changed. A duplicate gets the sequence
  /// of the first message with its id. `original` is a message that was checked before: one of
  /// another stream or of a schedule. Else null.
  ApiError Store(std::string& headers, std::string_view subject, std::string_view body,
                 uint64_t& sequence, bool& duplicate,
                 const store::StoredMessage* original = nullptr);
  /// Why Store() would not store the message; empty: it would.
  std::string Try(std::string headers, std::string_view subject, std::string_view body);
  /// Stores all messages or none. Their subjects are as published. `sequence` is that of the last.
  ApiError StoreBatch(std::vector<AtomicBatches::Message>& batch, uint64_t& sequence);
  /// The checks that come before those of a fast batch: the state of the disk and the stream, the
  /// size of the message, and the server's limits.
  ApiError CheckWritable(std::string_view headers, std::string_view body) const;
  /// Whether the server and the account have, whatever the limits of the stream.
  /// If the room `is_promised`, only the disk and the memory count.
  bool HasRoomFor(const store::StoredMessage& message, bool is_promised);
  /// Stores and republishes a delete marker, which no limit refuses, for the message `expired`.
  void StoreMarker(std::string_view subject, uint64_t expired);

 private:
  ApiError CheckStorable(std::string_view subject, std::string_view headers,
                         std::string_view body) const;
  ApiError CheckLastId(std::string_view headers) const;
  /// Turns an increment into the new total. `body` is replaced.
  ApiError AddUp(std::string_view subject, std::string& headers, std::string& body) const;
  bool IsOverServerLimit() const;
  bool IsServerFull(std::string_view subject, std::string_view headers, std::string_view body);
  /// Seconds, as ReadTtl() returns them. A TTL below that of markers is raised, in `headers` too.
  std::optional<int64_t> ChooseTtl(std::string& headers) const;
  void RollUp(Rollup rollup, std::string_view subject, uint64_t keep);
  /// For a duplicate of the message with that sequence.
  ApiError FinishRollup(std::string_view retry_headers, uint64_t sequence);
  void RepublishMessage(std::string_view subject, std::string_view headers, std::string_view body,
                        uint64_t sequence, int64_t time_ns, uint64_t previous);
  /// The sequence of the message with that id in the duplicate window; 0: there is none.
  uint64_t FindId(std::string_view id, int64_t now_ns);
  void OnIdTimer();
  /// What the stream takes, or is about to, beyond what the totals know.
  int64_t UncountedBytes() const;

  Stream& stream_;
  Context& context_;
  const StreamConfig& config_;
  const store::MessageLog& log_;
  RecentIds ids_;
  std::string last_id_;
  std::string mapped_;
  std::optional<BatchTrial> trial_;  // while there is one, Store() only checks
  bool stores_batch_ = false;        // that has passed its trial
  std::optional<subject::Transform> transform_;
  std::optional<subject::Transform> republish_;
  Timer id_timer_ = Timer::Bind<&StreamWriter::OnIdTimer>(this);
};

}  // namespace martlet::jetstream
