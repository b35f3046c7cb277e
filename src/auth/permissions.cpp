#include "auth/permissions.h"

#include <algorithm>
#include <atomic>

#include "subject/reserved.h"
#include "subject/subject.h"

namespace martlet::auth {
namespace {

uint64_t NextId() {
  static std::atomic<uint64_t> last{0};
  return last.fetch_add(1, std::memory_order_relaxed) + 1;
}

// `*` and `>` are valid names of groups, too.
bool QueueMatches(std::string_view pattern, std::string_view queue) {
  return pattern == queue || (subject::HasWildcard(pattern) && subject::HasNoEmptyToken(queue) &&
                              subject::Covers(pattern, queue));
}

// What the entries that match a subject say of a queue group.
struct Found {
  bool plain = false;   // one without a group matches
  bool queued = false;  // one with a group matches
  bool queue = false;   // ... and it is this group
};
bool MatchesSubject(const subject::Pattern& pattern, std::string_view subject) {
  return pattern.Matches(subject);
}
bool CoversFilter(const subject::Pattern& pattern, std::string_view filter) {
  return subject::Covers(pattern.text(), filter);
}
template <auto Applies = MatchesSubject, class Entries>
Found Find(const Entries& entries, std::string_view subject, std::string_view queue) {
  Found found;
  for (const auto& entry : entries) {
    if (!Applies(entry.subject, subject)) continue;
    if (entry.queue.empty()) {
      found.plain = true;
    } else {
      found.queued = true;
      found.queue |= !queue.empty() && QueueMatches(entry.queue, queue);
    }
  }
  return found;
}

// `$DLQ.<stream>.<consumer>.<subject>`
constexpr std::string_view kDeadLetters = "$DLQ.*.*.>";

// Empty: it is not the subject of a dead letter.
std::string_view SubjectOfDead(std::string_view subject) {
  constexpr std::string_view kRoot = kDeadLetters.substr(0, kDeadLetters.find('*'));
  if (!subject.starts_with(kRoot)) return {};
  size_t at = subject.find('.', kRoot.size());
  if (at != subject.npos) at = subject.find('.', at + 1);
  return at == subject.npos ? std::string_view() : subject.substr(at + 1);
}

std::string WithheldFilters(const std::vector<std::string>& deny) {
  std::string filters;
  for (const std::string& entry : deny) {
    if (subject::BreaksControlLine(entry)) continue;  // it names a queue group
    if (!filters.empty()) filters += ' ';
    filters.append(entry).append(" ").append(kDeadLetters, 0, kDeadLetters.size() - 1);
    filters.append(entry);
  }
  return filters;
}

}  // namespace

Permissions::Patterns::Patterns(const std::vector<std::string>& patterns) {
  for (const std::string& pattern : patterns) {
    if (subject::HasWildcard(pattern)) {
      wildcards_.emplace_back(pattern);
    } else {
      literals_.insert(pattern);
    }
  }
}

bool Permissions::Patterns::Match(std::string_view subject) const {
  if (!literals_.empty() && literals_.contains(subject)) return true;
  for (const subject::Pattern& pattern : wildcards_) {
    if (pattern.Matches(subject)) return true;
  }
  return false;
}

Permissions::Entries Permissions::EntriesOf(const std::vector<std::string>& rules) {
  Entries entries;
  for (const std::string& rule : rules) {
    const size_t blank = rule.find_first_of(" \t");
    if (blank == rule.npos) {
      entries.push_back({subject::Pattern(rule), {}});
    } else {
      entries.push_back(
          {subject::Pattern(rule.substr(0, blank)), rule.substr(rule.find_last_of(" \t") + 1)});
    }
  }
  return entries;
}

Permissions::Permissions(const PermissionRules& rules)
    : id_(NextId()),
      limits_publish_(!rules.publish.allow.empty() || !rules.publish.deny.empty() || rules.replies),
      publish_allow_(rules.publish.allow),
      publish_deny_(rules.publish.deny),
      subscribe_allow_(EntriesOf(rules.subscribe.allow)),
      subscribe_deny_(EntriesOf(rules.subscribe.deny)),
      replies_(rules.replies),
      withheld_filters_(WithheldFilters(rules.subscribe.deny)) {}

bool Permissions::MayPublish(std::string_view subject) const {
  const bool all = publish_allow_.empty() && !replies_;
  // A subject with an empty token matches no pattern.
  if (!subject::HasNoEmptyToken(subject)) return all;
  return (all || publish_allow_.Match(subject)) && !publish_deny_.Match(subject);
}

bool Permissions::Allows(std::string_view subject, std::string_view queue) const {
  if (subscribe_allow_.empty()) return true;
  // Entries that name groups decide about groups, if there are any for this subject.
  const Found found = Find(subscribe_allow_, subject, queue);
  return found.queued && !queue.empty() ? found.queue : found.plain;
}

bool Permissions::DeniesReceive(std::string_view subject, std::string_view queue) const {
  for (; !subject.empty(); subject = SubjectOfDead(subject)) {
    const Found denied = Find(subscribe_deny_, subject, queue);
    if (denied.plain || denied.queue) return true;
  }
  return false;
}

bool Permissions::MayReceive(std::string_view subject, std::string_view queue) const {
  return Allows(subject, queue) && !DeniesReceive(subject, queue);
}

bool Permissions::MaySubscribe(std::string_view subject, std::string_view queue) const {
  if (!limits_subscribe()) return true;
  if (!subject::HasNoEmptyToken(subject)) return subscribe_allow_.empty();
  if (!Allows(subject, queue)) return false;
  const Found found = Find<CoversFilter>(subscribe_deny_, subject, queue);
  return !found.plain && !found.queue;
}

bool Permissions::NeedsFilter(std::string_view subject, std::string_view queue) const {
  if (has_subscribe_deny() && subject::Overlap(kDeadLetters, subject)) return true;
  if (!limits_subscribe() || !subject::HasWildcard(subject)) return false;
  const auto concerns = [&](const Entry& entry) {
    return (entry.queue.empty() || !queue.empty()) &&
           subject::Overlap(entry.subject.text(), subject);
  };
  if (std::any_of(subscribe_deny_.begin(), subscribe_deny_.end(), concerns)) return true;
  if (subscribe_allow_.empty()) return false;
  bool covered = false;
  for (const Entry& entry : subscribe_allow_) {
    // Entries for groups may allow some of the subjects to this group, and others not.
    if (!entry.queue.empty() && concerns(entry)) return true;
    covered |= entry.queue.empty() && CoversFilter(entry.subject, subject);
  }
  return !covered;
}

}  // namespace martlet::auth
