// Keeps the manifest of a stream's folder, and finds out whether the stream owns that.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "jetstream/offload/manifest_access.h"
#include "jetstream/offload/manifest_follower.h"
#include "jetstream/offload/object_check.h"
#include "jetstream/offload/offload_steps.h"

namespace martlet::jetstream {

/// The identity and the totals of a stream whose folder has these objects.
ManifestHead DescribeFolder(Context& context, int64_t created_ns, const OffloadState& state);
std::string ConfigText(const StreamConfig& config);

/// Each Try...() returns whether it has begun a step.
///
/// Ownership: that of an OffloadLeader.
/// Source:    docs/internals/offload.md.
class ManifestKeeper final : public OffloadPart {
 public:
  ManifestKeeper(Context& context, OffloadSteps& steps, ObjectCheck& check)
      : OffloadPart(context),
        steps_(steps),
        check_(check),
        unswept_up_to_(state().empty() ? 0 : log().state().last_sequence) {}

  /// REQUIRES: the stream has a folder.
  bool TryStep();
  /// Whether it owns the folder, and the manifest has all changes so far.
  bool may_change() const { return standing_ == Standing::kOwner && record().next == 0; }
  bool may_delete() const { return may_change() && honors_conditions_ == true; }
  /// Whether an object that cannot be read may be about to be replaced in the list.
  bool may_be_outdated() const;
  /// Makes the change the next generation. REQUIRES: may_change().
  void Prepare(OffloadChange& change);

  /// An upload of messages up to that sequence has failed, and may have left an object.
  void OnDoubt(uint64_t last);
  /// Whether such an object, or one of an earlier leader, may have the message. A sweep follows.
  bool AwaitsSweep(uint64_t sequence);
  /// An object cannot be read, perhaps because another copy has taken the folder over.
  void OnUnreadable();

  std::string Error() const;
  std::string CleanupError() const;
  /// Whether `martlet offload attach` can read the manifest.
  bool is_attachable() const { return standing_ == Standing::kOwner && !found_.head.keys.empty(); }

 private:
  enum class Standing : uint8_t { kUnknown, kOwner, kReader };

  /// REQUIRES: the folder is converted, as an owner's always is.
  const ManifestRecord& record() const { return state().folder().manifest.value(); }
  bool is_copy() const;
  bool is_granted() const;
  bool is_granted_to_claim() const { return is_granted() && found_.head.token != offer_; }
  FolderSecrets Secrets() const;
  void Judge(StoredHead found);

  bool TryCheck();
  void Convert();
  bool TryPublish();
  void Write(bool has_all);
  bool TryProbe();
  bool TryRenew();
  bool TrySweep();
  bool TryFollow();
  bool TryTakeOver();

  OffloadSteps& steps_;
  ObjectCheck& check_;
  uint64_t unswept_up_to_;
  ManifestFollower follower_{context_, steps_};
  OffloadRetry retry_;
  OffloadRetry follow_retry_;
  OffloadRetry sweep_retry_;
  Standing standing_ = Standing::kUnknown;
  StoredHead found_;                         // without its text
  std::optional<std::string> wrapping_key_;  // nothing: it is not derived yet
  std::optional<bool> honors_conditions_;
  std::optional<ManifestContent> changes_;  // of the next generation, if this leader has made it
  std::optional<std::string> config_;       // in the manifest; nothing: that needs another key
  std::string claim_obstacle_;              // why the last Convert() has not written a head
  /// `martlet offload confirm` grants this token. It is not stored, so no snapshot has it.
  uint64_t offer_ = 0;
  uint64_t followed_token_ = 0;
  uint64_t follow_again_at_ms_ = 0;
  uint64_t checked_at_ms_ = 0;
  uint64_t check_at_ms_ = 0;
  uint64_t renew_at_ms_ = 0;
  uint64_t sweep_at_ms_ = 0;
  uint64_t late_uploads_until_ms_ = 0;
};

}  // namespace martlet::jetstream
