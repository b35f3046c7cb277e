#include "session/login/client_seat.h"

#include <mutex>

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

bool ClientSeat::Take(Account& account, SeatKind kind, uint64_t client, int64_t clients_max) {
  if (account_ == &account) return true;
  Leave();
  const std::lock_guard lock(account.seats_mutex);
  if (clients_max >= 0 && SeatCount(account, kind).load() >= clients_max) return false;
  ++SeatCount(account, kind);
  SeatList(account, kind).PushBack(*this);
  account_ = &account;
  client_ = client;
  kind_ = kind;
  return true;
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
  int64_t place = 0;
  base::LinkedList& seats = SeatList(account, kind);
  for (ListNode* node = seats.First(); node != nullptr; node = seats.Next(*node)) {
    if (++place > clients_max) surplus.push_back(static_cast<ClientSeat*>(node)->client_);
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
