#include "jetstream/engine/engine.h"

#include <algorithm>
#include <set>

#include "jetstream/api/api.h"
#include "jetstream/api/system_requests.h"
#include "jetstream/consumer/consumer.h"
#include "jetstream/move/move_source.h"
#include "jetstream/move/move_target.h"
#include "jetstream/offload/shard_offload.h"
#include "jetstream/replication/cluster.h"
#include "jetstream/replication/replica/replica.h"
#include "jetstream/stream/stream_files.h"
#include "jetstream/supercluster/requests.h"
#include "jetstream/supercluster/supercluster.h"
#include "jetstream/upgrade/keep_memory.h"
#include "subject/supercluster.h"

namespace martlet::jetstream {
namespace {

void TellShutdown(const Stream& stream) {
  for (const auto& [name, consumer] : stream.consumers()) {
    consumer->Finish("409 Server Shutdown", true);
  }
}

std::unique_ptr<StreamMove> MakeMove(Stream& stream, StreamWriter& writer) {
  if (stream.config().Is(MoveStage::kIncoming)) return std::make_unique<MoveTarget>(stream, writer);
  return stream.config().is_leaving() ? std::make_unique<MoveSource>(stream, writer) : nullptr;
}

}  // namespace

Engine::Engine(Host& host, base::TimerWheel& timers, store::Disk* disk, uint64_t seed,
               Settings settings, Directory& directory, unsigned shard)
    : context_(host, timers, disk, seed, std::move(settings), directory, shard) {
  context_.find_account = [this](std::string_view name) {
    const auto found = accounts_.find(name);
    return found == accounts_.end() ? nullptr : &found->second->account();
  };
  context_.on_stream_changed = AnnounceStream;
  context_.make_move = MakeMove;
  context_.enabled_accounts = [this] {
    std::vector<const Account*> accounts;
    for (const auto& [name, api] : accounts_) {
      if (api->account().enabled()) accounts.push_back(&api->account());
    }
    return accounts;
  };
}

// Tasks end before the accounts, and those before the strands.
Engine::~Engine() {
  context_.closes = true;
  context_.awaiting.WakeAll();
  if (cluster_ != nullptr) cluster_->Close();
  strands_.FinishTurns();
  strands_.ForEach([](Strand& strand) {
    strand.tasks.clear();
    strand.DropMember();
  });
}

void Engine::SetSettings(Settings settings) {
  const bool shared_reads = context_.settings.options.replica_reads;
  context_.settings = std::move(settings);
  if (shared_reads != context_.settings.options.replica_reads) {
    strands_.ForEach([](Strand& strand) {
      if (strand.stream != nullptr) strand.WantWork();
    });
  }
  if (cluster_ != nullptr) cluster_->OnSettings();
}

void Engine::Join(const Membership& membership) {
  cluster_ = std::make_unique<Cluster>(context_, membership);
  if (!is_loaded_) return;
  cluster_->WantMetaWork();
  for (const auto& [account, api] : accounts_) {
    for (const auto& [name, stream] : api->account().streams()) {
      cluster_->syncs().WantRegistration({std::string(account), name});
    }
  }
}

void Engine::SetServers(const std::vector<uint64_t>& servers) {
  if (cluster_ != nullptr) cluster_->servers().SetReachable(servers);
}

void Engine::OnFrame(std::string_view frame) {
  if (cluster_ != nullptr) cluster_->OnFrame(frame);
}

void Engine::OnCongested(uint64_t server) {
  if (cluster_ != nullptr) cluster_->OnCongested(server);
}

void Engine::HandOver() {
  if (cluster_ != nullptr) cluster_->HandOver(true);
}

bool Engine::has_transfers() const {
  return cluster_ != nullptr && cluster_->replicas().has_transfers();
}

void Engine::OnFencePassed() {
  if (cluster_ == nullptr) return;
  cluster_->replicas().PokeTransfers();
  if (cluster_->router().kept() > 0) cluster_->WantRetry();
  if (cluster_->receipts().awaits_fence()) context_.host.WantWork();
}

bool Engine::is_settled() const {
  return unsettled_ == 0 && !loader_.is_loading() && (!stops_ || handover_.has_handed_over());
}

bool Engine::is_closed() const {
  return closed_ && (cluster_ == nullptr || cluster_->raft().is_idle());
}

void Engine::SetAccounts(const std::vector<AccountSettings>& accounts) {
  std::set<std::string_view> listed;
  for (const AccountSettings& account : accounts) {
    listed.insert(account.name);
    SetAccount(account);
  }
  for (const auto& [name, api] : accounts_) {
    if (!listed.contains(name)) RemoveAccount(api->account().id());
  }
}

void Engine::SetAccount(const AccountSettings& settings) {
  AccountApi*& api = accounts_by_id_[settings.id];
  if (api == nullptr) {
    auto made = std::make_unique<AccountApi>(context_, settings.id, settings.name);
    api = made.get();
    accounts_.emplace(api->account().name(), std::move(made));
  }
  Account& account = api->account();
  const bool was_known = account.is_known();
  account.SetKnown(settings.is_resolved, settings.title);
  if (!settings.has_api) {
    api->Unsubscribe();
  } else if (!api->is_subscribed()) {
    Subscribe(*api);
  }
  if (settings.limits != nullptr) {
    if (!account.enabled()) context_.directory.accounts = ++enabled_;
    account.Enable(*settings.limits, settings.tiers);
    loader_.LoadClosed(account.name());
  } else if (account.enabled() || !was_known) {
    Disable(account, false);
  }
  if (cluster_ != nullptr) cluster_->OnAccountChanged(account.name());
}

// After an upgrade it does as the engine before, whose subscriptions the held messages have.
void Engine::Subscribe(AccountApi& api) {
  const auto had = [&](const char* subjects) {
    return context_.host.HadSubscribed(api.account().id(), std::string("$JS.API.") + subjects);
  };
  const bool had_parts = had(kApiSubjects[0]);
  if (!had(">") && (had_parts || accounts_.size() <= kAwakeAccountsMin))
    return api.SubscribeToParts();
  api.SubscribeToWhole();
  if (had_parts) to_wake_.Add(api.entry());
}

void Engine::RemoveAccount(AccountId id) {
  const auto found = accounts_by_id_.find(id);
  if (found == accounts_by_id_.end() || !found->second->account().is_known()) return;
  found->second->Unsubscribe();
  Account& account = found->second->account();
  account.Forget();
  if (account.enabled()) Disable(account, account.is_resolved());
  if (cluster_ != nullptr) cluster_->OnAccountChanged(account.name());
  if (account.is_resolved() &&
      (!account.catalog().Names({}).empty() || loader_.has_closed(account.name()))) {
    context_.host.WantAccount(account.name(), true);
  }
}

void Engine::Disable(Account& account, bool keeps_memory) {
  if (account.enabled()) context_.directory.accounts = --enabled_;
  account.Disable();
  // Also those without a stream, which may be about to get one.
  strands_.ForEachOf(account.name(), [&](Strand& strand) {
    ++unsettled_;
    strand.Post([this, keeps_memory](Strand& own) {
      if (own.stream != nullptr && own.member == nullptr &&
          (!keeps_memory || own.stream->storage().files() != nullptr)) {
        CloseStream(own);
      }
      --unsettled_;
    });
  });
}

// Not in Take(), during which the host walks its subscriptions.
void Engine::Wake() {
  to_wake_.Drain([&](AccountApi& api) {
    api.SubscribeToParts();
    waking_.Add(api.entry());
    if (!waking_timer_.armed()) context_.timers.Arm(waking_timer_, kWakingMs);
  });
}

void Engine::OnWoken() {
  // While the engine is full, older messages may wait outside.
  if (!is_full() && !context_.is_held) {
    waking_first_.Drain([](AccountApi& api) { api.UnsubscribeFromWhole(); });
    waking_first_.TakeFrom(waking_);
  }
  if (!waking_first_.empty() || !waking_.empty()) context_.timers.Arm(waking_timer_, kWakingMs);
}

// When it is loaded again, it will not know which of its files the journal has changes of.
void Engine::CloseStream(Strand& strand) {
  Stream& stream = *strand.stream;
  Account& account = stream.account();
  TellShutdown(stream);
  const StreamFiles* const files = stream.storage().files();
  const bool has_files = files != nullptr;
  if (has_files) {
    strand.committer().Close();
    keeper_.Close();
    loader_.AddClosed(account.name(), {files->id(), stream.name()});
  }
  context_.host.Report(base::LogLevel::kWarning,
                       "Closed stream '" + stream.Label() +
                           "', because its account has no JetStream now; " +
                           (has_files ? "its files stay" : "it was in memory and is gone"));
  const std::vector<std::string> subjects = stream.config().subjects;
  account.Unload(stream);
  if (has_files) account.catalog().Hold(strand.name, subjects);
  AnnounceStream(account, strand.name);
  if (account.enabled()) loader_.LoadClosed(account.name());
}

Account* Engine::FindAccount(std::string_view name) const {
  Account* const account = context_.find_account(name);
  return account != nullptr && account->enabled() ? account : nullptr;
}

void Engine::Load() {
  is_loaded_ = context_.is_loading = true;
  if (settings().shares_streams() && context_.shard == 0)
    supercluster_ = std::make_unique<Supercluster>(context_);
  if (settings().has_leaves && !settings().cluster_name.empty() && settings().system_account) {
    full_links_.emplace(context_, *settings().system_account, subject::kFullLinkSubject,
                        EngineContext::Receiver{.handler = Handler::Bind<&Engine::OnFullLink>(this),
                                                .context = nullptr,
                                                .is_immediate = true});
  }
  if (cluster_ != nullptr) cluster_->Start();
  if (supercluster_ != nullptr) supercluster_->ReviewAll();
  if (context_.disk != nullptr) loader_.LoadAll();
  loader_.LoadKept();
  if (context_.shard == 0 && context_.disk != nullptr && !settings().options.offload.url.empty())
    context_.offload->remover.Resume();
  context_.is_loading = false;
  ++context_.directory.loaded_shards;
  cluster_ != nullptr ? cluster_->OnLoaded() : WantReplicas();
}

// An import leaves streams that should have replicas. The other servers may not be there yet.
void Engine::WantReplicas() {
  constexpr uint64_t kRetryMs = 1000;
  if (cluster_ != nullptr || context_.closes) return;
  for (const auto& [account, api] : accounts_) {
    for (const auto& [name, stream] : api->account().streams()) {
      if (stream->config().replicas <= 1) continue;
      if (context_.host.WantCluster() != kNotClustered)
        context_.timers.Arm(replicas_timer_, kRetryMs);
      return;
    }
  }
}

void Engine::OnFullLink(const Incoming& message) { context_.interest.OnFullLink(message.body); }

void Engine::ShareInterestChange(AccountId account, const std::string& filter) {
  if (context_.closes) return;
  for (unsigned shard = 0; shard < context_.directory.shards(); ++shard) {
    context_.Post(
        shard, [account, filter](EngineContext& own) { own.OnInterestChanged(account, filter); });
  }
}

void Engine::OnInterestChanged() {
  for (const auto& [account, consumers] : context_.push_consumers) OnInterestChanged(account, ">");
  for (const auto& [account, origins] : context_.external_origins) OnInterestChanged(account, ">");
}

void Engine::TakeCalls() {
  for (const Directory::Call& call : context_.directory.TakeCalls(context_.shard)) {
    if (!context_.closes) call(context_);
  }
}

void Engine::Work() {
  context_.BeginTurn();
  Wake();
  TakeCalls();
  if (cluster_ != nullptr) cluster_->Work();
  strands_.Run();
  if (cluster_ != nullptr) cluster_->Work();
  context_.cache.Trim(context_.memory_level() != base::MemoryLevel::kEnough);
  if (context_.discarded->FreeSome()) context_.host.WantWork();
  context_.EndTurn();
  context_.directory.set_queued_bytes(context_.shard, strands_.queued_bytes);
}

void Engine::MakeReport(ReportRequest request, std::function<void(Report)> done) {
  if (context_.closes) return done({});
  Strand& own = strands_.Of({}, request.is_health_check ? kHealthStrand : kMonitorStrand);
  own.Post([request = std::move(request), done = std::move(done)](Strand& strand) {
    done(jetstream::MakeReport(strand, strand.engine.enabled_accounts(), request));
  });
}

void Engine::Stop() {
  stops_ = true;
  if (cluster_ != nullptr) cluster_->Stop();
  strands_.ForEach([&](Strand& strand) {
    if (strand.stream == nullptr ||
        (!strand.is_suspended() && !strand.committer().has_pending() &&
         strand.stream->consumers().empty() && strand.stream->waiting_answers().empty())) {
      return;
    }
    ++unsettled_;
    strand.Post([this](Strand& own) {
      // Its successor goes on serving them, or else Leadership ends them.
      const bool has_successor = own.member != nullptr && ReplicaOf(own)->has_other_voters();
      if (own.stream != nullptr && !has_successor) {
        own.stream->waiting_answers().End();
        TellShutdown(*own.stream);
      }
      --unsettled_;
    });
  });
}

void Engine::Close() {
  if (std::exchange(context_.closes, true)) return;
  context_.awaiting.WakeAll();
  const auto on_closed = [this] {
    if (--unclosed_ > 0) return;
    CloseJournal();
    closed_ = true;
  };
  if (cluster_ != nullptr) {
    cluster_->Close();
    if (context_.shard == 0 && cluster_->is_started())
      strands_.Of({}, kMetaStrand).Post([this](Strand&) { cluster_->meta().Save(); });
  }
  strands_.Of({}, kJournalStrand);  // so that there is one
  strands_.ForEach([&](Strand& strand) {
    ++unclosed_;
    strand.Post([on_closed](Strand& own) {
      if (!own.engine.is_held) return own.Close(on_closed);
      for (const std::unique_ptr<Task>& task : own.tasks) task->Interrupt();
      own.Close([on_closed, &own] {
        KeepMemory(own);
        on_closed();
      });
    });
  });
}

void Engine::CloseJournal() {
  if (context_.disk == nullptr) return;
  if (cluster_ != nullptr) cluster_->raft().CloseLog();
  keeper_.Close();
}

}  // namespace martlet::jetstream
