// JetStream without a server: a clock that stands still, and subscribers that remember.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/timer_wheel.h"
#include "delayed_disk.h"
#include "jetstream/engine/engine.h"
#include "jetstream/host.h"
#include "simulated_disk.h"
#include "subject/subject.h"

namespace martlet::jetstream {

class World {
 public:
  struct Sent {
    std::string subject;
    std::string reply;
    std::string headers;
    std::string body;
  };

  /// Of `sizes` those of the files and the cache count, and the number of shards. With several, the
  /// disk takes a few turns for its calls.
  explicit World(store::Disk* disk, Settings sizes = {}) : disk_(disk), sizes_(std::move(sizes)) {
    Start();
  }
  ~World() { Kill(); }

  /// As after a new start of the server. Without a stop it is killed.
  void Start() {
    Kill();
    if (disk_ != nullptr) replayed = store::Journal::Recover(*disk_).value();
    timers_ = std::make_unique<base::TimerWheel>(static_cast<uint64_t>(now_ns / kMillisecondNs));
    directory_ = std::make_unique<Directory>(sizes_.options.shards);
    for (unsigned i = 0; i < sizes_.options.shards; ++i) shards_.emplace_back(*this, i);
    const AccountLimits unlimited;
    for (Shard& shard : shards_) {
      shard.engine->SetAccounts({{subject::kGlobalAccount, "$G", &unlimited}});
      shard.engine->Load();
    }
  }
  /// Turns that are under way run to their ends, but nobody hears of them.
  void Kill() {
    const size_t heard = sent.size();
    const bool looped = std::exchange(loops_back, false);
    for (Shard& shard : shards_) {
      if (shard.disk) shard.disk->Hang(nullptr);
      shard.engine.reset();
    }
    shards_.clear();
    sent.resize(heard);
    loops_back = looped;
  }
  /// For the next start.
  void set_shards(unsigned shards) { sizes_.options.shards = shards; }
  /// A clean shutdown. Only Start() may follow.
  void Stop() {
    for (Shard& shard : shards_) shard.engine->Stop();
    Work();
    for (Shard& shard : shards_) shard.engine->Close();
    Work();
  }
  void SetAccounts(const std::vector<AccountSettings>& accounts) {
    for (Shard& shard : shards_) shard.engine->SetAccounts(accounts);
    Work();
  }
  /// See DelayedDisk.
  void Hang(const store::DelayedDisk::Paths& paths) {
    for (Shard& shard : shards_) shard.disk->Hang(paths);
  }

  /// Publishes without letting the engine work.
  void Publish(std::string_view subject, std::string_view body, std::string_view reply = {},
               std::string_view headers = {}) {
    for (const auto& [number, filter] : subscriptions_) {
      if (!subject::Matches(filter.second, subject) ||
          (for_clients_ && filter.first != for_clients_))
        continue;
      const Incoming message = {subject::kGlobalAccount, subject, reply, headers, body};
      if (!filter.first->engine->Take(number, message, sender)) ++dropped;
    }
  }
  /// One turn.
  void Turn() {
    wants_work_ = false;
    for (Shard& shard : shards_) shard.engine->Work();
  }
  void Work() {
    Turn();
    WorkIfWanted();
  }
  bool wants_work() const { return wants_work_; }
  /// Fires the timers without letting the engine work.
  void Advance(int64_t ns) {
    now_ns += ns;
    timers_->SetNow(static_cast<uint64_t>(now_ns / kMillisecondNs));
    timers_->Advance(static_cast<uint64_t>(now_ns / kMillisecondNs));
  }
  /// As in the server, the engine gets no turn that it has not asked for.
  void Pass(int64_t ns) {
    Advance(ns);
    WorkIfWanted();
  }
  /// Whether any client has a subscription.
  void SetListening(bool listening) {
    listening_ = listening;
    for (Shard& shard : shards_) shard.engine->OnInterestChanged();
  }
  /// Returns what came back to the asker; empty if nothing did.
  std::string Ask(std::string_view subject, std::string_view body, std::string_view headers = {}) {
    const std::string inbox = "_INBOX." + std::to_string(++asked_);
    Publish(subject, body, inbox, headers);
    Work();
    for (const Sent& one : sent) {
      if (one.subject == inbox) return one.body.empty() ? one.headers : one.body;
    }
    return {};
  }
  /// What was sent to a subject since the last call.
  std::vector<Sent> TakeSent(std::string_view subject) {
    std::vector<Sent> found;
    for (const Sent& one : sent) {
      if (one.subject == subject) found.push_back(one);
    }
    std::erase_if(sent, [&](const Sent& one) { return one.subject == subject; });
    return found;
  }

  /// That of the first shard.
  Engine& engine() { return *shards_.front().engine; }
  Directory& directory() { return *directory_; }
  size_t subscriptions() const { return subscriptions_.size(); }
  /// Null if there is none.
  Stream* Find(std::string_view name) {
    return shards_[directory_->ShardOf("$G", name)].engine->FindAccount("$G")->Find(name);
  }

  store::ReplayReport replayed;
  std::vector<Sent> sent;
  std::vector<std::string> log;
  int64_t now_ns = int64_t{1'800'000'000} * kSecondNs;
  int64_t set_back_ns = 0;  // of the time of day; timers do not notice it
  bool loops_back = false;  // the engine's messages reach its own subscriptions, as in the server
  bool congested = false;
  base::MemoryGuard memory;
  uint64_t link = 0;  // behind which all subscribers are
  Sender sender;      // of all messages
  int pauses = 0;     // of that sender, which have not ended
  uint64_t dropped = 0;
  uint64_t calls = 0;  // for the time and for subscribers

 private:
  void WorkIfWanted() {
    while (wants_work_) Turn();
  }
  struct Shard final : Host, Interest {
    Shard(World& its_world, unsigned number) : world(its_world) {
      const Settings& sizes = world.sizes_;
      if (world.disk_ != nullptr)
        disk.emplace(*world.disk_, number + world.numbers_, sizes.options.shards > 1);
      engine.emplace(*this, *world.timers_, disk ? &*disk : nullptr, ++world.numbers_,
                     Settings{.options = {.enabled = true,
                                          .max_memory_bytes = int64_t{1} << 40,
                                          .max_store_bytes = int64_t{1} << 40},
                              .server_name = "w",
                              .block_bytes = sizes.block_bytes,
                              .journal_file_bytes = sizes.journal_file_bytes,
                              .cache_bytes = sizes.cache_bytes},
                     *world.directory_, number);
    }

    uint64_t Subscribe(AccountId /*account*/, std::string_view subject) override {
      world.subscriptions_[++world.numbers_] = {this, std::string(subject)};
      return world.numbers_;
    }
    void Unsubscribe(uint64_t subscription) override { world.subscriptions_.erase(subscription); }
    bool Publish(const Outgoing& message) override {
      world.sent.push_back({std::string(message.subject), std::string(message.reply),
                            std::string(message.headers), std::string(message.body)});
      world.for_clients_ = subject::MayStore(message.purpose) ? nullptr : this;
      if (world.loops_back)
        world.Publish(message.subject, message.body, message.reply, message.headers);
      world.for_clients_ = nullptr;
      return world.listening_;
    }
    Interest& interest() override { return *this; }
    bool IsWanted(AccountId /*account*/, std::string_view /*subject*/, Audience /*audience*/,
                  std::string_view /*group*/) override {
      ++world.calls;
      return world.listening_;
    }
    uint64_t LinkTo(AccountId /*account*/, std::string_view /*subject*/) override {
      return world.link;
    }
    const base::MemoryGuard& Memory() override { return world.memory; }
    bool IsCongested() override { return world.congested; }
    void WantWork() override { world.wants_work_ = true; }
    void WakeShard(unsigned /*shard*/) override { WantWork(); }
    void Pause(const Sender& /*sender*/) override { ++world.pauses; }
    void Resume(const Sender& /*sender*/) override { --world.pauses; }
    void Report(base::LogLevel /*level*/, const std::string& line) override {
      world.log.push_back(line);
    }
    int64_t Now() override {
      ++world.calls;
      return world.now_ns - world.set_back_ns;
    }
    uint64_t SteadyMs() override { return static_cast<uint64_t>(world.now_ns / kMillisecondNs); }

    World& world;
    std::optional<store::DelayedDisk> disk;
    std::optional<Engine> engine;
  };

  store::Disk* const disk_;
  Settings sizes_;
  std::unique_ptr<base::TimerWheel> timers_;
  std::unique_ptr<Directory> directory_;
  std::map<uint64_t, std::pair<Shard*, std::string>> subscriptions_;
  std::deque<Shard> shards_;
  const Shard* for_clients_ = nullptr;  // it sends what, as in the server, no other shard gets
  uint64_t numbers_ = 0;
  uint64_t asked_ = 0;
  bool wants_work_ = false;
  bool listening_ = true;
};

}  // namespace martlet::jetstream
