#include "store/checkpoint.h"

#include <cstring>
#include <memory>

#include "s2/crc32c.h"
#include "store/journal.h"

namespace martlet::store {

// Little endian. The text stands behind it; what follows the text is of an older one.
struct Checkpoint::Head {
  uint32_t checksum = 0;  // CRC-32C of all that follows it
  uint32_t bytes = 0;     // of the text
  uint64_t number = 0;
};

bool Checkpoint::Load(std::string& text) {
  constexpr size_t kBytesMax = size_t{1} << 30U;
  bool found = false;
  read_error_.clear();
  for (int copy = 0; copy < 2; ++copy) {
    if (refused() && disk_.IsMissing(PathOf(copy))) break;  // keeps the disk's error()
    const std::unique_ptr<File> file = disk_.Open(PathOf(copy), Disk::Mode::kExisting);
    exists_[copy] = file != nullptr;
    std::string all;
    Head head;
    // It may have been written without a sync, and from now on it has to stay.
    if (file == nullptr || !file->Read(0, kBytesMax, all) || !file->Sync()) {
      if (!disk_.IsMissing(PathOf(copy))) read_error_ = disk_.error();
      continue;
    }
    if (all.size() < sizeof head) continue;
    std::memcpy(&head, all.data(), sizeof head);
    if (head.bytes > all.size() - sizeof head || (found && head.number < number_)) continue;
    const std::string_view checked = std::string_view(all).substr(
        sizeof head.checksum, sizeof head - sizeof head.checksum + head.bytes);
    if (s2::ExtendCrc32c(0, checked) != head.checksum) continue;
    found = true;
    number_ = head.number;
    synced_ = copy;
    text = all.substr(sizeof head, head.bytes);
  }
  return found && !refused();
}

std::string Checkpoint::Encode(std::string_view text) {
  Head head = {.bytes = static_cast<uint32_t>(text.size()), .number = ++number_};
  std::string all(reinterpret_cast<const char*>(&head), sizeof head);
  all += text;
  head.checksum = s2::ExtendCrc32c(0, std::string_view(all).substr(sizeof head.checksum));
  std::memcpy(all.data(), &head.checksum, sizeof head.checksum);
  return all;
}

std::unique_ptr<File> Checkpoint::OpenSpare() {
  if (refused()) return nullptr;
  std::unique_ptr<File> file =
      disk_.Open(PathOf(spare()), exists_[spare()] ? Disk::Mode::kExisting : Disk::Mode::kNew);
  exists_[spare()] |= file != nullptr;
  return file;
}

bool Checkpoint::NameSpare() {
  if (named_[spare()]) return true;
  const size_t name = path_.rfind('/');
  return named_[spare()] = disk_.SyncDirectory(name == path_.npos ? "." : path_.substr(0, name));
}

bool Checkpoint::Save(std::string_view text, bool sync) {
  if (sync && journal_ != nullptr && !journal_->Release(PathOf(spare()))) return false;
  const std::unique_ptr<File> file = OpenSpare();
  if (file == nullptr || !file->Write(0, Encode(text))) return false;
  if (!sync) return true;
  if (!file->Sync() || !NameSpare()) return false;
  synced_ = spare();
  return true;
}

bool Checkpoint::SaveTwice(std::string_view text) {
  if (!Save(text, true)) return false;
  return Save(text, true);
}

bool Checkpoint::Stage(std::string_view text, Journal& journal) {
  if (refused() || (!exists_[spare()] && OpenSpare() == nullptr) || !NameSpare()) return false;
  journal_ = &journal;
  staged_ = Encode(text);
  journal.Add(PathOf(spare()), 0, staged_, true);
  return true;
}

bool Checkpoint::Apply() {
  const std::unique_ptr<File> file = OpenSpare();
  if (file == nullptr || !file->Write(0, std::exchange(staged_, {}))) return false;
  synced_ = spare();
  return true;
}

// The older text goes first, so that a failure cannot bring it back.
bool Checkpoint::Remove() { return disk_.Remove(PathOf(spare())) && disk_.Remove(PathOf(synced_)); }

std::string_view Checkpoint::NameOf(std::string_view file) {
  if (!file.ends_with(".a") && !file.ends_with(".b")) return {};
  return file.substr(0, file.size() - 2);
}

}  // namespace martlet::store
