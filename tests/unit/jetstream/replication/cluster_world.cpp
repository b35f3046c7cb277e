#include "cluster_world.h"

#include <algorithm>
#include <charconv>
#include <utility>

#include "jetstream/headers.h"
#include "jetstream/replication/cluster_info.h"
#include "subject/subject.h"

namespace martlet::jetstream {
namespace {

constexpr uint64_t kClusterId = 99;

uint64_t LeadingNumber(std::string_view text) {
  uint64_t number = 0;
  std::from_chars(text.data(), text.data() + text.size(), number);
  return number;
}

}  // namespace

uint64_t ClusterWorld::Reply::Number(std::string_view name) const {
  const std::string key = "\"" + std::string(name) + "\":";
  const size_t at = body.find(key);
  return at == std::string::npos ? 0
                                 : LeadingNumber(std::string_view(body).substr(at + key.size()));
}

uint64_t ClusterWorld::Reply::HeaderNumber(std::string_view name) const {
  return LeadingNumber(HeaderOf(headers, name));
}

ClusterWorld::Shard::Shard(Server& server, unsigned index) : server_(server), index_(index) {}

uint64_t ClusterWorld::Shard::Subscribe(AccountId account, std::string_view subject) {
  subscriptions[++server_.world_.numbers_] = {account, std::string(subject), server_.world_.now_};
  return server_.world_.numbers_;
}

uint64_t ClusterWorld::Shard::SubscribeForTransfer(AccountId account, std::string_view subject,
                                                   bool /*is_for_hubs*/) {
  const uint64_t number = Subscribe(account, subject);
  subscriptions[number].marks = true;
  return number;
}

void ClusterWorld::Shard::WakeShard(unsigned shard) { server_.shards_[shard].wants_work = true; }

ClusterWorld::Server::Server(ClusterWorld& world, size_t index)
    : name("n" + std::to_string(index)), world_(world), index_(index), founds_(index == 0) {
  settings = {.options = {.enabled = true,
                          .max_memory_bytes = int64_t{1} << 40,
                          .max_store_bytes = int64_t{1} << 40},
              .server_name = name,
              .cluster_name = "C",
              .system_account = kSystemAccount,
              .system_account_name = "SYS",
              .block_bytes = 2048,
              .journal_file_bytes = 64 << 10};
  Wipe();
}

void ClusterWorld::Server::Wipe() {
  disk = std::make_unique<store::SimulatedDisk>(world_.random.Next());
  id = 1 + world_.random.Next() % raft::kServerIdMax;
}

void ClusterWorld::Server::Start() {
  Report("starts with " + std::to_string(shard_count) + " shards");
  ++starts_;
  (void)store::Journal::Recover(*disk);
  timers_.emplace(world_.now_);
  directory_.emplace(shard_count);
  delayed_.emplace(*disk, 0, false);
  for (unsigned i = 0; i < shard_count; ++i) shards_.emplace_back(*this, i);
  const AccountLimits unlimited;
  for (unsigned i = 0; i < shard_count; ++i) {
    Engine& engine = shards_[i].engine.emplace(shards_[i], *timers_, &*delayed_,
                                               world_.random.Next(), settings, *directory_, i);
    if (joins) engine.Join({kClusterId, id, founds_});
    engine.SetAccounts({{subject::kGlobalAccount, "$G", &unlimited}});
    engine.Load();
  }
  paused_until_ = hung_until_ = 0;
  stops_at_ = UINT64_MAX;
  disk_goes_on_at_ = world_.now_;
  world_.TellRoutes();
}

void ClusterWorld::Server::Kill(bool power) {
  if (!is_up()) return;
  Report(power ? "ends" : "loses its power");
  is_dying_ = true;
  disk->FailAfter(0);
  delayed_->Hang(nullptr);
  for (Shard& shard : shards_) shard.engine.reset();
  shards_.clear();
  power ? disk->Kill() : disk->Crash();
  disk->Heal();
  input_.clear();
  fences_in_flight_.clear();
  is_dying_ = false;
  world_.TellRoutes();
}

void ClusterWorld::Server::Stop() {
  if (!is_up() || stops_at_ != UINT64_MAX) return;
  stops_at_ = world_.now_ + 1000;
  Deliver(index_, [this] {
    for (Shard& shard : shards_) shard.engine->Stop();
  });
}

Replica* ClusterWorld::Server::Find(const std::string& stream) {
  return is_up() && joins
             ? shards_[directory_->ShardOf("$G", stream)].cluster().replicas().Find({"$G", stream})
             : nullptr;
}

std::string ClusterWorld::Server::Complaint() {
  if (!is_up() || !joins) return {};
  if (const std::string error = MetaError(cluster()); !error.empty()) return name + ": " + error;
  for (Shard& shard : shards_) {
    const std::vector<OfflineStream> streams = UnhealthyReplicas(shard.cluster(), {});
    if (!streams.empty()) return name + ": " + streams.front().Describe();
    if (shard.cluster().state().revision() != cluster().state().revision())
      return name + ": a shard is behind";
  }
  return {};
}

bool ClusterWorld::Server::Publish(const Outgoing& message) {
  if (world_.on_publish && !is_dying_) world_.on_publish(message);
  // A dead letter goes to a stream, and the ack to a consumer.
  if (message.purpose == Purpose::kRepublish || message.subject.starts_with("$JS.DLQ.")) {
    return !is_dying_ && world_.Publish(index_, {message.account, message.subject, message.reply,
                                                 message.headers, message.body});
  }
  const auto open = world_.open_.find(message.subject);
  if (is_dying_ || open == world_.open_.end() || world_.now_ < lacks_interest_until) return false;
  if (world_.routes_[index_][open->second.via] != Route::kUp) return true;
  world_.At(world_.now_ + 1,
            [this, inbox = open->first,
             reply = Reply{std::string(message.reply), std::string(message.headers),
                           std::string(message.body)}] { world_.Answer(inbox, reply); });
  return true;
}

bool ClusterWorld::Server::IsWanted(AccountId account, std::string_view subject,
                                    Audience audience) {
  const auto subscribes = [&](const Server& one) {
    return world_.routes_[index_][one.index_] != Route::kDown &&
           one.HasSubscribed(account, subject, false, 0);
  };
  if (audience == Audience::kAnybodyOrStream && std::ranges::any_of(world_.servers, subscribes))
    return true;
  const auto open = world_.open_.find(subject);
  return open != world_.open_.end() && open->second.account == account &&
         world_.now_ >= lacks_interest_until;
}

void ClusterWorld::Server::Report(const std::string& line) {
  if (!is_dying_) world_.log += std::to_string(world_.now_) + " " + name + " " + line + "\n";
}

// The clocks of the servers differ.
int64_t ClusterWorld::Server::Now() {
  return int64_t{1'800'000'000} * kSecondNs +
         static_cast<int64_t>(world_.now_ + 30 * index_ + clock_ahead_ms) * kMillisecondNs;
}

bool ClusterWorld::Server::SendFrame(uint64_t server, unsigned shard, std::string_view frame) {
  const auto to = std::ranges::find(world_.servers, server, &Server::id);
  if (is_dying_ || to == world_.servers.end() || !to->is_up()) return false;
  world_.frame_bytes += frame.size();
  const Route route = world_.routes_[index_][to->index_];
  if (route != Route::kUp) return route == Route::kSilent;
  if (world_.random.Below(100) < world_.lost_frames_in_100) return true;
  to->Deliver(
      index_,
      [&peer = *to, shard, bytes = std::string(frame)] {
        if (shard < peer.shards_.size()) peer.shards_[shard].engine->OnFrame(bytes);
      },
      frame.size());
  return true;
}

bool ClusterWorld::Server::HasSubscribed(AccountId account, std::string_view subject, bool marks,
                                         uint64_t delay_ms) const {
  return std::ranges::any_of(shards_, [&](const Shard& shard) {
    return std::ranges::any_of(shard.subscriptions, [&](const auto& entry) {
      const Shard::Subscription& one = entry.second;
      return one.account == account && one.marks == marks && one.since + delay_ms <= world_.now_ &&
             subject::Matches(one.filter, subject);
    });
  });
}

uint64_t ClusterWorld::Server::Fence() {
  fence_times_.push_back(world_.now_);
  input_.emplace(world_.now_ + 1 + world_.interest_delay_ms * world_.servers.size(), [] {});
  return fence_times_.size();
}

void ClusterWorld::Server::PassFences() {
  const uint64_t before = passed_fences_;
  const uint64_t delay_ms = world_.interest_delay_ms * world_.servers.size();
  while (passed_fences_ < fence_times_.size() &&
         fence_times_[passed_fences_] + delay_ms < world_.now_ &&
         (fences_in_flight_.empty() || *fences_in_flight_.begin() > passed_fences_))
    ++passed_fences_;
  if (passed_fences_ == before) return;
  for (Shard& shard : shards_) shard.engine->OnFencePassed();
}

void ClusterWorld::Server::Take(const Incoming& message, const Sender& sender) {
  fences_in_flight_.erase(fences_in_flight_.find(sender.fence));
  for (Shard& shard : shards_) {
    for (const auto& [number, one] : shard.subscriptions) {
      if (one.account == message.account && subject::Matches(one.filter, message.subject)) {
        shard.engine->Take(number, message, sender);
      }
    }
  }
}

// A turn that yields asks for more work, but time must pass as well. Threads do not keep in step.
bool ClusterWorld::Server::Work() {
  const size_t late = shards_.size() == 1 ? 1 : world_.random.Below(3 * kShardsMax);
  for (int turns = 0, worked = 1; turns < 64 && std::exchange(worked, 0) > 0; ++turns) {
    for (size_t i = 0; i < shards_.size(); ++i) {
      if (i == late || !std::exchange(shards_[i].wants_work, false)) continue;
      shards_[i].engine->Work();
      ++worked;
    }
  }
  return std::ranges::any_of(shards_, &Shard::wants_work);
}

void ClusterWorld::Server::Deliver(size_t from, std::function<void()> call, size_t bytes) {
  uint64_t& last = last_input_at_[from];
  last = std::max(last, world_.now_ + 1 + world_.random.Below(2));
  const bool is_far = from != index_ && (world_.far == this || world_.far == &world_.servers[from]);
  if (is_far) last += bytes / world_.far_bytes_in_ms;
  input_.emplace(last + (is_far ? world_.far_delay_ms : 0), std::move(call));
}

uint64_t ClusterWorld::Server::Run() {
  const uint64_t now = world_.now_;
  if (!is_up()) return UINT64_MAX;
  if (now < paused_until_) return paused_until_;
  timers_->SetNow(now);
  while (!input_.empty() && input_.begin()->first <= now) input_.extract(input_.begin()).mapped()();
  PassFences();
  timers_->Advance(now);
  if (disk_goes_on_at_ <= now) {
    disk_goes_on_at_ = UINT64_MAX;
    waits_since_ = kNoTime;
    delayed_->Hang([this](const std::string& path) {
      const bool is_log_hung =
          world_.now_ < log_hung_until_ && path.starts_with("raft/") && path.ends_with(".log");
      if (!is_log_hung && world_.now_ >= hung_until_ && world_.random.Below(3) != 0) return false;
      waits_since_ = std::min(waits_since_, world_.now_);
      disk_goes_on_at_ = std::max(world_.now_ + 1, hung_until_);
      return true;
    });
  }
  const bool stops = stops_at_ != UINT64_MAX;
  const auto all = [&](bool (Engine::*holds)() const) {
    return std::ranges::all_of(shards_, [&](Shard& shard) { return (*shard.engine.*holds)(); });
  };
  if (stops && input_.empty() && (all(&Engine::is_settled) || now >= stops_at_)) {
    for (Shard& shard : shards_) shard.engine->Close();
  }
  const bool wants_work = Work();
  if (stops && all(&Engine::is_closed)) {
    Kill(true);
    return UINT64_MAX;
  }
  if (wants_work || stops) return now + 1;
  return std::min(
      {timers_->NextTick(), disk_goes_on_at_, input_.empty() ? UINT64_MAX : input_.begin()->first});
}

ClusterWorld::ClusterWorld(uint64_t seed, size_t count)
    : random(seed), routes_(count, std::vector(count, Route::kUp)) {
  for (size_t i = 0; i < count; ++i) servers.emplace_back(*this, i);
}

ClusterWorld::~ClusterWorld() {
  for (Server& server : servers) server.Kill(true);
}

void ClusterWorld::Pass(uint64_t ms) {
  for (const uint64_t end = now_ + ms; now_ < end;) {
    while (!calls_.empty() && calls_.begin()->first <= now_)
      calls_.extract(calls_.begin()).mapped()();
    uint64_t next = end;
    for (Server& server : servers) next = std::min(next, server.Run());
    for (const Server& server : servers) {
      if (server.input_.empty()) continue;
      next = std::min(next, std::max(server.input_.begin()->first, server.paused_until_));
    }
    if (!calls_.empty()) next = std::min(next, calls_.begin()->first);
    now_ = std::max(next, now_ + 1);
  }
}

bool ClusterWorld::Await(const std::function<bool()>& condition, uint64_t timeout_ms) {
  const uint64_t end = now_ + timeout_ms;
  for (uint64_t step = 1; !condition(); step = std::min<uint64_t>(step + 1, 100)) {
    if (now_ >= end) return false;
    Pass(step);
  }
  return true;
}

std::string ClusterWorld::Complaint() {
  for (Server& server : servers) {
    if (std::string complaint = server.Complaint(); !complaint.empty()) return complaint;
  }
  return {};
}

bool ClusterWorld::StartAll() {
  return Await([&] {
    bool all_run = true;
    for (Server& server : servers) {
      if (!server.is_up()) server.Start();
      all_run &= server.stops_at_ == UINT64_MAX &&
                 now_ >= std::max(server.paused_until_, server.hung_until_);
    }
    return all_run && Complaint().empty();
  });
}

void ClusterWorld::Cut(size_t from, size_t to, bool noticed) {
  routes_[from][to] = noticed ? Route::kDown : Route::kSilent;
  if (noticed) routes_[to][from] = Route::kDown;
  TellRoutes();
}

void ClusterWorld::Reconnect(uint64_t late_ms) {
  const uint64_t arrival = now_ + late_ms;
  for (std::function<void()>& call : std::exchange(held_back_, {})) At(arrival, std::move(call));
  for (std::vector<Route>& row : routes_) std::ranges::fill(row, Route::kUp);
  TellRoutes();
}

void ClusterWorld::TellRoutes() {
  for (Server& server : servers) {
    if (!server.is_up()) continue;
    std::vector<uint64_t> others;
    for (const Server& other : servers) {
      if (&other != &server && other.is_up() &&
          routes_[server.index_][other.index_] != Route::kDown) {
        others.push_back(other.id);
      }
    }
    server.Deliver(server.index_, [&server, others] { server.engine().SetServers(others); });
  }
}

void ClusterWorld::Answer(const std::string& inbox, const std::optional<Reply>& reply) {
  const auto open = open_.find(inbox);
  if (open == open_.end()) return;
  open->second.stays ? open->second.on_reply(reply) : open_.extract(open).mapped().on_reply(reply);
}

void ClusterWorld::Listen(size_t via, const std::string& inbox, OnReply on_message) {
  open_[inbox] = {via, std::move(on_message), subject::kGlobalAccount, true};
}

bool ClusterWorld::Publish(size_t via, const Incoming& message) {
  const auto is_reached = [&](const Server& server, bool marks) {
    const uint64_t delay_ms = server.index_ == via ? 0 : interest_delay_ms * via;
    return server.is_up() && servers[via].is_up() && routes_[via][server.index_] != Route::kDown &&
           server.HasSubscribed(message.account, message.subject, marks, delay_ms);
  };
  const bool is_marked =
      std::ranges::any_of(servers, [&](const Server& one) { return is_reached(one, true); });
  bool has_responder = false;
  for (Server& server : servers) {
    if (!is_reached(server, false)) continue;
    has_responder = true;
    const uint64_t heard_until = now_ - std::min(now_, interest_delay_ms * via);
    const auto fence = static_cast<uint64_t>(
        std::ranges::upper_bound(server.fence_times_, heard_until) - server.fence_times_.begin());
    server.fences_in_flight_.insert(fence);
    const auto take = [fence, is_marked, &server, run = server.starts_, account = message.account,
                       subject = std::string(message.subject), reply = std::string(message.reply),
                       headers = std::string(message.headers), body = std::string(message.body)] {
      if (server.starts_ != run) return;
      server.Take({account, subject, reply, headers, body},
                  {.fence = fence, .is_in_transfer = is_marked});
    };
    if (routes_[via][server.index_] == Route::kUp) {
      server.Deliver(via, take);
    } else {
      held_back_.emplace_back([&server, via, take] {
        if (server.is_up()) server.Deliver(via, take);
      });
    }
  }
  return has_responder;
}

void ClusterWorld::Request(size_t via, const std::string& subject, const std::string& body,
                           const std::string& headers, uint64_t timeout_ms, OnReply on_reply,
                           AccountId account) {
  const std::string inbox = "_INBOX." + std::to_string(++numbers_);
  open_[inbox] = {via, std::move(on_reply), account};
  if (Publish(via, {account, subject, inbox, headers, body}))
    return At(now_ + timeout_ms, [this, inbox] { Answer(inbox, std::nullopt); });
  At(now_ + 1, [this, inbox] { Answer(inbox, Reply{.headers = "NATS/1.0 503\r\n\r\n"}); });
}

ClusterWorld::Reply ClusterWorld::Ask(const std::string& subject, const std::string& body,
                                      const std::string& headers, AccountId account) {
  std::optional<Reply> answer;
  const auto via = std::ranges::find_if(servers, &Server::is_up);
  Request(
      via->index_, subject, body, headers, 5000,
      [&](const std::optional<Reply>& reply) { answer = reply.value_or(Reply()); }, account);
  Await([&] { return answer.has_value(); });
  return answer.value_or(Reply());
}

ClusterWorld::Server* ClusterWorld::LeaderOf(const std::string& stream) {
  for (Server& server : servers) {
    const Replica* const replica = server.Find(stream);
    if (replica != nullptr && replica->leads() && !replica->leadership.is_replaced())
      return &server;
  }
  return nullptr;
}

std::string ContentOf(const Replica& replica) {
  StreamRecord record = replica.store().Record();
  ReplicaRecord shared;
  shared.config_version = record.replica->config_version;
  shared.totals = record.replica->totals;
  shared.consumers = record.replica->consumers;
  shared.sources = record.replica->sources;
  record.replica = shared;
  std::string text;
  json::Writer json(text);
  WriteFields(record, json);
  const store::MessageLog& log = *replica.store().log();
  text += " first " + std::to_string(log.state().first_sequence) + " last " +
          std::to_string(log.state().last_sequence);
  const store::SubjectFilter all;
  for (uint64_t at = log.Next(all, 1); at != 0; at = log.Next(all, at + 1)) {
    store::StoredMessage message;
    text += "\n" + std::to_string(at) + " ";
    if (!log.Read(at, message)) {
      text += "?";
      continue;
    }
    text.append(message.subject).append(" ").append(std::to_string(message.time_ns));
    text.append(" ").append(message.headers).append(message.body);
  }
  return text;
}

}  // namespace martlet::jetstream
