// The clients of one shard, by account.
#pragma once

#include <cstdint>
#include <vector>

#include <absl/container/node_hash_map.h>

#include "base/linked_list.h"
#include "subject/account.h"

namespace martlet::session {

/// Lets the change of an account visit its own clients only. Clients without a login are not here.
///
/// Thread: its shard's.
class AccountClients {
 public:
  /// Leaves its list when it is destroyed.
  struct Entry : base::ListNode {
    uint64_t client = 0;
  };

  void Join(subject::AccountId account, uint64_t client, Entry& entry) {
    entry.Unlink();
    entry.client = client;
    lists_[account].PushBack(entry);
  }

  /// Their ids, in the order in which they joined. A copy, so that the caller may close them.
  std::vector<uint64_t> Of(subject::AccountId account) {
    std::vector<uint64_t> clients;
    const auto found = lists_.find(account);
    if (found == lists_.end()) return clients;
    base::LinkedList& list = found->second;
    for (base::ListNode* node = list.First(); node != nullptr; node = list.Next(*node)) {
      clients.push_back(static_cast<Entry*>(node)->client);
    }
    return clients;
  }

 private:
  absl::node_hash_map<subject::AccountId, base::LinkedList> lists_;
};

}  // namespace martlet::session
