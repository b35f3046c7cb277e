// Which link hears of which interest. Pure.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <absl/container/flat_hash_map.h>
#include <absl/functional/function_ref.h>

#include "handover/fields.h"
#include "leaf/import_depths.h"

namespace martlet::leaf {

/// Where interest comes from.
enum class Holder : uint8_t {
  kOwn,         // this server and its clients
  kRoute,       // the clients of a peer
  kRoutedLink,  // a leaf node of a peer
  kDownlink,
  kUplink,
  kGateway,  // another cluster; a table takes its interest as that of kRoute
};

/// One source of interest in a filter.
struct Share {
  Holder holder = Holder::kOwn;
  uint64_t id = 0;      // among the shares of a filter
  uint64_t origin = 0;  // links with the same one do not hear of it; 0: all do
};
inline constexpr uint64_t kOriginMax = UINT64_MAX >> 4U;

/// The interest of one account, and the links that are told of it.
///
/// It keeps nothing for a pair of link and filter: what a link knows follows from the sums. So
/// memory grows with links plus filters, and a change visits only the kinds of link that can notice
/// it.
///
/// After an upgrade the table begins with the sums of the previous binary, which belong to no
/// share. A share that rises takes its weight from those first, so links hear only of differences.
///
/// Source: docs/internals/spec/leafnodes.md sections 2.1, 2.2, 2.4.
class InterestTable {
 public:
  class Listener {
   public:
    /// `origin` is not 0.
    Listener(bool is_spoke, bool is_isolated, uint64_t origin)
        : kind_((is_spoke ? kSpoke : 0) | (is_isolated ? kIsolated : 0)), origin_(origin) {}
    /// A plain filter begins with 1 and ends with 0. It must not call the table.
    virtual void Tell(std::string_view subject, std::string_view queue, uint32_t weight) = 0;
    /// In front of that, or alone if the weight stays.
    virtual void TellDepths(const DepthsLine& line) = 0;

   protected:
    ~Listener() = default;

   private:
    friend class InterestTable;
    const unsigned kind_;
    const uint64_t origin_;
    size_t place_ = 0;
    // It knows the entries from this number on, and older ones up to the key `told_`.
    uint64_t knows_from_ = 0;
    std::string told_;
  };

  /// The share's weight from now on; 0: it has none. Repeating a call changes nothing.
  /// `depths` divides the weight of a link's share.
  void Set(const Share& share, std::string_view subject, std::string_view queue, uint32_t weight,
           const ImportDepths& depths = {});
  /// Whether a part of the share has passed imports.
  bool IsImported(const Share& share, std::string_view subject, std::string_view queue);
  /// Whether anybody wants the filter.
  bool Has(std::string_view subject, std::string_view queue);

  /// For a table whose listeners come before the existing interest. REQUIRES: it is new.
  void ExpectExisting() { next_existing_ = std::exchange(next_number_, kExistingMax); }
  /// Filters that `set` adds to such a table do not count as new.
  template <class SetShares>
  void AsExisting(SetShares set) {
    sets_existing_ = next_existing_ < kExistingMax;
    set();
    sets_existing_ = false;
  }

  /// It hears of new interest at once, and of the rest by Continue().
  void Add(Listener& listener);
  void Remove(Listener& listener);
  /// Whether it leads to a hub whose cluster is also a leaf of this server.
  bool LeadsToOwnLeaf(const Listener& listener) const;
  /// Before Continue(): if it is going to hear of a loop subject that ends in `suffix`, it does so
  /// now.
  void TellLoop(Listener& listener, std::string_view suffix) const;
  /// Visits at most `entries` of those that it does not know. Returns whether it knows all now.
  bool Continue(Listener& listener, size_t entries);

  /// The filters with a queue group that it has been told of.
  void ForEachGroupKnownTo(const Listener& listener,
                           absl::FunctionRef<void(const DepthsLine&, uint32_t weight)> each) const;

  bool has_listeners() const { return listener_count_ > 0; }
  std::vector<Listener*> listeners() const;
  /// Frees a table without listeners in pieces. Returns whether it is empty.
  bool Dissolve(size_t entries);

  // For an upgrade. Origins must have the same numbers in both binaries.

  void Export(handover::Writer& out) const;
  /// Tells nobody. REQUIRES: Set() has not been called.
  void Import(handover::Reader& in);
  /// How far Continue() has come with it.
  static void Export(const Listener& listener, handover::Writer& out);
  /// Instead of Add(), for a link that was imported.
  void Inherit(Listener& listener, handover::Reader& in);
  bool has_inherited() const { return !inherited_.empty(); }
  /// All shares have been set again: withdraws the weight that none of them has taken.
  void DropInherited();

 private:
  static constexpr unsigned kSpoke = 1;
  static constexpr unsigned kIsolated = 2;
  static constexpr size_t kHolders = 5;
  static constexpr uint64_t kExistingMax = uint64_t{1} << 32U;

  struct Entry {
    std::array<uint64_t, kHolders> weights = {};
    uint32_t origins = 0;  // of downlinks
    uint64_t number = 0;
  };
  using Entries = std::map<std::string, Entry, std::less<>>;  // by "subject" or "subject queue"
  struct Place {
    Entries* home;
    Entries::iterator entry;
  };
  struct Inherited {
    const std::string* key = nullptr;  // of its entry, which lasts as long as it has any weight
    uint64_t weight = 0;
  };

  static bool Hears(unsigned kind, Holder holder, std::string_view subject);
  void SetKey(std::string_view subject, std::string_view queue);
  // The entry is the end of `of_links_` if there is none.
  Place Find(std::string_view key);
  // Returns how much of `rise` it has taken.
  int64_t TakeInherited(const Entry& entry, const Share& share, int64_t rise);
  void AddWeight(Entry& entry, const Share& share, int64_t delta);
  // Also tells the links, and moves or erases the entry.
  void Apply(const Place& place, const Share& share, int64_t delta);
  void ImportEntry(uint64_t number, handover::Reader& in);
  // Returns the sum before.
  uint64_t Change(const Entry& entry, uint64_t id, int64_t delta);
  uint64_t SumOf(const Entry& entry, uint64_t id) const;
  uint64_t WeightFor(const Listener& listener, const Entry& entry, std::string_view subject) const;
  void TellChange(const Entries::value_type& changed, const Share& share, int64_t delta);
  ImportDepths ImportedOf(const Entry& entry, uint64_t id) const;
  ImportDepths DepthsFor(const Listener& listener, const Entries::value_type& wanted,
                         uint64_t weight) const;
  void SetImported(const Entry& entry, uint64_t id, const ImportDepths& depths);
  // Before `delta` is applied.
  void ChangeDepths(const Entries::value_type& changed, const Share& share, int64_t delta,
                    ImportDepths depths);

  // Apart, so that an isolated link does not have to pass what thousands of others want.
  Entries of_cluster_;  // that this server or a peer wants for itself
  Entries of_links_;    // the rest
  // By the entry's number and a share's id, or an origin and holder.
  absl::flat_hash_map<std::pair<uint64_t, uint64_t>, uint64_t> sums_;
  // The parts of weights from depth 1 on. By the entry's number, and a share's id or a holder.
  absl::flat_hash_map<std::pair<uint64_t, uint64_t>, ImportDepths> imported_;
  // By the entry's number, and an origin and holder.
  absl::flat_hash_map<std::pair<uint64_t, uint64_t>, Inherited> inherited_;
  std::array<std::vector<Listener*>, 4> listeners_;  // by kind
  size_t listener_count_ = 0;
  uint64_t next_number_ = 1;
  uint64_t next_existing_ = kExistingMax;
  bool sets_existing_ = false;
  std::string key_;
};

}  // namespace martlet::leaf
