// Counts a client or a link against a limit of its account.
#pragma once

#include <cstdint>
#include <vector>

#include "base/linked_list.h"
#include "delivery/accounts.h"
#include "session/vocabulary.h"

namespace martlet::session {

struct ShardContext;

/// Clients and links have separate limits.
enum class SeatKind : uint8_t { kClient, kLink };

/// A client's place among those of its account, for as long as this lives.
///
/// Thread: its shard's. The account's list of seats is shared, under the account's lock.
class ClientSeat : private base::ListNode {
 public:
  ClientSeat() = default;
  ~ClientSeat() { Leave(); }

  /// Returns false if the account has `clients_max` on this server already. Less than 0: no limit.
  /// A client keeps a seat that it has there.
  /// `now_ns` puts it behind the seats that were restored.
  bool Take(Account& account, SeatKind kind, uint64_t client, int64_t clients_max, uint64_t now_ns);
  void Leave();

  /// Greater than those of the seats that were taken before it. 0: it has no seat.
  uint64_t ticket() const { return account_ == nullptr ? 0 : ticket_; }
  /// Gives a client its place back after an upgrade, in whichever order the shards get to theirs.
  void Restore(Account& account, SeatKind kind, uint64_t client, uint64_t ticket);

  /// The clients behind the first `clients_max`, of all shards. Each shard gets the same answer
  /// for its own clients, whether or not the others have closed theirs yet.
  static std::vector<uint64_t> Surplus(Account& account, SeatKind kind, int64_t clients_max);

 private:
  // REQUIRES: the account's lock is held.
  void Join(Account& account, SeatKind kind, uint64_t client, uint64_t ticket);

  Account* account_ = nullptr;
  uint64_t client_ = 0;
  uint64_t ticket_ = 0;
  SeatKind kind_ = SeatKind::kClient;
};

/// Closes this shard's part of the surplus, except for clients that came before `since_ns`.
void CloseSurplusClients(ShardContext& context, AccountId account, SeatKind kind,
                         int64_t clients_max, uint64_t since_ns = 0);

}  // namespace martlet::session
