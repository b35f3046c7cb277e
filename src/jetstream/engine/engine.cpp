#include "jetstream/engine/engine.h"

#include <algorithm>
#include <set>

#include "jetstream/api/api.h"
#include "jetstream/api/system_requests.h"
#include "jetstream/consumer/consumer.h"
#include "jetstream/gather.h"
#include "jetstream/headers.h"
#include "jetstream/move/move_source.h"
#include "jetstream/move/move_target.h"
#include "jetstream/offload/shard_offload.h"
#include "jetstream/replication/cluster.h"
#include "jetstream/replication/replica/replica.h"
#include "jetstream/sources/source_rules.h"
#include "jetstream/stream/stream_files.h"
#include "jetstream/supercluster/requests.h"
#include "jetstream/supercluster/supercluster.h"
#include "jetstream/upgrade/keep_memory.h"
#include "store/store_format.h"
#include "subject/move_mark.h"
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

// See subject/move_mark.h.
bool IsForOtherCopy(Context& context, const Incoming& message, const Sender& sender) {
  const Settings& settings = context.settings;
  if (!settings.shares_streams() || message.account == settings.system_account) return false;
  if (context.stream == nullptr && context.member == nullptr) return false;
  const uint64_t moves =
      (context.stream != nullptr ? context.stream->config() : context.member->config()).moves();
  if (std::exchange(context.move_tag_number, moves) != moves || context.move_tag.empty()) {
    context.move_tag =
        subject::MoveTagOf(context.account_name, context.name, settings.gateway_name, moves);
  }
  const std::string_view tag = subject::FindMoveTag(sender.trail, context.move_tag);
  return tag.empty() ? context.awaits_move_tags : tag != context.move_tag;
}

// The stream's own turn waits for the disk, so another one answers. During a transfer the other
// leader has the message too.
void RefuseDropped(Strand& strand, const Incoming& message) {
  constexpr size_t kWaitingAnswersMax = 1024;
  if (message.reply.empty() || strand.stream == nullptr || strand.stream->config().no_ack ||
      (strand.member != nullptr && ReplicaOf(strand)->transfers()))
    return;
  Strand& answers = strand.engine.strands->Of({}, kGatherStrand);
  // The sender cannot be paused, so beyond this its publishes time out.
  if (answers.posted_calls() >= kWaitingAnswersMax || strand.host.IsCongested())
    return answers.WantWork();
  answers.Post([account = message.account, reply = std::string(message.reply)](Strand& turn) {
    turn.Send(
        account, reply, {},
        ErrorResponse({10077, "the disk does not answer, and the stream's queue is full", 503}));
  });
}

}  // namespace

Engine::Engine(Host& host, base::TimerWheel& timers, store::Disk* disk, uint64_t seed,
               Settings settings, Directory& directory, unsigned shard)
    : context_(host, timers, disk, seed, std::move(settings), directory, shard) {
  context_.receivers.emplace(
      kRequests, EngineContext::Receiver{Handler::Bind<&Engine::OnRequest>(this), nullptr});
  context_.receivers.emplace(
      kEarlyRequests,
      EngineContext::Receiver{Handler::Bind<&Engine::OnEarlyRequest>(this), nullptr});
  context_.receivers.emplace(
      kUnanswerable,
      EngineContext::Receiver{Handler::Bind<&Engine::OnUnanswerable>(this), nullptr});
  context_.receivers.emplace(
      kGetsOfHubs, EngineContext::Receiver{Handler::Bind<&Engine::OnGetOfHub>(this), nullptr});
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

void Engine::OnRequest(const Incoming& message) {
  HandleRequest(accounts_by_id_.at(message.account)->account(), message);
}

void Engine::OnEarlyRequest(const Incoming& message) {
  if (cluster_ == nullptr) return OnRequest(message);
  cluster_->router().PerformEarly(accounts_by_id_.at(message.account)->account(),
                                  Strands::Current(), message);
}

// As a server would have said, had the account not been idle.
void Engine::OnUnanswerable(const Incoming& message) {
  if (ForwardEarlyRead(accounts_by_id_.at(message.account)->account(), message)) return;
  Strands::Current().Send(message.account, message.reply, NoRespondersBlock(message.subject), {});
}

Strand* Engine::RouteToApi(bool is_whole_api, const Incoming& message, const Sender& sender,
                           uint64_t& number) {
  const auto found = accounts_by_id_.find(message.account);
  if (found == accounts_by_id_.end() || is_whole_api != found->second->hears_whole_api())
    return nullptr;
  AccountApi& api = *found->second;
  if (api.is_idle() && to_wake_.Add(api.entry())) context_.host.WantWork();
  number = cluster_ != nullptr ? kRequests : kEarlyRequests;
  if (!is_whole_api || IsForServer(message.subject))
    return RouteRequest(api.account(), message, sender);
  number = kUnanswerable;
  // Another member may lack the interest that the requester's own server has seen.
  const bool tells = context_.shard == 0 && !message.reply.empty() &&
                     (cluster_ == nullptr || !sender.is_remote) &&
                     context_.interest.HasNoResponder(message.account, message.subject);
  return tells ? &strands_.Of(api.account().name(), kAccountStrand) : nullptr;
}

Strand* Engine::RouteRequest(Account& owner, const Incoming& message, const Sender& sender) {
  if (cluster_ != nullptr) return cluster_->router().Route(owner, message, sender);
  const std::string& account = owner.name();
  const RequestTarget target = TargetOf(message);
  const unsigned shard = target.is_stream ? context_.directory.ShardOf(account, target.name) : 0;
  // The shards join a cluster one after the other, and must agree who takes a request meanwhile.
  if (shard != 0 && target.scope == Scope::kChange && !settings().cluster_name.empty()) {
    if (context_.shard == 0) ForwardRequest(CopyOf(owner, message), target, sender);
    return nullptr;
  }
  if (target.name.empty() || shard != context_.shard) return nullptr;
  Strand& strand = strands_.Of(account, target.name);
  if (target.makes_files) strand.ExpectFiles();
  return &strand;
}

void Engine::ForwardRequest(note::Request request, const RequestTarget& target,
                            const Sender& sender) {
  const unsigned shard = context_.directory.ShardOf(request.account, target.name);
  context_.Post(shard, [request = std::move(request), name = std::string(target.name),
                        makes_files = target.makes_files, sender](EngineContext& other) {
    const Account* const account = other.find_account(request.account);
    const size_t queued = other.strands->queued_bytes;
    if (account == nullptr || (sender.connection == 0 && queued > Strands::kFullBytes)) return;
    Strand& strand = other.strands->Of(request.account, name);
    if (makes_files) strand.ExpectFiles();
    if (sender.connection != 0 && queued > Strands::kPauseBytes) strand.Pause(sender);
    strand.Queue(kEarlyRequests, ViewOf(*account, request), {});
  });
}

// Each member has handed its copy to any of its subscribers. So all choose the same stream, and its
// leader answers: the origin, or while that lacks a majority the first mirror that has one.
Strand* Engine::RouteGetOfHub(Strand& picked, const Incoming& message, uint64_t& number) {
  const Account& account = accounts_by_id_.at(message.account)->account();
  const std::string origin(DirectGet::StreamIn(message.subject));
  std::vector<std::string> names = account.listing().NamesMirroring(origin);
  if (names.empty() || !settings().options.replica_reads)
    return ReplicaOf(picked)->leads() || ReplicaOf(picked)->incoming.takes_copies() ? &picked
                                                                                    : nullptr;
  names.insert(names.begin(), origin);
  for (const std::string& name : names) {
    const auto placed = cluster_->state().Find({account.name(), name});
    if (placed == nullptr || !cluster_->servers().HasMajority(placed->voters)) continue;
    const StreamConfig& config = placed->config;
    if (name == origin ? !config.allow_direct
                       : !config.mirror_direct || !WhyNoMirrorDirect(settings(), config).empty())
      continue;
    if (!cluster_->Owns(placed->key)) {
      ForwardGet(CopyOf(account, message), name);
      return nullptr;
    }
    number = kGetsOfHubs;
    return account.Find(name) != nullptr ? &strands_.Of(account.name(), name) : nullptr;
  }
  return nullptr;
}

void Engine::ForwardGet(note::Request get, const std::string& stream) {
  if (!subject::MaySend(Purpose::kResponse, get.reply)) return;
  const unsigned shard = context_.directory.ShardOf(get.account, stream);
  context_.Post(shard, [get = std::move(get), stream](EngineContext& other) {
    const Account* const account = other.find_account(get.account);
    if (account == nullptr || account->Find(stream) == nullptr) return;
    Strand& strand = other.strands->Of(get.account, stream);
    if (strand.queued_bytes() <= Strands::kStrandBytesMax)
      strand.Queue(kGetsOfHubs, ViewOf(*account, get), {});
  });
}

void Engine::OnGetOfHub(const Incoming& message) {
  if (Stream* const stream = Strands::Current().stream) stream->TakeDirectGet(message);
}

bool Engine::Take(uint64_t subscription, const Incoming& message, const Sender& sender) {
  const auto receiver = context_.receivers.find(subscription);
  if (context_.closes || receiver == context_.receivers.end() ||
      (context_.sends_to_clients_only && !receiver->second.is_client))
    return true;
  if (receiver->second.is_immediate) [[unlikely]] {
    receiver->second.handler(message);
    return true;
  }
  // Whoever configures a mirror chooses the prefix of its requests.
  if (sender.is_follower && receiver->second.is_publish) return true;
  Context* const context = receiver->second.context;
  Strand* strand = context != nullptr
                       ? static_cast<Strand*>(context)
                       : RouteToApi(receiver->second.is_whole_api, message, sender, subscription);
  if (context != nullptr && (context->awaits_move_tags || !sender.trail.empty()) &&
      !receiver->second.is_client && IsForOtherCopy(*context, message, sender)) [[unlikely]]
    return true;
  if (sender.asks_each_member && receiver->second.is_shared && strand->member != nullptr)
    strand = RouteGetOfHub(*strand, message, subscription);
  if (strand == nullptr) return true;
  // Another meta leader has had this request of the system account, such as its step-down.
  if (context != nullptr && strand->member == nullptr && cluster_ != nullptr &&
      strand->name == kMetaStrand &&
      (cluster_->shared_meta().PredatesLeader(sender) || LeaveToMetaLeader(*cluster_, message)))
    return true;
  Arrival arrival = {
      .is_publish = receiver->second.is_publish,
      .reaches_successor =
          !receiver->second.is_client &&
          (!receiver->second.is_shared || (sender.asks_each_member && subscription != kGetsOfHubs)),
      .is_from_hub = sender.is_from_hub,
      .is_in_transfer = sender.is_in_transfer};
  // Without an answer, because another leader may have stored it.
  if (Replica* const replica = ReplicaOf(*strand)) {
    if (sender.is_from_hub) replica->dropped.OnHubMessage();
    if (replica->leadership.is_replaced() &&
        (arrival.reaches_successor || !replica->outgoing.is_frozen())) {
      if (arrival.is_publish && !replica->transfers() && !replica->watch.Predates(sender))
        replica->dropped.Add(message);
      return true;
    }
    if (replica->incoming.takes_copies()) [[unlikely]] {
      arrival.is_early = replica->incoming.IsEarly(sender);
    } else if (replica->watch.Predates(sender)) [[unlikely]] {
      if (arrival.is_publish) return true;
      if (strand->records_pulls && OverheardPulls::IsPull(message)) {
        replica->pulls.Add(message);
        return true;
      }
    }
    if (arrival.is_publish) replica->dropped.OnArrival(message);
  }
  const bool is_behind = strand->queued_bytes() > Strands::kStrandBytesMax ||
                         (strands_.queued_bytes > Strands::kPauseBytes && strand->uses_disk());
  if (is_behind) [[unlikely]] {
    if (sender.connection != 0) {
      strand->Pause(sender);
    } else if (sender.may_be_dropped && is_full()) {
      if (arrival.is_publish) RefuseDropped(*strand, message);
      strand->WantWork();  // a strand that was made for this request is freed by its turn
      return false;
    }
  }
  strand->Queue(subscription, message, arrival, receiver->second.is_client);
  return true;
}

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
  if (cluster_ != nullptr) cluster_->Stop();
  strands_.ForEach([&](Strand& strand) {
    if (strand.stream == nullptr || (!strand.is_suspended() && !strand.committer().has_pending() &&
                                     strand.stream->consumers().empty())) {
      return;
    }
    ++unsettled_;
    strand.Post([this](Strand& own) {
      // Its successor goes on serving them, or else Leadership ends them.
      const bool has_successor = own.member != nullptr && ReplicaOf(own)->has_other_voters();
      if (own.stream != nullptr && !has_successor) TellShutdown(*own.stream);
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
    if (context_.shard == 0 && cluster_->is_started())
      strands_.Of({}, kMetaStrand).Post([this](Strand&) { cluster_->meta().Save(); });
  }
  strands_.Of({}, kJournalStrand);  // so that there is one
  strands_.ForEach([&](Strand& strand) {
    ++unclosed_;
    strand.Post([on_closed](Strand& own) {
      if (!own.engine.is_held) return own.Close(on_closed);
      for (const std::unique_ptr<Task>& task : own.tasks) task->Interrupt();
      own.Close([on_closed, &own](bool cleanly) {
        KeepMemory(own);
        on_closed(cleanly);
      });
    });
  });
}

void Engine::CloseJournal() {
  if (context_.disk == nullptr) return;
  if (cluster_ != nullptr) closed_cleanly_ &= cluster_->raft().CloseLog();
  Directory& directory = context_.directory;
  const bool cleanly = keeper_.Close() && closed_cleanly_;
  // No checkpoint ends with changes now, so earlier releases can open the store again.
  if (!context_.is_held && directory.NoteClosed(cleanly) && directory.closed_streams == 0 &&
      directory.offline().size() == 0) {
    (void)store::LowerFormat(*context_.disk);
    if (!directory.closed_offloaded) (void)store::LowerFormatAfterRecall(*context_.disk);
  }
}

}  // namespace martlet::jetstream
