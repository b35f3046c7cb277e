#include "jetstream/supercluster/supercluster.h"

#include <absl/strings/str_join.h>

#include "base/ascii.h"
#include "base/go_text.h"
#include "jetstream/strands.h"
#include "jetstream/supercluster/own_streams.h"
#include "jetstream/supercluster/requests.h"

namespace martlet::jetstream {
namespace {

constexpr std::string_view kForgetSubject = "$SYS.REQ.MARTLET.CLUSTER.FORGET";

Strand& LastingStrand(EngineContext& engine, std::string_view name) {
  Strand& strand = engine.strands->Of({}, name);
  strand.Stay();
  return strand;
}

}  // namespace

Supercluster::Supercluster(EngineContext& engine)
    : engine_(engine),
      inbox_(LastingStrand(engine, " supercluster")),
      syncs_(inbox_, engine.settings.system_account.value(), kSyncSubject,
             Handler::Bind<&Supercluster::OnSync>(this)),
      forgets_(LastingStrand(engine, kMetaStrand), engine.settings.system_account.value(),
               kForgetSubject, Handler::Bind<&Supercluster::OnForget>(this)),
      move_reports_(LastingStrand(engine, kMetaStrand), engine.settings.system_account.value(),
                    MoveReportSubject(engine.settings.gateway_name),
                    Handler::Bind<&Supercluster::OnMoveReport>(this)) {
  engine_.supercluster = this;
  engine_.timers.Arm(tick_timer_, 1);
}

bool Supercluster::is_idle() const {
  return requests_.empty() && delayed_.empty() && calls_.is_idle() &&
         (!leader_ || !leader_->requests().has_clients());
}

void Supercluster::OnTick() {
  constexpr uint64_t kTickMs = 100;
  if (engine_.closes) return;
  engine_.timers.Arm(tick_timer_, kTickMs);
  calls_.Tick();
  leaderless_.Tick();
  usage_.Tick();
  if (engine_.cluster == nullptr || !is_idle()) WantWork();
}

void Supercluster::WantWork() {
  if (engine_.closes || engine_.is_loading || std::exchange(has_work_, true)) return;
  engine_.strands->Of({}, kMetaStrand).PostForNextTurn([this](Strand&) {
    has_work_ = false;
    Work();
  });
}

void Supercluster::Submit(NameRequest request) {
  if (request_bytes_ + request.request.bytes() > kQueuedBytesMax)
    return FailRequest(engine_, std::move(request.request), NoCluster());
  request_bytes_ += request.request.bytes();
  request.since = engine_.timers.now();
  requests_.push_back(std::move(request));
  WantWork();
}

void Supercluster::Delay(note::Request request, uint64_t delay_ms) {
  if (request_bytes_ + request.bytes() > kQueuedBytesMax)
    return FailRequest(engine_, std::move(request), NoCluster());
  request_bytes_ += request.bytes();
  delayed_.emplace(engine_.timers.now() + delay_ms, std::move(request));
  WantWork();
}

void Supercluster::OnMoveReport(const Incoming& message) {
  const std::optional<MoveReport> report = ReadMoveReport(message.body);
  if (!report || !leader_) return;
  leader_->moves().OnReport(*report);
  WantWork();
}

void Supercluster::OnSync(const Incoming& message) {
  if (!store_.term() || message_bytes_ > kQueuedBytesMax) return;
  std::optional<SyncMessage> read = ReadSyncMessage(message.body);
  if (!read) return;
  message_bytes_ += sizeof *read + message.body.size();
  messages_.push_back(*std::move(read));
  WantWork();
}

void Supercluster::Review(const StreamKey& key) {
  const std::vector<std::string> owners = store_.directory().Owners(key);
  const bool is_remote = owners.size() == 1 && owners.front() != engine_.settings.gateway_name;
  engine_.directory.names().SetOwner(
      key, is_remote ? store_.directory().Find(owners.front(), key) : nullptr);
  usage_.Review(key.account);
  marks_.Review(store_.directory(), key);
  if (!leader_) return;
  leader_->OnChanged(key);
  WantWork();
}

void Supercluster::ReviewAll() {
  reviewed_ = &store_.directory();
  std::set<StreamKey> keys = OwnKeys(engine_, *reviewed_);
  for (StreamKey& key : engine_.directory.names().Keys()) keys.insert(std::move(key));
  for (const auto& [name, cluster] : reviewed_->clusters()) {
    for (const auto& [key, entry] : cluster.entries) keys.insert(key);
  }
  for (const StreamKey& key : keys) Review(key);
}

void Supercluster::OnMetaChanged(const MetaDelta& delta) {
  for (const StreamKey& key : delta.removed_streams) Review(key);
  if (delta.directory && delta.directory->replaces_all) return ReviewAll();
  for (const auto& stream : delta.streams) Review(stream->key);
  if (!delta.directory) return;
  for (const DirectoryEntry& entry : delta.directory->entries) Review(entry.key);
}

void Supercluster::Resign() {
  if (leader_) leader_->requests().RepeatAll();
  leader_.reset();
}

void Supercluster::CheckTerm() {
  if (const auto term = store_.term(); std::exchange(term_, term) != term) Resign();
}

bool Supercluster::Commit(const DirectoryChange& change) {
  const bool is_in_file = engine_.cluster == nullptr;
  if (!store_.Commit(change)) {
    Resign();
    return false;
  }
  if (is_in_file) {
    for (const DirectoryEntry& entry : change.entries) Review(entry.key);
  }
  return true;
}

void Supercluster::AdmitRequests() {
  constexpr uint64_t kBehindOthersMs = 30'000;
  while (!delayed_.empty() && delayed_.begin()->first <= engine_.timers.now()) {
    request_bytes_ -= delayed_.begin()->second.bytes();
    RepeatRequest(engine_, std::move(delayed_.extract(delayed_.begin()).mapped()));
  }
  // A stream shard that still serves would submit a repeated request again, until its hops run out.
  const bool would_return =
      engine_.cluster == nullptr && engine_.is_held && !engine_.directory.agreement().all_hold();
  for (const uint64_t now = engine_.timers.now(); !requests_.empty(); requests_.pop_front()) {
    NameRequest& next = requests_.front();
    const bool has_room = leader_ && leader_->requests().size() < PendingRequests::kActiveMax;
    const bool is_late =
        now >= next.since + (leader_ ? kBehindOthersMs : PendingRequests::kTimeoutMs);
    if ((term_ ? !has_room : would_return) && !is_late) return;
    request_bytes_ -= next.request.bytes();
    if (is_late) {
      FailRequest(engine_, std::move(next.request), NoCluster());
    } else if (leader_) {
      next.since = now;
      leader_->requests().Add(std::move(next));
    } else {
      RepeatRequest(engine_, std::move(next.request));
    }
  }
}

void Supercluster::Work() {
  constexpr uint64_t kSoonMs = 10;
  if (engine_.closes) return;
  CheckTerm();
  if (reviewed_ != &store_.directory()) ReviewAll();
  if (term_ && !leader_ && store_.is_settled()) leader_.emplace(engine_, store_);
  AdmitRequests();
  message_bytes_ = 0;
  if (!soon_timer_.armed() && (!is_idle() || (leader_ && leader_->requests().has_claims())))
    engine_.timers.Arm(soon_timer_, kSoonMs);
  if (!leader_) return messages_.clear();
  const DirectoryChange change = leader_->Prepare(std::exchange(messages_, {}));
  if ((!change.empty() || leader_->owes_answers()) && !Commit(change)) return;
  leader_->Finish();
  leader_->replacements().Advance();
  if (leader_->moves().Advance()) WantWork();
  if (leader_->has_changes()) WantWork();
}

ApiError Supercluster::Forget(const std::string& cluster) {
  const StreamDirectory& directory = store_.directory();
  const std::string& self = engine_.settings.gateway_name;
  const ClusterLinks links = engine_.interest.ClusterLinks();
  const auto counts_it = [&](const ClusterRecord& member) {
    return std::ranges::count(member.voters, cluster) > 0;
  };
  const std::string label = "cluster " + base::GoQuote(cluster);
  if (cluster == self || IsReachable(links, cluster)) return {10003, label + " is connected"};
  if (!directory.clusters().contains(cluster) &&
      std::ranges::none_of(MembersOf(directory), counts_it))
    return {10003, label + " is not known"};
  // The record and the end of the entries are one commit, so no name is free without it.
  ClusterRecord own = directory.Of(self).record;
  if (!own.is_member()) return NoCluster();
  if (std::ranges::count(own.given_up, cluster, &GivenUp::cluster) == 0 &&
      own.given_up.size() < StreamDirectory::kClustersMax)
    own.given_up.push_back(GiveUp(directory, self, cluster));
  own.complete_version = ++own.version;
  DirectoryChange change = {.clusters = {{.name = cluster, .is_forgotten = true}, std::move(own)}};
  for (const auto& [key, entry] : directory.Of(cluster).entries)
    change.entries.push_back({cluster, key});
  if (!Commit(change)) return NoCluster();
  engine_.host.Report(base::LogLevel::kWarning,
                      "JetStream has forgotten " + label + " and the names of its " +
                          std::to_string(change.entries.size()) + " streams");
  WantWork();
  return {};
}

void Supercluster::OnForget(const Incoming& message) {
  CheckTerm();
  if (!term_) return;
  ApiAnswer answer("cluster_forget");
  answer.json().Member("cluster", std::string_view(engine_.settings.gateway_name));
  const ApiError error = leader_ ? Forget(std::string(base::Trim(message.body))) : NoCluster();
  error ? answer.Fail(error) : answer.json().Member("success", true);
  if (!message.reply.empty())
    Strands::Current().Send(message.account, message.reply, {}, answer.Finish());
}

void Supercluster::Diagnose(std::vector<metrics::Diagnosis>& out) {
  constexpr size_t kNamedMax = 20;
  constexpr char kFixOfTwins[] =
      "Keep one. Each has its own messages, which are lost with it: back up the others (nats "
      "stream backup) before you delete them, both with their cluster's name as the domain.";
  const StreamDirectory& directory = store_.directory();
  const std::string& self = engine_.settings.gateway_name;
  const ClusterLinks links = engine_.interest.ClusterLinks();
  for (const std::string& cluster : directory.Of(self).record.voters) {
    const StreamDirectory::OfCluster& other = directory.Of(cluster);
    if (cluster == self || (IsReachable(links, cluster) && other.record.is_member())) continue;
    out.push_back({.kind = "cluster_unreachable",
                   .text = "The JetStream of cluster " + cluster + " does not answer. Its " +
                           std::to_string(other.entries.size()) +
                           " streams are unavailable, and it has no vote on new names.",
                   .fix = "Check its gateways, jetstream.scope and system account. If it is gone "
                          "for good, send its name to " +
                          std::string(kForgetSubject) +
                          ", which gives up its streams and frees their names."});
  }
  if (leader_) leader_->moves().Diagnose(out);
  if (leader_) leader_->replacements().Diagnose(out);
  size_t twins = 0;
  for (const auto& [key, marks] : marks_.all()) {
    const std::vector<std::string> owners = directory.Owners(key);
    if (owners.size() < 2 || ++twins > kNamedMax) continue;
    out.push_back({.kind = "twin_stream",
                   .text = "The clusters " + absl::StrJoin(owners, ", ") + " each have a stream " +
                           key.name + " of account " + key.account +
                           ". Their clients reach their own, and others need a domain.",
                   .fix = kFixOfTwins,
                   .account = key.account,
                   .stream = key.name});
  }
  if (twins > kNamedMax)
    out.push_back({.kind = "twin_stream",
                   .text = "More streams have a twin: " + std::to_string(twins - kNamedMax) + ".",
                   .fix = kFixOfTwins});
}

}  // namespace martlet::jetstream
