#include "jetstream/backup/store_import.h"

#include <algorithm>
#include <map>
#include <tuple>

#include "auth/nkey.h"
#include "base/go_text.h"
#include "base/text.h"
#include "jetstream/backup/block_import.h"
#include "jetstream/rfc3339.h"

namespace martlet::jetstream {
namespace {

// Names come from users, and reports go to a terminal.
std::string WithoutControls(std::string_view text) {
  std::string shown;
  while (!text.empty()) {
    const std::string_view rune = text.substr(0, base::DecodeRune(text).bytes);
    const std::string quoted = base::GoQuote(rune);
    shown +=
        rune == "\"" || rune == "\\" ? rune : std::string_view(quoted).substr(1, quoted.size() - 2);
    text.remove_prefix(rune.size());
  }
  return shown;
}

// Removals by limits leave no tombstone. Nor do some deletes and purges of servers before 2.11,
// which did not write this metadata yet.
bool RemovesWithoutTombstones(const StreamConfig& config) {
  return !config.metadata.contains("_nats.req.level") || config.max_messages > 0 ||
         config.max_bytes > 0 || config.max_messages_per_subject > 0;
}

const ForeignStreamFiles& MostAdvanced(const std::vector<ForeignStreamFiles>& replicas) {
  const ForeignStreamFiles* best = &replicas.front();
  if (replicas.size() == 1) return *best;
  ForeignStreamFiles::Progress most;
  for (const ForeignStreamFiles& replica : replicas) {
    if (const auto progress = replica.ReadProgress(); most < progress) {
      most = progress;
      best = &replica;
    }
  }
  return *best;
}

// Orders the replicas of a consumer: by deliveries, then by acknowledgements.
auto ConsumerProgress(const std::optional<std::string>& position) {
  const auto read = archive::ReadConsumerState(position.value_or(""));
  const archive::ConsumerState state = read.value_or(archive::ConsumerState());
  return std::tuple(read.has_value(), state.delivered.consumer, state.delivered.stream,
                    SIZE_MAX - state.pending.size());
}

bool HasRemovedBehind(const store::MessageLog& log, uint64_t sequence) {
  while (sequence < log.state().last_sequence) {
    if (!log.Has(++sequence)) return true;
  }
  return false;
}

}  // namespace

StoreImport::StoreImport(store::Disk& from, store::Disk& to, Report report)
    : StoreImport(std::vector{&from}, to, report) {}

StoreImport::StoreImport(std::vector<store::Disk*> from, store::Disk& to, Report report,
                         Replicas replicas)
    : from_(std::move(from)), to_(to), report_(report), replicas_(replicas) {}

std::string StoreImport::Line(const Source& source, const std::string& what) {
  return WithoutControls("stream '" + source.account + " > " + source.name + "': " + what);
}

// After a read error, whatever seems to be missing is not worth a report.
void StoreImport::Warn(const Source& source, const std::string& what) {
  if (failed()) return;
  ++result_.problems;
  report_(base::LogLevel::kWarning, Line(source, what));
}

void StoreImport::Fail(const std::string& error) {
  if (!failed()) result_.error = error;
}

StoreImport::Result StoreImport::Run() {
  FindKnown();
  sources_ = FindSources();
  for (const Source& source : sources_) {
    if (!failed()) ImportStream(source);
  }
  result_.error = WithoutControls(result_.error);
  return result_;
}

void StoreImport::Undo() {
  for (const std::string& id : made_) {
    if (!StreamFiles(to_, id).Remove())
      report_(base::LogLevel::kWarning,
              "an imported stream could not be removed again: " + to_.error());
  }
  made_.clear();
}

void StoreImport::FindKnown() {
  StreamFiles::RemoveRemains(to_);
  const auto ids = StreamFiles::ListIds(to_);
  if (!ids) return Fail(to_.error());
  for (const std::string& id : *ids) {
    StreamFiles files(to_, id);
    if (const auto record = files.Load()) known_.emplace(record->account, record->config.name);
    if (!files.read_error().empty()) Fail(files.read_error());
  }
}

std::vector<StoreImport::Source> StoreImport::FindSources() {
  std::map<std::pair<std::string, std::string>, std::vector<ForeignStreamFiles>> found;
  for (store::Disk* const disk : from_) {
    const auto accounts = disk->ReadDirectory("jetstream");
    if (!accounts) Fail(disk->error());
    for (const std::string& account : accounts.value_or(std::vector<std::string>())) {
      if (account == "lost+found") continue;  // of a mount point; only root can read it
      const std::string streams = std::string("jetstream/").append(account) + "/streams";
      for (const std::string& name : ListForeign(*disk, streams, result_.error)) {
        const std::string directory = std::string(streams).append("/").append(name);
        if (ListForeign(*disk, directory, result_.error).empty()) continue;
        found[{account, name}].emplace_back(*disk, directory, name, result_.error);
      }
    }
  }
  std::vector<Source> sources;
  sources.reserve(found.size());
  for (auto& [key, replicas] : found)
    sources.push_back({key.first, key.second, std::move(replicas)});
  return sources;
}

void StoreImport::ImportStream(const Source& source) {
  if (known_.contains({source.account, source.name})) {
    return Warn(source, "already exists and was not changed");
  }
  const ForeignStreamFiles& files = MostAdvanced(source.replicas);
  const std::optional<ForeignStream> original = ReadStream(source, files);
  if (!original || failed()) return;
  if (original->replicas <= 1 && source.replicas.size() > 1) {
    return Fail(Line(source, "is in several directories but is not replicated: keep " +
                                 files.directory() + " in only one of them"));
  }
  StreamConfig config = static_cast<const StreamConfig&>(*original);
  CheckConfig(source, config);
  const std::string id = auth::NewNuid();
  StreamDraft draft(&to_, id, std::move(config));
  if (!draft.Begin()) return Fail(to_.error());
  ImportMessages(source, files, *original, draft);
  ImportPositions(source, files, draft, id);
  ImportConsumers(source, draft);
  if (failed()) return;
  if (!draft.Finish(source.account, ParseTime(original->created).value_or(0)))
    return Fail(to_.error());
  made_.push_back(id);
  ++result_.streams;
  result_.consumers += draft.consumers().size();
  result_.messages += draft.state().messages;
  std::string counts = base::Counted(draft.state().messages, "message") + ", " +
                       base::Counted(draft.consumers().size(), "consumer");
  if (const int64_t replicas = draft.config().replicas; replicas > 1) {
    counts += ", " + std::to_string(replicas) + " replicas";
  }
  report_(base::LogLevel::kInfo, Line(source, counts));
}

std::optional<ForeignStream> StoreImport::ReadStream(const Source& source,
                                                     const ForeignStreamFiles& files) {
  const auto leave_out = [&](const std::string& why) {
    Warn(source, why);
    return std::nullopt;
  };
  if (files.IsEncrypted()) {
    return leave_out(
        "is encrypted and was left out: start nats-server with its key, and use "
        "'nats stream backup' and 'nats stream restore'");
  }
  const std::optional<ForeignStreamFiles::Meta> meta = files.ReadMeta();
  if (!meta) return leave_out("has no configuration (meta.inf) and was left out");
  ForeignStream stream;
  const std::string wrong = ReadFields(meta->text, {.strict = false}, stream);
  if (!wrong.empty() || !IsAssetName(stream.name)) {
    return leave_out("has a damaged configuration (meta.inf) and was left out" +
                     (wrong.empty() ? "" : ": " + wrong));
  }
  // nats-server ignores such a directory too.
  if (stream.name != source.name) {
    return leave_out("is a copy of stream '" + stream.name + "' and was left out");
  }
  if (!meta->has_right_sum) {
    Warn(source, "has a configuration that is not as nats-server wrote it: please check it");
  }
  return stream;
}

// Also fills in what older servers did not know.
void StoreImport::CheckConfig(const Source& source, StreamConfig& config) {
  if (std::cmp_less(source.replicas.size(), config.replicas)) {
    Warn(source,
         "lacks any messages and consumers that only other members have: name their directories "
         "too");
  }
  if (config.replicas > 1 && replicas_ == Replicas::kOne) {
    Warn(source, "had " + std::to_string(config.replicas) +
                     " replicas, and has one now: for a cluster, import with --keep-replicas");
    config.replicas = 1;
  }
  // nats-server has no files for memory streams, so this only overrides an edited configuration.
  config.storage = Storage::kFile;
  StreamConfig complete = config;
  // Origins of mirrors may be imported later.
  const auto find = [](std::string_view) -> const StreamConfig* { return nullptr; };
  const ApiError error = Normalize(WithoutLimits(), AccountLimits(), find, false, complete);
  if (!error) {
    config = std::move(complete);
  } else {
    Warn(source, "keeps its messages, but not all of its features work here: " + error.text);
  }
}

void StoreImport::ImportMessages(const Source& source, const ForeignStreamFiles& files,
                                 const StreamConfig& original, StreamDraft& draft) {
  BlockImport blocks(draft, original);
  if (const auto index = files.ReadIndex()) blocks.SetIndex(*index);
  const std::vector<uint64_t> numbers = files.Blocks();
  for (const uint64_t number : numbers) {
    blocks.AddBlock(number, files.ReadBlock(number), files.ReadBlockIndex(number));
    if (!draft.Commit()) Fail(to_.error());
    if (failed()) return;
  }
  const BlockImport::Result result = blocks.Finish();
  for (const std::string& damage : result.damage) Warn(source, damage);
  if (numbers.empty() && !blocks.has_index()) Warn(source, "has no message files");
  if (result.missing > 0) {
    const std::string counts = "has " + base::Counted(draft.state().messages, "message") +
                               ", but nats-server counted " +
                               std::to_string(draft.state().messages + result.missing);
    if (result.damage.empty()) {
      return Fail(
          Line(source, counts + ": check that " + files.directory() +
                           " is complete; to give up the missing messages, remove msgs/index.db, "
                           "or each msgs/N.idx that has no N.blk"));
    }
    Warn(source, counts);
  }
  if (result.verified) return;
  const std::string unverified = "has no up-to-date index to compare with, as after a crash";
  if (RemovesWithoutTombstones(original)) {
    Warn(source, unverified + ": removed messages may be back, as they would be in nats-server");
  } else {
    report_(base::LogLevel::kInfo, Line(source, unverified));
  }
}

// The last copy from a source shows the position too, but it may have been consumed or purged.
void StoreImport::ImportPositions(const Source& source, const ForeignStreamFiles& files,
                                  const StreamDraft& draft, const std::string& id) {
  const StreamConfig& config = draft.config();
  if (config.sources.empty() || failed()) return;
  const archive::SourcesState saved = ReadPositions(source, files);
  const uint64_t last = draft.state().last_sequence;
  if (saved.last_sequence > last) {
    Warn(source, "ends at sequence " + std::to_string(last) + ", but had reached " +
                     std::to_string(saved.last_sequence) +
                     " (sources.db): lost copies from its sources are not made again");
  }
  SourcePositions positions(StreamFiles(to_, id).Sources());
  for (const auto& [key, position] : saved.positions) {
    if (position.sequence == 0) continue;
    positions.Of(key) = {.identity = position.identity,
                         .places = {{std::min(saved.last_sequence, last), position.sequence}}};
  }
  // After a crash the messages have later copies than the file knows.
  if (!positions.Load(draft.log(), last, true)) return Fail(to_.error());
  for (const StreamSource& origin : config.sources) {
    AdoptSourcePosition(origin, FindCreated(source.account, origin.name), positions);
    if (origin.external) continue;
    uint64_t known = std::max<uint64_t>(config.first_sequence, 1) - 1;
    if (saved.positions.contains(ForeignSourceKey(origin))) {
      known = std::max(known, saved.last_sequence);
    }
    for (const SourcePositions::Place& place : positions.Of(origin.Key()).places) {
      known = std::max(known, place.copy);
    }
    if (HasRemovedBehind(draft.log(), known)) {
      Warn(source, "has no up-to-date position in its source '" + origin.name +
                       "': removed messages may be copied again, as they would be in nats-server");
    }
  }
  if (!positions.Save(draft.log(), true)) Fail(to_.error());
}

archive::SourcesState StoreImport::ReadPositions(const Source& source,
                                                 const ForeignStreamFiles& files) {
  const std::optional<std::string> text = files.ReadSources();
  if (!text) return {};
  if (auto state = archive::ReadSourcesState(*text)) return *std::move(state);
  Warn(source,
       "has damaged positions in its sources (sources.db), and continues behind the last copies "
       "that it still has");
  return {};
}

// The time that the import gives to that stream, whether its turn has come or not.
std::optional<int64_t> StoreImport::FindCreated(const std::string& account,
                                                const std::string& name) const {
  const auto found = std::find_if(sources_.begin(), sources_.end(), [&](const Source& source) {
    return source.account == account && source.name == name;
  });
  if (found == sources_.end()) return std::nullopt;
  const auto meta = MostAdvanced(found->replicas).ReadMeta();
  ForeignStream stream;
  if (!meta || !ReadFields(meta->text, {.strict = false}, stream).empty()) return std::nullopt;
  return ParseTime(stream.created).value_or(0);
}

void StoreImport::ImportConsumers(const Source& source, StreamDraft& draft) {
  std::set<std::string> names;
  for (const ForeignStreamFiles& replica : source.replicas) {
    for (std::string& name : replica.Consumers()) names.insert(std::move(name));
  }
  // Each nats-server follows the retained messages of MQTT with a consumer of its own.
  if (source.name == "$MQTT_rmsgs")
    std::erase_if(names, [](const std::string& name) { return name.starts_with("$MQTT_rmsgs_"); });
  for (const std::string& name : names) ImportConsumer(source, name, draft);
  const uint64_t unwanted = draft.CountWithoutInterest();
  if (unwanted == 0) return;
  const std::string what =
      "has " + base::Counted(unwanted, "message") +
      " that no stored consumer needs, which its retention policy removes at the first start";
  if (!names.empty()) return Warn(source, what);
  Fail(Line(source, what +
                        ": if its consumers are on other members of a cluster, name their "
                        "directories too; to go on without the stream, move " +
                        source.replicas.front().directory() + " away"));
}

void StoreImport::ImportConsumer(const Source& source, const std::string& name,
                                 StreamDraft& draft) {
  std::optional<ForeignStreamFiles::Meta> meta;
  std::optional<std::string> position;
  for (const ForeignStreamFiles& replica : source.replicas) {
    auto its_meta = replica.ReadConsumerMeta(name);
    auto its_position = replica.ReadConsumerState(name);
    if (its_meta && (!meta || ConsumerProgress(position) < ConsumerProgress(its_position))) {
      meta = std::move(its_meta);
      position = std::move(its_position);
    }
  }
  const size_t before = draft.consumers().size();
  const std::string wrong =
      meta ? draft.AddConsumer(name, meta->text, position ? &*position : nullptr)
           : "has no configuration";
  if (wrong.empty()) return;
  const std::string what = "consumer '" + name + "' " + wrong;
  if (draft.consumers().size() > before) return Warn(source, what);
  if (draft.config().retention == Retention::kLimits)
    return Warn(source, what + "; it was left out");
  Fail(Line(
      source,
      what + "; the stream's retention depends on it: repair or remove " +
          source.replicas.front().directory() + "/obs/" + name +
          ". Removing it loses the consumer, and can lose the messages that wait only for it"));
}

}  // namespace martlet::jetstream
