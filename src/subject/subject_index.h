// The index from subjects to subscribers, which all shards share.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string_view>
#include <vector>

#include "subject/bucket_array.h"
#include "subject/filter.h"
#include "subject/generations.h"
#include "subject/index_core.h"
#include "subject/match_result.h"
#include "subject/node_pool.h"
#include "subject/reclaim.h"
#include "subject/shape.h"
#include "subject/signposts.h"
#include "subject/split_ordered_list.h"

namespace martlet::subject {

/// Filters of all accounts, with the shards that want them.
///
/// All filters are in one hash set, each under the hash that its kind determines (filter.h): a
/// literal under its text, `prefix.*` and `prefix.>` under the prefix, a mixed one (`a.*.b`) under
/// its tokens with the wildcards in their places. A subject of d tokens is looked for as a literal;
/// as `prefix.*` and `prefix.>` under those of its prefixes whose length some such filter has (a
/// bit for each length, never cleared); and once under each wildcard plan that some mixed filter
/// with the same first two, one or no literal tokens has.
///
/// Cost:       a match grows with the tokens of the subject and with the number of different
///             wildcard plans under its first two tokens, not with the number of filters. Adding
///             and removing do not grow with the queue groups of a subject (signposts.h). The costs
///             that do grow can be made large only on purpose, and are counted in steps(). Shards
///             charge them to the client that caused them, so that the others do not wait.
///
/// Who writes: Add and Remove, by the shard that owns the subscriber, for itself; lock-free. Only
///             the first member of a shard and its last change the set; further members of a queue
///             group change its count, and other ones private memory alone.
/// Who reads:  Match, by any shard; wait-free: loads only.
/// Orders:     Add links the filter and counts the member, then takes the number of its beginning
///             (acq_rel), then bumps the generation (release). Match reads number and generations
///             (acquire) before it walks. So a subject matched after the bump is visible sees the
///             subscriber; and since the PONG that a subscriber waits for is sent by the same
///             thread after Add, every PUB that is parsed after that PONG was received is matched
///             with the subscriber in sight. A remembered match is used only while its generations
///             have not moved (acquire), so the same holds for it.
/// Beginnings: the first member of a shard on a filter is linked, then gets the next number of
///             the count of beginnings, then the generation is bumped. Match reads the number
///             before it walks. So a result with as_of >= active_since has seen the filter, and one
///             that was made before carries a smaller number. A shard that receives a message
///             delivers it to a filter only when as_of >= active_since: the first message that a
///             subscription gets was matched with it in sight, and so were all that follow; none
///             from before the SUB slips in because something else on that shard wanted it.
///             Queue groups need no number, since each message is picked for them by name.
/// Reclaim:    a filter without members is unlinked and retired; shards announce quiet points. A
///             MatchResult may be kept across turns, but its filters are looked at only in a turn
///             in which stamp.IsCurrent() held. Remove unlinks, then bumps, then retires: a result
///             that holds the filter was made under an older generation, and a reader that is past
///             the retirement sees the newer one.
/// Shapes:     a shape has an interest for each of its filters, from before the filter is linked
///             until after it is unlinked; so a filter in sight is never without its shape.
/// Stalled shard: one that stops in the middle of Add or Remove keeps no other from adding,
///             removing or matching anything; it delays memory, nothing else.
class SubjectIndex {
 public:
  /// `shards` of them, numbered from 0, each one reader of the reclaimer.
  explicit SubjectIndex(unsigned shards);
  ~SubjectIndex();
  SubjectIndex(const SubjectIndex&) = delete;
  SubjectIndex& operator=(const SubjectIndex&) = delete;

  /// NodePool::UsePages() for the filters of all shards. REQUIRES: no shard runs yet.
  base::PoolPages UsePages(HugePages huge, bool spread);
  /// Prepares for so many filters, which all shards add at once. Until EndLoad() they spare
  /// themselves the writes to shared counters, so a remembered match may miss a filter.
  /// REQUIRES: it has never had one, and no shard runs yet.
  void BeginLoad(size_t filters);
  /// Outdates all remembered matches. REQUIRES: no shard uses the index meanwhile.
  void EndLoad();
  /// Lets the cache misses of adding these filters overlap. It helps only literal ones.
  void Prefetch(AccountId account, std::span<const std::string_view> filters) const;
  static constexpr size_t kPrefetchMax = 16;

  /// Puts the subscriber into the index. `filter` is valid; REQUIRES: subscriber.filter == null.
  void Add(unsigned shard, AccountId account, std::string_view filter, std::string_view queue,
           Subscriber& subscriber);

  /// Takes it out. Not while the shard walks a list that contains it.
  void Remove(unsigned shard, Subscriber& subscriber);

  /// The same, but for a change that others are to hear of: the shard's last member of a filter
  /// went, or a queue group has one less. Then the filter is returned, pinned; else null.
  Filter* RemoveAndPin(unsigned shard, Subscriber& subscriber);

  /// Keeps a filter where it is, whether anybody wants it or not. REQUIRES: it is kept already.
  static void Pin(Filter& filter);
  /// The same for one that was found by a walk: false when it is on its way out.
  static bool TryPin(Filter& filter) { return FilterList::TakeInterest(filter); }
  /// Any shard may do that. At the end of its turn it calls Settle.
  void Unpin(unsigned shard, Filter& filter);
  /// Removes, in one walk, the filters that Unpin has left.
  void Settle(unsigned shard) {
    if (!own_[shard].dismissed.empty()) [[unlikely]]
      Bury(shard);
  }

  /// Adds the interest of another server, over a route that the shard owns. REQUIRES: it is new.
  Filter& AddRemote(unsigned shard, AccountId account, std::string_view filter,
                    std::string_view queue, const Remote& remote, uint32_t weight);
  Filter& AddRemote(unsigned shard, AccountId account, std::string_view filter,
                    std::string_view queue, RouteKey route, uint32_t weight) {
    return AddRemote(shard, account, filter, queue, Remote{.route = route}, weight);
  }
  void RemoveRemote(unsigned shard, Filter& filter);

  /// Calls `each` for filters from the place `from` on (0: the first), those being removed
  /// included, until it was called `filters_max` times and the next filter has another place.
  /// Returns that place, to continue in a later turn; 0: the walk is complete. A filter that stays
  /// in the index is not missed, and none is visited twice.
  template <class Each>
  uint32_t Walk(uint32_t from, size_t filters_max, Each&& each) {
    uint32_t place = from;
    uint32_t next = 0;
    filters_.nodes().Walk(from, [&](Filter& filter) {
      if (filters_max == 0 && filter.key != place) {
        next = filter.key;
        return false;
      }
      place = filter.key;
      if (filters_max > 0) --filters_max;
      each(filter);
      return true;
    });
    return next;
  }

  /// Outdates the remembered matches of an account, whose rules have changed.
  void Invalidate(AccountId account) { generations_->BumpRoot(account); }

  /// Calculates the hash that Match needs, for a caller that has the subject's bytes at hand.
  static uint64_t HashOf(AccountId account, std::string_view subject) {
    return LiteralHash(account, subject);
  }

  /// Finds the matching filters; `result` is overwritten (its memory is reused). A subject with an
  /// empty token matches nothing. `shard` asks: result.first_local is its list.
  void Match(AccountId account, std::string_view subject, uint64_t hash, unsigned shard,
             MatchResult& result) const;
  void Match(AccountId account, std::string_view subject, MatchResult& result) const {
    Match(account, subject, HashOf(account, subject), 0, result);
  }
  /// Siblings are subjects of at least three tokens that differ only in the last one, as the
  /// replies of one client do. Whether the result that Match has just made for this subject holds
  /// for all siblings that have no literal filter.
  bool HoldsForSiblings(AccountId account, std::string_view subject,
                        const MatchResult& result) const;
  /// Makes such a result that of the sibling with this hash. False: it needs a Match of its own.
  bool MatchSibling(uint64_t hash, MatchResult& result) const;

  /// The cost of the shard's changes so far, in the steps of MatchResult::steps. Used to divide
  /// time among clients.
  uint64_t steps(unsigned shard) const {
    return own_[shard].steps + filters_.nodes().passed(shard) + shapes_.passed(shard);
  }

  Reclaimer& reclaimer() { return filters_.reclaimer(); }
  unsigned shards() const { return shards_; }

  /// Distinct filters in the index; roughly while others write.
  size_t filters() const { return filters_.nodes().size(); }
  /// Memory taken for filters, without the lists of shared ones.
  size_t reserved_bytes() const;

 private:
  using FilterCore = IndexCore<Filter, StdSync, BucketArray>;
  using FilterList = FilterCore::List;
  using ShapeList = SplitOrderedList<Shape, StdSync, BucketArray>;
  class Probes;

  // Which wildcards the filters of some accounts have at all. Bits are only ever set.
  struct alignas(64) Hints {
    std::atomic<uint64_t> stars{0};  // bit i: some `prefix.*` has a prefix of i tokens
    std::atomic<uint64_t> tails{0};  // the same for `prefix.>`; bit 63 is for all longer ones
    std::atomic<uint32_t> mixed{0};  // bit l: some shape is listed under l literal tokens
    // With which bytes those two kinds can begin. JetStream's API has such filters, and without
    // this every reply subject of its account would be probed for them.
    std::atomic<uint64_t> tail_starts{0};
    std::atomic<uint64_t> mixed_starts{0};
  };
  struct alignas(64) Own {
    NodePool pool;
    Signposts signposts;
    uint64_t steps = 0;
    // Of one key, dead but still linked; and the key under which the last walk found many.
    std::vector<Filter*> dismissed;
    uint32_t crowded_key = 0;  // 0 is none
  };
  static constexpr size_t kHints = 16;
  static constexpr size_t kDismissedMax = 512;

  template <class Held, class Make, class Discard, class Enter, class Begun>
  Filter& Begin(unsigned shard, const Filter::Identity& identity, Held&& held, Make&& make,
                Discard&& discard, Enter&& enter, Begun&& begun);
  void End(unsigned shard, Filter& filter);
  void Bury(unsigned shard);
  void NoteWildcards(AccountId account, const FilterForm& form, char first);
  Shape& AcquireShape(unsigned shard, const FilterForm& form);
  void ReleaseShape(unsigned shard, Shape& shape);
  Shape* FindShape(const FilterForm& form) const;
  void ForgetShape(unsigned shard, const Filter& gone);
  void Bump(const Filter& filter);
  static void Free(void* index, unsigned shard, void* filter);
  void CollectMixed(AccountId account, const TokenEnds& tokens, uint32_t levels,
                    std::string_view subject, Probes& probes) const;

  const unsigned shards_;
  std::unique_ptr<Own[]> own_;  // by shard
  ShapeList shapes_;
  FilterCore filters_;
  std::unique_ptr<Generations> generations_;
  std::unique_ptr<Hints[]> hints_;  // by account
};

}  // namespace martlet::subject
