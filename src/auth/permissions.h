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
#include "subject/pattern.h"

namespace martlet::auth {

/// The permissions of one user, prepared for many questions. Never changes.
///
/// Thread: any.
/// Source: docs/internals/spec/subjects-and-routing.md section 7; reference canSubscribe,
/// pubAllowed.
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
  /// Whether a deny entry matches, whatever the allow list says.
  bool DeniesPublish(std::string_view subject) const { return publish_deny_.Match(subject); }
  /// `queue` is empty for a plain subscription. A filter that is wider than an entry is accepted
  /// and its messages are filtered: `ok.>` under `allow: ok.*`, and `no.>` under `deny: no.*`.
  bool MaySubscribe(std::string_view subject, std::string_view queue) const;
  /// Whether a permitted subscription matches subjects that the user may not receive. Then each
  /// message has to pass MayReceive().
  bool NeedsFilter(std::string_view subject, std::string_view queue) const;
  /// For the subject of a message, in which wildcards are ordinary tokens.
  bool MayReceive(std::string_view subject, std::string_view queue) const;
  /// The deny entries alone. They also hold for the subject of a stored message, and for the one
  /// that a dead letter had; the allow list does not, since it need only name the inbox.
  bool DeniesReceive(std::string_view subject, std::string_view queue) const;
  bool has_subscribe_deny() const { return !subscribe_deny_.empty(); }
  /// What DeniesReceive() denies to a plain subscription, as the value of proto::kWithholdHeader.
  const std::string& withheld_filters() const { return withheld_filters_; }

 private:
  class Patterns {
   public:
    explicit Patterns(const std::vector<std::string>& patterns);
    bool empty() const { return literals_.empty() && wildcards_.empty(); }
    bool Match(std::string_view subject) const;

   private:
    absl::flat_hash_set<std::string, base::TextHash, std::equal_to<>> literals_;
    std::vector<subject::Pattern> wildcards_;
  };
  /// "subject queue", where the queue may be absent or a pattern for names of groups.
  struct Entry {
    subject::Pattern subject;
    std::string queue;
  };
  using Entries = std::vector<Entry>;

  static Entries EntriesOf(const std::vector<std::string>& rules);
  bool Allows(std::string_view subject, std::string_view queue) const;

  const uint64_t id_;
  const bool limits_publish_;
  const Patterns publish_allow_;
  const Patterns publish_deny_;
  const Entries subscribe_allow_;
  const Entries subscribe_deny_;
  const std::optional<ReplyRules> replies_;
  const std::string withheld_filters_;
};

}  // namespace martlet::auth
