// Gives each cluster an ack mark that no other has.
#pragma once

#include <atomic>
#include <cstddef>
#include <map>
#include <mutex>
#include <ranges>
#include <string>

#include "subject/ack_mark.h"

namespace martlet::session {

/// Knows all clusters that are configured or have been connected, and this one. A mark changes
/// when another cluster with the same first choice is added.
///
/// Thread: any. Add() takes a lock. Readers of a mark need none, and an old value only decides as a
///         moment before.
/// Bound:  kClustersMax; further clusters have no mark.
class AckMarks {
 public:
  using Mark = std::atomic<subject::AckMark>;
  static constexpr size_t kClustersMax = 1024;

  /// The result lasts as long as this.
  const Mark& Add(const std::string& domain) {
    const std::lock_guard lock(mutex_);
    if (const auto found = marks_.find(domain); found != marks_.end()) return found->second;
    if (marks_.size() == kClustersMax) return none_;
    const Mark& added = marks_[domain];
    for (auto& [name, mark] : marks_)
      mark.store(subject::AckMarkAmong(name, std::views::keys(marks_)), std::memory_order_relaxed);
    return added;
  }

 private:
  std::mutex mutex_;
  std::map<std::string, Mark> marks_;
  const Mark none_ = 0;
};

}  // namespace martlet::session
