// Asks the resolver for an account that a shard has no version of.
#pragma once

#include <cstdint>
#include <string>

#include "delivery/shard_messages.h"
#include "session/vocabulary.h"

namespace martlet::session {

struct AccountLookup {
  std::string account;  // its public key
  unsigned shard = 0;   // that asks
  uint64_t client = 0;  // 0: JetStream asks
  uint64_t check = 0;   // returned as it is
  std::string error;    // in the answer: why there is no such account; empty: the shard has it now
  /// Of a login: the answer waits for the resolver's first sync. If it is still set in the answer,
  /// there was no room to wait.
  bool awaits_sync = false;
};

/// To the control shard, and back exactly once. The receiver owns the lookup.
struct AccountLookupRecord {
  RecordKind kind = RecordKind::kLookUpAccount;
  AccountLookup* lookup = nullptr;
};

}  // namespace martlet::session
