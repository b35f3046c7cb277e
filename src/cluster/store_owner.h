// Whether a member's store is in use elsewhere, as after the cloning of a machine or a volume.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "cluster/census.h"
#include "cluster/store_record.h"

namespace martlet::cluster {

/// Who has run a store last. A value.
struct StoreOwner {
  std::string location;  // of the directory, with its machine; one line
  std::string name;      // the server_name; empty: it has none

  std::string Encode() const { return location + '\n' + name; }
  /// Any text is some owner, so a damaged one is not this server.
  static StoreOwner Decode(std::string_view text);

  friend bool operator==(const StoreOwner&, const StoreOwner&) = default;
};

/// A member's store that was last run by another owner.
struct UnverifiedStore {
  StoreRecord record;
  std::string other_name = {};  // empty: only the location differs
  std::string owner_file = {};  // for the log
};

/// For the notice: which of the stores that neighbours want to verify are run by a member that this
/// server sees. `own` is the store that it runs itself, or 0.
StoreTestimony Testify(StoreId own, std::span<const Neighbour> others);

/// Decides whether this server may run an unverified store. Under another name it never may, since
/// the original may only be stopped. Under the same name it may if no neighbour sees the original.
/// Pure. A verdict other than kWait is final: a copy must not take over when the original restarts.
class OwnerCheck {
 public:
  enum class Verdict : uint8_t { kWait, kVerified, kCopy };

  explicit OwnerCheck(UnverifiedStore store);

  /// Call it after any change, and at NextTimer().
  void Step(std::span<const Neighbour> others, uint64_t now_ms);
  uint64_t NextTimer() const { return next_ms_; }
  Verdict verdict() const { return verdict_; }
  /// Why the store is not served, and the ways out.
  std::string Explain() const;

 private:
  UnverifiedStore store_;
  Verdict verdict_;
  uint64_t decides_at_ms_ = UINT64_MAX;
  uint64_t next_ms_ = UINT64_MAX;
};

}  // namespace martlet::cluster
