// Runs the steps of a leader one after the other, without making its stream wait.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "jetstream/offload/object_upload.h"

namespace martlet::jetstream {

/// A step is a chain of actions, each of which names what follows its success. A failure ends the
/// chain, and delays only that kind of step.
///
/// Ownership: that of an OffloadLeader.
class OffloadSteps final : public OffloadPart {
 public:
  using Then = std::function<void()>;
  using Names = std::vector<std::string>;

  OffloadSteps(Context& context, OffloadReader& reader) : OffloadPart(context), reader_(reader) {}

  bool is_busy() const { return retry_ != nullptr; }
  /// Whether a small request takes long. Its failure may be a minute away.
  bool is_overdue() const { return job_ != nullptr && now_ms() >= overdue_at_ms_; }
  /// False: `retry`, which is borrowed and gets the outcome, says that it is too early.
  bool Begin(OffloadRetry& retry);
  /// In each turn. Returns whether a step has just ended.
  bool Continue();

  // The actions.
  void Fail(std::string why);
  void Call(bucket::Workers::Run run, Then then);
  /// After Call(), if that makes only a few small requests.
  void ExpectSoon(uint64_t more_ms = 0);
  void List(const std::string& folder, const std::string& prefix,
            std::function<void(const Names&)> then);
  /// Until a majority has it, or the disk of a plain stream.
  void Record(
      OffloadChange change, Then then = [] {});
  void Upload(std::vector<UploadRange> ranges,
              std::function<void(std::vector<OffloadObject>)> then);

  /// See ObjectUpload.
  void OnErased(uint64_t sequence);
  /// Whether the present step has uploaded an erased message, in an object that has no row yet.
  bool has_erased() const { return is_busy() && has_erased_; }

 private:
  bool IsActionDone();

  OffloadReader& reader_;
  OffloadRetry* retry_ = nullptr;
  Then then_;
  std::unique_ptr<BucketJob> job_;
  std::unique_ptr<ObjectUpload> upload_;
  uint64_t awaited_changes_ = 0;
  uint64_t overdue_at_ms_ = UINT64_MAX;
  bool has_erased_ = false;
};

}  // namespace martlet::jetstream
