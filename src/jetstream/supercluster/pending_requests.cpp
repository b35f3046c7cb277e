#include "jetstream/supercluster/pending_requests.h"

#include <algorithm>

#include <absl/strings/str_join.h>

#include "base/go_text.h"
#include "jetstream/account.h"
#include "jetstream/supercluster/requests.h"
#include "subject/subject.h"

namespace martlet::jetstream {

bool PendingRequests::has_clients() const {
  return std::ranges::any_of(
      active_, [](const Active& one) { return one.kind != NameRequest::Kind::kConfirm; });
}

const std::vector<std::string>* PendingRequests::ClaimedSubjects(const StreamKey& key) const {
  const auto found = claims_.find(key);
  return found == claims_.end() ? nullptr : &found->second.subjects;
}

void PendingRequests::Advance() {
  std::erase_if(claims_, [&](const auto& one) {
    const auto& [key, claim] = one;
    if (claim.until == 0) return false;
    if (now() >= claim.until) engine_.directory.names().Take(key, claim.subjects);
    if (!claim.granted.expired()) return false;
    changed_.insert(key);
    return true;
  });
  std::erase_if(active_, [&](Active& one) {
    if (!Step(one)) return false;
    exchange_.End(one.query);
    Withdraw(one);
    return true;
  });
}

void PendingRequests::RepeatAll() {
  for (const auto& [key, claim] : std::exchange(claims_, {})) {
    engine_.directory.names().Take(key, claim.subjects);
    if (const auto in_use = claim.granted.lock()) in_use->is_void = true;
  }
  for (Active& one : std::exchange(active_, {})) RepeatRequest(engine_, std::move(one.request));
}

void PendingRequests::Withdraw(Active& one) {
  if (!std::exchange(one.claims, false)) return;
  claims_.erase(one.key);
  changed_.insert(one.key);
}

bool PendingRequests::AwaitsNewCluster() const {
  return std::ranges::any_of(links_, [&](const ClusterLink& link) {
    return link.shares_streams && directory_.Of(link.name).record.complete_version == 0;
  });
}

ApiError PendingRequests::WhyUndecided(const Active& one) const {
  if (!one.rival.empty())
    return Unavailable("cluster " + base::GoQuote(one.rival) +
                       " claims this name or these subjects");
  std::vector<std::string> silent = directory_.Of(self_).record.voters;
  const NameVotes votes = one.query != 0 ? exchange_.Votes(one.query) : NameVotes();
  std::erase_if(silent, [&](const std::string& name) { return votes.contains(name); });
  if (votes.empty() || silent.empty()) return NoCluster();
  return Unavailable(
      "an unknown name or a new subject needs a majority of the clusters, and there is no answer "
      "from " +
      absl::StrJoin(silent, ", "));
}

bool PendingRequests::Step(Active& one) {
  using Kind = NameRequest::Kind;
  constexpr uint64_t kOwnerTimeoutMs = 1000;
  if (one.kind != Kind::kUpdate && one.kind != Kind::kConfirm) {
    const Account* const account = engine_.find_account(one.key.account);
    if (account == nullptr || account->listing().Find(one.key.name).config != nullptr) {
      RepeatRequest(engine_, std::move(one.request));
      return true;
    }
  }
  if (now() >= one.since + kTimeoutMs) return Fail(one, WhyUndecided(one));
  if (one.query == 0 && now() >= one.asks_at && Ask(one)) return true;
  if (one.query == 0) return false;
  const NameVotes votes = exchange_.Votes(one.query);
  const auto may_answer = [&](const std::string& cluster) {
    return !votes.contains(cluster) && IsReachable(links_, cluster);
  };
  const std::vector<DirectoryEntry> conflicts = CurrentConflicts(votes);
  // The client may have deleted that stream a moment ago.
  if (now() < one.since + kOwnerTimeoutMs &&
      std::ranges::any_of(conflicts, may_answer, &DirectoryEntry::cluster))
    return false;
  const bool is_quorum = !AwaitsNewCluster() && IsQuorum(directory_, self_, votes);
  if (!is_quorum &&
      (conflicts.empty() || std::ranges::any_of(links_, may_answer, &ClusterLink::name)) &&
      !std::ranges::any_of(conflicts,
                           [&](const auto& entry) { return votes.contains(entry.cluster); }))
    return false;
  const bool only_twins =
      std::ranges::all_of(conflicts, [&](const auto& entry) { return entry.key == one.key; });
  if (one.kind == Kind::kUpdate && only_twins) return is_quorum && Succeed(one);
  return conflicts.empty() ? Succeed(one) : Decide(one, conflicts);
}

bool PendingRequests::Ask(Active& one) {
  using Kind = NameRequest::Kind;
  const Placement placement = one.placement.value_or(Placement());
  if (!placement.tags.empty() && AwaitsNewCluster()) return false;
  const bool is_placed = one.kind == Kind::kCreate || one.kind == Kind::kRestore ||
                         !placement.cluster.empty() || !placement.tags.empty();
  const std::string& cluster = one.cluster =
      is_placed ? ChooseCluster(directory_, self_, links_, placement, one.replicas) : self_;
  if (cluster != self_) {
    if (std::ranges::count(directory_.Of(self_).record.voters, cluster) == 0)
      return Fail(one, {10005, "no suitable peers for placement, cluster " +
                                   base::GoQuote(cluster) + " is no part of this JetStream"});
    if (one.kind != Kind::kUpdate) return Forward(one, cluster);
    if (!IsReachable(links_, cluster)) return Fail(one, ClusterUnreachable(cluster));
    const DirectoryEntry* const own = directory_.Find(self_, one.key);
    if (directory_.Owners(one.key).size() > 1)
      return Fail(
          one,
          {10005, "no suitable peers for placement, several clusters have a stream of this name"});
    const ClusterRecord& target = directory_.Of(cluster).record;
    if (target.complete_version == 0) return false;
    if (!target.is_upgraded) return Fail(one, NotUpgraded(cluster));
    if (FittingServers(target, placement) < one.replicas)
      return Fail(one,
                  {10005, "no suitable peers for placement in cluster " + base::GoQuote(cluster)});
    if (own == nullptr || !own->is_confirmed) return false;
  }
  const bool wants_claim =
      one.kind != Kind::kLookup && one.kind != Kind::kConfirm && !one.yields &&
      (one.kind == Kind::kUpdate || directory_.Conflicts(self_, one.key, one.subjects).empty());
  if (wants_claim && !one.claims) {
    if (!directory_.HasRoom(self_, one.key.account,
                            DirectoryEntry{.key = one.key, .subjects = one.subjects}.bytes()))
      return Fail(
          one,
          {10027, "maximum number of streams reached: the directory of the supercluster is full"});
    one.claims = claims_.try_emplace(one.key, Claim{one.subjects}).second;
    if (one.claims) changed_.insert(one.key);
    return false;
  }
  if (one.kind == Kind::kUpdate && one.subjects.empty()) return Succeed(one);
  const DirectoryEntry* const stored = directory_.Find(self_, one.key);
  if (!one.claims ||
      (stored != nullptr && stored->is_claimed && stored->claimed_subjects == one.subjects))
    one.query = exchange_.Ask(one.key, one.subjects);
  return false;
}

bool PendingRequests::Decide(Active& one, const std::vector<DirectoryEntry>& conflicts) {
  using Kind = NameRequest::Kind;
  constexpr uint64_t kPauseMs = 10;
  if (one.kind == Kind::kConfirm) return Fail(one, {});
  std::vector<const DirectoryEntry*> namesakes;
  bool overlaps = false;
  for (const DirectoryEntry& entry : conflicts) {
    if (entry.key == one.key && entry.exists && one.kind != Kind::kUpdate)
      namesakes.push_back(&entry);
    overlaps |= entry.key != one.key && HasAnyOf(entry, one.subjects);
  }
  const std::vector<std::string> owners = OwnersAmong(namesakes);
  if (owners.size() == 1) return Forward(one, owners.front());
  if (!owners.empty())
    return Fail(
        one, Unavailable("several clusters have a stream of this name, so use one as the domain: " +
                         absl::StrJoin(owners, ", ")));
  if (overlaps) return Fail(one, {10065, "subjects overlap with an existing stream"});
  one.rival = conflicts.front().cluster;
  one.yields |= one.rival < self_;
  if (one.yields) Withdraw(one);
  exchange_.End(std::exchange(one.query, 0));
  one.asks_at = now() + kPauseMs;
  return false;
}

bool PendingRequests::Succeed(Active& one) {
  constexpr uint64_t kGrantMs = 2000;
  if (one.kind == NameRequest::Kind::kLookup) return Fail(one, StreamNotFound());
  if (one.kind == NameRequest::Kind::kConfirm) {
    confirmed_.insert(one.key);
    changed_.insert(one.key);
    return true;
  }
  if (!std::exchange(one.claims, false)) {
    one.yields = false;
    exchange_.End(std::exchange(one.query, 0));
    return false;
  }
  const auto granted = std::make_shared<NameClaim>();
  granted->subjects = one.subjects;
  granted->placement = one.placement.value_or(Placement());
  granted->cluster = one.cluster;
  claims_[one.key] = {one.subjects, now() + kGrantMs, granted};
  engine_.directory.names().Grant(one.key, granted);
  RepeatRequest(engine_, std::move(one.request));
  return true;
}

bool PendingRequests::Forward(Active& one, const std::string& cluster) {
  return ForwardToCluster(engine_, one.request, cluster) || Fail(one, ClusterUnreachable(cluster));
}

bool PendingRequests::Fail(Active& one, ApiError error) {
  FailRequest(engine_, std::move(one.request), std::move(error));
  return true;
}

}  // namespace martlet::jetstream
