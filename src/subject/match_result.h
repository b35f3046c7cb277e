// The result of matching a subject.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string_view>
#include <vector>

#include <absl/container/inlined_vector.h>

#include "subject/filter.h"
#include "subject/generations.h"

namespace martlet::subject {

/// Filters that are wanted behind links. One word, because most results have none.
class LeafFilters {
 public:
  LeafFilters() = default;
  LeafFilters(const LeafFilters& other) {
    for (const Filter* filter : other) push_back(filter);
  }
  LeafFilters(LeafFilters&&) = default;
  LeafFilters& operator=(LeafFilters other) {
    all_.swap(other.all_);
    return *this;
  }

  bool empty() const { return all_ == nullptr || all_->empty(); }
  size_t size() const { return all_ == nullptr ? 0 : all_->size(); }
  const Filter* const* begin() const { return all_ == nullptr ? nullptr : all_->data(); }
  const Filter* const* end() const { return begin() + size(); }
  [[gnu::noinline]] void push_back(const Filter* filter) {
    if (all_ == nullptr) all_ = std::make_unique<std::vector<const Filter*>>();
    all_->push_back(filter);
  }
  void clear() {
    if (all_ != nullptr) all_->clear();
  }

 private:
  std::unique_ptr<std::vector<const Filter*>> all_;
};

/// The server that takes over a stream joins this queue group, so that other servers mark the
/// messages that they send to both leaders; see docs/internals/leader-transfer.md.
inline constexpr std::string_view kTransferGroup = "$JS.TRANSFER";
/// Both leaders join this one, so that a hub names it to exactly one of them in each message.
inline constexpr std::string_view kHubTransferGroup = "$JS.TRANSFER.HUB";

/// The filters that match a subject, and a summary of them. The first cache line shows whether the
/// result is still valid and which shards are interested; the second names the subscribers.
struct alignas(64) MatchResult {
  using Filters = absl::InlinedVector<const Filter*, 2>;

  /// One queue group over all matching filters that name it. Its names are those of group_name.h,
  /// and point into a filter.
  struct Group {
    std::string_view queue;         // on this server
    std::string_view told = {};     // in messages to others: the chosen one, unless groups share it
    Filters filters;                // of this server
    Filters remote;                 // of other servers, with their weights
    LeafFilters leaves;             // the same behind links, of this server or of a peer
    ShardSet shards = 0;            // that have members of `filters`
    Generations::Stamp stamp = {};  // that of the result
  };

  /// What leads out of the account. MatchCache finds these, not the index.
  enum Crossing : uint8_t {
    kImports = 1,       // see `imports`
    kOwnReply = 2,      // this shard has made the subject, for a request from another account
    kTrackedReply = 4,  // somebody measures the latency of that request
  };
  /// Groups that only ask the first server to mark a message. MatchCache finds these.
  enum Mark : uint8_t {
    kTransfer = 1,  // kTransferGroup
    kMove = 2,      // see subject/move_mark.h
  };
  static constexpr uint32_t kNoMapping = UINT32_MAX;

  Generations::Stamp stamp;   // the state of the index it was computed under
  uint64_t as_of = 0;         // beginnings of interest that were certainly seen
  ShardSet plain_shards = 0;  // shards with at least one plain member

  absl::InlinedVector<const Filter*, 4> plain;  // those without a queue group
  std::vector<Group> groups;                    // by name, if they are many or any is imported
  /// Of the plain filters, those with members on the shard that asked: their number, and the
  /// members of the first. It stays true while the stamp is current: only the list's contents may
  /// change, never whether it is empty.
  uint32_t local_filters = 0;
  uint8_t crossings = 0;  // bits of Crossing
  uint8_t marks = 0;      // bits of Mark
  bool has_imported_groups = false;
  bool has_namesakes = false;  // groups of several accounts have the same chosen name
  const LocalList* first_local = nullptr;
  Filters remote;      // plain ones of other servers; a route may appear more than once
  LeafFilters leaves;  // the same behind links, of this server or of a peer
  /// That it took to find all this. To look at a filter, or at the shape of some, is a step: it
  /// takes some 50 ns where they are far apart in memory.
  uint32_t steps = 0;
  /// Places in the lists of the account's rules. The mapping has not been applied.
  uint32_t mapping = kNoMapping;
  absl::InlinedVector<uint32_t, 4> imports;

  static constexpr size_t kManyGroups = 16;
  /// Null if this group has no interest in the subject. Of several that the name covers, the first.
  const Group* FindGroup(std::string_view queue) const {
    const Group* const same = FindSameGroup(queue);
    return same != nullptr ? same : FindRelatedGroup(queue);
  }
  /// All that another server means by the name.
  std::span<const Group> GroupsNamed(std::string_view name) const;
  /// Sorts the groups, joins those that share one draw, and names them. REQUIRES: there are any.
  void UniteGroups();
  const Group* FindRelatedGroup(std::string_view name) const;
  const Group* FindSameGroup(std::string_view queue) const {
    if (groups.size() < kManyGroups) {
      for (const Group& group : groups) {
        if (group.queue == queue) return &group;
      }
      return nullptr;
    }
    const auto found = std::lower_bound(
        groups.begin(), groups.end(), queue,
        [](const Group& group, std::string_view name) { return group.queue < name; });
    return found != groups.end() && found->queue == queue ? &*found : nullptr;
  }

  bool empty() const {
    return plain.empty() && groups.empty() && remote.empty() && crossings == 0 && leaves.empty();
  }
  void Clear() {
    plain.clear();
    groups.clear();
    remote.clear();
    leaves.clear();
    plain_shards = 0;
    local_filters = 0;
    first_local = nullptr;
    steps = 0;
    marks = 0;
    has_imported_groups = has_namesakes = false;
    ClearCrossings();
  }
  void ClearCrossings() {
    crossings = 0;
    mapping = kNoMapping;
    imports.clear();
  }
};
static_assert(sizeof(MatchResult) == 192, "three cache lines");

/// The plain filters of a match, or those of one of its groups, for a shard that gets the message.
/// While the stamp is current they are alive, and that shard needs no match of its own.
struct PassedFilters {
  /// More would not pay: each shard looks at all of them.
  static constexpr size_t kMax = 8;

  const Generations::Stamp* stamp = nullptr;
  std::span<const Filter* const> filters;  // empty: none are passed

  static PassedFilters Of(const Generations::Stamp& stamp, std::span<const Filter* const> filters) {
    return filters.size() > kMax ? PassedFilters() : PassedFilters{&stamp, filters};
  }
  bool IsUsable() const { return !filters.empty() && stamp->IsCurrent(); }
};

}  // namespace martlet::subject
