// Makes the blocks of one replica follow the list of objects.
#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include <absl/functional/function_ref.h>

#include "jetstream/offload/offload_reader.h"
#include "store/log_stubs.h"

namespace martlet::jetstream {

/// Turns a block into stubs once the checkpoint has its objects, and this server has read their
/// indexes. The blocks of one object become one. In a recall it fetches the bodies back. One file
/// at a time, in slices.
///
/// Ownership: its StreamOffload's.
class BlockMover final : public OffloadPart {
 public:
  BlockMover(Context& context, OffloadReader& reader) : OffloadPart(context), reader_(reader) {}
  ~BlockMover() { EndRestore(); }

  /// After the commit of each turn.
  void Work();
  const std::string& error() const { return retry_.error; }

 private:
  /// The files that the background makes for a draft.
  struct Written {
    uint64_t number = 0;
    std::array<std::string, 2> paths;
    std::optional<std::string> error;  // nothing: it is under way
  };

  void FollowLog();
  store::LogBlock* NextBlock(absl::FunctionRef<bool(const store::LogBlock&)> is_due);
  const store::LogBlock& LastToJoin(const store::LogBlock& block) const;
  bool EndLastBlock();
  void Fail();
  void Postpone(uint64_t block);
  void Revisit();

  void BeginDraft();
  void ContinueDraft();
  void WriteDraft();
  void EndDraft();

  void Restore();
  bool GatherBodies(const store::LogBlock& block);
  void EndRestore();
  void ReportRecalled();

  OffloadReader& reader_;
  // What the following is about.
  std::weak_ptr<store::MessageLog> log_;
  std::string folder_;
  uint64_t recall_ = 0;

  OffloadRetry retry_;
  uint64_t next_ = 0;                // blocks before it need nothing, or are postponed
  uint64_t postponed_ = UINT64_MAX;  // the first of those
  uint64_t revisit_at_ms_ = UINT64_MAX;
  uint64_t changing_up_to_ = 0;  // a draft has failed there, so each block gets its own
  std::unique_ptr<store::LogStubs::Draft> draft_;
  std::shared_ptr<Written> written_;
  uint64_t restored_ = 0;  // the block whose `bodies_` are gathered
  uint64_t gathered_ = 0;  // up to this sequence
  std::string bodies_;
  std::unique_ptr<BucketJob> report_;
  uint64_t reported_as_ = 0;
};

}  // namespace martlet::jetstream
