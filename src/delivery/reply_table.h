// Requests to other accounts that await their responses. Pure.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <string>
#include <string_view>
#include <vector>

#include <absl/container/node_hash_map.h>

#include "accounts/link.h"
#include "base/linked_list.h"
#include "base/random.h"
#include "subject/account.h"

namespace martlet::delivery {

class Subscription;

/// Gives each request an id, which names its slot and has 40 random bits. Slots are reused with
/// their memory, so a request allocates nothing.
///
/// Thread: its shard's.
/// Bound:  the owner removes what Surplus() returns.
class ReplyTable {
 public:
  static constexpr size_t kAccountBytesMax = size_t{32} << 20;
  static constexpr size_t kBytesMax = size_t{128} << 20;
  static constexpr size_t kEntryBytes = 160;  // in addition to its reply subject
  using Id = std::array<char, 12>;

  struct Entry : base::ListNode {
    std::string_view id_text() const { return {id.data(), id.size()}; }
    subject::AccountId answered_in() const { return is_reversed ? importer : link->exporter(); }
    subject::AccountId returns_to() const { return is_reversed ? link->exporter() : importer; }

    Id id{};
    uint32_t slot = 0;
    subject::AccountId importer = 0;
    bool many_responses = false;
    bool is_reversed = false;       // the reply of a response, which the importer answers
    bool for_clients_only = false;  // whoever chose the reply could not have published there
    const accounts::Link* link = nullptr;
    uint64_t deadline_ns = 0;
    Subscription* inbox = nullptr;  // of this request alone; null: it has the common one
    std::string reply;
  };

  explicit ReplyTable(uint64_t seed) : random_(seed) {}

  /// The entry stays where it is until Remove().
  Entry& Add(subject::AccountId importer, std::string_view reply);
  /// The same for an entry of the binary before an upgrade, which keeps its id. Null: the id is
  /// invalid or in use. REQUIRES: FinishRestoring() comes before any other change.
  Entry* Restore(std::string_view id, subject::AccountId importer, std::string_view reply);
  void FinishRestoring();
  /// Null: there is none.
  Entry* Find(std::string_view id);
  void Remove(Entry& entry);
  /// After Add(): the oldest entry of an account that has too much, or the most. Null: all fit.
  Entry* Surplus(subject::AccountId importer);

  /// The entries of an account. The caller may remove them.
  std::vector<Entry*> Of(subject::AccountId importer);
  /// The accounts that may have entries.
  std::vector<subject::AccountId> Importers() const;
  /// Those of the next `slots` slots whose deadline has passed. Each call goes on from the last.
  std::vector<Entry*> Expired(uint64_t now_ns, size_t slots);
  bool empty() const { return bytes_ == 0; }
  /// Releases the memory. REQUIRES: empty().
  void Shrink();

 private:
  struct Share {
    base::LinkedList entries;  // the oldest first
    size_t bytes = 0;
  };

  void Enter(Entry& entry, subject::AccountId importer, std::string_view reply);

  base::Random random_;
  std::deque<Entry> slots_;
  std::vector<uint32_t> free_;
  absl::node_hash_map<subject::AccountId, Share> shares_;
  Share* largest_ = nullptr;  // at least as large as that of the last request
  size_t bytes_ = 0;
  size_t next_slot_ = 0;
};

}  // namespace martlet::delivery
