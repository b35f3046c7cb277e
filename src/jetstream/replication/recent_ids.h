// The message ids that a replica has seen within the duplicate window. Pure.
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <string>
#include <string_view>

#include "jetstream/deadline.h"

namespace martlet::jetstream {

/// A new leader finds the ids of existing messages in its log. These are for messages that have
/// gone already, as in a work queue, when their publishers repeat them after the change of leaders.
class RecentIds {
 public:
  struct Id {
    std::string text;
    uint64_t sequence;
    int64_t time_ns;
  };

  void Add(std::string_view text, uint64_t sequence, int64_t time_ns) {
    if (ids_ == nullptr) ids_ = std::make_unique<std::deque<Id>>();
    ids_->push_back({std::string(text), sequence, time_ns});
  }
  void ForgetUpTo(int64_t time_ns) {
    while (ids_ != nullptr && ids_->front().time_ns <= time_ns) {
      ids_->pop_front();
      if (ids_->empty()) ids_.reset();
    }
  }
  int64_t oldest_ns() const { return ids_ == nullptr ? kNever : ids_->front().time_ns; }
  template <class Visit>
  void ForEach(Visit&& visit) const {
    if (ids_ == nullptr) return;
    for (const Id& id : *ids_) visit(id);
  }

 private:
  std::unique_ptr<std::deque<Id>> ids_;  // null while there are none
};

}  // namespace martlet::jetstream
