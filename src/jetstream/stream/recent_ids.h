// The message ids that a stream or a replica has seen within the duplicate window. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "base/split_text_map.h"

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
    ids_->by_text.PartOf(id.text).try_emplace(id.text, &id);
    ++ids_->indexed;
  }
  bool is_indexed() const { return ids_ == nullptr || ids_->indexed == ids_->by_time.size(); }
  void Index(size_t limit) {
    for (; limit > 0 && !is_indexed(); --limit) {
      const Id& id = ids_->by_time[ids_->indexed++];
      auto& part = ids_->by_text.PartOf(id.text);
      if (part.try_emplace(id.text, &id).second) continue;
      part.erase(id.text);  // its key is a view of the older entry
      part.emplace(id.text, &id);
    }
  }
  /// The newest with that text; null if there is none.
  const Id* Find(std::string_view text) const {
    if (ids_ == nullptr) return nullptr;
    const auto& part = std::as_const(ids_->by_text).PartOf(text);
    const auto found = part.find(text);
    return found == part.end() ? nullptr : found->second;
  }

  void ForgetUpTo(int64_t time_ns, size_t limit = SIZE_MAX) {
    for (; limit > 0 && ids_ != nullptr && ids_->by_time.front().time_ns <= time_ns; --limit) {
      if (ids_->indexed > 0) {
        --ids_->indexed;
        const Id& id = ids_->by_time.front();
        auto& part = ids_->by_text.PartOf(id.text);
        const auto found = part.find(id.text);
        if (found != part.end() && found->second == &id) part.erase(found);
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
    base::SplitTextMap<const Id*> by_text;
  };

  std::unique_ptr<Ids> ids_;  // null while there are none
};

}  // namespace martlet::jetstream
