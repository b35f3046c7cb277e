// Fills the draft of a stream with stubs, so that a restore needs no room for the bodies.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include <absl/status/statusor.h>

#include "jetstream/context.h"
#include "jetstream/stream/stream_draft.h"

namespace martlet::jetstream {

/// The member `martlet_attach` of a restore request. Only somebody who can write to the bucket
/// knows the token, so no user gets at the folder of another account.
struct AttachRequest {
  using IsObject = void;
  std::string folder;
  uint64_t token = 0;  // to which an operator has granted the manifest
  bool skips_lost = false;

  template <class F, class Self>
  static void Fields(F& field, Self& self) {
    field("folder", self.folder);
    field("token", self.token);
    field("skip_lost", self.skips_lost);
  }
};

/// Thread:   that of the engine, in the turn of the context, which it asks for.
/// Lifetime: it borrows the draft.
class BucketRestore {
 public:
  virtual ~BucketRestore() = default;

  /// Whether the next chunk of the restore may be handled. After the last one, the draft is whole
  /// and has its folder.
  virtual absl::StatusOr<bool> IsReady(bool is_last) = 0;
  /// The draft has not become a stream.
  virtual void OnFailed() {}
};

/// Uploads the messages that the draft gets, into a new folder. Null: the stream does not offload.
std::unique_ptr<BucketRestore> UploadWhileRestoring(Context& context, StreamDraft& draft);
/// Reads the objects of a folder, one for each chunk.
std::unique_ptr<BucketRestore> AttachFolder(Context& context, StreamDraft& draft,
                                            AttachRequest request);

}  // namespace martlet::jetstream
