// One distinct (account, filter, queue group) and its subscribers.
#pragma once

#include <atomic>
#include <compare>
#include <cstdint>
#include <cstring>
#include <span>
#include <string_view>

#include "subject/account.h"
#include "subject/node_pool.h"
#include "subject/split_ordered_list.h"
#include "subject/subject.h"
#include "subject/sync.h"

namespace martlet::subject {

/// A route connection that a message can be given to, by a number that only this process knows: the
/// shard that owns it in the upper eight bits. Never 0.
using RouteKey = uint32_t;
constexpr unsigned ShardOf(RouteKey route) { return route >> 24U; }

class Annotation;

/// Who holds a remote filter; see the functions of Filter.
struct Remote {
  RouteKey route = 0;
  uint32_t rank = 0;
  const Annotation* leaf = nullptr;
};

/// Shards of one server at most; a set of shards is one word.
inline constexpr unsigned kShardsMax = 64;
using ShardSet = uint64_t;
/// REQUIRES: the set is not empty.
inline unsigned FirstOf(ShardSet shards) { return static_cast<unsigned>(__builtin_ctzll(shards)); }

class Filter;

/// The base class of a subscription in the index. Owned by its session; used only by its shard.
struct Subscriber {
  Filter* filter = nullptr;  // null: not in the index
  uint32_t position = 0;     // in its shard's list of the filter
};

/// Says which leaf node or hub wants a filter; see delivery::LeafPeer. Its filters keep it alive.
///
/// Thread: any; only the count changes.
class Annotation {
 public:
  Annotation() = default;
  Annotation(const Annotation&) = delete;
  Annotation& operator=(const Annotation&) = delete;

  void Acquire() const { references_.fetch_add(1, std::memory_order_relaxed); }
  void Release() const {
    if (references_.fetch_sub(1, std::memory_order_acq_rel) == 1) delete this;
  }

 protected:
  virtual ~Annotation() = default;

 private:
  mutable std::atomic<uint32_t> references_{1};
};

/// One shard's members of one filter.
///
/// Who writes: that shard.
/// Who reads:  every shard the size (relaxed: it is a weight or a hint; the generations order what
///             must be ordered) and the roster; only that shard the rest.
class LocalList {
 public:
  LocalList() = default;
  ~LocalList();
  LocalList(const LocalList&) = delete;
  LocalList& operator=(const LocalList&) = delete;

  uint32_t size() const { return count_.load(std::memory_order_relaxed); }
  /// Valid until the shard next adds or removes one.
  std::span<Subscriber* const> members() const {
    return IsArray() ? std::span<Subscriber* const>(array()->at, size())
                     : std::span<Subscriber* const>(&one_, size());
  }
  /// When the shard's interest began, in the index's count of such beginnings.
  uint64_t active_since() const { return word_.active_since; }
  void set_active_since(uint64_t count) { word_.active_since = count; }

  /// The list of a queue group has no such time. In its place the delivery publishes what other
  /// shards need to know about the members; null at first. The release pairs with the acquire.
  void* roster() const { return std::atomic_ref(word_.roster).load(std::memory_order_acquire); }
  void set_roster(void* roster) {
    std::atomic_ref(word_.roster).store(roster, std::memory_order_release);
  }

  /// The filter of another server has no local members. It stores the route and its rank in place
  /// of the time, the annotation in place of a member, and the weight in place of their number.
  void BecomeRemote(RouteKey route, uint32_t rank, const Annotation* leaf) {
    word_.active_since = uint64_t{rank} << 32U | route;
    one_ = reinterpret_cast<Subscriber*>(const_cast<Annotation*>(leaf));
  }
  const Annotation* annotation() const { return reinterpret_cast<const Annotation*>(one_); }
  void set_weight(uint32_t weight) { count_.store(weight, std::memory_order_relaxed); }

  /// Both return the new size. Push records the position in the subscriber, and Erase uses it.
  uint32_t Push(Subscriber& subscriber);
  uint32_t Erase(Subscriber& subscriber);

 private:
  struct Array {
    uint32_t capacity;
    Subscriber* at[1];  // `capacity` of them
  };
  static Array* NewArray(uint32_t capacity);

  // A single member, by far the most frequent case, needs no array. Its lowest bit tells which.
  bool IsArray() const { return (reinterpret_cast<uintptr_t>(one_) & 1U) != 0; }
  Array* array() const { return reinterpret_cast<Array*>(reinterpret_cast<char*>(one_) - 1); }
  void Own(Array* array) {
    one_ = reinterpret_cast<Subscriber*>(reinterpret_cast<char*>(array) + 1);
  }
  void FreeArray();

  Subscriber* one_ = nullptr;
  union {
    uint64_t active_since;
    mutable void* roster;
  } word_ = {.roster = nullptr};
  std::atomic<uint32_t> count_{0};
};

/// The shape of a filter. Each shape is looked up in its own way.
enum class FilterKind : uint8_t {
  kLiteral,  // a.b
  kStar,     // a.*      `*` as last token, no other wildcard
  kTail,     // a.>      `>` alone
  kMixed,    // a.*.b    whatever has a wildcard before its last token
};

/// A filter that the shards share. It holds either the interest of this server's clients, or the
/// interest of another server, with one filter for each route.
///
/// Who writes: the list of shard k belongs to shard k alone. The first shard's list is part of the
///             filter; when a second shard joins, a table of lists is put beside it (CAS, once),
///             and each shard enters its own (release). The link and the interest belong to
///             SplitOrderedList. The rest never changes. Of a remote one, the shard that owns the
///             route writes the weight.
/// Who reads:  every shard every size, and every weight. Only shard k looks at its own members.
/// Lifetime:   from the first member on any shard until the last one has left, no pin remains
///             (SubjectIndex::Pin), and all readers moved on.
/// Size:       54 bytes and the text; nothing for a shard without interest.
class Filter : public BasicListNode<StdSync> {
 public:
  struct Identity {
    uint32_t key;
    AccountId account;
    FilterKind kind;
    std::string_view text;
    std::string_view queue;
    RouteKey route = 0;  // 0: wanted by clients of this server
    uint32_t rank = 0;
    const Annotation* leaf = nullptr;
  };

  /// `owner` is the shard whose members are stored inline. Memory comes from its pool.
  static Filter* Create(NodePool& pool, const Identity& identity, unsigned owner);
  static void Destroy(NodePool& pool, Filter* filter);
  /// The same on a thread that is not the pool's.
  static void GiveBack(NodePool& pool, Filter* filter);

  bool Is(const Identity& identity) const {
    return account_ == identity.account && kind_ == identity.kind &&
           remote_ == (identity.route != 0) &&
           (!remote_ || (route() == identity.route && leaf() == identity.leaf)) &&
           EqualText(text(), identity.text) && queue() == identity.queue;
  }

  /// Filters of one key are sorted by their queue groups, plain ones first, then by their holders.
  struct Order {
    std::string_view queue;
    RouteKey route = 0;
    uintptr_t leaf = 0;
    friend auto operator<=>(const Order&, const Order&) = default;
  };
  static Order OrderOf(const Identity& identity) {
    return {identity.queue, identity.route, reinterpret_cast<uintptr_t>(identity.leaf)};
  }
  Order order() const {
    return remote_ ? Order{queue(), route(), reinterpret_cast<uintptr_t>(leaf())} : Order{queue()};
  }
  bool SortsBefore(const Filter& other) const { return order() < other.order(); }
  /// The position of this filter relative to the one with that identity.
  Place PlaceFrom(const Identity& identity) const {
    if (queued_ || remote_ || !identity.queue.empty() || identity.route != 0) {
      const auto place = order() <=> OrderOf(identity);
      if (place != 0) return place < 0 ? Place::kBefore : Place::kBehind;
    }
    return Is(identity) ? Place::kThere : Place::kBefore;
  }

  AccountId account() const { return account_; }
  FilterKind kind() const { return kind_; }
  std::string_view text() const { return {Chars(), text_bytes_}; }
  /// The shard that made it.
  unsigned owner() const { return owner_; }
  /// The queue group, empty for a plain filter.
  std::string_view queue() const {
    if (!queued_) return {};
    uint32_t bytes;
    std::memcpy(&bytes, Chars() + text_bytes_, sizeof bytes);
    return {Chars() + text_bytes_ + sizeof bytes, bytes};
  }
  /// The exact name of a group of this server's own clients; see group_name.h. REQUIRES: queued().
  std::string_view queue_and_separator() const { return {queue().data(), queue().size() + 1}; }
  bool queued() const { return queued_; }

  /// Wanted by another server, over this route; `weight` is the number of its members of the group.
  bool remote() const { return remote_; }
  RouteKey route() const { return static_cast<RouteKey>(own_.active_since()); }
  /// Orders the Martlets of a cluster alike on all of them. 0: the peer is something else.
  uint32_t rank() const { return static_cast<uint32_t>(own_.active_since() >> 32U); }
  /// Of a remote filter. Null: it is wanted by the peer's own clients, not behind a link.
  const Annotation* leaf() const { return own_.annotation(); }
  uint32_t weight() const { return own_.size(); }
  void set_weight(uint32_t weight) { own_.set_weight(weight); }

  /// The shard's list; null when it never had one.
  const LocalList* list(unsigned shard) const {
    return shard == owner_ ? &own_ : ListOfOther(shard);
  }
  uint32_t members(unsigned shard) const {
    const LocalList* of = list(shard);
    return of == nullptr ? 0 : of->size();
  }
  /// Shards with at least one member. Not of a remote filter.
  ShardSet Shards() const {
    const Others* const others = others_.load(std::memory_order_acquire);
    return (own_.size() > 0 ? ShardSet{1} << owner_ : 0) |
           (others == nullptr ? 0 : others->with_members.load(std::memory_order_acquire));
  }
  /// Members on all shards. REQUIRES: queued().
  uint32_t TotalMembers() const {
    const Others* const others = others_.load(std::memory_order_acquire);
    return own_.size() +
           (others == nullptr ? 0 : others->queue_members.load(std::memory_order_relaxed));
  }

  /// The calling shard's own members; valid until it next adds or removes one.
  std::span<Subscriber* const> local(unsigned shard) const {
    const LocalList* of = list(shard);
    return of == nullptr ? std::span<Subscriber* const>() : of->members();
  }
  /// When the calling shard's interest began, in the index's count of such beginnings.
  uint64_t active_since(unsigned shard) const {
    const LocalList* of = list(shard);
    return of == nullptr ? 0 : of->active_since();
  }

  /// The calling shard's list, made if it has none. `shards` of them there are at most.
  LocalList& ListForWriter(unsigned shard, unsigned shards);
  /// For a member of the calling shard.
  void Add(unsigned shard, unsigned shards, Subscriber& subscriber);
  /// The same. Returns how many that shard has left.
  uint32_t Remove(unsigned shard, Subscriber& subscriber);

 private:
  // Lists of the shards but for the owner's, by shard. Their sums spare readers a visit to each.
  struct Others {
    uint32_t shards;
    std::atomic<uint32_t> queue_members;
    std::atomic<ShardSet> with_members;
    std::atomic<LocalList*> of[1];  // `shards` of them
  };

  Filter(const Identity& identity, unsigned owner);
  ~Filter();

  const LocalList* ListOfOther(unsigned shard) const {
    const Others* others = others_.load(std::memory_order_acquire);  // pairs with ListForWriter
    return others == nullptr ? nullptr : others->of[shard].load(std::memory_order_acquire);
  }
  Others& OthersOrNew(unsigned shards);

  // The characters begin right after the last member, in what would be padding: the text; then, in
  // a queue group, the size of its name, the name and kGroupSeparator.
  static constexpr size_t kCharsAt = 54;
  static size_t Bytes(std::string_view text, std::string_view queue) {
    const size_t bytes =
        kCharsAt + text.size() + (queue.empty() ? 0 : sizeof(uint32_t) + queue.size() + 1);
    return bytes > 56 ? bytes : 56;
  }
  char* Chars() { return reinterpret_cast<char*>(this) + kCharsAt; }
  const char* Chars() const { return reinterpret_cast<const char*>(this) + kCharsAt; }

  std::atomic<Others*> others_{nullptr};
  [[no_unique_address]] LocalList own_;
  const AccountId account_;
  const uint32_t text_bytes_;
  const uint8_t owner_;
  const FilterKind kind_ : 6;
  const bool queued_ : 1;
  const bool remote_ : 1;
};

}  // namespace martlet::subject
