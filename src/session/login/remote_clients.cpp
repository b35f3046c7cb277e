#include "session/login/remote_clients.h"

#include <algorithm>
#include <utility>

#include "auth/claim_fields.h"
#include "auth/nkey.h"
#include "session/login/client_seat.h"
#include "session/system/system_events.h"
#include "subject/subject.h"

namespace martlet::session {
namespace {

constexpr uint64_t kConnsRepeatMs = 30'000;  // of all servers, while an account has clients there
constexpr uint64_t kConnsLateMs = 3'000;     // the longest that an event should take

}  // namespace

void RemoteClients::Open() {
  const Options& options = context_.settings->options;
  if (options.cluster.port == 0 || options.system_account.empty()) return;
  is_open_ = true;
  system_ = context_.accounts.NumberOf(options.system_account);
  context_.versions.ForEach([this](const accounts::Version& version) { Follow(version); });
}

void RemoteClients::Close() {
  is_open_ = false;
  followed_.clear();
  UnsubscribeAll();
}

void RemoteClients::Follow(const accounts::Version& version) {
  if (!is_open_ || version.options().max_connections < 0 || followed_.contains(version.id) ||
      !subject::IsValidLiteral(version.name())) {
    return;
  }
  if (inbox_.empty()) {
    inbox_ = "$SYS._INBOX_." + auth::NewNuid();
    Subscribe(system_, inbox_);
  }
  Followed& followed = followed_[version.id];
  followed.subscription = &Subscribe(system_, ConnsSubjects(version.name()).front());
  followed.asks_until_ms = context_.timers.now() + kConnsRepeatMs + kConnsLateMs;
}

void RemoteClients::OnAccountChanged(AccountId account, const accounts::Version* before) {
  const accounts::Version* const version = context_.versions.Find(account);
  const int64_t limit = version == nullptr ? -1 : version->options().max_connections;
  if (limit >= 0) Follow(*version);
  const auto found = followed_.find(account);
  if (found == followed_.end()) return CloseSurplusClients(context_, account, limit);
  Followed& followed = found->second;
  if (limit < 0) {
    Unsubscribe(*followed.subscription);
    followed_.erase(found);
    return;
  }
  if (before == nullptr || before->options().max_connections == limit) return;
  followed.changed_until_ms = context_.timers.now() + kConnsLateMs;
  Ask(account, followed);
  CloseSurplusClients(context_, account, std::max<int64_t>(limit - Sum(followed, true), 0));
}

int64_t RemoteClients::RoomIn(AccountId account, int64_t clients_max) {
  const auto found = followed_.find(account);
  if (clients_max < 0 || found == followed_.end()) return clients_max;
  Ask(account, found->second);
  return std::max<int64_t>(clients_max - Sum(found->second, false), 0);
}

void RemoteClients::Ask(AccountId account, Followed& followed) {
  if (std::exchange(followed.asks_until_ms, 0) <= context_.timers.now()) return;
  to_ask_.push_back(context_.accounts[account].name);
  WantWork();
}

int64_t RemoteClients::Sum(Followed& followed, bool only_earlier) {
  // A server that has gone sends no last event, but its subscriptions leave with its routes.
  std::erase_if(followed.counts, [this](const Count& count) {
    return context_.timers.now() > count.heard_ms + 3 * kConnsRepeatMs ||
           context_.cache.Match(system_, "$SYS.REQ.SERVER." + count.server + ".VARZ")
               .remote.empty();
  });
  int64_t sum = 0;
  for (const Count& count : followed.counts) {
    if (!only_earlier || count.server < context_.settings->info.server_id) sum += count.clients;
  }
  return sum;
}

void RemoteClients::OnMessage(const Subscription&, const Message& message,
                              const delivery::Source& source) {
  if (!IsRouted(source.origin)) return;
  for (uint32_t i = 0; i < message.count && event_bytes_ < kBytesMax; ++i) {
    events_.emplace_back(message.payload_line(i).substr(message.header_bytes));
    event_bytes_ += events_.back().size() + sizeof(std::string);
  }
  WantWork();
}

void RemoteClients::Work() {
  for (const std::string& name : std::exchange(to_ask_, {})) {
    if (is_open_) Publish(system_, "$SYS.REQ.ACCOUNT." + name + ".CONNS", inbox_, {}, {});
  }
  event_bytes_ = 0;
  for (const std::string& event : std::exchange(events_, {})) Read(event);
}

void RemoteClients::Read(std::string_view event) {
  Count count = {.heard_ms = context_.timers.now()};
  std::string name;
  const bool is_good = auth::ClaimField::ReadAll(event, [&](auth::ClaimField& field) {
    field.TakeObject("server", [&](auth::ClaimField& server) { server.Take("id", count.server); });
    field.Take("acc", name);
    field.Take("conns", count.clients);
  });
  if (!is_good || !auth::DecodePublicKey(count.server) || count.clients > INT32_MAX) return;
  const auto account = context_.accounts.Find(name);
  const auto found = account ? followed_.find(*account) : followed_.end();
  if (found == followed_.end()) return;
  Followed& followed = found->second;
  std::erase_if(followed.counts, [&](const Count& old) { return old.server == count.server; });
  if (count.clients <= 0 || followed.counts.size() >= kServersMax) return;
  followed.counts.push_back(std::move(count));

  const bool is_new_limit = context_.timers.now() < followed.changed_until_ms;
  const int64_t limit = context_.versions.Find(*account)->options().max_connections;
  const uint64_t late_ns = std::min(context_.now_ns, kConnsLateMs * 1'000'000);
  CloseSurplusClients(context_, *account, std::max<int64_t>(limit - Sum(followed, is_new_limit), 0),
                      is_new_limit ? 0 : context_.now_ns - late_ns);
}

}  // namespace martlet::session
