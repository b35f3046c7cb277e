#include "jetstream/stream/id_files.h"

#include <algorithm>
#include <charconv>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "base/simulator_hooks.h"
#include "jetstream/headers.h"
#include "store/cipher.h"
#include "store/journal.h"
#include "store/record.h"

namespace martlet::jetstream {
namespace {

// A plain file ends like a summary, so that every release removes it when it encrypts a store.
constexpr std::string_view kPlainIdsSuffix = ".ids.sum";
constexpr std::string_view kSealedIdsSuffix = ".ids";
constexpr std::string_view kIdsSubject = "ids";
size_t IdFileBytes() { return base::SizeOf(base::Size::kStateFile, size_t{4} << 20); }

using NumberedIdFiles = std::vector<std::pair<uint64_t, std::string>>;

std::optional<NumberedIdFiles> ListIdFiles(store::Disk& disk, const std::string& directory) {
  const auto names = disk.ReadDirectory(directory);
  if (!names) return std::nullopt;
  NumberedIdFiles found;
  for (const std::string& name : *names) {
    uint64_t number = 0;
    const char* const end = name.data() + name.size();
    const std::string_view suffix(std::from_chars(name.data(), end, number).ptr, end);
    if (number != 0 && (suffix == kPlainIdsSuffix || suffix == kSealedIdsSuffix))
      found.emplace_back(number, std::string(directory).append("/").append(name));
  }
  std::sort(found.begin(), found.end());
  return found;
}

std::string IdFilePath(const store::Disk& disk, const std::string& directory, uint64_t number) {
  return directory + "/" + std::to_string(number) +
         std::string(disk.cipher() != nullptr ? kSealedIdsSuffix : kPlainIdsSuffix);
}

// Leaves `ids` empty. Without a cipher they are plain.
void AppendIdRecords(RecentIds& ids, store::Cipher* cipher, std::string& out) {
  for (std::string& chunk : ids.TakeChunks()) {
    if (cipher != nullptr) cipher->Seal(kIdsSubject, chunk);
    store::AppendRecord({.subject = kIdsSubject, .body = chunk}, 0, out);
  }
}

// `is_whole` is cleared if the file ends with something else than ids.
bool ReadIdFile(store::Disk& disk, const std::string& path, RecentIds& ids, bool& is_whole) {
  std::string text;
  if (!disk.ReadIfPresent(path, UINT32_MAX, text)) return false;
  const bool is_sealed = path.ends_with(kSealedIdsSuffix);
  std::vector<std::string> chunks;
  std::string_view rest = text;
  for (size_t bytes = 0; (bytes = store::CheckRecord(rest, 0)) > 0; rest.remove_prefix(bytes)) {
    const std::string_view body = store::ReadRecord(rest).body;
    std::string chunk(body);
    if (is_sealed && (disk.cipher() == nullptr || !disk.cipher()->Open(kIdsSubject, body, chunk)))
      break;
    if (!RecentIds::IsChunk(chunk)) break;
    chunks.push_back(std::move(chunk));
  }
  is_whole = rest.find_first_not_of('\0') == rest.npos;
  ids.AddChunks(std::move(chunks));
  return true;
}

// A start removes the draft that a crash leaves.
bool ReplaceIdFile(store::Disk& disk, const std::string& directory, const std::string& path,
                   RecentIds& ids) {
  std::string text;
  AppendIdRecords(ids, path.ends_with(kSealedIdsSuffix) ? disk.cipher() : nullptr, text);
  const std::string draft = path + ".new";
  return store::BlockFiles::WriteDraft(disk, draft, text) && disk.Rename(draft, path) &&
         disk.SyncDirectory(directory);
}

}  // namespace

bool IdFiles::Encrypt(store::Disk& disk, const std::string& directory) {
  const auto files = ListIdFiles(disk, directory);
  return files && std::ranges::all_of(*files, [&](const auto& file) {
           RecentIds ids;
           bool is_whole = false;
           return file.second.ends_with(kSealedIdsSuffix) ||
                  (ReadIdFile(disk, file.second, ids, is_whole) &&
                   ReplaceIdFile(disk, directory, IdFilePath(disk, directory, file.first), ids));
         });
}

bool IdFiles::Load(uint64_t last, const store::LoadReport& damage, int64_t old_ns, RecentIds* ids) {
  const auto is_lost = [&](uint64_t sequence) {
    return sequence > last || store::RangesHave(damage.lost_ranges, sequence) ||
           store::RangesHave(damage.broken_batches, sequence);
  };
  const auto files = ListIdFiles(disk_, directory_);
  if (!files) return false;
  segments_.clear();
  gathered_ = 0;
  for (const auto& [number, path] : *files) {
    segments_.push_back({path});
    number_ = number;
  }
  for (size_t count = 0; count < segments_.size(); ++count) {
    const size_t at = ids != nullptr ? count : segments_.size() - 1 - count;
    if (ids == nullptr && gathered_ != 0) {
      segments_[at].newest_ns = segments_[at + 1].newest_ns;
    } else if (!LoadSegment(segments_[at], is_lost, old_ns, ids)) {
      return false;
    }
  }
  RemoveOld(old_ns);
  return true;
}

bool IdFiles::LoadSegment(Segment& segment, absl::FunctionRef<bool(uint64_t)> is_lost,
                          int64_t old_ns, RecentIds* ids) {
  RecentIds found;
  bool is_whole = false;
  if (!ReadIdFile(disk_, segment.path, found, is_whole)) return false;
  if (!is_whole) {
    context_.host.Report(base::LogLevel::kWarning,
                         "  Some message ids in " + segment.path +
                             " are damaged or were being written in a crash; a retry of a message "
                             "that has left the stream may be stored again");
  }
  bool has_lost = false;
  found.ForEach([&](const RecentIds::Id& id) { has_lost |= is_lost(id.sequence); });
  RecentIds kept;
  found.ForEach([&](const RecentIds::Id& id) {
    if (is_lost(id.sequence)) return;
    if (has_lost) kept.Add(id.text, id.sequence, id.time_ns);
    segment.newest_ns = std::max(segment.newest_ns, id.time_ns);
    if (id.sequence <= gathered_) return;  // after a failure, two files may have it
    gathered_ = id.sequence;
    if (ids != nullptr && id.time_ns > old_ns) ids->Add(id.text, id.sequence, id.time_ns);
  });
  // The id of a message that a crash has taken must not turn its retry into a duplicate.
  return !has_lost || ReplaceIdFile(disk_, directory_, segment.path, kept);
}

bool IdFiles::Lacks(const RecentIds& ids, uint64_t sequence, int64_t old_ns) {
  bool lacks = false;
  if (sequence > gathered_ && !ids.empty() && ids.newest().sequence > gathered_) {
    ids.ForEachAfter(gathered_, [&](const RecentIds::Id& id) {
      const bool is_old = id.time_ns <= old_ns;
      gathered_ = std::max(gathered_, is_old ? id.sequence : id.sequence - 1);
      lacks = !is_old && id.sequence <= sequence;
      return is_old;
    });
  }
  return lacks || !pending_.empty();
}

bool IdFiles::Gather(const RecentIds& ids, uint64_t needed, uint64_t committed, int64_t old_ns) {
  // A slow stream should not keep a whole file of old ids.
  constexpr uint64_t kSmallBytes = 64 << 10;
  while (Lacks(ids, needed, old_ns)) {
    const bool is_done = is_full_ || file_bytes_ >= IdFileBytes() ||
                         (file_bytes_ > kSmallBytes && first_ns_ <= old_ns);
    if (is_open() && is_done && pending_.empty()) {
      if (!Write(true)) return false;
      file_.reset();
    }
    if (!is_open() && disk_.FreeBytes() < IdFileBytes()) {
      if (!std::exchange(has_warned_, true)) {
        context_.host.Report(base::LogLevel::kWarning,
                             "JetStream's disk has no room for the message ids of '" +
                                 context_.account_name + " > " + context_.name +
                                 "'; a restart forgets those of removed messages");
      }
      pending_.clear();
      gathered_ = std::max(gathered_, needed);
      return true;
    }
    if (!is_open() && !BeginFile()) return false;
    Encode(ids, needed, committed);
    if (gathered_ >= needed) return true;
    if (!Write(true)) return false;
  }
  return true;
}

void IdFiles::Encode(const RecentIds& ids, uint64_t needed, uint64_t committed) {
  constexpr size_t kBytesBesideText = 12;
  const uint64_t last = std::max(needed, committed);
  RecentIds taken;
  uint64_t bytes = file_bytes_ + pending_.size();
  is_full_ = false;
  ids.ForEachAfter(gathered_, [&](const RecentIds::Id& id) {
    if (id.sequence > last) return false;
    taken.Add(id.text, id.sequence, id.time_ns);
    gathered_ = std::max(gathered_, id.sequence);
    pending_ns_ = std::max(pending_ns_, id.time_ns);
    bytes += id.text.size() + kBytesBesideText;
    is_full_ = bytes >= IdFileBytes() && id.sequence <= committed;
    return !is_full_;
  });
  if (!is_full_) gathered_ = std::max(gathered_, last);
  AppendIdRecords(taken, disk_.cipher(), pending_);
  if (file_bytes_ == 0) first_ns_ = pending_ns_;
  segments_.back().newest_ns = pending_ns_;
}

// The journal creates no file, so the name must be durable first.
bool IdFiles::BeginFile() {
  if (std::exchange(is_blank_, true) && !segments_.empty() && disk_.Remove(segments_.back().path))
    segments_.pop_back();
  segments_.push_back({IdFilePath(disk_, directory_, ++number_)});
  file_bytes_ = 0;
  is_unsynced_ = is_journaled_ = false;
  file_ = disk_.Open(segments_.back().path, store::Disk::Mode::kNew);
  if (is_open() && !disk_.SyncDirectory(directory_)) file_.reset();
  has_warned_ &= !is_open();
  return is_open();
}

void IdFiles::Stage() {
  if (pending_.empty()) return;
  is_journaled_ = true;
  context_.engine.journal->Add(segments_.back().path, file_bytes_, pending_, true);
}

bool IdFiles::Apply(bool durable) {
  if (pending_.empty()) return durable;
  if (!durable || !WritePending(false)) return Fail();
  if (!is_unsynced_) file_->SkipSync();
  return true;
}

bool IdFiles::Write(bool sync) {
  if (pending_.empty() && !(sync && is_unsynced_)) return true;
  if (!WritePending(sync)) return Fail();
  is_unsynced_ = !sync;
  return true;
}

bool IdFiles::WritePending(bool sync) {
  if (!is_open() || !file_->Write(file_bytes_, pending_)) return false;
  if (sync && !file_->Sync()) {
    if (is_journaled_) context_.engine.journal->Distrust();
    return false;
  }
  file_bytes_ += pending_.size();
  is_blank_ = false;
  std::string().swap(pending_);
  return true;
}

// The end of this file is in doubt, so the next attempt begins another one.
bool IdFiles::Fail() {
  file_.reset();
  is_unsynced_ = false;
  return false;
}

void IdFiles::RemoveOld(int64_t old_ns) {
  while (pending_.empty() && !segments_.empty() && segments_.front().newest_ns <= old_ns) {
    if (segments_.size() == 1) {
      file_.reset();
      is_unsynced_ = false;
    }
    if (!disk_.Remove(segments_.front().path)) return;
    segments_.pop_front();
  }
}

void RecallIds(Context& context, const store::MessageLog& log, uint64_t from, uint64_t end,
               const RecentIds& saved, RecentIds& ids) {
  store::StoredMessage message;
  Slice slice(context);
  const auto read_below = [&](uint64_t below) {
    for (uint64_t at = from; at < below && (at = log.NextWithHeaders(at, below)) != 0; ++at) {
      slice.YieldIfUsed();
      ++context.steps;
      if (!log.ReadHead(at, message)) continue;
      const std::string_view id = HeaderOf(message.headers, "Nats-Msg-Id");
      if (!id.empty()) ids.Add(id, at, message.time_ns);
    }
  };
  saved.ForEach([&](const RecentIds::Id& id) {
    slice.YieldIfUsed();
    ++context.steps;
    read_below(id.sequence);
    ids.Add(id.text, id.sequence, id.time_ns);
    from = std::max(from, id.sequence + 1);
  });
  read_below(end);
}

}  // namespace martlet::jetstream
