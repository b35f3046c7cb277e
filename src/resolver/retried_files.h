// A directory that remembers the changes which its disk has refused.
#pragma once

#include <cstddef>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "handover/fields.h"
#include "resolver/files.h"

namespace martlet::resolver {

/// A write or a removal that fails returns its error, and is *owed* until Retry() succeeds. Readers
/// see it as done meanwhile, so other servers learn of it too. If somebody else replaces the file,
/// that text counts and the change is forgotten.
///
/// Thread: one at a time, which may block.
/// Bound:  kOwedBytesMax of texts; a further write only fails.
class RetriedFiles final : public Files {
 public:
  static constexpr size_t kOwedBytesMax = size_t{64} << 20;

  explicit RetriedFiles(std::unique_ptr<Files> disk) : disk_(std::move(disk)) {}

  absl::StatusOr<std::vector<std::string>> List() override;
  absl::StatusOr<std::string> Read(const std::string& name) override;
  absl::Status Write(const std::string& name, std::string_view text, bool is_durable) override;
  absl::Status Remove(const std::string& name) override;
  absl::Status Sync() override { return disk_->Sync(); }

  /// Like Write(), but a failure changes nothing.
  absl::Status WriteOnce(const std::string& name, std::string_view text, bool is_durable);
  bool Owes(const std::string& name, std::string_view text) const;
  bool owes_any() const { return !owed_.empty(); }
  /// Returns the first error. Call Sync() afterwards.
  absl::Status Retry();

  /// One group.
  void Export(handover::Writer& out) const;
  void Import(handover::Reader& in);

 private:
  struct Change {
    std::optional<std::string> text;  // nothing: a removal
    std::string replaces;             // what the disk had; empty: unknown, or no file
  };

  void Owe(const std::string& name, std::optional<std::string> text);
  void Forget(const std::string& name);
  // Null: the disk decides.
  const Change* Find(const std::string& name);
  std::vector<std::string> OwedNames() const;

  const std::unique_ptr<Files> disk_;
  std::map<std::string, Change> owed_;
  size_t bytes_ = 0;
};

}  // namespace martlet::resolver
