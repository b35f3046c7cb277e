// What a server finds out at its start about its right to a store.
#pragma once

#include <cstdint>
#include <string>

#include <absl/status/statusor.h>

#include "cluster/store_owner.h"
#include "cluster/store_record.h"
#include "store/disk.h"

namespace martlet::shard {

/// The server that starts on a store. A value.
struct Claimant {
  std::string server_name = {};
  bool is_upgrade = false;
  bool confirms_stores = false;
  bool has_streams = false;  // counts only with `confirms_stores`
  int64_t now_seconds = 0;   // since 1970
};

/// Reads the incarnations, and compares the file `owner` with this server. That file then names
/// this server, unless the store has moved: then the next MemberFiles::Save() records it. An
/// operator's confirmation is applied and used up, which may change `record`.
absl::StatusOr<cluster::Ownership> ClaimStore(store::Disk& disk, const std::string& root,
                                              cluster::StoreRecord& record,
                                              const Claimant& claimant);

}  // namespace martlet::shard
