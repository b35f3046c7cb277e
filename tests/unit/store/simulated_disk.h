// A disk that forgets, for tests.
#pragma once

#include <algorithm>
#include <cstdint>
#include <cstring>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/random.h"
#include "store/disk.h"

namespace martlet::store {

/// Keeps what was written and what of it would outlive the machine. Crash() leaves of each write
/// that was not synced any of its sectors, and of each name in a directory the old or the new file.
class SimulatedDisk final : public Disk {
 public:
  explicit SimulatedDisk(uint64_t seed) : random_(seed) {}

  /// So many of the next changes and syncs go well, and all others fail: the power is gone.
  void FailAfter(int64_t calls) { calls_left_ = calls; }
  /// The same for one call. If it is a sync, the pages count as clean and never reach the disk.
  void FailOnceAfter(int64_t calls) { once_at_ = calls_ + calls + 1; }
  /// Asked before each call of any kind, also those that only read. True makes it fail.
  using Fault = std::function<bool(const std::string& path)>;
  void set_fault(Fault fault, int error_number = 0) {
    fault_ = std::move(fault);
    error_number_ = error_number;
  }
  void Heal() {
    calls_left_ = once_at_ = -1;
    set_fault(nullptr);
  }
  /// Files do not grow beyond so many bytes in all.
  void set_capacity(uint64_t bytes) { capacity_ = bytes; }
  /// Files cannot be opened or read.
  void set_opens(bool opens) { opens_ = opens; }
  bool is_dead() const { return calls_left_ == 0; }
  int64_t calls() const { return calls_; }
  int64_t syncs() const { return syncs_; }
  uint64_t read() const { return read_; }
  uint64_t written() const { return written_; }

  /// Replaces all files by copies of those of another disk, synced or not as they are there.
  void CopyFiles(const SimulatedDisk& other) {
    Kill();
    names_ = other.names_;
    version_ = other.version_;
    for (auto& [path, name] : names_) {
      const bool same = name.now == name.synced;
      if (name.now != nullptr) name.now = std::make_shared<Content>(*name.now);
      if (name.synced != nullptr)
        name.synced = same ? name.now : std::make_shared<Content>(*name.synced);
    }
  }
  /// The process ends, and the machine goes on.
  void Kill() { background_.clear(); }
  void Crash() {
    const uint32_t one_in = 1U << random_.Below(5);  // is lost
    Crash([&] { return random_.Below(one_in) != 0; });
  }
  /// `keeps` decides for each name and each written sector that was not synced.
  void Crash(const std::function<bool()>& keeps) {
    Kill();
    for (auto& [path, name] : names_) {
      if (name.now != name.synced && !keeps()) name.now = name.synced;
      name.synced = name.now;
    }
    std::erase_if(names_, [](const auto& name) { return name.second.now == nullptr; });
    for (auto& [path, name] : names_) name.now->Crash(keeps);
  }
  /// A sector of a file gets zeros, as after a lost write, or another sector, as after a
  /// misdirected one.
  void Spoil(const std::string& path, bool misdirected) {
    std::string& text = names_.at(path).now->text;
    const auto sectors = static_cast<uint32_t>(text.size() / kSectorBytes);
    if (sectors == 0) return;
    const std::string wrong = misdirected
                                  ? text.substr(random_.Below(sectors) * kSectorBytes, kSectorBytes)
                                  : std::string(kSectorBytes, '\0');
    text.replace(random_.Below(sectors) * kSectorBytes, kSectorBytes, wrong);
  }
  void Truncate(const std::string& path, size_t bytes) { names_.at(path).now->text.resize(bytes); }
  /// Changes a bit somewhere in a file.
  void Flip(const std::string& path) {
    std::string& text = names_.at(path).now->text;
    if (text.empty()) return;
    char& byte = text[random_.Below(static_cast<uint32_t>(text.size()))];
    byte = static_cast<char>(static_cast<uint8_t>(byte) ^ 1U << random_.Below(8));
  }
  std::vector<std::string> Files() const {
    std::vector<std::string> paths;
    for (const auto& [path, name] : names_) {
      if (name.now != nullptr) paths.push_back(path);
    }
    return paths;
  }
  uint64_t bytes() const {
    uint64_t all = 0;
    for (const auto& [path, name] : names_) all += name.now == nullptr ? 0 : name.now->text.size();
    return all;
  }

  std::unique_ptr<File> Open(const std::string& path, Mode mode) override {
    if (Fails(path)) return nullptr;
    Name& name = names_[path];
    if (!opens_ || (mode != Mode::kExisting && !Works())) return nullptr;
    if (name.now == nullptr && mode == Mode::kExisting) return nullptr;
    if (mode != Mode::kExisting) name.now = std::make_shared<Content>();
    return std::make_unique<OpenFile>(*this, path, name.now);
  }
  bool IsMissing(const std::string& path) override {
    if (Fails(path)) return false;
    for (auto at = names_.lower_bound(path); at != names_.end() && at->first.starts_with(path);
         ++at) {
      if (at->second.now != nullptr && (at->first == path || at->first[path.size()] == '/'))
        return false;
    }
    return true;
  }
  // Neither a crash nor damage changes a version, except through the size.
  std::vector<uint64_t> Versions(const std::vector<std::string>& paths) override {
    std::vector<uint64_t> versions;
    for (const std::string& path : paths) {
      const Content* const content = Fails(path) ? nullptr : names_[path].now.get();
      versions.push_back(content == nullptr ? 0 : content->version << 32U | content->text.size());
    }
    return versions;
  }
  // As late as it may be.
  void StartSync(std::vector<std::string> paths) override { background_ = std::move(paths); }
  bool FinishSync() override {
    bool synced = true;
    for (const std::string& path : std::exchange(background_, {})) {
      const auto file = Open(path, Mode::kExisting);
      synced &= file == nullptr ? IsMissing(path) : file->Sync();
    }
    return synced;
  }
  bool MakeDirectory(const std::string& path) override { return !Fails(path); }
  bool SyncDirectory(const std::string& path) override {
    if (Fails(path) || !Works()) return false;
    ++syncs_;
    const std::string prefix = path + "/";
    for (auto& [file, name] : names_) {
      if (path == "." ? file.find('/') == file.npos : file.starts_with(prefix))
        name.synced = name.now;
    }
    return true;
  }
  bool Rename(const std::string& from, const std::string& to) override {
    if (Fails(from) || !Works()) return false;
    std::vector<std::string> moved;
    for (const auto& [path, name] : names_) {
      if ((path == from || path.starts_with(from + "/")) && name.now != nullptr) {
        moved.push_back(path);
      }
    }
    for (const std::string& path : moved) {
      names_[to + path.substr(from.size())].now = std::exchange(names_[path].now, nullptr);
    }
    return !moved.empty();
  }
  bool Link(const std::string& from, const std::string& to) override {
    if (Fails(from) || !Works() || names_[from].now == nullptr || names_[to].now != nullptr)
      return false;
    names_[to].now = names_[from].now;
    return true;
  }
  bool Remove(const std::string& path) override {
    if (Fails(path) || calls_left_ == 0) return false;
    const auto found = names_.find(path);
    if (found != names_.end()) found->second.now = nullptr;
    return true;
  }
  std::optional<std::vector<std::string>> ReadDirectory(const std::string& path) override {
    if (Fails(path)) return std::nullopt;
    std::vector<std::string> names;
    for (const std::string& file : Files()) {
      if (!file.starts_with(path + "/")) continue;
      const std::string rest = file.substr(path.size() + 1);
      const std::string name = rest.substr(0, rest.find('/'));
      if (names.empty() || names.back() != name) names.push_back(name);
    }
    return names;
  }
  uint64_t FreeBytes() override {
    return capacity_ == UINT64_MAX ? capacity_ : capacity_ - std::min(capacity_, bytes());
  }
  std::string error() const override { return "simulated fault"; }
  int error_number() const override { return error_number_; }

 private:
  static constexpr size_t kSectorBytes = 512;

  struct Content {
    std::string text;
    std::string synced;
    std::vector<std::pair<size_t, std::string>> writes;  // since then
    uint64_t version = 0;

    void Crash(const std::function<bool()>& keeps) {
      text = std::move(synced);
      for (const auto& [offset, bytes] : writes) {
        for (size_t at = 0; at < bytes.size();) {
          const size_t part =
              std::min(bytes.size() - at, kSectorBytes - (offset + at) % kSectorBytes);
          if (keeps()) Put(text, offset + at, std::string_view(bytes).substr(at, part));
          at += part;
        }
      }
      synced = text;
      writes.clear();
    }
    static void Put(std::string& into, size_t offset, std::string_view bytes) {
      if (into.size() < offset + bytes.size()) into.resize(offset + bytes.size());
      bytes.copy(into.data() + offset, bytes.size());
    }
  };
  struct Name {
    std::shared_ptr<Content> now;
    std::shared_ptr<Content> synced;
  };

  class OpenFile final : public File {
   public:
    OpenFile(SimulatedDisk& disk, std::string path, std::shared_ptr<Content> content)
        : disk_(disk), path_(std::move(path)), content_(std::move(content)) {}
    bool Write(uint64_t offset, std::string_view bytes) override {
      if (disk_.Fails(path_) || !disk_.Works()) return false;
      const uint64_t end = offset + bytes.size();
      if (end - std::min<uint64_t>(end, content_->text.size()) > disk_.FreeBytes()) return false;
      Content::Put(content_->text, offset, bytes);
      if (!bytes.empty()) content_->version = ++disk_.version_;
      disk_.written_ += bytes.size();
      content_->writes.emplace_back(offset, bytes);
      return true;
    }
    bool Read(uint64_t offset, size_t bytes, std::string& out) override {
      if (disk_.Fails(path_)) return false;
      out = offset < content_->text.size() ? content_->text.substr(offset, bytes) : "";
      disk_.read_ += out.size();
      return disk_.opens_;
    }
    bool Sync() override {
      if (disk_.Fails(path_)) return false;
      if (!disk_.Works()) {
        if (disk_.calls_ == disk_.once_at_) content_->writes.clear();
        return false;
      }
      ++disk_.syncs_;
      for (const auto& [offset, bytes] : content_->writes)
        Content::Put(content_->synced, offset, bytes);
      content_->writes.clear();
      return true;
    }
    bool WriteDurably(uint64_t offset, std::string_view bytes) override {
      return Write(offset, bytes) && Sync();
    }

   private:
    SimulatedDisk& disk_;
    const std::string path_;
    const std::shared_ptr<Content> content_;
  };

  bool Fails(const std::string& path) { return fault_ && fault_(path); }
  bool Works() {
    if (++calls_ == once_at_) return false;
    return calls_left_ < 0 || (calls_left_ > 0 && calls_left_-- > 0);
  }

  base::Random random_;
  std::map<std::string, Name> names_;
  int64_t calls_left_ = -1;
  int64_t calls_ = 0;
  int64_t once_at_ = -1;
  int64_t syncs_ = 0;
  uint64_t written_ = 0;
  uint64_t read_ = 0;
  uint64_t version_ = 0;
  uint64_t capacity_ = UINT64_MAX;
  bool opens_ = true;
  Fault fault_;
  int error_number_ = 0;
  std::vector<std::string> background_;
};

}  // namespace martlet::store
