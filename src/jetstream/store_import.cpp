#include "jetstream/store_import.h"

#include <algorithm>
#include <charconv>
#include <memory>

#include "archive/block_reader.h"
#include "archive/highway_hash.h"
#include "archive/stream_state.h"
#include "auth/nkey.h"
#include "jetstream/rfc3339.h"

namespace martlet::jetstream {
namespace {

constexpr const char* kRoot = "jetstream";
constexpr const char* kMeta = "/meta.inf";
constexpr const char* kMetaSum = "/meta.sum";
constexpr const char* kMetaKey = "/meta.key";

bool HasRightSum(std::string_view name, std::string_view text, std::string_view sum) {
  archive::HighwayHash hash(archive::KeyFromName(name));
  hash.Add(text);
  uint64_t value = hash.Finish();
  std::string hex;
  for (size_t i = 0; i < sizeof value; ++i, value >>= 8U) {
    constexpr std::string_view kDigits = "0123456789abcdef";
    hex += kDigits[value >> 4U & 15U];
    hex += kDigits[value & 15U];
  }
  return sum == hex;
}

// Of `7.blk`; 0: it is no block.
uint64_t NumberOf(std::string_view name) {
  uint64_t number = 0;
  const char* const end = name.data() + name.size();
  const auto read = std::from_chars(name.data(), end, number);
  return read.ec == std::errc() && std::string_view(read.ptr, end) == ".blk" ? number : 0;
}

std::string Counted(uint64_t count, const std::string& what) {
  return std::to_string(count) + " " + what + (count == 1 ? "" : "s");
}

}  // namespace

StoreImport::StoreImport(store::Disk& from, store::Disk& to, Report report)
    : from_(from), to_(to), report_(report) {}

void StoreImport::Warn(const Source& source, const std::string& what) {
  ++result_.problems;
  report_(base::LogLevel::kWarning, source.label + ": " + what);
}

bool StoreImport::ReadFile(const std::string& path, std::string& text) {
  const std::unique_ptr<store::File> file = from_.Open(path, store::Disk::Mode::kExisting);
  return file != nullptr && file->Read(0, archive::kBlockBytesMax, text);
}

StoreImport::Result StoreImport::Run() {
  for (const std::string& id : StreamFiles::List(to_)) {
    if (const auto record = StreamFiles(to_, id).Load()) {
      known_.emplace(record->account, record->config.name);
    }
  }
  std::vector<std::string> accounts = from_.List(kRoot);
  std::sort(accounts.begin(), accounts.end());
  for (const std::string& account : accounts) {
    const std::string directory = std::string(kRoot).append("/").append(account) + "/streams";
    std::vector<std::string> streams = from_.List(directory);
    std::sort(streams.begin(), streams.end());
    for (const std::string& name : streams) {
      if (!result_.error.empty()) return result_;
      ImportStream({.account = account,
                    .directory = std::string(directory).append("/").append(name),
                    .label = std::string("stream '").append(account).append(" > ") + name + "'"});
    }
  }
  return result_;
}

void StoreImport::Undo() {
  for (const std::string& id : made_) StreamFiles(to_, id).Remove();
  made_.clear();
}

void StoreImport::ImportStream(const Source& source) {
  std::optional<ForeignStream> read = ReadStream(source);
  if (!read) return;
  const int64_t created = ParseTime(read->created).value_or(0);
  StreamConfig& config = *read;
  if (!known_.emplace(source.account, config.name).second) {
    return Warn(source, "already exists and was not changed");
  }
  CheckConfig(source, config);
  const std::string id = auth::NewNuid();
  StreamDraft draft(&to_, id, config);
  if (!draft.Begin()) return Fail();
  ImportMessages(source, draft);
  for (const std::string& name : from_.List(source.directory + "/obs")) {
    ImportConsumer(source, name, draft);
  }
  if (!draft.Finish(source.account, created)) {
    return Fail();
  }
  made_.push_back(id);
  ++result_.streams;
  result_.consumers += draft.consumers().size();
  result_.messages += draft.state().messages;
  report_(base::LogLevel::kInfo, source.label + ": " + Counted(draft.state().messages, "message") +
                                     ", " + Counted(draft.consumers().size(), "consumer"));
}

std::optional<ForeignStream> StoreImport::ReadStream(const Source& source) {
  std::string text;
  std::string sum;
  if (ReadFile(source.directory + kMetaKey, text)) {
    Warn(source,
         "is encrypted and was left out: start nats-server with its key, and use "
         "'nats stream backup' and 'nats stream restore'");
    return std::nullopt;
  }
  ForeignStream stream;
  if (!ReadFile(source.directory + kMeta, text)) {
    Warn(source, "has no configuration (meta.inf) and was left out");
    return std::nullopt;
  }
  const std::string wrong = ReadFields(text, {.strict = false}, stream);
  if (!wrong.empty() || !IsAssetName(stream.name)) {
    Warn(source, "has a damaged configuration (meta.inf) and was left out" +
                     (wrong.empty() ? "" : ": " + wrong));
    return std::nullopt;
  }
  if (!ReadFile(source.directory + kMetaSum, sum) || !HasRightSum(stream.name, text, sum)) {
    Warn(source, "has a configuration that is not as nats-server wrote it: please check it");
  }
  return stream;
}

// Also fills in what older servers did not know.
void StoreImport::CheckConfig(const Source& source, StreamConfig& config) {
  if (config.replicas > 1) {
    Warn(source, "had " + std::to_string(config.replicas) + " replicas, and has one now");
    config.replicas = 1;
  }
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

void StoreImport::ImportMessages(const Source& source, StreamDraft& draft) {
  std::vector<uint64_t> blocks;
  for (const std::string& name : from_.List(source.directory + "/msgs")) {
    if (const uint64_t number = NumberOf(name); number != 0) blocks.push_back(number);
  }
  std::sort(blocks.begin(), blocks.end());
  for (const uint64_t block : blocks) ImportBlock(source, block, draft);
  std::string text;
  if (!ReadFile(source.directory + "/msgs/index.db", text)) return;
  const auto state = archive::ReadStreamState(draft.config().name, text);
  if (!state) return;
  draft.RemoveBelow(state->first_sequence);
  if (state->last_sequence > draft.state().last_sequence) {
    Warn(source, "lacks the messages after " + std::to_string(draft.state().last_sequence) +
                     ", up to " + std::to_string(state->last_sequence));
    draft.Reach(state->last_sequence, state->last_time_ns);
  }
}

void StoreImport::ImportBlock(const Source& source, uint64_t number, StreamDraft& draft) {
  const std::string name = "msgs/" + std::to_string(number) + ".blk";
  std::string text;
  if (!ReadFile(source.directory + "/" + name, text)) {
    return Warn(source, name + " cannot be read: " + from_.error());
  }
  for (const std::string& fault : draft.AddBlock(number, text)) {
    Warn(source, std::string(name).append(": ").append(fault));
  }
  if (!draft.Commit()) Fail();
}

void StoreImport::ImportConsumer(const Source& source, const std::string& name,
                                 StreamDraft& draft) {
  const std::string directory = source.directory + "/obs/" + name;
  std::string meta;
  std::string position;
  if (!ReadFile(directory + kMeta, meta)) {
    return Warn(source, "consumer '" + name + "' has no configuration and was left out");
  }
  const bool has_position = ReadFile(directory + "/o.dat", position);
  if (std::string wrong = draft.AddConsumer(name, meta, has_position ? &position : nullptr);
      !wrong.empty()) {
    Warn(source, "consumer '" + name + "' " + wrong);
  }
}

}  // namespace martlet::jetstream
