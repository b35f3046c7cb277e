// Packs ranges of a log into objects, and stores those.
#pragma once

#include <cstddef>
#include <cstdint>
#include <list>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "jetstream/offload/offload_plan.h"
#include "jetstream/offload/offload_reader.h"

namespace martlet::jetstream {

/// The streams of a shard take turns, because the objects are in memory.
///
/// Ownership: that of an OffloadLeader.
class ObjectUpload final : public OffloadPart {
 public:
  ObjectUpload(Context& context, OffloadReader& reader, std::vector<UploadRange> ranges);
  ~ObjectUpload();

  /// Returns true when all objects are verified, or there is an error().
  bool Continue();
  const std::string& error() const { return error_; }
  std::vector<OffloadObject> Objects() const;
  /// An object that has the message already is marked, and written anew later. Returns whether
  /// there is one.
  bool OnErased(uint64_t sequence);

 private:
  size_t RangeOf(uint64_t sequence) const;
  void Pack();
  void Send();

  OffloadReader& reader_;
  const std::vector<UploadRange> ranges_;
  const std::list<Context*>::iterator place_;
  size_t packed_ = 0;  // ranges
  uint64_t next_;
  std::shared_ptr<ObjectBuilder> open_;
  std::vector<std::shared_ptr<ObjectBuilder>>
      sent_;  // each belongs to its worker until that is done
  std::list<BucketJob> jobs_;
  std::set<size_t> with_erased_;  // ranges
  std::string error_;
};

}  // namespace martlet::jetstream
