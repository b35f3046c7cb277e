// The message ids that a stream or a replica has seen within the duplicate window. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <string>
#include <string_view>

#include <absl/container/flat_hash_map.h>

#include "base/hash.h"

namespace martlet::jetstream {

/// They include those of messages that have gone already, as in a work queue. A follower indexes
/// them in the background, so that it can begin to lead without reading its log.
///
/// Source: reference storeMsgId, purgeMsgIds.
class RecentIds {
 public:
  struct Id {
    std::string text;
    uint64_t sequence;
    int64_t time_ns;
  };

  /// Find() has it after Index().
  void Add(std::string_view text, uint64_t sequence, int64_t time_ns) {
    if (ids_ == nullptr) ids_ = std::make_unique<Ids>();
    ids_->by_time.push_back({std::string(text), sequence, time_ns});
  }
  /// For a message before all others. REQUIRES: is_indexed().
  void AddOlder(std::string_view text, uint64_t sequence, int64_t time_ns) {
    if (ids_ == nullptr) ids_ = std::make_unique<Ids>();
    const Id& id = ids_->by_time.emplace_front(Id{std::string(text), sequence, time_ns});
    ids_->by_text.try_emplace(id.text, &id);
    ++ids_->indexed;
  }
  bool is_indexed() const { return ids_ == nullptr || ids_->indexed == ids_->by_time.size(); }
  void Index(size_t limit) {
    for (; limit > 0 && !is_indexed(); --limit) {
      const Id& id = ids_->by_time[ids_->indexed++];
      if (ids_->by_text.try_emplace(id.text, &id).second) continue;
      ids_->by_text.erase(id.text);  // its key is a view of the older entry
      ids_->by_text.emplace(id.text, &id);
    }
  }
  /// The newest with that text; null if there is none.
  const Id* Find(std::string_view text) const {
    if (ids_ == nullptr) return nullptr;
    const auto found = ids_->by_text.find(text);
    return found == ids_->by_text.end() ? nullptr : found->second;
  }

  void ForgetUpTo(int64_t time_ns, size_t limit = SIZE_MAX) {
    for (; limit > 0 && ids_ != nullptr && ids_->by_time.front().time_ns <= time_ns; --limit) {
      if (ids_->indexed > 0) {
        --ids_->indexed;
        const auto found = ids_->by_text.find(ids_->by_time.front().text);
        if (found != ids_->by_text.end() && found->second == &ids_->by_time.front())
          ids_->by_text.erase(found);
      }
      ids_->by_time.pop_front();
      if (ids_->by_time.empty()) ids_.reset();
    }
  }
  /// Null if there is none.
  const Id* oldest() const { return ids_ == nullptr ? nullptr : &ids_->by_time.front(); }
  const Id* newest() const { return ids_ == nullptr ? nullptr : &ids_->by_time.back(); }
  template <class Visit>
  void ForEach(Visit&& visit) const {
    if (ids_ == nullptr) return;
    for (const Id& id : ids_->by_time) visit(id);
  }

 private:
  struct Ids {
    std::deque<Id> by_time;
    size_t indexed = 0;  // from the front
    absl::flat_hash_map<std::string_view, const Id*, base::TextHash> by_text;
  };

  std::unique_ptr<Ids> ids_;  // null while there are none
};

}  // namespace martlet::jetstream
