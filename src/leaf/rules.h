// Which messages and which interest may cross a link. Pure.
#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "auth/permissions.h"
#include "leaf/role.h"
#include "subject/group_name.h"

namespace martlet::leaf {

/// Servers announce a subject with this prefix to find loops.
inline constexpr std::string_view kLoopPrefix = "$LDS.";

/// Thread: any; it never changes.
/// Source: docs/internals/spec/leafnodes.md sections 1.6, 1.7.
class Rules {
 public:
  Rules() = default;
  explicit Rules(const Role& role);

  /// A message may go to the peer.
  bool Sends(std::string_view subject) const {
    return (sends_ordinary_ && subject.front() != '$') || SendsChecked(subject);
  }
  /// The same for the members of a queue group there. `queue` may be empty.
  bool Sends(std::string_view subject, std::string_view queue) const {
    return Sends(subject) && (unsent_groups_ == nullptr ||
                              !unsent_groups_->DeniesReceive(subject, subject::ChosenGroup(queue)));
  }
  /// A message may come from it, not counting permitted responses.
  bool Takes(std::string_view subject) const {
    return (takes_ordinary_ && subject.front() != '$') || TakesChecked(subject);
  }
  /// For what a JetStream domain's subject stands for. A denial of the whole API says only what
  /// holds on every link, and leaves the domain open.
  bool DeniesAlias(std::string_view subject) const;
  /// The subjects whose stored messages the peer may not get. Null: there are none.
  const auth::Permissions* read_limits() const { return read_limits_.get(); }
  /// The peer is told of interest in the filter. It closes the link if it is told too much.
  bool Announces(std::string_view filter, std::string_view queue = {}) const;
  /// The peer may want the filter. Messages for a wildcard are checked one by one.
  bool MayWant(std::string_view filter) const;

 private:
  using List = std::vector<std::string>;

  static bool Matches(const List& list, std::string_view subject);
  bool SendsChecked(std::string_view subject) const;
  bool TakesChecked(std::string_view subject) const;

  SubjectRules sends_;
  SubjectRules takes_;
  // The denials of these two that name a queue group. Null: none does.
  std::shared_ptr<const auth::Permissions> unsent_groups_;
  std::shared_ptr<const auth::Permissions> untaken_groups_;
  std::shared_ptr<const auth::Permissions> read_limits_;
  List denied_;
  List denied_out_;
  bool is_spoke_ = false;
  bool takes_unlisted_ = true;
  // Of subjects that do not begin with `$`.
  bool sends_ordinary_ = true;
  bool takes_ordinary_ = true;
};

}  // namespace martlet::leaf
