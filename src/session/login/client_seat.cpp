#include "session/login/client_seat.h"

#include <mutex>

#include "session/client/client_session.h"

namespace martlet::session {

bool ClientSeat::Take(Account& account, uint64_t client, int64_t clients_max) {
  if (account_ == &account) return true;
  Leave();
  const std::lock_guard lock(account.seats_mutex);
  if (clients_max >= 0 && account.clients.load() >= clients_max) return false;
  ++account.clients;
  account.seats.PushBack(*this);
  account_ = &account;
  client_ = client;
  return true;
}

void ClientSeat::Leave() {
  if (account_ == nullptr) return;
  const std::lock_guard lock(account_->seats_mutex);
  --account_->clients;
  Unlink();
  account_ = nullptr;
}

std::vector<uint64_t> ClientSeat::Surplus(Account& account, int64_t clients_max) {
  std::vector<uint64_t> surplus;
  if (clients_max < 0 || account.clients.load() <= clients_max) return surplus;
  const std::lock_guard lock(account.seats_mutex);
  int64_t place = 0;
  for (ListNode* node = account.seats.First(); node != nullptr; node = account.seats.Next(*node)) {
    if (++place > clients_max) surplus.push_back(static_cast<ClientSeat*>(node)->client_);
  }
  return surplus;
}

void CloseSurplusClients(ShardContext& context, AccountId account, int64_t clients_max,
                         uint64_t since_ns) {
  for (const uint64_t id : ClientSeat::Surplus(context.accounts[account], clients_max)) {
    const auto found = context.clients.find(id);
    if (found == context.clients.end()) continue;
    ClientSession& client = AsClient(*found->second);
    if (client.closing() || client.start_ns() < since_ns) continue;
    ClientAdmission::CloseForFullAccount(client);
  }
}

}  // namespace martlet::session
