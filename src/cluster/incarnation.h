// The runs of a store, by which an outdated copy of it is recognized.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace martlet::cluster {

/// Identifies a store and all its copies. Unlike a StoreId, a single holder keeps it too. 0: none.
using Lineage = uint64_t;

/// One run of a store. Two copies that start get the same number, but different tokens.
struct Incarnation {
  uint64_t number = 0;
  uint64_t token = 0;
  uint64_t age = 0;  // grows while it runs, so that a copy that was taken meanwhile falls behind
  friend bool operator==(const Incarnation&, const Incarnation&) = default;
};

/// For numbers and ages that are read. Far from an overflow.
inline constexpr uint64_t kCountMax = UINT64_MAX >> 2U;

/// The last incarnations of one store, with consecutive numbers.
using History = std::vector<Incarnation>;
inline constexpr size_t kHistoryMax = 16;

/// The latest incarnation of each store.
using Incarnations = std::map<Lineage, Incarnation>;
inline constexpr size_t kLineagesMax = 256;

/// Whether a store with that history has all that the `known` incarnation had.
bool Continues(const History& history, const Incarnation& known);
/// The same for its entry in `known`, if there is one.
bool Continues(const History& history, Lineage lineage, const Incarnations& known);

/// The store of a single holder, which may have no lasting name.
struct KnownHolder {
  Lineage lineage = 0;
  std::string name = {};
  friend bool operator==(const KnownHolder&, const KnownHolder&) = default;
};
/// In the place of a holder's name: the cluster is a replicated one. No server_name has spaces.
inline constexpr std::string_view kAnyMember = "of a replicated cluster";

/// What a store remembers of its own runs and of those of the others. A value.
struct IncarnationRecord {
  Lineage lineage = 0;
  History history = {};
  bool outdated = false;   // another copy has gone on without it
  bool chosen = false;     // it was outdated, and an operator wants it to replace the other copy
  bool witnessed = false;  // other servers record its incarnations
  Incarnations others = {};
  KnownHolder holder = {};
  // The starts of all stores that it knew when it last served. A later backup has more.
  uint64_t starts_seen = 0;
  // It got its first stream as a single holder, and founds a replicated cluster as soon as it can.
  // Holders of 0.3.0 and stores that have brought streams along do so only on request.
  bool is_new_holder = false;
  friend bool operator==(const IncarnationRecord&, const IncarnationRecord&) = default;
};

std::string EncodeIncarnationRecord(const IncarnationRecord& record);
/// Skips unknown keys. Nothing: it is malformed.
std::optional<IncarnationRecord> DecodeIncarnationRecord(std::string_view text);

/// How far a process has come with its store.
enum class StorePhase : uint8_t {
  kBlank,     // the store has never had streams
  kChecking,  // it asks the others whether a copy is in use
  kClaiming,  // it has a new incarnation, and waits until they have recorded that
  kServing,
  kRefused,  // for good
};

/// What a witness tells one process about other processes on the same store.
enum class Testimony : uint8_t {
  kClear,    // there is none
  kWait,     // there is one, or a route to it lingers
  kProve,    // another one has come: show with a new incarnation that this one still runs
  kEarlier,  // as kWait; only 0.4.0 says it
  kCopy,     // there is one, and it runs
};

/// The part of a StoreNotice that is about copies. A value.
struct IncarnationNotice {
  StorePhase phase = StorePhase::kBlank;
  Lineage lineage = 0;
  History history = {};
  bool moved = false;  // until it serves
  bool chosen = false;
  Incarnations recorded = {};
  Incarnations newer = {};  // than the history of a neighbour; maybe not recorded yet
  std::map<std::string, Testimony> testimony = {};  // by server id
  uint64_t starts_seen = 0;                         // only while it is chosen
  friend bool operator==(const IncarnationNotice&, const IncarnationNotice&) = default;
};

/// Adds words of the form `key=value`.
void EncodeIncarnationNotice(const IncarnationNotice& notice, std::vector<std::string>& words);
/// Takes one of them, and skips an unknown key. False: it is malformed.
bool DecodeIncarnationWord(std::string_view key, std::string_view value, IncarnationNotice& notice);

}  // namespace martlet::cluster
