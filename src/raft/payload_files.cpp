#include "raft/payload_files.h"

#include <charconv>
#include <memory>

#include "base/simulator_hooks.h"
#include "store/store_format.h"

namespace martlet::raft {

std::string PayloadFiles::PathOf(const Name& name) const {
  return directory_ + "/" + std::to_string(name.first) + "-" + std::to_string(name.second) + ".dat";
}

void PayloadFiles::OnFound(std::string_view name) {
  Name parsed;
  const char* const end = name.data() + name.size();
  const char* const dash = std::from_chars(name.data(), end, parsed.first).ptr;
  if (dash != end) std::from_chars(dash + 1, end, parsed.second);
  if (PathOf(parsed) == directory_ + "/" + std::string(name)) files_.insert(parsed);
}

std::set<uint64_t> PayloadFiles::Segments() const {
  std::set<uint64_t> segments;
  for (const auto& [segment, number] : files_) segments.insert(segment);
  return segments;
}

PayloadFiles::Name PayloadFiles::OnReference(uint64_t segment, const Entry& reference) {
  return *files_.insert({segment, FileNumberOf(reference.data)}).first;
}

bool PayloadFiles::Resolve(uint64_t segment, const Entry& reference, EntryPtr& entry) {
  const Name name = OnReference(segment, reference);
  std::string file;
  if (!disk_.ReadIfPresent(PathOf(name), SIZE_MAX / 2, file)) return false;
  std::optional<std::string> data = ResolveReference(reference.data, file);
  entry = data ? std::make_shared<const Entry>(
                     Entry{reference.index, reference.term, Entry::Kind::kData, *std::move(data)})
               : nullptr;
  return true;
}

bool PayloadFiles::Write(uint64_t segment, const MemberLog& member, const Entry& entry,
                         std::optional<Written>& written) {
  if (!member.lay_out || entry.kind != Entry::Kind::kData || !member.lay_out(entry, payload_))
    return true;
  has_format_ = has_format_ || store::RaiseFormat(disk_, store::Format::kRaftFiles);
  if (!has_format_) return false;
  const Name name = {segment, ++last_number_};
  SIMULATOR_CHECK(!files_.contains(name));  // an owner may have a link to it
  files_.insert(name);
  unfinished_.push_back(name);
  std::string& bytes = payload_.file;
  const bool is_cached = payload_.is_read_soon;
  if (!is_cached) bytes.resize(store::WholePages(bytes.size()));
  const auto file =
      disk_.Open(PathOf(name), is_cached ? store::Disk::Mode::kNew : store::Disk::Mode::kJournal);
  if (file == nullptr ||
      !(is_cached ? file->Write(0, bytes) && file->Sync() : file->WriteDurably(0, bytes))) {
    return false;
  }
  written = {std::make_shared<const Entry>(
                 Entry{entry.index, entry.term, Entry::Kind::kReference,
                       EncodeReference(name.second, entry.data, payload_.parts)}),
             {PathOf(name), payload_.tag},
             bytes.size()};
  return true;
}

bool PayloadFiles::Finish(bool have_worked) {
  const std::vector<Name> names = std::exchange(unfinished_, {});
  if (have_worked && (names.empty() || disk_.SyncDirectory(directory_))) return true;
  // They may have filled the disk.
  const std::string error = disk_.error();
  const int error_number = disk_.error_number();
  for (const Name& name : names) {
    if (disk_.Remove(PathOf(name))) files_.erase(name);
  }
  disk_.SetError(error, error_number);
  return false;
}

bool PayloadFiles::Remove(uint64_t segment, bool (store::Disk::*remove)(const std::string&)) {
  for (auto at = files_.lower_bound({segment, 0}); at != files_.end() && at->first == segment;
       at = files_.erase(at)) {
    if (!(disk_.*remove)(PathOf(*at))) return false;
  }
  return true;
}

}  // namespace martlet::raft
