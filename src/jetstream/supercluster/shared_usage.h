// Lets the limits of an account count once for all clusters.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "jetstream/context.h"
#include "jetstream/supercluster/directory_store.h"
#include "jetstream/supercluster/messages.h"

namespace martlet::jetstream {

/// Keeps each account's ElsewhereTotals. Streams and reservations come from the directory. Bytes
/// and consumers change too often for that, so each leader reports them, and nobody stores them.
///
/// Ownership: the supercluster's, on every server.
/// Thread:    that of the first engine.
/// Bound:     one report for each cluster of the directory and each of its accounts.
class SharedUsage {
 public:
  static constexpr uint64_t kChangesMs = 1000;
  static constexpr uint64_t kAllMs = 15'000;  // for a server that has missed a report

  SharedUsage(Context& context, const DirectoryStore& store);

  /// An entry of that account has changed.
  void Review(const std::string& account);
  void Tick();

 private:
  std::map<std::string, note::AccountUsage> OwnUsage() const;
  void OnMessage(const Incoming& message);

  EngineContext& engine_;
  const DirectoryStore& store_;
  Inlet inlet_;
  std::map<std::string, std::map<std::string, note::AccountUsage>>
      heard_;                                // by account and cluster
  std::map<std::string, std::string> told_;  // by account, as bytes
  uint64_t tells_at_ = 0;
  uint64_t tells_all_at_ = 0;
};

}  // namespace martlet::jetstream
