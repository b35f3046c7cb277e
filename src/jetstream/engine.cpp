#include "jetstream/engine.h"

#include <set>

#include "jetstream/api/api.h"
#include "jetstream/consumer/consumer.h"
#include "jetstream/replication/cluster.h"
#include "jetstream/replication/replica.h"
#include "jetstream/stream/stream_files.h"
#include "store/store_format.h"

namespace martlet::jetstream {
namespace {

void TellShutdown(const Stream& stream) {
  for (const auto& [name, consumer] : stream.consumers()) {
    consumer->Finish("409 Server Shutdown", true);
  }
}

}  // namespace

// It takes all subjects of the API but those that streams and consumers answer themselves: who asks
// for one that is not there is told so by "no responders".
class Engine::AccountApi {
 public:
  AccountApi(EngineContext& engine, AccountId id, const std::string& name)
      : account_(engine, id, name) {}

  Account& account() { return account_; }
  void Subscribe() {
    if (!inlets_.empty()) return;
    EngineContext& engine = account_.engine();
    std::vector<std::string> prefixes = {"$JS.API."};
    const std::string& domain = engine.settings.options.domain;
    if (!domain.empty()) prefixes.push_back("$JS." + domain + ".API.");
    const EngineContext::Receiver receiver = {Handler::Bind<&AccountApi::OnRequest>(this), nullptr};
    for (const std::string& prefix : prefixes) {
      for (const char* const subjects : kApiSubjects) {
        inlets_.push_back(
            std::make_unique<Inlet>(engine, account_.id(), prefix + subjects, receiver));
      }
    }
  }
  void Unsubscribe() { inlets_.clear(); }

 private:
  void OnRequest(const Incoming& message) {
    Context& context = Strands::Current();
    if (Cluster* const cluster = account_.engine().cluster) {
      return cluster->router().Perform(account_, context, message);
    }
    account_.enabled() ? PerformRequest(account_, context, message)
                       : RefuseRequest(context, message);
  }

  Account account_;
  std::vector<std::unique_ptr<Inlet>> inlets_;
};

Engine::Engine(Host& host, base::TimerWheel& timers, store::Disk* disk, uint64_t seed,
               Settings settings, Directory& directory, unsigned shard)
    : context_(host, timers, disk, seed, std::move(settings), directory, shard) {
  context_.find_account = [this](std::string_view name) {
    const auto found = accounts_.find(name);
    return found == accounts_.end() ? nullptr : &found->second->account();
  };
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
    strand.DropReplica();
  });
}

void Engine::SetSettings(Settings settings) {
  context_.settings = std::move(settings);
  if (cluster_ != nullptr) cluster_->OnSettings();
}

void Engine::Join(const Membership& membership) {
  cluster_ = std::make_unique<Cluster>(context_, membership);
  if (!is_loaded_) return;
  cluster_->WantMetaWork();
  for (const auto& [account, api] : accounts_) {
    for (const auto& [name, stream] : api->account().streams()) {
      cluster_->WantRegistration({account, name});
    }
  }
}

void Engine::SetServers(const std::vector<uint64_t>& servers) {
  if (cluster_ != nullptr) cluster_->SetServers(servers);
}

void Engine::OnFrame(std::string_view frame) {
  if (cluster_ != nullptr) cluster_->OnFrame(frame);
}

void Engine::HandOver() {
  if (cluster_ != nullptr) cluster_->HandOver();
}

bool Engine::is_settled() const {
  return unsettled_ == 0 && !loader_.is_loading() &&
         (!stops_ || cluster_ == nullptr || cluster_->has_handed_over());
}

bool Engine::is_closed() const { return closed_ && (cluster_ == nullptr || cluster_->is_idle()); }

void Engine::SetAccounts(const std::vector<AccountSettings>& accounts) {
  std::map<std::string_view, const AccountLimits*> listed;
  for (const AccountSettings& account : accounts) {
    listed.emplace(account.name, account.limits);
    std::unique_ptr<AccountApi>& api = accounts_[account.name];
    if (api == nullptr) api = std::make_unique<AccountApi>(context_, account.id, account.name);
    accounts_by_id_[account.id] = &api->account();
  }
  std::set<std::string_view> disabled;
  size_t enabled = 0;
  for (const auto& [name, api] : accounts_) {
    const auto found = listed.find(name);
    found == listed.end() ? api->Unsubscribe() : api->Subscribe();
    if (found != listed.end() && found->second != nullptr) {
      ++enabled;
      api->account().Enable(*found->second);
      loader_.LoadClosed(name);
    } else if (api->account().enabled()) {
      api->account().Disable();
      disabled.insert(name);
    }
  }
  context_.directory.accounts = enabled;
  if (cluster_ != nullptr) cluster_->OnSettings();
  if (disabled.empty()) return;
  // Also those without a stream, which may be about to get one.
  strands_.ForEach([&](Strand& strand) {
    if (!disabled.contains(strand.account_name)) return;
    ++unsettled_;
    strand.Post([this](Strand& own) {
      if (own.stream != nullptr && own.replica == nullptr) CloseStream(own);
      --unsettled_;
    });
  });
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
  if (account.enabled()) loader_.LoadClosed(account.name());
}

Account* Engine::FindAccount(std::string_view name) const {
  Account* const account = context_.find_account(name);
  return account != nullptr && account->enabled() ? account : nullptr;
}

void Engine::Load() {
  is_loaded_ = true;
  if (cluster_ != nullptr) cluster_->Start();
  if (context_.disk != nullptr) loader_.LoadAll();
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

// Null: it is for another shard, or for nobody.
Strand* Engine::RouteRequest(const Incoming& message, const Sender& sender) {
  if (cluster_ != nullptr)
    return cluster_->router().Route(*accounts_by_id_.at(message.account), message, sender);
  const std::string& account = accounts_by_id_.at(message.account)->name();
  const RequestTarget target = TargetOf(message);
  const unsigned shard = target.is_stream ? context_.directory.ShardOf(account, target.name) : 0;
  if (target.name.empty() || shard != context_.shard) return nullptr;
  Strand& strand = strands_.Of(account, target.name);
  if (target.makes_files) strand.ExpectFiles();
  return &strand;
}

bool Engine::Take(uint64_t subscription, const Incoming& message, const Sender& sender) {
  const auto receiver = context_.receivers.find(subscription);
  if (context_.sends_to_clients_only || context_.closes || receiver == context_.receivers.end())
    return true;
  Context* const context = receiver->second.context;
  Strand* const strand =
      context != nullptr ? static_cast<Strand*>(context) : RouteRequest(message, sender);
  if (strand == nullptr) return true;
  // Silently, because another leader may have stored it.
  if (const Replica* const replica = strand->replica) {
    if (replica->leadership.is_replaced() ||
        (receiver->second.is_publish && replica->watch.Predates(sender)))
      return true;
  }
  const bool is_behind = strand->queued_bytes() > Strands::kStrandBytesMax ||
                         (strands_.queued_bytes > Strands::kPauseBytes && strand->uses_disk());
  if (is_behind) [[unlikely]] {
    if (sender.connection != 0) {
      strand->Pause(sender);
    } else if (sender.may_be_dropped && is_full()) {
      strand->WantWork();  // a strand that was made for this request is freed by its turn
      return false;
    }
  }
  strand->Queue(subscription, receiver->second.is_publish, message);
  return true;
}

void Engine::OnInterestChanged(AccountId account, std::string_view filter) {
  const auto found = context_.push_consumers.find(account);
  if (found == context_.push_consumers.end()) return;
  found->second.ForEachOverlapping(filter, [&](Consumer* consumer) {
    consumer->WantInterestCheck();
    return true;
  });
}

void Engine::OnInterestChanged() {
  for (const auto& [account, consumers] : context_.push_consumers) OnInterestChanged(account, ">");
}

void Engine::Work() {
  context_.BeginTurn();
  for (const Directory::Call& call : context_.directory.TakeCalls(context_.shard)) {
    if (!context_.closes) call(context_);
  }
  if (cluster_ != nullptr) cluster_->Work();
  strands_.Run();
  if (cluster_ != nullptr) cluster_->Work();
  context_.cache.Trim();
  context_.EndTurn();
}

void Engine::MakeReport(ReportRequest request, std::function<void(Report)> done) {
  if (context_.closes) return done({});
  Strand& own = strands_.Of({}, request.is_health_check ? kHealthStrand : kMonitorStrand);
  own.Post([request = std::move(request), done = std::move(done)](Strand& strand) {
    done(jetstream::MakeReport(strand, strand.engine.enabled_accounts(), request));
  });
}

bool Engine::TryPublish(uint64_t subscription, const Incoming& message, Strand::OnTrial done) {
  const auto receiver = context_.receivers.find(subscription);
  if (context_.closes || receiver == context_.receivers.end() || !receiver->second.is_publish) {
    return false;
  }
  static_cast<Strand*>(receiver->second.context)->QueueTrial(message, std::move(done));
  return true;
}

void Engine::Stop() {
  stops_ = true;
  HandOver();
  strands_.ForEach([&](Strand& strand) {
    if (strand.stream == nullptr ||
        (!strand.is_suspended() && strand.stream->consumers().empty())) {
      return;
    }
    ++unsettled_;
    strand.Post([this](Strand& own) {
      if (own.stream != nullptr) TellShutdown(*own.stream);
      --unsettled_;
    });
  });
}

void Engine::Close() {
  if (std::exchange(context_.closes, true)) return;
  context_.awaiting.WakeAll();
  const auto on_closed = [this](bool cleanly) {
    closed_cleanly_ &= cleanly;
    if (--unclosed_ > 0) return;
    CloseJournal();
    closed_ = true;
  };
  if (cluster_ != nullptr) {
    cluster_->Close();
    strands_.Of({}, kMetaStrand).Post([this](Strand&) { cluster_->meta().Save(); });
  }
  strands_.Of({}, kJournalStrand);  // so that there is one
  strands_.ForEach([&](Strand& strand) {
    ++unclosed_;
    strand.Post([on_closed](Strand& own) { own.Close(on_closed); });
  });
}

void Engine::CloseJournal() {
  if (context_.disk == nullptr) return;
  Directory& directory = context_.directory;
  const bool cleanly = keeper_.Close() && closed_cleanly_;
  // No checkpoint ends with changes now, so earlier releases can open the store again.
  if (directory.NoteClosed(cleanly) && directory.closed_streams == 0 &&
      directory.offline().size() == 0) {
    (void)store::LowerFormat(*context_.disk);
  }
}

}  // namespace martlet::jetstream
