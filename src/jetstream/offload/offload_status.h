// What monitoring shows of an offloaded stream on one server.
#pragma once

#include <cstdint>
#include <string>

namespace martlet::jetstream {

struct OffloadStatus {
  using IsObject = void;
  uint64_t local_bytes = 0;
  uint64_t offloaded_bytes = 0;  // with local_bytes, those of the stream
  uint64_t objects = 0;
  std::string folder = {};
  bool is_recalling = false;
  std::string awaited_server = {};  // whose replica is not recalled yet
  std::string error = {};           // why uploads, reads or a recall stand still
  std::string cleanup_error = {};   // why objects are not deleted
  bool is_attachable = false;       // the manifest has the key, so the bucket is a backup

  template <class F, class Self>
  static void Fields(F& field, Self& self) {
    field("local_bytes", self.local_bytes);
    field("offloaded_bytes", self.offloaded_bytes);
    field("objects", self.objects);
    field.Optional("folder", self.folder);
    field.Optional("recalling", self.is_recalling);
    field.Optional("awaited_server", self.awaited_server);
    field.Optional("error", self.error);
    field.Optional("cleanup_error", self.cleanup_error);
    field.Optional("attachable", self.is_attachable);
  }
};

}  // namespace martlet::jetstream
