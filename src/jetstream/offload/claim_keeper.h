// Keeps a stream's claim in a folder that has the layout of 0.3.0.
#pragma once

#include <cstdint>
#include <string>

#include "jetstream/offload/listed_folder.h"
#include "jetstream/offload/object_check.h"
#include "jetstream/offload/offload_steps.h"

namespace martlet::jetstream {

/// Ownership: that of an OffloadLeader.
class ClaimKeeper final : public OffloadPart {
 public:
  ClaimKeeper(Context& context, OffloadSteps& steps, ObjectCheck& check)
      : OffloadPart(context), steps_(steps), check_(check) {}

  /// Returns whether it has begun a step. REQUIRES: the stream has such a folder.
  bool TryStep() { return TryClaim() || (is_claimed() && TryCheck()); }
  bool is_claimed() const {
    return !state().empty() && state().folder().claims.back() == written_claim_;
  }
  bool may_delete() const { return is_claimed() && is_alone_; }
  /// An upload has failed, perhaps for the lack of the claim.
  void OnDoubt() { check_at_ms_ = 0; }

  const std::string& error() const { return claim_retry_.error; }
  /// Why objects are not deleted, or empty.
  std::string CleanupError() const;

 private:
  bool TryClaim();
  void WriteClaim();
  bool TryCheck();
  void OnListed(const ListedClaims& listed, bool is_after_grace);
  /// If an operator has granted the manifest to one of its claims.
  void Convert(uint64_t token, uint64_t number);

  OffloadSteps& steps_;
  ObjectCheck& check_;
  OffloadRetry claim_retry_;
  OffloadRetry check_retry_;
  uint64_t recorded_claim_ = 0;
  uint64_t written_claim_ = 0;
  uint64_t renew_at_ms_ = 0;
  uint64_t check_at_ms_ = 0;
  std::string foreign_claim_;
  bool is_alone_ = false;  // in a list that was asked for after the grace
};

}  // namespace martlet::jetstream
