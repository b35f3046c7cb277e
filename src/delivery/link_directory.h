// Finds a route or a gateway by the hash of its peer.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "delivery/carried_accounts.h"
#include "subject/filter.h"

namespace martlet::delivery {

struct GatewayPeer;

/// The outbound gateways or the routes of all shards.
///
/// Thread: any. A change takes a lock and copies the list. A reader keeps its own copy, and takes
///         the lock only after a change.
class LinkDirectory {
 public:
  struct Entry {
    std::string hash;  // of the cluster's name, or of the server's id
    subject::RouteKey key = 0;
    std::shared_ptr<GatewayPeer> gateway = {};  // null: it is a route
    CarriedAccounts::Rule accounts = {};        // of a route
  };
  using Entries = std::vector<Entry>;
  struct Copy {
    uint64_t version = 0;
    std::shared_ptr<const Entries> entries = std::make_shared<Entries>();
  };

  /// Replaces the entry with the same key.
  void Set(Entry entry) { Change(entry.key, &entry); }
  void Remove(subject::RouteKey key) { Change(key, nullptr); }

  /// Valid until the next call with that copy.
  const Entries& Read(Copy& copy) const {
    // The lock orders the list.
    if (copy.version != version_.load(std::memory_order_relaxed)) {
      const std::scoped_lock lock(mutex_);
      copy = latest_;
    }
    return *copy.entries;
  }

 private:
  void Change(subject::RouteKey key, Entry* added) {
    const std::scoped_lock lock(mutex_);
    auto entries = std::make_shared<Entries>(*latest_.entries);
    std::erase_if(*entries, [&](const Entry& entry) { return entry.key == key; });
    if (added != nullptr) entries->push_back(std::move(*added));
    latest_ = {latest_.version + 1, std::move(entries)};
    version_.store(latest_.version, std::memory_order_relaxed);
  }

  mutable std::mutex mutex_;  // guards latest_
  Copy latest_;
  std::atomic<uint64_t> version_ = 0;
};

}  // namespace martlet::delivery
