#include "store/checkpoint.h"

#include <cstring>
#include <memory>

#include "s2/crc32c.h"
#include "store/journal.h"

namespace martlet::store {
namespace {

// Little endian. The change stands behind it.
struct ChangeHead {
  uint32_t checksum = 0;  // CRC-32C of the rest, seeded with the previous checksum
  uint32_t bytes = 0;
};

std::vector<std::string> ReadChanges(std::string_view rest, uint32_t seed) {
  std::vector<std::string> changes;
  for (ChangeHead head; rest.size() >= sizeof head; seed = head.checksum) {
    std::memcpy(&head, rest.data(), sizeof head);
    if (head.bytes == 0 || head.bytes > rest.size() - sizeof head) break;
    const std::string_view whole = rest.substr(0, sizeof head + head.bytes);
    if (s2::ExtendCrc32c(seed, whole.substr(sizeof head.checksum)) != head.checksum) break;
    changes.emplace_back(whole.substr(sizeof head));
    rest.remove_prefix(whole.size());
  }
  return changes;
}

}  // namespace

// Little endian. The text stands behind it, then its changes, then the remains of an older one.
struct Checkpoint::Head {
  uint32_t checksum = 0;  // CRC-32C of all that follows it
  uint32_t bytes = 0;     // of the text
  uint64_t number = 0;
};

bool Checkpoint::Load(std::string& text, std::vector<std::string>* changes) {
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
    if (changes != nullptr) {
      *changes = ReadChanges(std::string_view(all).substr(sizeof head + head.bytes), head.checksum);
    }
  }
  return found && !refused();
}

std::string Checkpoint::Encode(std::string_view text) {
  Head head = {.bytes = static_cast<uint32_t>(text.size()), .number = ++number_};
  std::string all(reinterpret_cast<const char*>(&head), sizeof head);
  all += text;
  head.checksum = s2::ExtendCrc32c(0, std::string_view(all).substr(sizeof head.checksum));
  std::memcpy(all.data(), &head.checksum, sizeof head.checksum);
  tail_ = {};
  encoded_ = {
      .copy = spare(), .text_bytes = all.size(), .offset = all.size(), .checksum = head.checksum};
  return all;
}

std::string Checkpoint::EncodeChange(std::string_view change) {
  ChangeHead head = {.bytes = static_cast<uint32_t>(change.size())};
  std::string all(reinterpret_cast<const char*>(&head), sizeof head);
  all += change;
  encoded_ = std::exchange(tail_, {});
  encoded_.checksum =
      s2::ExtendCrc32c(encoded_.checksum, std::string_view(all).substr(sizeof head.checksum));
  encoded_.offset += all.size();
  std::memcpy(all.data(), &encoded_.checksum, sizeof head.checksum);
  return all;
}

bool Checkpoint::WriteEncoded(std::string_view bytes) {
  const uint64_t offset = encoded_.offset - bytes.size();
  const std::unique_ptr<File> file =
      offset == 0 ? OpenSpare() : disk_.Open(PathOf(encoded_.copy), Disk::Mode::kExisting);
  if (file == nullptr || !file->Write(offset, bytes)) return false;
  tail_ = encoded_;
  return true;
}

bool Checkpoint::TakesChange(bool journaled) const {
  constexpr uint64_t kShortBytes = uint64_t{8} << 10;
  return tail_.text_bytes > kShortBytes && tail_.offset < 2 * tail_.text_bytes &&
         tail_.journaled == journaled;
}

bool Checkpoint::SaveChange(std::string_view change) { return WriteEncoded(EncodeChange(change)); }

void Checkpoint::StageChange(std::string_view change) {
  staged_ = EncodeChange(change);
  journal_->Add(PathOf(encoded_.copy), encoded_.offset - staged_.size(), staged_, true);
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
  tail_ = {};
  if (!sync) return WriteEncoded(Encode(text));
  if (journal_ != nullptr && !journal_->Release(PathOf(spare()))) return false;
  const std::unique_ptr<File> file = OpenSpare();
  if (file == nullptr || !file->Write(0, Encode(text))) return false;
  if (!file->Sync() || !NameSpare()) return false;
  synced_ = spare();
  return true;
}

bool Checkpoint::SaveTwice(std::string_view text) {
  if (!Save(text, true)) return false;
  return Save(text, true);
}

bool Checkpoint::PrepareStage() {
  return !refused() && (exists_[spare()] || OpenSpare() != nullptr) && NameSpare();
}

bool Checkpoint::Stage(std::string_view text, Journal& journal) {
  tail_ = {};
  if (!PrepareStage()) return false;
  journal_ = &journal;
  staged_ = Encode(text);
  encoded_.journaled = true;
  journal.Add(PathOf(spare()), 0, staged_, true);
  return true;
}

bool Checkpoint::Apply() {
  if (!WriteEncoded(std::exchange(staged_, {}))) return false;
  synced_ = tail_.copy;
  return true;
}

// The older text goes first, so that a failure cannot bring it back.
bool Checkpoint::Remove() {
  tail_ = {};
  for (const int copy : {spare(), synced_}) {
    if (!disk_.Remove(PathOf(copy))) return false;
    exists_[copy] = named_[copy] = false;
  }
  return true;
}

std::string_view Checkpoint::NameOf(std::string_view file) {
  if (!file.ends_with(".a") && !file.ends_with(".b")) return {};
  return file.substr(0, file.size() - 2);
}

}  // namespace martlet::store
