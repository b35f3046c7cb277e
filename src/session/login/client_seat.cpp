#include "session/login/client_seat.h"

#include <algorithm>
#include <mutex>
#include <utility>

#include "session/client/client_session.h"

namespace martlet::session {
namespace {

std::atomic<int64_t>& SeatCount(Account& account, SeatKind kind) {
  return kind == SeatKind::kLink ? account.leaves : account.clients;
}
base::LinkedList& SeatList(Account& account, SeatKind kind) {
  return kind == SeatKind::kLink ? account.leaf_seats : account.seats;
}

}  // namespace

bool ClientSeat::Take(Account& account, SeatKind kind, uint64_t client, int64_t clients_max,
                      uint64_t now_ns) {
  if (account_ == &account) return true;
  Leave();
  const std::lock_guard lock(account.seats_mutex);
  if (clients_max >= 0 && SeatCount(account, kind).load() >= clients_max) return false;
  // The clocks of the shards differ by a turn, so the time alone would not keep the order.
  const auto* const last = static_cast<const ClientSeat*>(SeatList(account, kind).First());
  Join(account, kind, client, std::max(now_ns, last == nullptr ? 0 : last->ticket_) + 1);
  return true;
}

void ClientSeat::Restore(Account& account, SeatKind kind, uint64_t client, uint64_t ticket) {
  Leave();
  const std::lock_guard lock(account.seats_mutex);
  Join(account, kind, client, ticket);
}

void ClientSeat::Join(Account& account, SeatKind kind, uint64_t client, uint64_t ticket) {
  ++SeatCount(account, kind);
  SeatList(account, kind).PushFront(*this);
  account_ = &account;
  client_ = client;
  ticket_ = ticket;
  kind_ = kind;
}

void ClientSeat::Leave() {
  if (account_ == nullptr) return;
  const std::lock_guard lock(account_->seats_mutex);
  --SeatCount(*account_, kind_);
  Unlink();
  account_ = nullptr;
}

std::vector<uint64_t> ClientSeat::Surplus(Account& account, SeatKind kind, int64_t clients_max) {
  std::vector<uint64_t> surplus;
  if (clients_max < 0 || SeatCount(account, kind).load() <= clients_max) return surplus;
  const std::lock_guard lock(account.seats_mutex);
  std::vector<std::pair<uint64_t, uint64_t>> clients;  // behind their tickets
  base::LinkedList& seats = SeatList(account, kind);
  for (ListNode* node = seats.First(); node != nullptr; node = seats.Next(*node)) {
    const auto* const seat = static_cast<const ClientSeat*>(node);
    clients.emplace_back(seat->ticket_, seat->client_);
  }
  std::sort(clients.begin(), clients.end());
  for (auto place = static_cast<size_t>(clients_max); place < clients.size(); ++place) {
    surplus.push_back(clients[place].second);
  }
  return surplus;
}

void CloseSurplusClients(ShardContext& context, AccountId account, SeatKind kind,
                         int64_t clients_max, uint64_t since_ns) {
  for (const uint64_t id : ClientSeat::Surplus(context.accounts[account], kind, clients_max)) {
    const auto found = context.clients.find(id);
    if (found == context.clients.end()) continue;
    ClientSession& client = AsClient(*found->second);
    if (client.closing() || client.start_ns() < since_ns) continue;
    ClientAdmission::CloseForFullAccount(client);
  }
}

}  // namespace martlet::session
