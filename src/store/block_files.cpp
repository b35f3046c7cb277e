#include "store/block_files.h"

#include <algorithm>
#include <cerrno>
#include <charconv>
#include <utility>

#include "store/background_commit.h"
#include "store/cipher.h"
#include "store/journal.h"
#include "store/record.h"
#include "store/store_format.h"

namespace martlet::store {
namespace {

constexpr std::string_view kSuffix = ".log";
constexpr std::string_view kUnfinished = ".new";
constexpr std::string_view kSummarySuffix = ".sum";
// It ends like a summary, so that 0.2.0 removes these files too when it encrypts a store.
constexpr std::string_view kSegmentSuffix = ".manifest.sum";
constexpr std::string_view kSectionSuffix = ".section.sum";
constexpr std::string_view kUnfinishedSection = ".section.new";

}  // namespace

std::string BlockFiles::PathOf(uint64_t block, std::string_view suffix) const {
  constexpr size_t kDigits = 20;  // names have the order of the blocks
  const std::string number = std::to_string(block);
  return directory_ + "/" + std::string(kDigits - number.size(), '0') + number +
         std::string(suffix);
}

std::string BlockFiles::PathOf(uint64_t block) const { return PathOf(block, kSuffix); }

std::string BlockFiles::SummaryPathOf(uint64_t block) const {
  return PathOf(block, kSummarySuffix);
}

std::optional<BlockFiles::Names> BlockFiles::List() {
  const auto names = disk_.ReadDirectory(directory_);
  if (!names) return std::nullopt;
  Names found;
  for (const std::string& name : *names) {
    if (name == BlockInventory::kName) {
      if (!inventory_.Load()) return std::nullopt;
    } else if (name.ends_with(kUnfinished)) {
      disk_.RemoveLeftover(directory_ + "/" + name);
    }
    uint64_t block = 0;
    const char* const end = name.data() + name.size();
    const auto read = std::from_chars(name.data(), end, block);
    if (block == 0 || read.ec != std::errc()) continue;
    if (std::string_view(read.ptr, end) == kSuffix) found.blocks.push_back(block);
    if (std::string_view(read.ptr, end) == kSegmentSuffix) found.segments.push_back(block);
    if (std::string_view(read.ptr, end) == kSectionSuffix) found.sections.push_back(block);
  }
  std::sort(found.sections.begin(), found.sections.end());
  std::sort(found.blocks.begin(), found.blocks.end());
  return found;
}

std::vector<uint64_t> BlockFiles::Versions(const std::vector<uint64_t>& blocks) {
  std::vector<std::string> paths;
  paths.reserve(blocks.size());
  for (const uint64_t block : blocks) paths.push_back(PathOf(block));
  return disk_.Versions(paths);
}

bool BlockFiles::Load(uint64_t block, std::string& text, uint64_t offset, size_t bytes) {
  const std::unique_ptr<File> file = disk_.Open(PathOf(block), Disk::Mode::kExisting);
  return file != nullptr && file->Read(offset, bytes, text);
}

// Without it a start takes longer, that is all.
void BlockFiles::SaveSummary(uint64_t block, std::string text) {
  if (cipher() != nullptr) cipher()->Seal(SummaryPathOf(block), text);
  const std::unique_ptr<File> file = disk_.Open(SummaryPathOf(block), Disk::Mode::kNew);
  if (file != nullptr) (void)file->Write(0, text);
}

bool BlockFiles::LoadSummary(uint64_t block, std::string& text) {
  const std::unique_ptr<File> file = disk_.Open(SummaryPathOf(block), Disk::Mode::kExisting);
  if (file == nullptr || !file->Read(0, UINT32_MAX, text)) return false;
  return cipher() == nullptr || cipher()->Open(SummaryPathOf(block), std::exchange(text, {}), text);
}

bool BlockFiles::RemoveSummaries() {
  const auto names = disk_.ReadDirectory(directory_);
  return names && std::all_of(names->begin(), names->end(), [&](const std::string& name) {
           return !name.ends_with(kSummarySuffix) || disk_.Remove(directory_ + "/" + name);
         });
}

bool BlockFiles::LoadSegment(uint64_t name, std::string& text) {
  return disk_.ReadIfPresent(PathOf(name, kSegmentSuffix), UINT32_MAX, text);
}

bool BlockFiles::WriteSegment(uint64_t name, uint64_t offset, std::string_view bytes, bool sync) {
  const std::unique_ptr<File> file = disk_.Open(
      PathOf(name, kSegmentSuffix), offset == 0 ? Disk::Mode::kNew : Disk::Mode::kExisting);
  return file != nullptr && file->Write(offset, bytes) && (!sync || file->Sync());
}

bool BlockFiles::RemoveSegment(uint64_t name) { return disk_.Remove(PathOf(name, kSegmentSuffix)); }

std::unique_ptr<File> BlockFiles::OpenSection(uint64_t first) {
  return disk_.Open(PathOf(first, kSectionSuffix), Disk::Mode::kExisting);
}

std::unique_ptr<File> BlockFiles::BeginSection() {
  return disk_.Open(PathOf(0, kUnfinishedSection), Disk::Mode::kNew);
}

// ext4 would write the whole file out in a rename that replaces another.
bool BlockFiles::FinishSection(uint64_t first) {
  return RemoveSection(first) &&
         disk_.Rename(PathOf(0, kUnfinishedSection), PathOf(first, kSectionSuffix));
}

bool BlockFiles::AbandonSection() { return disk_.Remove(PathOf(0, kUnfinishedSection)); }

bool BlockFiles::RemoveSection(uint64_t first) {
  return disk_.Remove(PathOf(first, kSectionSuffix));
}

void BlockFiles::GiveUpSection(uint64_t first) {
  if (RemoveSection(first))
    disk_.SetError(PathOf(first, kSectionSuffix) + " is damaged; the next start rebuilds it", EIO);
}

bool BlockFiles::AllowFrames() {
  return allows_frames_ = allows_frames_ || RaiseFormat(disk_, Format::kEncoded);
}

std::optional<uint64_t> BlockFiles::LoadReached() {
  std::string mark;
  if (!disk_.ReadIfPresent(directory_ + "/reached", kPageBytes, mark)) return std::nullopt;
  return CheckRecord(mark, seed_) > 0 ? ReadRecord(mark).sequence : 0;
}

void BlockFiles::SaveReached(uint64_t sequence) {
  std::string mark;
  AppendMark(Mark::kReached, sequence, 0, seed_, mark);
  const std::unique_ptr<File> file = disk_.Open(directory_ + "/reached", Disk::Mode::kNew);
  if (file != nullptr) (void)file->Write(0, mark);
}

bool BlockFiles::Release(uint64_t block) {
  return journal_ == nullptr || journal_->Release(PathOf(block));
}

bool BlockFiles::Create(uint64_t block, bool writes_out) {
  if (!Release(block) || !Remove(block)) return false;
  std::unique_ptr<File> file = disk_.Open(PathOf(block), Disk::Mode::kNew);
  if (file == nullptr) return false;
  // What the journal has, its background sync writes without holding anybody up.
  if (writes_out && !open_.empty() && open_.rbegin()->second.lasting)
    open_.rbegin()->second.file->StartWriteback();
  open_[block].file = std::move(file);
  new_names_ = true;
  return true;
}

bool BlockFiles::Link(uint64_t block, const std::string& path) {
  new_names_ = true;
  // Its name is free, unless a block without a sequence has had it.
  return Release(block) &&
         (disk_.Link(path, PathOf(block)) || (Remove(block) && disk_.Link(path, PathOf(block))));
}

bool BlockFiles::Stage(uint64_t block, uint64_t offset, std::string_view bytes, bool urgent) {
  if ((new_names_ || block <= replaced_up_to_) && !SyncNames()) return false;
  journal_->Add(PathOf(block), offset, bytes, urgent);
  return true;
}

bool BlockFiles::StageIn(BackgroundCommit& commit, uint64_t block, uint64_t offset,
                         std::string_view bytes, bool urgent) const {
  std::string path = PathOf(block);
  if (new_names_ || block <= replaced_up_to_ ||
      !journal_->late_writes().Takes(path, offset, bytes.size()))
    return false;
  commit.Add(std::move(path), offset, bytes, urgent);
  return true;
}

bool BlockFiles::WriteLater(uint64_t block, uint64_t offset, std::string_view bytes) {
  return journal_->late_writes().Add(PathOf(block), offset, bytes);
}

void BlockFiles::ForgetLateWrites(uint64_t block) {
  if (journal_ != nullptr) journal_->late_writes().Forget(PathOf(block));
}

bool BlockFiles::Adopt(uint64_t block) {
  new_names_ = true;
  return SyncOne(block);
}

bool BlockFiles::SyncOne(uint64_t block) {
  const bool synced = Write(block, 0, {}, true) && Sync();
  Close(block);
  return synced;
}

bool BlockFiles::Write(uint64_t block, uint64_t offset, std::string_view bytes, bool lasting,
                       bool is_awaited) {
  if (block == read_block_ && offset < read_offset_ + read_.size()) read_block_ = 0;
  new_names_ |= block <= replaced_up_to_;
  Open& open = open_[block];
  if (open.file == nullptr) open.file = disk_.Open(PathOf(block), Disk::Mode::kExisting);
  if (open.file == nullptr && disk_.IsMissing(PathOf(block))) {
    // The file was removed from outside. Readers report the hole as damage.
    open.file = disk_.Open(PathOf(block), Disk::Mode::kNew);
    new_names_ = true;
  }
  if (open.file == nullptr ||
      !(is_awaited ? open.file->WriteToCache(offset, bytes) : open.file->Write(offset, bytes))) {
    NoteUnsynced(block, open);
    Close(block);
    return false;
  }
  ForgetLateWrites(block);
  open.lasting |= lasting;
  if (!open.lasting) open.file->SkipSync();
  return open_.size() <= (has_journal() ? kOpenMax : kReplicaOpenMax) || Sync();
}

bool BlockFiles::SyncNames() {
  new_names_ = !disk_.SyncDirectory(directory_);
  if (!new_names_) replaced_up_to_ = 0;
  return !new_names_;
}

// With a journal, that has the bytes.
void BlockFiles::NoteUnsynced(uint64_t block, const Open& open, bool sync_has_failed) {
  if (open.lasting && journal_ == nullptr) unsynced_[block] |= sync_has_failed;
}

void BlockFiles::InheritUnsynced(const BlockFiles& before) {
  unsynced_.insert(before.unsynced_.begin(), before.unsynced_.end());
  for (const auto& [block, open] : before.open_) NoteUnsynced(block, open);
  new_names_ |= before.new_names_ || before.replaced_up_to_ != 0;
}

bool BlockFiles::ReopenUnsynced() {
  for (size_t count = 0; !unsynced_.empty() && count < kOpenMax;
       unsynced_.erase(unsynced_.begin()), ++count) {
    const auto [block, sync_has_failed] = *unsynced_.begin();
    if (!open_.contains(block)) {
      std::unique_ptr<File> file = disk_.Open(PathOf(block), Disk::Mode::kExisting);
      if (file == nullptr && disk_.IsMissing(PathOf(block))) continue;
      if (file == nullptr) return false;
      open_[block].file = std::move(file);
    }
    open_[block].lasting = true;
    if (sync_has_failed && !Rewrite(block, *open_[block].file)) return false;
  }
  return true;
}

// After a failed sync the kernel still has the bytes, but will not write them unless they change.
bool BlockFiles::Rewrite(uint64_t block, File& file) {
  std::string text;
  return Load(block, text) && file.Write(0, text);
}

bool BlockFiles::Sync() {
  bool synced = SyncOpen();
  while (synced && !unsynced_.empty()) synced = SyncOpen();
  return synced;
}

// With as many of the unsynced files as may be open at once.
bool BlockFiles::SyncOpen() {
  constexpr size_t kFewFiles = 16;
  bool synced = ReopenUnsynced();
  std::vector<File*> files;
  for (auto& [block, open] : open_) {
    if (!open.lasting) continue;
    // So that one commit of the file system serves most of the syncs.
    if (open_.size() > kFewFiles) open.file->StartWriteback();
    files.push_back(open.file.get());
  }
  const std::vector<bool> results = disk_.SyncEach(files);
  auto result = results.begin();
  for (auto& [block, open] : open_) {
    if (open.lasting && !*result++) {
      synced = false;
      NoteUnsynced(block, open, /*sync_has_failed=*/true);
    }
    open.lasting = false;
  }
  while (open_.size() > 1) open_.erase(open_.begin());
  if (!synced && journal_ != nullptr) journal_->Distrust();
  if (synced && new_names_) synced = SyncNames();
  // After an error the kernel may call the same pages clean: nobody trusts them again.
  if (!synced) open_.clear();
  return synced;
}

bool BlockFiles::Replace(uint64_t block, std::string_view text) {
  const std::string path = PathOf(block);
  const std::string unfinished = path + std::string(kUnfinished);
  if (!disk_.Remove(SummaryPathOf(block))) return false;
  if (!WriteDraft(disk_, unfinished, text) || !Release(block) || !disk_.Rename(unfinished, path)) {
    disk_.RemoveLeftover(unfinished);
    return false;
  }
  Close(block);
  (void)SyncNames();  // or else before the next change counts
  return true;
}

std::string BlockFiles::DraftPath(uint64_t number) const { return PathOf(number, kUnfinished); }

bool BlockFiles::WriteDraft(Disk& disk, const std::string& path, std::string_view text) {
  const std::unique_ptr<File> file = disk.Open(path, Disk::Mode::kNew);
  return file != nullptr && file->Write(0, text) && file->Sync();
}

bool BlockFiles::InstallDraft(uint64_t block, uint64_t number, bool is_durable) {
  if (!disk_.Remove(SummaryPathOf(block)) || !Release(block) ||
      !disk_.Rename(DraftPath(number), PathOf(block)))
    return false;
  Close(block);
  replaced_up_to_ = std::max(replaced_up_to_, block);
  if (!is_durable) (void)SyncNames();  // or else before the next change counts
  return true;
}

// Its content is another one from now on, or none.
void BlockFiles::Close(uint64_t block) {
  if (read_block_ == block) read_block_ = 0;
  readers_.erase(block);
  open_.erase(block);
}

bool BlockFiles::Remove(uint64_t block) {
  Close(block);
  if (!inventory_.Withdraw({&block, 1}) || !disk_.Remove(SummaryPathOf(block)) ||
      !disk_.Discard(PathOf(block)))
    return false;
  ForgetLateWrites(block);
  return true;
}

bool BlockFiles::Erase(uint64_t block) {
  Close(block);
  if (!inventory_.Withdraw({&block, 1}) || !disk_.Remove(SummaryPathOf(block)) ||
      !disk_.Remove(PathOf(block)))
    return false;
  ForgetLateWrites(block);
  return true;
}

void BlockFiles::SkipSync(uint64_t block) {
  Close(block);
  unsynced_.erase(block);
}

void BlockFiles::CloseIdle() {
  read_block_ = 0;
  readers_.clear();
  std::string().swap(read_);
  std::erase_if(open_, [](const auto& open) { return !open.second.lasting; });
}

std::string_view BlockFiles::Read(uint64_t block, uint64_t offset, size_t bytes) {
  const bool buffered = block == read_block_ && offset >= read_offset_ &&
                        offset + bytes <= read_offset_ + read_.size();
  if (!buffered && !Fill(block, offset, bytes)) return {};
  return std::string_view(read_).substr(offset - read_offset_, bytes);
}

void BlockFiles::OnIndexRead(bool done) {
  if (!done) {
    read_refused_ = true;
    ++read_errors_;
    read_block_ = 0;  // so that the next Read() has a result of its own
  }
  if (on_read_) on_read_();
}

bool BlockFiles::Fill(uint64_t block, uint64_t offset, size_t bytes) {
  constexpr size_t kAheadMax = size_t{256} << 10;
  // Reading ahead grows while it is of use, so that a lone get reads only its record.
  const bool goes_on = block == read_block_
                           ? offset >= read_offset_ && offset <= read_offset_ + 2 * read_.size()
                           : block > read_block_ && offset < kPageBytes;
  const size_t wanted = std::max(bytes, goes_on ? std::min(8 * read_.size(), kAheadMax) : 0);
  if (readers_.size() == kOpenMax && !readers_.contains(block)) readers_.erase(readers_.begin());
  std::unique_ptr<File>& file = readers_[block];
  if (file == nullptr) file = disk_.Open(PathOf(block), Disk::Mode::kExisting);
  // A bad sector may lie in what is read ahead.
  read_refused_ = file == nullptr
                      ? !disk_.IsMissing(PathOf(block))
                      : !file->Read(offset, wanted, read_) && !file->Read(offset, bytes, read_);
  if (read_refused_) ++read_errors_;
  if (read_refused_ && disk_.error_number() == EIO) bad_block_ = block;
  const bool filled = !read_refused_ && file != nullptr;
  if (!filled) readers_.erase(block);
  read_block_ = filled ? block : 0;
  read_offset_ = offset;
  if (on_read_) on_read_();
  return filled;
}

}  // namespace martlet::store
