#include "leaf/rules.h"

#include <algorithm>
#include <iterator>

#include "subject/reserved.h"
#include "subject/subject.h"

namespace martlet::leaf {
namespace {

// Only servers make such subjects, for the response to one request.
bool IsRelayedReply(std::string_view subject) {
  return subject.starts_with("_R_.") || subject.starts_with("_GR_.");
}

bool IsExemptInterest(std::string_view filter) {
  return filter.starts_with(kLoopPrefix) || filter.starts_with("_GR_.") ||
         filter.starts_with("$GR.");
}

// A permission for one group stays in its list, where it matches nothing: the peer would give the
// message to its plain subscribers too.
std::shared_ptr<const auth::Permissions> TakeGroupDenials(std::vector<std::string>& denied) {
  const auto names_group = [](const std::string& entry) {
    return entry.find_first_of(" \t") != entry.npos;
  };
  PermissionRules rules;
  std::ranges::copy_if(denied, std::back_inserter(rules.subscribe.deny), names_group);
  if (std::erase_if(denied, names_group) == 0) return nullptr;
  return std::make_shared<const auth::Permissions>(rules);
}

// As in DeniesAlias(), a denial that holds on every link leaves the keys of a domain readable.
std::shared_ptr<const auth::Permissions> ReadLimitsOf(const Role& role) {
  PermissionRules rules;
  std::ranges::copy_if(
      role.sends.deny, std::back_inserter(rules.subscribe.deny),
      [&](const std::string& entry) { return std::ranges::count(role.denied, entry) == 0; });
  if (rules.subscribe.deny.empty()) return nullptr;
  return std::make_shared<const auth::Permissions>(rules);
}

}  // namespace

Rules::Rules(const Role& role)
    : sends_(role.sends),
      takes_(role.takes),
      unsent_groups_(TakeGroupDenials(sends_.deny)),
      untaken_groups_(TakeGroupDenials(takes_.deny)),
      read_limits_(ReadLimitsOf(role)),
      denied_(role.denied),
      denied_out_(role.denied_out),
      is_spoke_(role.is_spoke),
      takes_unlisted_(takes_.allow.empty() && !role.allows_responses),
      sends_ordinary_(sends_.allow.empty() && sends_.deny.empty()),
      takes_ordinary_(takes_unlisted_ && takes_.deny.empty()) {}

bool Rules::Matches(const List& list, std::string_view subject) {
  return std::ranges::any_of(
      list, [&](const std::string& entry) { return subject::Matches(entry, subject); });
}

bool Rules::SendsChecked(std::string_view subject) const {
  if (is_spoke_ && IsRelayedReply(subject)) return true;
  return (sends_.allow.empty() || Matches(sends_.allow, subject)) &&
         !Matches(sends_.deny, subject) && !Matches(denied_, subject) &&
         !Matches(denied_out_, subject);
}

// A hub answers the JetStream requests that a leaf node sends it all the same.
bool Rules::TakesChecked(std::string_view subject) const {
  if (is_spoke_ && IsRelayedReply(subject)) return true;
  // A gateway further on would remove the prefix and publish the rest.
  subject = subject::WithoutGatewayPrefix(subject);
  if (subject.starts_with("_R_.")) return true;
  if (!subject::HasNoEmptyToken(subject)) return takes_unlisted_;
  return (takes_unlisted_ || Matches(takes_.allow, subject)) && !Matches(takes_.deny, subject) &&
         !(is_spoke_ && Matches(denied_, subject));
}

bool Rules::DeniesAlias(std::string_view subject) const {
  return std::ranges::any_of(takes_.deny, [&](const std::string& entry) {
    return subject::Matches(entry, subject) && std::ranges::count(denied_, entry) == 0;
  });
}

bool Rules::Announces(std::string_view filter, std::string_view queue) const {
  if (IsExemptInterest(filter)) return true;
  if (untaken_groups_ != nullptr &&
      !untaken_groups_->MaySubscribe(filter, subject::ChosenGroup(queue)))
    return false;
  if (IsRelayedReply(filter) && subject::HasWildcard(filter)) return true;
  const auto overlaps = [&](const std::string& entry) { return subject::Overlap(entry, filter); };
  const auto covers = [&](const std::string& entry) { return subject::Covers(entry, filter); };
  if (!takes_unlisted_ && std::ranges::none_of(takes_.allow, overlaps)) return false;
  if (std::ranges::any_of(takes_.deny, covers)) return false;
  // A leaf node with an empty default domain sends its requests where this is announced.
  return (!is_spoke_ && filter == "$JS.API.>") || std::ranges::none_of(denied_, covers);
}

bool Rules::MayWant(std::string_view filter) const {
  return IsExemptInterest(filter) || subject::HasWildcard(filter) || Sends(filter);
}

}  // namespace martlet::leaf
