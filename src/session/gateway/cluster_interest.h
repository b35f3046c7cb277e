// What a cluster wants, as other clusters are told. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include <absl/container/inlined_vector.h>
#include <absl/functional/function_ref.h>

#include "delivery/accounts.h"
#include "handover/fields.h"

namespace martlet::session {

/// The union of the filters of clients, routes and leaf nodes. Listeners hear of the first who
/// wants a filter and of the last.
///
/// After an upgrade it begins with what the previous binary has told, which stays until
/// DropInherited(). So listeners hear only of differences.
///
/// Memory: about 130 bytes for each filter.
class ClusterInterest {
 public:
  struct Wanted {
    subject::AccountId account = 0;
    std::string_view subject;
    std::string_view queue;
  };

  class Listener {
   public:
    /// It must not call the table.
    virtual void Tell(const Wanted& wanted, bool on) = 0;
    bool knows_all() const { return knows_all_; }

   protected:
    ~Listener() = default;

   private:
    friend ClusterInterest;
    bool knows_all_ = false;
    std::string told_;  // until then: the last key that it knows
  };

  /// Whether this holder, of any number but UINT64_MAX, wants it. Repeating a call changes nothing.
  void Set(uint64_t holder, const Wanted& wanted, bool on);

  /// It learns what is there by Continue().
  void Add(Listener& listener) { listeners_.push_back(&listener); }
  void Remove(Listener& listener) { std::erase(listeners_, &listener); }
  const std::vector<Listener*>& listeners() const { return listeners_; }
  /// Tells it of at most `count` filters that it does not know.
  void Continue(Listener& listener, size_t count);
  void ForEachKnownTo(const Listener& listener, absl::FunctionRef<void(const Wanted&)> each) const;

  /// Frees at most `count` entries of a table without listeners. Returns whether it is empty.
  bool Dissolve(size_t count);

  void Export(handover::Writer& out) const;
  void Import(handover::Reader& in, const delivery::Accounts& accounts);
  static void Export(const Listener& listener, handover::Writer& out);
  static void Import(Listener& listener, handover::Reader& in);
  /// All holders have been set again.
  void DropInherited();

 private:
  using Holders = absl::InlinedVector<uint64_t, 2>;  // sorted
  using Entries = std::map<std::string, Holders>;    // by the account's bytes and "subject queue"
  static constexpr uint64_t kInherited = UINT64_MAX;

  const std::string& KeyOf(const Wanted& wanted);
  void Erase(Entries::iterator entry, uint64_t holder);
  void TellChange(const std::string& key, bool on);

  Entries entries_;
  std::vector<Listener*> listeners_;
  std::string key_;
};

}  // namespace martlet::session
