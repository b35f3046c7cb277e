// Which messages a stream has had lately, by the ids that publishers give them.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <string>
#include <string_view>

#include <absl/container/flat_hash_map.h>

#include "base/hash.h"
#include "jetstream/deadline.h"

namespace martlet::jetstream {

/// Pure. Source: reference storeMsgId, purgeMsgIds.
class Duplicates {
 public:
  void set_window(int64_t window_ns) { window_ns_ = window_ns; }

  /// The sequence that a message with this id got. 0: there was none.
  uint64_t Find(std::string_view id, int64_t now_ns) {
    Expire(now_ns, 2);  // more than are added
    if (ids_ == nullptr) return 0;
    const auto found = ids_->by_id.find(id);
    return found == ids_->by_id.end() || IsOld(*found->second, now_ns) ? 0
                                                                       : found->second->sequence;
  }
  void Add(std::string_view id, uint64_t sequence, int64_t now_ns) {
    if (ids_ == nullptr) ids_ = std::make_unique<Ids>();
    ids_->by_time.push_back({now_ns, sequence, std::string(id)});
    ids_->by_id.erase(id);  // its key is a view of the older entry
    ids_->by_id.emplace(ids_->by_time.back().id, &ids_->by_time.back());
  }

  /// Calls `visit(id, sequence, time_ns)` for each that Find() would find, the oldest first.
  template <class Visit>
  void ForEach(int64_t now_ns, Visit&& visit) const {
    if (ids_ == nullptr) return;
    for (const Entry& entry : ids_->by_time) {
      if (!IsOld(entry, now_ns) && ids_->by_id.at(entry.id) == &entry)
        visit(entry.id, entry.sequence, entry.time_ns);
    }
  }

  int64_t next_expiry_ns() const {
    return ids_ == nullptr ? kNever : After(ids_->by_time.front().time_ns, window_ns_);
  }
  /// Frees up to `limit` ids that have left the window.
  void Expire(int64_t now_ns, size_t limit) {
    for (; limit > 0 && ids_ != nullptr && IsOld(ids_->by_time.front(), now_ns); --limit) {
      const Entry& oldest = ids_->by_time.front();
      const auto found = ids_->by_id.find(std::string_view(oldest.id));
      if (found->second == &oldest) ids_->by_id.erase(found);
      ids_->by_time.pop_front();
      if (ids_->by_time.empty()) ids_.reset();
    }
  }

 private:
  struct Entry {
    int64_t time_ns;
    uint64_t sequence;
    std::string id;
  };
  struct Ids {
    std::deque<Entry> by_time;
    absl::flat_hash_map<std::string_view, const Entry*, base::TextHash>
        by_id;  // the newest of each
  };

  bool IsOld(const Entry& entry, int64_t now_ns) const {
    return now_ns - entry.time_ns >= window_ns_;
  }

  int64_t window_ns_ = 0;
  std::unique_ptr<Ids> ids_;  // null while there are none
};

}  // namespace martlet::jetstream
