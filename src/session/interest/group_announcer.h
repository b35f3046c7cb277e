// Tells one peer of queue groups, in the form that it understands. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include <absl/container/flat_hash_map.h>
#include <absl/functional/function_ref.h>

#include "leaf/import_depths.h"
#include "subject/account.h"

namespace martlet::session {

/// The base of whatever writes interest to a route, link or gateway. A peer that keeps the groups
/// of accounts apart is told the names of subject/group_name.h. Any other would take each for a
/// group beside its own members, so it is told the name that they have chosen, with the sum of the
/// weights.
///
/// The handshake says which kind the peer is. After an upgrade in place it says so with a +OK line.
///
/// Memory: for the second kind, about 200 bytes for each filter with a group.
class GroupAnnouncer {
 public:
  struct Line {
    subject::AccountId account = 0;
    std::string_view origin = {};  // on a route, of the peer's leaf nodes
    std::string_view subject;
    std::string_view queue;
    uint32_t weight = 0;
    leaf::ImportDepths depths = {};  // on a link; all 0: as before, if the weight fits them
  };

  /// The sender keeps groups apart from now on, or does so no longer.
  static constexpr std::string_view kApartLine = "+OK groups apart\r\n";
  static constexpr std::string_view kTogetherLine = "+OK groups together\r\n";
  /// Whether it is the argument of that +OK line.
  static bool IsArgumentOf(std::string_view line, std::string_view argument) {
    return line.substr(4, line.size() - 6) == argument;
  }

  bool tells_apart() const { return tells_apart_; }
  /// The peer first hears of all groups in the new form, so it is never without a member.
  void TellApart(bool apart);
  /// After an import, when ForEachTold() can be called.
  void RecountGroups();

 protected:
  /// What the peer is told when a part of a sum is announced.
  enum class Repeats : uint8_t { kAlways, kIfWeightChanges, kIfPresenceChanges };

  GroupAnnouncer(Repeats repeats, bool tells_apart)
      : repeats_(repeats), tells_apart_(tells_apart) {}
  ~GroupAnnouncer() = default;

  /// Before anything is announced.
  void set_tells_apart(bool apart) { tells_apart_ = apart; }
  /// Also for plain filters.
  void Announce(const Line& line);
  /// Leaves the weight as it is.
  void AnnounceDepths(const Line& line);
  /// By how many the peer's filters without an origin are fewer than those announced.
  size_t FoldedFilters(subject::AccountId account) const;

  /// For a connection on which both sides announce. False: the +OK means something else.
  bool OnGroupsLine(std::string_view argument, absl::FunctionRef<void(std::string_view)> send);

  virtual void WriteLine(const Line& line) = 0;
  virtual void WriteDepths(const Line& /*line*/) {}
  /// All that has been announced and not withdrawn.
  virtual void ForEachTold(absl::FunctionRef<void(const Line&)> each) = 0;

 private:
  struct Weight {
    uint64_t members = 0;
    leaf::ImportDepths depths;
  };
  struct Change {
    Weight before, now;
  };

  bool IsSummed(const Line& line) const;
  Change Set(const Line& line, bool sets_weight);
  void WriteSum(const Line& part, const Change& change, bool repeats);
  void WriteWhole(const Line& line);

  const Repeats repeats_;
  bool tells_apart_;
  // Both by the account's bytes and "origin subject queue"; the sums with the chosen name.
  absl::flat_hash_map<std::string, Weight> parts_;
  absl::flat_hash_map<std::string, Weight> sums_;
  absl::flat_hash_map<subject::AccountId, size_t> folded_;
};

}  // namespace martlet::session
