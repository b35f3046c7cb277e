// The settings of the server that JetStream needs.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include <martlet/options.h>

#include "store/block_files.h"
#include "store/journal.h"
#include "subject/account.h"

namespace martlet::jetstream {

using AccountLimits = AccountJetStreamOptions;
/// Limits by the name of a tier: "R3" is for streams with three replicas.
using TierLimits = std::map<std::string, AccountLimits>;

inline constexpr int64_t kMillisecondNs = 1'000'000;
inline constexpr int64_t kSecondNs = 1'000'000'000;

/// The level of the API that answers claim.
inline constexpr int kApiLevel = 5;

struct Settings {
  JetStreamOptions options;
  std::string server_name;
  std::string cluster_name = {};
  std::string gateway_name = {};  // empty: the server has no gateways
  std::vector<std::string> server_tags = {};
  std::optional<subject::AccountId> system_account = {};
  std::string system_account_name = {};
  int64_t max_payload_bytes = 1 << 20;
  int64_t max_pending_bytes = int64_t{64} << 20;
  bool has_uplinks = false;  // to a hub
  bool has_routes = false;
  bool has_operators = false;  // so an unknown account may still be looked up
  bool has_leaves = false;     // it accepts leaf nodes
  uint32_t ack_mark = 0;       // see subject/ack_mark.h
  size_t block_bytes = store::BlockFiles::kBlockBytes;
  size_t journal_file_bytes = store::Journal::kFileBytes;
  size_t cache_bytes = size_t{64} << 20;  // for the messages of all streams in files

  bool shares_streams() const {
    return options.scope == JetStreamScope::kSupercluster && !gateway_name.empty() &&
           system_account;
  }
  /// Whether changes are synced before they are acknowledged, rather than at an interval.
  bool syncs_always() const { return options.sync_interval.count() == 0; }
};

}  // namespace martlet::jetstream
