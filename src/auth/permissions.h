// The subjects that a user may publish and subscribe to.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <absl/container/flat_hash_set.h>

#include <martlet/options.h>

#include "base/hash.h"

namespace martlet::auth {

/// The permissions of one user, prepared for many questions. Never changes.
///
/// Thread: any.
/// Source: docs/spec/subjects-and-routing.md section 7; reference canSubscribe, pubAllowed.
class Permissions {
 public:
  explicit Permissions(const PermissionRules& rules);

  /// Never 0, and never reused within the process. Caches store their answers under this number.
  uint64_t id() const { return id_; }
  bool limits_publish() const { return limits_publish_; }
  bool limits_subscribe() const { return !subscribe_allow_.empty() || !subscribe_deny_.empty(); }
  /// The replies that the user may publish to what it receives, whatever MayPublish() says.
  const std::optional<ReplyRules>& replies() const { return replies_; }

  bool MayPublish(std::string_view subject) const;
  /// `queue` is empty for a plain subscription. Wildcards in `subject` are compared as if they were
  /// ordinary tokens, as in the reference: `allow: ok.*` permits `ok.>`.
  bool MaySubscribe(std::string_view subject, std::string_view queue) const;
  /// Whether a permitted subscription matches subjects that the user may not subscribe to. Then
  /// only messages for whose subject MaySubscribe() returns true may be delivered to it.
  bool NeedsFilter(std::string_view subject, std::string_view queue) const;

 private:
  class Patterns {
   public:
    explicit Patterns(const std::vector<std::string>& patterns);
    bool empty() const { return literals_.empty() && wildcards_.empty(); }
    bool Match(std::string_view subject) const;

   private:
    absl::flat_hash_set<std::string, base::TextHash, std::equal_to<>> literals_;
    std::vector<std::string> wildcards_;
  };
  /// "subject queue", where the queue may be absent or a pattern for names of groups.
  struct Entry {
    std::string subject;
    std::string queue;
  };
  using Entries = std::vector<Entry>;

  static Entries EntriesOf(const std::vector<std::string>& rules);

  const uint64_t id_;
  const bool limits_publish_;
  const Patterns publish_allow_;
  const Patterns publish_deny_;
  const Entries subscribe_allow_;
  const Entries subscribe_deny_;
  const std::optional<ReplyRules> replies_;
};

}  // namespace martlet::auth
