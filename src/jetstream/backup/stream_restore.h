// Restores a stream from the backup that a client sends.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "jetstream/account.h"
#include "jetstream/api_error.h"
#include "jetstream/backup/backup_reader.h"
#include "jetstream/backup/restore_confirmation.h"
#include "jetstream/context.h"
#include "jetstream/offload/bucket_restore.h"
#include "jetstream/stream/stream_draft.h"

namespace martlet::jetstream {

/// Takes the chunks of a backup, one in each request, and an empty one at the end. Only then does
/// the stream become visible. The remains of a failed or stopped restore are removed at once.
///
/// Thread: that of the engine.
/// Bound:  kWaitingBytesMax of chunks that are not read yet; the restore fails if a client sends
///         more without waiting for answers.
/// Source: docs/internals/spec/jetstream-cluster-and-store.md section 4.4.
class StreamRestore final : public Task {
 public:
  static constexpr size_t kWaitingBytesMax = size_t{64} << 20U;

  /// `config` was checked by Account::CheckRestore().
  StreamRestore(Account& account, Context& context, StreamConfig config, BackupState declared,
                std::string_view client = {});
  ~StreamRestore() override;

  /// With `attach`, the messages come from that folder, and the chunks only set the pace. False:
  /// the disk says why.
  bool Begin(std::optional<AttachRequest> attach = std::nullopt);
  /// Where chunks are to be sent.
  const std::string& subject() const { return subject_; }

  Progress Continue() override;
  void Interrupt() override { is_interrupted_ = true; }
  void set_claim(std::shared_ptr<const NameClaim> claim) { claim_ = std::move(claim); }

 private:
  struct Chunk {
    std::string reply;
    std::string bytes;  // none: it was the last one
    size_t read = 0;
  };

  void OnChunk(const Incoming& message);
  void OnTimer();
  void Arm();
  ApiError ReadChunk(Chunk& chunk);
  ApiError CountUsage();
  void CountBytes(uint64_t bytes, uint64_t offloaded);
  Progress Finish(const Chunk& chunk, ApiError error);
  Progress AwaitReplicas();
  /// Without an error and a stream, the leader of the stream answers.
  Progress Conclude(const ApiError& error, const Stream* stream);

  Account& account_;
  Context& context_;
  std::shared_ptr<const NameClaim> claim_;  // null: it needs none
  const std::string client_;                // see ClientOf()
  const std::string subject_;
  const int64_t began_ns_;
  StreamDraft draft_;
  BackupReader reader_;
  std::unique_ptr<BucketRestore> bucket_;  // null: the bodies go to the disk
  bool attaches_ = false;
  std::deque<Chunk> chunks_;
  size_t waiting_bytes_ = 0;
  uint64_t received_bytes_ = 0;
  int64_t counted_bytes_ = 0;  // as the account knows them
  int64_t counted_offloaded_ = 0;
  TierShare tier_share_;
  bool timed_out_ = false;
  bool overrun_ = false;
  bool is_interrupted_ = false;
  std::string last_reply_;
  std::optional<RestoreConfirmation> confirmation_;
  Timer timer_ = Timer::Bind<&StreamRestore::OnTimer>(this);
  std::unique_ptr<Inlet> inlet_;
};

}  // namespace martlet::jetstream
