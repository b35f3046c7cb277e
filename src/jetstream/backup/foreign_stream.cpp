#include "jetstream/backup/foreign_stream.h"

#include <algorithm>
#include <bit>
#include <memory>
#include <set>
#include <string_view>
#include <utility>

#include "archive/block_reader.h"
#include "archive/highway_hash.h"
#include "archive/stream_state.h"
#include "auth/nkey.h"
#include "base/go_text.h"
#include "base/hash.h"
#include "jetstream/backup/block_import.h"

namespace martlet::jetstream {
namespace {

bool HasRightSum(std::string_view name, std::string_view text, std::string_view sum) {
  archive::HighwayHash hash(archive::KeyFromName(name));
  hash.Add(text);
  return sum == base::Hexadecimal(std::byteswap(hash.Finish()));  // the lowest byte is first
}

}  // namespace

std::vector<std::string> ListForeign(store::Disk& disk, const std::string& path,
                                     std::string& error) {
  std::optional<std::vector<std::string>> names = disk.ReadDirectory(path);
  if (!names) {
    if (error.empty()) error = disk.error();
    return {};
  }
  std::erase_if(*names, [](const std::string& name) { return name.starts_with('.'); });
  std::sort(names->begin(), names->end());
  return *std::move(names);
}

ForeignStreamFiles::ForeignStreamFiles(store::Disk& disk, std::string directory, std::string name,
                                       std::string& error)
    : disk_(disk), directory_(std::move(directory)), name_(std::move(name)), error_(error) {
  // A purge counts once its new directory has a block. Source: reference recoverPartialPurge.
  constexpr const char* kAfterPurge = "__new_msgs__";
  for (const std::string& file : ListForeign(disk_, directory_ + "/" + kAfterPurge, error_)) {
    if (BlockNumber(file, ".blk") != 0) messages_ = kAfterPurge;
  }
}

std::optional<std::string> ForeignStreamFiles::Read(const std::string& path) const {
  const std::string whole = directory_ + "/" + path;
  const std::unique_ptr<store::File> file = disk_.Open(whole, store::Disk::Mode::kExisting);
  std::string text;
  if (file != nullptr && file->Read(0, SIZE_MAX, text)) return text;
  std::string why = disk_.error();
  if (error_.empty() && (file != nullptr || !disk_.IsMissing(whole))) error_ = std::move(why);
  return std::nullopt;
}

// An update counts once the checksum is that of the new file. Source: reference recoverStagedMeta.
std::optional<ForeignStreamFiles::Meta> ForeignStreamFiles::ReadMetaIn(
    const std::string& prefix, const std::string& key) const {
  const std::string sum = Read(prefix + "meta.sum").value_or("");
  std::optional<std::string> text = Read(prefix + "meta.inf.new");
  if (!text || !HasRightSum(key, *text, sum)) text = Read(prefix + "meta.inf");
  if (!text) return std::nullopt;
  return Meta{*text, HasRightSum(key, *text, sum)};
}

ForeignStreamFiles::Progress ForeignStreamFiles::ReadProgress() const {
  const std::vector<uint64_t> blocks = Blocks();
  uint64_t last = 0;
  uint64_t messages = 0;
  for (const uint64_t number : blocks) {
    if (const auto index = archive::ReadBlockState(ReadBlockIndex(number).value_or(""))) {
      last = std::max(last, index->last_sequence);
      messages += index->messages;
    }
  }
  if (const auto index = archive::ReadStreamState(name_, ReadIndex().value_or(""))) {
    last = index->last_sequence;
    messages = index->messages;
  }
  Progress progress = {last, last - std::min(messages, last)};
  // The indexes may be outdated, and the last blocks may have only tombstones.
  bool has_message = false;
  for (auto number = blocks.rbegin(); number != blocks.rend() && !has_message; ++number) {
    archive::BlockReader reader(name_, *number);
    std::string block = ReadBlock(*number);
    size_t lost = 0;
    if (reader.IsCompressed(block)) block = archive::Decompress(block, lost);
    reader.Read(block, [&](const archive::BlockRecord& record) {
      has_message |= record.kind != archive::BlockRecord::Kind::kRemoved;
      progress.last_sequence = std::max(progress.last_sequence, record.sequence);
    });
  }
  return progress;
}

std::vector<uint64_t> ForeignStreamFiles::Blocks() const {
  std::set<uint64_t> numbers;
  for (const std::string& file : ListForeign(disk_, directory_ + "/" + messages_, error_)) {
    numbers.insert({BlockNumber(file, ".blk"), BlockNumber(file, ".idx")});
  }
  numbers.erase(0);
  return {numbers.begin(), numbers.end()};
}

std::string ForeignStreamFiles::ReadBlock(uint64_t number) const {
  return Read(messages_ + "/" + std::to_string(number) + ".blk").value_or("");
}

std::optional<std::string> ForeignStreamFiles::ReadBlockIndex(uint64_t number) const {
  return Read(messages_ + "/" + std::to_string(number) + ".idx");
}

std::vector<std::string> ForeignStreamFiles::Consumers() const {
  std::vector<std::string> names = ListForeign(disk_, directory_ + "/obs", error_);
  std::erase_if(names, [this](const std::string& name) {
    return ListForeign(disk_, directory_ + "/obs/" + name, error_).empty();
  });
  return names;
}

std::optional<ForeignStreamFiles::Meta> ForeignStreamFiles::ReadConsumerMeta(
    const std::string& name) const {
  return ReadMetaIn("obs/" + name + "/", name_ + "/" + name);
}

std::optional<std::string> ForeignStreamFiles::ReadConsumerState(const std::string& name) const {
  return Read("obs/" + name + "/o.dat");
}

std::string ForeignSourceKey(const StreamSource& source) {
  std::string suffix;
  if (source.external) suffix += ":" + auth::ShortHash(source.external->api_prefix);
  if (source.consumer) suffix += ":C=" + auth::ShortHash(source.consumer->name);
  return source.Key().insert(source.name.size(), suffix);
}

bool AdoptSourcePosition(const StreamSource& source, std::optional<int64_t> origin_created_ns,
                         SourcePositions& positions) {
  // Its position says nothing about a stream of the same name in this account.
  if (source.external) return false;
  SourcePositions::Track& track = positions.Of(source.Key());
  if (!track.identity.empty()) return false;
  if (track.places.empty()) track = positions.Of(ForeignSourceKey(source));
  if (track.places.empty()) track = positions.Of(source.name);  // as in the headers of 2.9
  if (track.places.empty()) return false;
  if (track.identity.empty() && origin_created_ns) {
    track.identity = auth::ShortHash(base::GoTime(*origin_created_ns));
  }
  return true;
}

}  // namespace martlet::jetstream
