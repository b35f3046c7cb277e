// An import that its exporter allows. Pure.
#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include <absl/status/statusor.h>

#include "base/random.h"
#include "martlet/options.h"
#include "subject/account.h"
#include "subject/transform.h"

namespace martlet::accounts {

/// Joins subjects of the importing account ("local") to those of the exporter ("remote").
///
/// Thread: any; it never changes.
class Link : public std::enable_shared_from_this<Link> {
 public:
  /// What the exporter has decided.
  struct Terms {
    subject::AccountId exporter = 0;
    bool many_responses = false;
    std::chrono::nanoseconds threshold{0};
    std::string latency_subject;
    int64_t latency_sampling = 0;
    bool allow_trace = false;  // of a stream, the importer decides
    friend bool operator==(const Terms&, const Terms&) = default;
  };

  /// The error says why the two subjects do not fit.
  static absl::StatusOr<std::shared_ptr<const Link>> Make(const ImportOptions& import, Terms terms);

  const ImportOptions& import() const { return import_; }
  const Terms& terms() const { return terms_; }
  subject::AccountId exporter() const { return terms_.exporter; }
  /// Both are filters.
  const std::string& local() const { return local_; }
  const std::string& remote() const { return import_.subject; }
  bool renames() const { return renames_; }
  /// Whether both carry the same messages, whatever their other terms.
  bool SamePath(const Link& other) const {
    return exporter() == other.exporter() && remote() == other.remote() &&
           import_.to == other.import_.to;
  }

  /// The result is valid as long as the subject, the link and `buffer` are. REQUIRES: the subject
  /// matches the other side's filter; ToLocal() is for streams only.
  std::string_view ToLocal(std::string_view subject, std::string& buffer) const {
    return renames_ ? Rename(to_local_, local_, subject, buffer) : subject;
  }
  std::string_view ToRemote(std::string_view subject, std::string& buffer) const {
    return renames_ ? Rename(to_remote_, remote(), subject, buffer) : subject;
  }
  /// The remote filter for all that the local `filter` gets through this link. Empty: nothing.
  std::string RemoteFilter(std::string_view filter) const;

 private:
  static std::string_view Rename(const std::optional<subject::Transform>& transform,
                                 std::string_view literal, std::string_view subject,
                                 std::string& buffer);

  ImportOptions import_;
  Terms terms_;
  std::string local_;
  bool renames_ = false;
  std::optional<subject::Transform> to_local_;  // none: the other side is a literal
  std::optional<subject::Transform> to_remote_;
};

using LinkPointer = std::shared_ptr<const Link>;

}  // namespace martlet::accounts
