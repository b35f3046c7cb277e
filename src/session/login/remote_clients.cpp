#include "session/login/remote_clients.h"

#include <algorithm>
#include <utility>

#include "auth/claim_fields.h"
#include "auth/nkey.h"
#include "session/login/client_seat.h"
#include "session/system/linked_servers.h"
#include "session/system/system_events.h"
#include "subject/subject.h"

namespace martlet::session {
namespace {

constexpr uint64_t kConnsRepeatMs = 30'000;  // of all servers, while an account has clients there
constexpr uint64_t kConnsLateMs = 3'000;     // the longest that an event should take
constexpr uint64_t kConnsValidMs = 3 * kConnsRepeatMs;

constexpr SeatKind kSeatKinds[] = {SeatKind::kClient, SeatKind::kLink};

int64_t SeatLimit(const accounts::Version* version, SeatKind kind) {
  if (version == nullptr) return -1;
  const AccountOptions& options = version->options();
  return kind == SeatKind::kLink ? options.max_leafnodes : options.max_connections;
}

// Many JWTs allow no link at all, which takes no counting.
bool HasSharedLimit(const accounts::Version* version) {
  return SeatLimit(version, SeatKind::kClient) >= 0 || SeatLimit(version, SeatKind::kLink) > 0;
}

}  // namespace

void RemoteClients::Open() {
  const Options& options = context_.settings->options;
  const bool spans_links = !options.access.operators.empty() &&
                           (options.leafnodes.port != 0 || !options.leafnodes.remotes.empty());
  const bool has_others = options.cluster.port != 0 || options.gateway.port != 0 || spans_links;
  if (!may_open_ || !has_others || options.system_account.empty()) return;
  may_open_ = false;
  is_open_ = true;
  system_ = context_.accounts.NumberOf(options.system_account);
  context_.versions.ForEach([this](const accounts::Version& version) { Follow(version); });
}

void RemoteClients::Close() {
  may_open_ = is_open_ = false;
  timer_.Disarm();
  followed_.clear();
  UnsubscribeAll();
}

void RemoteClients::Follow(const accounts::Version& version) {
  if (!is_open_ || !HasSharedLimit(&version) || followed_.contains(version.id) ||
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
  if (version != nullptr) Follow(*version);
  auto found = followed_.find(account);
  if (found != followed_.end() && !HasSharedLimit(version)) {
    Unsubscribe(*found->second.subscription);
    followed_.erase(std::exchange(found, followed_.end()));
  }
  for (const SeatKind kind : kSeatKinds) {
    int64_t room = SeatLimit(version, kind);
    if (room < 0) continue;
    if (found != followed_.end()) {
      if (before == nullptr || SeatLimit(before, kind) == room) continue;
      Followed& followed = found->second;
      followed.changed_until_ms = context_.timers.now() + kConnsLateMs;
      Ask(account, followed);
      room = std::max<int64_t>(room - Sum(followed, kind, true), 0);
    }
    CloseSurplusClients(context_, account, kind, room);
  }
}

int64_t RemoteClients::RoomIn(AccountId account, SeatKind kind, int64_t clients_max) {
  Open();  // a reload may have added the first remote
  const auto found = followed_.find(account);
  if (clients_max < 0 || found == followed_.end()) return clients_max;
  Ask(account, found->second);
  return std::max<int64_t>(clients_max - Sum(found->second, kind, false), 0);
}

void RemoteClients::Ask(AccountId account, Followed& followed) {
  if (std::exchange(followed.asks_until_ms, 0) <= context_.timers.now()) return;
  to_ask_.push_back(context_.accounts[account].name);
  WantWork();
}

int64_t RemoteClients::Sum(Followed& followed, SeatKind kind, bool only_earlier) {
  // A server that has gone sends no last event, but its subscriptions leave with it.
  std::erase_if(followed.counts, [this](const Count& count) {
    const subject::MatchResult& match =
        context_.cache.Match(system_, "$SYS.REQ.SERVER." + count.server + ".VARZ");
    const auto is_its_own = [&](const subject::Filter* filter) {
      return filter->text().find(count.server) != std::string_view::npos;
    };
    return context_.timers.now() > count.until_ms ||
           (std::ranges::none_of(match.remote, is_its_own) &&
            std::ranges::none_of(match.leaves, is_its_own));
  });
  int64_t sum = 0;
  for (const Count& count : followed.counts) {
    if (only_earlier && count.server >= context_.settings->info.server_id) continue;
    sum += kind == SeatKind::kLink ? count.links : count.clients;
  }
  return sum;
}

void RemoteClients::Export(handover::Writer& out) const {
  const uint64_t now_ms = context_.timers.now();
  const handover::Writer::Group all(out);
  for (const auto& [account, followed] : followed_) {
    for (const Count& count : followed.counts) {
      if (count.until_ms < now_ms) continue;
      const handover::Writer::Group one(out);
      out.Number(account);
      out.Text(count.server);
      out.Number(static_cast<uint64_t>(count.clients));
      out.Number(static_cast<uint64_t>(count.links));
      out.Number(count.until_ms - now_ms);
    }
  }
}

void RemoteClients::Import(handover::Reader& in) {
  for (handover::Reader all = in.Group(); all.more();) {
    handover::Reader one = all.Group();
    const auto found = followed_.find(context_.accounts.Read(one));
    Count count = {.server = std::string(one.Text()),
                   .clients = static_cast<int64_t>(one.Number(INT32_MAX)),
                   .links = static_cast<int64_t>(one.Number(INT32_MAX)),
                   .until_ms = context_.timers.now() + std::min(one.Number(), kConnsValidMs)};
    if (!auth::DecodePublicKey(count.server)) return one.Fail("a server has an invalid id");
    if (found == followed_.end() || found->second.counts.size() >= kServersMax) continue;
    found->second.counts.push_back(std::move(count));
  }
}

void RemoteClients::OnMessage(const Subscription&, const Message& message,
                              const delivery::Source& source) {
  for (uint32_t i = 0; i < message.count && event_bytes_ < kBytesMax; ++i) {
    const bool has_crossed_link =
        WhenceOf(context_, message.Part(i, 1), source) == Whence::kBeyondLink;
    if (has_crossed_link ? context_.options->access.operators.empty() : !IsFromPeer(source.origin))
      continue;
    events_.push_back(
        {std::string(message.payload_line(i).substr(message.header_bytes)), has_crossed_link});
    event_bytes_ += events_.back().text.size() + sizeof(Event);
  }
  WantWork();
}

void RemoteClients::Work() {
  for (const std::string& name : std::exchange(to_ask_, {})) {
    if (is_open_) Publish(system_, "$SYS.REQ.ACCOUNT." + name + ".CONNS", inbox_, {}, {});
  }
  event_bytes_ = 0;
  for (const Event& event : std::exchange(events_, {})) Read(event);
}

void RemoteClients::Read(const Event& event) {
  Count count = {.until_ms = context_.timers.now() + kConnsValidMs};
  std::string name;
  const bool is_good = auth::ClaimField::ReadAll(event.text, [&](auth::ClaimField& field) {
    field.TakeObject("server", [&](auth::ClaimField& server) { server.Take("id", count.server); });
    field.Take("acc", name);
    field.Take("conns", count.clients);
    // Both ends report a link, so it would count twice.
    if (!event.has_crossed_link) field.Take("leafnodes", count.links);
  });
  if (!is_good || !auth::DecodePublicKey(count.server)) return;
  if (std::min(count.clients, count.links) < 0 || std::max(count.clients, count.links) > INT32_MAX)
    return;
  const auto account = context_.accounts.Find(name);
  const auto found = account ? followed_.find(*account) : followed_.end();
  if (found == followed_.end()) return;
  Followed& followed = found->second;
  std::erase_if(followed.counts, [&](const Count& old) { return old.server == count.server; });
  if (count.clients + count.links == 0 || followed.counts.size() >= kServersMax) return;
  followed.counts.push_back(std::move(count));

  const bool is_new_limit = context_.timers.now() < followed.changed_until_ms;
  const uint64_t late_ns = std::min(context_.now_ns, kConnsLateMs * 1'000'000);
  for (const SeatKind kind : kSeatKinds) {
    const int64_t limit = SeatLimit(context_.versions.Find(*account), kind);
    if (limit < 0) continue;
    const int64_t room = std::max<int64_t>(limit - Sum(followed, kind, is_new_limit), 0);
    CloseSurplusClients(context_, *account, kind, room,
                        is_new_limit ? 0 : context_.now_ns - late_ns);
  }
  followed.settles_at_ms = context_.timers.now() + kConnsLateMs;
  if (!timer_.armed()) context_.timers.Arm(timer_, kConnsLateMs);
}

// The servers with the newest clients have closed those by now, and have told so.
void RemoteClients::CloseLastingSurplus() {
  for (auto& [account, followed] : followed_) {
    if (followed.settles_at_ms == 0) continue;
    if (context_.timers.now() < followed.settles_at_ms) {
      context_.timers.Arm(timer_, kConnsLateMs);
      continue;
    }
    followed.settles_at_ms = 0;
    for (const SeatKind kind : kSeatKinds) {
      const int64_t limit = SeatLimit(context_.versions.Find(account), kind);
      if (limit >= 0)
        CloseSurplusClients(context_, account, kind,
                            std::max<int64_t>(limit - Sum(followed, kind, true), 0));
    }
  }
}

}  // namespace martlet::session
