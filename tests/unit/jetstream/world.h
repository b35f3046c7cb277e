// JetStream without a server: a clock that stands still, and subscribers that remember.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/timer_wheel.h"
#include "jetstream/engine.h"
#include "jetstream/host.h"
#include "simulated_disk.h"
#include "subject/subject.h"

namespace martlet::jetstream {

class World final : public Host {
 public:
  struct Sent {
    std::string subject;
    std::string reply;
    std::string headers;
    std::string body;
  };

  /// Of `sizes` those of the files and the cache count.
  explicit World(store::Disk* disk, Settings sizes = {}) : disk_(disk), sizes_(std::move(sizes)) {
    Start();
  }
  ~World() override { engine_.reset(); }

  /// As after a new start of the server. Without a stop it is killed.
  void Start() {
    engine_.reset();
    subscriptions_.clear();
    if (disk_ != nullptr) replayed = store::Journal::Recover(*disk_).value();
    timers_ = std::make_unique<base::TimerWheel>(static_cast<uint64_t>(now_ns / kMillisecondNs));
    engine_ = std::make_unique<Engine>(*this, *timers_, disk_, ++numbers_,
                                       Settings{.options = {.enabled = true,
                                                            .max_memory_bytes = int64_t{1} << 40,
                                                            .max_store_bytes = int64_t{1} << 40},
                                                .server_name = "w",
                                                .block_bytes = sizes_.block_bytes,
                                                .journal_file_bytes = sizes_.journal_file_bytes,
                                                .cache_bytes = sizes_.cache_bytes});
    const AccountLimits unlimited;
    engine_->SetAccounts({{subject::kGlobalAccount, "$G", &unlimited}});
    engine_->Load();
  }

  /// Publishes without letting the engine work.
  void Publish(std::string_view subject, std::string_view body, std::string_view reply = {},
               std::string_view headers = {}) {
    for (const auto& [number, filter] : subscriptions_) {
      if (!subject::Matches(filter, subject)) continue;
      engine_->Take(number, {subject::kGlobalAccount, subject, reply, headers, body});
      wants_work_ = true;
    }
  }
  /// One turn.
  void Turn() {
    wants_work_ = false;
    engine_->Work();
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
    engine_->OnInterestChanged();
    wants_work_ = true;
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

  Engine& engine() { return *engine_; }

  store::ReplayReport replayed;
  std::vector<Sent> sent;
  std::vector<std::string> log;
  int64_t now_ns = int64_t{1'800'000'000} * kSecondNs;
  bool loops_back = false;  // the engine's messages reach its own subscriptions, as in the server
  bool congested = false;
  uint64_t calls = 0;  // for the time and for subscribers

 private:
  void WorkIfWanted() {
    while (wants_work_) Turn();
  }
  uint64_t Subscribe(AccountId /*account*/, std::string_view subject) override {
    subscriptions_[++numbers_] = subject;
    return numbers_;
  }
  void Unsubscribe(uint64_t subscription) override { subscriptions_.erase(subscription); }
  bool Publish(const Outgoing& message) override {
    sent.push_back({std::string(message.subject), std::string(message.reply),
                    std::string(message.headers), std::string(message.body)});
    if (loops_back) Publish(message.subject, message.body, message.reply, message.headers);
    return listening_;
  }
  bool IsWanted(AccountId /*account*/, std::string_view /*subject*/, Audience /*audience*/,
                std::string_view /*group*/) override {
    ++calls;
    return listening_;
  }
  bool IsCongested() override { return congested; }
  void WantWork() override { wants_work_ = true; }
  void Report(base::LogLevel /*level*/, const std::string& line) override { log.push_back(line); }
  int64_t Now() override {
    ++calls;
    return now_ns;
  }

  store::Disk* const disk_;
  const Settings sizes_;
  std::unique_ptr<base::TimerWheel> timers_;
  std::map<uint64_t, std::string> subscriptions_;
  std::unique_ptr<Engine> engine_;
  uint64_t numbers_ = 0;
  uint64_t asked_ = 0;
  bool wants_work_ = false;
  bool listening_ = true;
};

}  // namespace martlet::jetstream
