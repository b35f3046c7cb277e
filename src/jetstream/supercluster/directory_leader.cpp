#include "jetstream/supercluster/directory_leader.h"

#include <algorithm>

#include "jetstream/replication/cluster.h"
#include "jetstream/shared/wire.h"
#include "jetstream/sources/source_rules.h"
#include "jetstream/supercluster/own_streams.h"
#include "subject/subject.h"

namespace martlet::jetstream {

DirectoryLeader::DirectoryLeader(EngineContext& engine, DirectoryStore& store)
    : engine_(engine),
      directory_(store.directory()),
      changed_(OwnKeys(engine, directory_)),
      exchange_(directory_, self_, static_cast<uint64_t>(engine.ReadClock())) {
  for (const StreamKey& key : changed_) replacements_.OnChanged(key);
}

std::vector<std::vector<std::string>> DirectoryLeader::ServerTags() const {
  if (engine_.cluster == nullptr) return {engine_.settings.server_tags};
  std::vector<std::vector<std::string>> tags;
  for (const auto& [id, server] : engine_.cluster->state().servers()) {
    if (server.removed_ns == 0) tags.push_back(server.tags);
  }
  return tags;
}

// A copy that does not serve only claims the name, so requests wait for the one that does.
void DirectoryLeader::AddMove(const DirectoryEntry* before, DirectoryEntry& entry) const {
  auto [config, created_ns] = OwnStream(engine_, entry.key);
  // A copy that is only being made must not pass for a twin.
  if (config == nullptr && engine_.cluster == nullptr &&
      engine_.directory.HasStreamsOf(entry.key.account)) {
    auto taken = engine_.directory.CatalogOf(entry.key.account).FindTaken(entry.key.name);
    if (taken != nullptr && taken->Is(MoveStage::kIncoming)) config = std::move(taken);
  }
  if (config == nullptr && before != nullptr && before->move) entry = *before;
  if (config == nullptr || !config->move) return;
  entry.move = config->move;
  if (config->is_leaving()) {
    json::Writer json(entry.config);
    WriteFields(*config, json);
    entry.created_ns = created_ns;
  }
  if (!config->is_hidden()) return;
  entry.exists = false;
  entry.is_claimed = true;
}

StreamFacts DirectoryLeader::FactsOf(const StreamConfig& config) const {
  StreamFacts facts = {config.replicas,    config.storage == Storage::kMemory,
                       config.max_bytes,   config.max_message_bytes,
                       config.max_age_ns,  config.allow_message_ttl,
                       config.allow_direct};
  if (config.mirror && !IsExternal(engine_.settings, *config.mirror))
    facts.origins.push_back({config.mirror->name, {}});
  for (const StreamSource& source : config.sources) {
    if (!IsExternal(engine_.settings, source))
      facts.origins.push_back({source.name, source.filter});
  }
  return facts;
}

void DirectoryLeader::AddOwnEntries(uint64_t version, DirectoryChange& change) {
  for (size_t bytes = 0; !changed_.empty() && bytes < DirectoryExchange::kPageBytes;) {
    const StreamKey key = std::move(changed_.extract(changed_.begin()).value());
    const DirectoryEntry* const before = directory_.Find(self_, key);
    DirectoryEntry entry = {self_, key, before != nullptr ? before->version : 0};
    const bool is_confirmed = requests_.TakeConfirmation(key);
    const auto config = OwnStream(engine_, key).config;
    if (auto subjects = OwnSubjects(engine_, directory_, key);
        subjects && (config == nullptr || !config->replacement)) {
      entry.exists = true;
      entry.facts = config != nullptr   ? FactsOf(*config)
                    : before != nullptr ? before->facts
                                        : std::nullopt;
      entry.is_confirmed = before != nullptr && (is_confirmed || before->holds_name());
      entry.subjects = *std::move(subjects);
      std::erase_if(entry.subjects, [](const auto& one) { return !subject::IsValidFilter(one); });
    }
    if (const auto* const claimed = requests_.ClaimedSubjects(key)) {
      entry.is_claimed = true;
      entry.claimed_subjects = *claimed;
    }
    if (entry.exists) AddMove(before, entry);
    const size_t had = before != nullptr ? before->bytes() : 0;
    if (!entry.is_removed() && entry.bytes() > had &&
        !directory_.HasRoom(self_, key.account, entry.bytes() - had))
      continue;
    if (entry.exists && !entry.is_confirmed && directory_.Owners(key).size() <= 1) {
      unconfirmed_.try_emplace(key, 0);
    } else {
      unconfirmed_.erase(key);
    }
    if (before != nullptr ? *before == entry : entry.is_removed()) continue;
    entry.version = version;
    bytes += entry.bytes();
    exchange_.OnOwnEntry(key);
    change.entries.push_back(std::move(entry));
  }
}

// A member without a store denies its cluster's JetStream until it has its routes.
void DirectoryLeader::AddOutsiders(DirectoryChange& change) {
  constexpr uint64_t kSettledMs = 1000;
  const uint64_t now = engine_.timers.now();
  std::map<std::string, uint64_t> before = std::exchange(outside_since_, {});
  for (const ClusterLink& link : links_) {
    if (!link.is_up || link.shares_streams || directory_.clusters().contains(link.name)) continue;
    const uint64_t since = outside_since_[link.name] =
        before.try_emplace(link.name, now).first->second;
    if (now >= since + kSettledMs && directory_.clusters().size() < StreamDirectory::kClustersMax)
      change.clusters.insert(change.clusters.begin(), {link.name});
  }
}

DirectoryChange DirectoryLeader::Prepare(std::vector<SyncMessage> messages) {
  links_ = engine_.interest.ClusterLinks();
  const ClusterRecord& stored = directory_.Of(self_).record;
  ClusterRecord own = stored;
  own.name = self_;
  own.voters = VotersOf(directory_, self_, links_);
  own.server_tags = ServerTags();
  own.is_upgraded = true;
  own.servers = engine_.host.CountServers();
  if (constexpr uint64_t kCheckMs = 250; engine_.timers.now() >= checks_returns_at_) {
    checks_returns_at_ = engine_.timers.now() + kCheckMs;
    std::erase_if(own.given_up,
                  [&](const GivenUp& one) { return HasYielded(directory_, self_, one); });
  }
  if (has_begun_ && own == stored) requests_.Advance();
  DirectoryChange change = exchange_.Receive(std::move(messages), engine_.timers.now());
  AddOutsiders(change);
  // By the clock, so that it also rises when the cluster has lost its store.
  const uint64_t version = std::max({stored.version, exchange_.highest_version(),
                                     static_cast<uint64_t>(engine_.now())}) +
                           1;
  const size_t received = change.entries.size();
  AddOwnEntries(version, change);
  if (!std::exchange(has_begun_, true) || own != stored || change.entries.size() > received ||
      exchange_.highest_version() > stored.version) {
    own.version = own.complete_version = version;
    change.clusters.push_back(std::move(own));
  }
  return change;
}

void DirectoryLeader::ConfirmSome() {
  const uint64_t now = engine_.timers.now();
  for (auto& [key, due] : unconfirmed_) {
    if (requests_.size() >= PendingRequests::kActiveMax / 2) return;
    if (now < due) continue;
    due = now + PendingRequests::kTimeoutMs;
    requests_.Add({.kind = NameRequest::Kind::kConfirm, .key = key, .since = now});
  }
}

void DirectoryLeader::Finish() {
  ConfirmSome();
  requests_.Advance();
  for (const std::string& cluster : VotersOf(directory_, self_, links_)) {
    if (!IsReachable(links_, cluster)) {
      exchange_.OnUnreachable(cluster);
    } else if (const auto message = exchange_.Next(cluster, engine_.timers.now())) {
      engine_.host.SendToCluster(cluster, {.account = engine_.settings.system_account.value(),
                                           .subject = kSyncSubject,
                                           .body = ToWire(*message)});
    }
  }
}

}  // namespace martlet::jetstream
