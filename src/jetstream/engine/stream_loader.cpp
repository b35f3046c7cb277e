#include "jetstream/engine/stream_loader.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "jetstream/account.h"
#include "jetstream/offload/shard_offload.h"
#include "jetstream/replication/cluster.h"
#include "jetstream/replication/members/replica_sync.h"
#include "jetstream/shared/kept_stream.h"
#include "jetstream/strands.h"
#include "jetstream/stream/stream_files.h"
#include "jetstream/upgrade/keep_memory.h"
#include "jetstream/upgrade/kept_memory.h"

namespace martlet::jetstream {
namespace {

// Damage to both copies is final, and frees the name. After an I/O error it stays taken.
std::optional<StreamNames> NamesOf(const std::optional<StreamRecord>& record,
                                   const StreamFiles& files, bool is_refused) {
  if (record) return StreamNames{record->account, record->config.name, record->config.subjects};
  return is_refused ? files.name_file().Load() : std::nullopt;
}

std::string RestoreWithKept(Account& account, Context& context, StreamRecord record,
                            std::unique_ptr<StreamFiles> files) {
  KeptStream* const kept = FindKept(context, record);
  std::string error = account.Restore(context, std::move(record), std::move(files), kept);
  if (kept != nullptr && error.empty()) ForgetKept(context);
  return error;
}

}  // namespace

void StreamLoader::LoadAll() {
  engine_.offload->rebuilder.set_on_rebuilt([this] { engine_.timers.Arm(retry_timer_, 1); });
  ReadKept();
  Directory& directory = engine_.directory;
  store::Disk& disk = *engine_.disk;
  engine_.journal->set_first_number(directory.offline().journals().first_free());
  const auto find = [&](Directory::IdsByShard& by_shard) {
    StreamFiles::RemoveRemains(disk);
    const auto ids = ListIds();
    if (!ids) return KeepOffline({.reason = disk.error(), .may_have_any_name = true}, {});
    for (const std::string& id : *ids) {
      StreamFiles files(disk, id);
      const auto names =
          directory.shards() == 1 ? std::nullopt : NamesOf(files.Load(), files, true);
      by_shard[names ? directory.ShardOf(names->account, names->name) : 0].push_back(id);
    }
  };
  for (const std::string& id : directory.TakeIds(engine_.shard, find)) Load(id, nullptr);
}

void StreamLoader::ReadKept() {
  const std::string lost = engine_.kept == nullptr ? std::string() : engine_.kept->Read();
  if (lost.empty()) return;
  engine_.host.Report(base::LogLevel::kError,
                      "JetStream has lost streams in memory in the upgrade: " + lost);
}

void StreamLoader::LoadKept() {
  if (engine_.kept == nullptr) return;
  ReadKept();
  const uint64_t run = std::exchange(engine_.kept->run, 0);
  if (engine_.cluster != nullptr && run != 0) engine_.cluster->ContinueRun(run);
  size_t streams = 0;
  uint64_t messages = 0;
  for (const KeptStream* const kept : engine_.kept->List()) {
    if (!kept->record) continue;
    const StreamKey key = {kept->account, kept->name};
    const uint64_t own = kept->totals.messages;
    if (!LoadFromMemory(key.account, key.name)) continue;
    ++streams;
    messages += own;
  }
  if (streams == 0) return;
  engine_.host.Report(base::LogLevel::kInfo, "  Kept " + std::to_string(messages) +
                                                 " messages of " + std::to_string(streams) +
                                                 " streams in memory");
}

bool StreamLoader::LoadFromMemory(const std::string& account, const std::string& name) {
  const KeptStream* const kept = engine_.kept->Find(account, name);
  if (kept == nullptr || !kept->record) return false;
  const auto lose = [&](const std::string& why) {
    engine_.kept->Take(account, name);
    engine_.host.Report(base::LogLevel::kError, "JetStream has lost stream '" + account + " > " +
                                                    name + "' in the upgrade: " + why);
    return false;
  };
  const StreamRecord& record = *kept->record;
  if (!IsAssetName(name) || record.config.name != name || record.created_ns != kept->created_ns ||
      engine_.directory.ShardOf(account, name) != engine_.shard) {
    return lose("its record is invalid");
  }
  if (record.replica) {
    Cluster* const cluster = engine_.cluster;
    if (cluster == nullptr) return lose("it is a replica, and this server is in no cluster");
    // If the log of the cluster cannot be read yet, this resumes the replica later.
    cluster->syncs().WantSync({account, name});
    Strand& strand = engine_.strands->Of(account, name);
    if (cluster->is_started() && strand.member == nullptr) ResumeReplica(*cluster, strand);
    return strand.member != nullptr;
  }
  Account* const owner = engine_.find_account(account);
  if (owner == nullptr || !owner->enabled()) {
    if (owner == nullptr || !owner->is_known()) engine_.host.WantAccount(account, true);
    AddClosed(account, {{}, name});
    engine_.directory.CatalogOf(account).Hold(name, record.config.subjects);
    return false;
  }
  if (owner->catalog().Find(name).config != nullptr) return lose("another one has its name");
  const std::string error =
      RestoreWithKept(*owner, engine_.strands->Of(account, name), record, nullptr);
  return error.empty() || lose(error);
}

void StreamLoader::AddClosed(const std::string& account, Closed stream) {
  ++engine_.directory.closed_streams;
  closed_[account].push_back(std::move(stream));
}

std::vector<std::string> StreamLoader::ClosedAccounts() const {
  std::vector<std::string> accounts;
  accounts.reserve(closed_.size());
  for (const auto& [account, streams] : closed_) accounts.push_back(account);
  return accounts;
}

void StreamLoader::Withdraw() {
  for (const auto& [account, streams] : std::exchange(closed_, {})) {
    for (const Closed& stream : streams)
      engine_.directory.CatalogOf(account).DropClaim(stream.name);
    engine_.directory.closed_streams -= std::ssize(streams);
  }
}

void StreamLoader::LoadClosed(const std::string& account) {
  const auto closed = engine_.closes ? decltype(closed_)::node_type() : closed_.extract(account);
  if (!closed) return;
  for (const Closed& stream : closed.mapped()) {
    ++loading_;
    Strand& strand = engine_.strands->Of(account, stream.name);
    strand.ExpectFiles();
    strand.Post([this, id = stream.id](Strand& turn) {
      id.empty() ? (void)LoadFromMemory(turn.account_name, turn.name) : Load(id, &turn);
      if (engine_.find_account(turn.account_name)->enabled()) {
        engine_.directory.CatalogOf(turn.account_name).DropClaim(turn.name);
      }
      --engine_.directory.closed_streams;
      --loading_;
    });
  }
}

// Its name stays taken until the attempt has ended.
void StreamLoader::Load(const std::string& id, Context* turn, const std::string& known_reason) {
  bool moves = false;
  const std::optional<OfflineStream> offline =
      id.empty() ? TryList() : TryOne(id, turn, !known_reason.empty(), moves);
  if (!offline) return engine_.directory.offline().Remove(id);
  if (!moves) return KeepOffline(*offline, known_reason);
  engine_.directory.offline().Set(*offline);
  engine_.PostTo(offline->account, offline->name,
                 [stream = *offline](Strand& own) { own.engine.loader->RetryOne(stream, own); });
}

void StreamLoader::KeepOffline(const OfflineStream& stream, const std::string& known_reason) {
  engine_.directory.offline().Set(stream);
  to_retry_.push_back(stream);
  if (stream.reason != known_reason) {
    engine_.host.Report(base::LogLevel::kError,
                        stream.Describe() + "; it is offline and its files stay as they are");
  }
  if (!retry_timer_.armed()) engine_.timers.Arm(retry_timer_, retry_ms_);
}

std::optional<std::vector<std::string>> StreamLoader::ListIds() {
  if (!engine_.directory.offline().journals().Find(*engine_.disk)) return std::nullopt;
  auto ids = StreamFiles::ListIds(*engine_.disk);
  if (ids) StreamNameFile::KeepOnly(*engine_.disk, *ids);
  return ids;
}

std::string StreamLoader::CheckJournals(const StreamFiles& files, bool tries_again) {
  LeftJournals& journals = engine_.directory.offline().journals();
  if (tries_again && !journals.ReasonFor(files.Path()).empty())
    (void)journals.Replay(*engine_.disk);
  return journals.ReasonFor(files.Path());
}

std::optional<OfflineStream> StreamLoader::TryList() {
  const auto ids = ListIds();
  if (!ids) return OfflineStream{.reason = engine_.disk->error(), .may_have_any_name = true};
  for (const std::string& id : *ids) Load(id, &Strands::Current());
  return std::nullopt;
}

std::optional<OfflineStream> StreamLoader::TryOne(const std::string& id, Context* turn,
                                                  bool is_retry, bool& moves) {
  auto files = std::make_unique<StreamFiles>(*engine_.disk, id);
  std::optional<StreamRecord> record = files->Load();
  const std::optional<StreamFiles::Stage> stage = files->ReadStage();
  if (stage == StreamFiles::Stage::kUnfinished) return std::nullopt;
  OfflineStream offline = {.id = id, .reason = stage ? files->read_error() : engine_.disk->error()};
  const std::optional<StreamNames> names = NamesOf(record, *files, !offline.reason.empty());
  if (!names) {
    offline.may_have_any_name = !offline.reason.empty();
    if (offline.may_have_any_name) return offline;
    if (stage == StreamFiles::Stage::kBegun) return std::nullopt;
    offline.reason = "both copies of its configuration are damaged or missing";
    return offline;
  }
  offline.account = names->account;
  offline.name = names->name;
  offline.subjects = names->subjects;
  moves = turn == nullptr
              ? engine_.directory.ShardOf(offline.account, offline.name) != engine_.shard
              : turn->account_name != offline.account || turn->name != offline.name;
  if (moves) {
    offline.reason = "it is being loaded";
    return offline;
  }
  if (!record) return offline;
  if (offline.reason.empty()) {
    files->SaveNames(*record);
    offline.reason = CheckJournals(*files, turn != nullptr);
  }
  if (offline.reason.empty()) offline.reason = engine_.offload->rebuilder.Obstacle(id);
  if (record->replica) {
    if (engine_.cluster == nullptr)
      offline.reason = "it is a replica, and this server is in no cluster";
    if (offline.reason.empty()) {
      offline.reason =
          LoadReplica(*engine_.cluster, engine_.strands->Of(offline.account, offline.name),
                      *std::move(record), std::move(files));
    }
    return offline.reason.empty() ? std::nullopt : std::optional(offline);
  }
  if (stage == StreamFiles::Stage::kSetAside) {
    const bool is_member = engine_.cluster != nullptr;
    if (!(is_member ? files->FinishSettingAside() : files->Keep())) {
      offline.reason = engine_.disk->error();
      return offline;
    }
    if (is_member) {
      engine_.host.Report(
          base::LogLevel::kWarning,
          "JetStream stream '" + offline.account + " > " + offline.name +
              "' has gone on without this store, whose messages are now in martlet/replaced/" + id);
      return std::nullopt;
    }
  }
  Account* account = engine_.find_account(offline.account);
  const bool is_awaited = (account == nullptr || !account->is_known()) &&
                          engine_.host.WantAccount(offline.account, true);
  if (account != nullptr && !account->enabled()) account = nullptr;
  const auto other = engine_.directory.offline().Find(offline.account, offline.name);
  if (account == nullptr || account->catalog().Find(offline.name).config != nullptr ||
      (other && other->name == offline.name && other->id < id)) {
    engine_.host.Report(is_awaited ? base::LogLevel::kInfo : base::LogLevel::kWarning,
                        "Stream '" + offline.name + "' in streams/" + id + " belongs to account '" +
                            offline.account + "', which has " +
                            (is_awaited           ? "to be looked up first"
                             : account == nullptr ? "no JetStream now"
                                                  : "another stream of that name") +
                            "; it stays as it is");
    if (account != nullptr) return std::nullopt;
    AddClosed(offline.account, {id, offline.name});
    engine_.directory.CatalogOf(offline.account).Hold(offline.name, offline.subjects);
    return std::nullopt;
  }
  if (!is_retry) {
    engine_.host.Report(base::LogLevel::kInfo, "  Starting restore for stream '" + offline.account +
                                                   " > " + offline.name + "'");
  }
  if (offline.reason.empty()) {
    Context& context = engine_.strands->Of(offline.account, offline.name);
    offline.reason = RestoreWithKept(*account, context, *std::move(record), std::move(files));
  }
  if (offline.reason.empty()) return std::nullopt;
  return offline;
}

void StreamLoader::Retry() {
  constexpr uint64_t kRetryMaxMs = 30'000;
  if (engine_.closes) return;
  retry_ms_ = std::min(2 * retry_ms_, kRetryMaxMs);
  for (OfflineStream& stream : std::exchange(to_retry_, {})) {
    Strand& strand = stream.name.empty() ? engine_.strands->Of({}, kLoaderStrand)
                                         : engine_.strands->Of(stream.account, stream.name);
    strand.ExpectFiles();
    strand.Post([this, stream = std::move(stream)](Strand& turn) { RetryOne(stream, turn); });
  }
}

void StreamLoader::RetryOne(const OfflineStream& stream, Context& turn) {
  // Attempts keep the disk and the shard busy, so they get a hundredth of the time at most.
  constexpr int64_t kPauseFactor = 100;
  constexpr int64_t kPauseMaxMs = 3'600'000;
  const OfflineStreams& offline = engine_.directory.offline();
  if (engine_.closes || !offline.Has(stream.id)) return;  // it may have been deleted
  const int64_t began = engine_.ReadClock();
  Load(stream.id, &turn, stream.reason);
  if (offline.size() == 0) retry_ms_ = kFirstRetryMs;
  const auto pause_ms = static_cast<uint64_t>(std::clamp<int64_t>(
      (engine_.ReadClock() - began) / kMillisecondNs * kPauseFactor, 0, kPauseMaxMs));
  if (retry_timer_.armed() && retry_timer_.expires() < engine_.timers.now() + pause_ms) {
    engine_.timers.Arm(retry_timer_, pause_ms);
  }
}

}  // namespace martlet::jetstream
