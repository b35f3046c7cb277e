// Removes the folders of deleted and recalled streams from the bucket.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>

#include <absl/functional/function_ref.h>

#include "base/timer_wheel.h"
#include "jetstream/offload/bucket_job.h"
#include "jetstream/offload/offload_state.h"

namespace martlet::jetstream {

/// A file in `offload-deleted` keeps each task across restarts. Each replica has its own.
///
/// Thread: that of the engine. Calls wait for the disk.
/// Bound:  one task for each folder, of which one runs at a time.
class FolderRemover {
 public:
  explicit FolderRemover(EngineContext& engine) : engine_(engine) {}

  /// Takes up the tasks of earlier runs, in a later turn.
  void Resume();
  /// The stream's group has committed its end.
  void Add(const OffloadState& state) {
    AddAround(state, {}, [] { return true; });
  }
  /// Only if the stream in the directory `files` has lost the folder after `end`, whose result it
  /// returns.
  bool AddAround(const OffloadState& state, const std::string& files,
                 absl::FunctionRef<bool()> end);

  /// Why the last attempt has failed, or empty.
  const std::string& error() const { return error_; }

 private:
  struct Removal {
    using IsObject = void;
    OffloadFolder folder;  // without its key
    std::string files;
    std::string path = {};
    bool is_marked = false;  // the manifest has recorded the removal
    bool is_last_pass = false;

    template <class F, class Self>
    static void Fields(F& field, Self& self) {
      field("folder", self.folder);
      field("files", self.files);
      field.Optional("marked", self.is_marked);
    }
  };
  enum class Outcome : uint8_t { kDone, kMarked, kNoConditions };

  static absl::Status Mark(bucket::Bucket& bucket, const OffloadFolder& folder, Outcome& outcome);

  /// Into a new file.
  bool Save(Removal& removal);
  void WantWork();
  void Work();
  bool Load();
  void Begin();
  void EndPass();
  void ReportLeft(const char* why);

  EngineContext& engine_;
  std::multimap<uint64_t, Removal> waiting_;  // by when
  Removal present_;
  std::shared_ptr<Outcome> outcome_;  // the worker's, until the job is done
  std::unique_ptr<BucketJob> job_;
  std::string error_;
  bool must_load_ = false;
  base::Timer timer_ = base::Timer::Bind<&FolderRemover::WantWork>(this);
};

}  // namespace martlet::jetstream
