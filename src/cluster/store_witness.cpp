#include "cluster/store_witness.h"

#include <algorithm>

namespace martlet::cluster {
namespace {

bool HasClaimed(const IncarnationNotice& notice) {
  return notice.phase == StorePhase::kClaiming || notice.phase == StorePhase::kServing;
}

}  // namespace

// A store that has no incarnation yet, or cannot write one, has nothing to be recorded.
bool IsRecordedBy(const IncarnationNotice& witness, const IncarnationNotice& notice) {
  const auto found = witness.recorded.find(notice.lineage);
  if (found == witness.recorded.end()) return notice.history.empty();
  return Continues(notice.history, found->second) &&
         found->second.number == notice.history.back().number;
}

void StoreWitness::Step(Servers others, uint64_t now_ms, IncarnationNotice& own) {
  next_ms_ = UINT64_MAX;
  own.newer.clear();
  own.testimony.clear();
  Follow(others, now_ms);
  for (const Neighbour& server : others) {
    if (server.notice == nullptr) continue;
    for (const auto& [lineage, incarnation] : server.notice->copies.recorded) {
      if (lineage != own.lineage) Learn(lineage, incarnation);
    }
  }
  for (const Neighbour& server : others) {
    if (server.notice != nullptr) Examine(server, others, now_ms, own);
  }
  for (const Neighbour& server : others) {
    if (server.notice == nullptr) continue;
    const IncarnationNotice& its = server.notice->copies;
    if (!Continues(its.history, its.lineage, known_) && its.phase != StorePhase::kRefused) {
      own.newer[its.lineage] = known_.at(its.lineage);
    }
    // Earlier, a history may still lack the incarnation of its process.
    const bool both_serve = its.phase == StorePhase::kServing && own.phase == StorePhase::kServing;
    // For good, so that later incarnations of the same process do not interrupt its frames. One
    // that turns out to be outdated stops by itself.
    processes_.find(server.id)->second.is_admitted |=
        both_serve && IsRecordedBy(own, its) && IsRecordedBy(its, own);
  }
}

bool StoreWitness::Admits(std::string_view server_id) const {
  const auto found = processes_.find(server_id);
  return found != processes_.end() && found->second.is_admitted;
}

void StoreWitness::Follow(Servers others, uint64_t now_ms) {
  std::map<std::string, Process, std::less<>> present;
  for (const Neighbour& server : others) {
    if (server.notice == nullptr) continue;
    const auto found = processes_.find(server.id);
    Process& process = found == processes_.end()
                           ? present[std::string(server.id)]
                           : present.insert(processes_.extract(found)).position->second;
    process.since_ms = std::min(process.since_ms, now_ms);
  }
  processes_ = std::move(present);
}

// Of two with one number neither replaces the other, so each copy stops when it meets a witness of
// the other.
void StoreWitness::Learn(Lineage lineage, const Incarnation& incarnation) {
  if (known_.size() >= kLineagesMax && !known_.contains(lineage)) return;
  Incarnation& known = known_.try_emplace(lineage, incarnation).first->second;
  if (incarnation.number > known.number ||
      (incarnation.number == known.number && incarnation.token == known.token &&
       incarnation.age > known.age)) {
    known = incarnation;
  }
}

// Each store that was ever emptied leaves an entry. The one with the fewest starts is most likely
// among those.
void StoreWitness::MakeRoom(Servers others) {
  if (known_.size() < kLineagesMax) return;
  Incarnations absent = known_;
  for (const Neighbour& server : others) {
    if (server.notice != nullptr) absent.erase(server.notice->copies.lineage);
  }
  const auto least =
      std::ranges::min_element(absent, {}, [](const auto& one) { return one.second.number; });
  if (least != absent.end()) known_.erase(least->first);
}

void StoreWitness::Examine(const Neighbour& server, Servers others, uint64_t now_ms,
                           IncarnationNotice& own) {
  const IncarnationNotice& its = server.notice->copies;
  const bool asks = its.phase == StorePhase::kChecking;
  if (!asks && !HasClaimed(its)) return;
  const auto say = [&](const Neighbour& to, Testimony what) {
    own.testimony[std::string(to.id)] = what;
  };
  if (asks) say(server, Testimony::kClear);
  if (its.lineage == own.lineage) {
    if (asks && HasClaimed(own)) say(server, Testimony::kCopy);
    return;
  }
  if (!its.chosen && !Continues(its.history, its.lineage, known_)) return;
  const Neighbour* const incumbent = Incumbent(its.lineage, others);
  if (incumbent != nullptr && incumbent != &server) {
    if (its.chosen) return say(server, Testimony::kCopy);
    // In the same place, this is what a restart after a power cut looks like. A moved store has
    // more reason to doubt, and waits until the route has gone.
    const uint64_t until_ms = processes_.find(server.id)->second.since_ms + kProofMs;
    if (its.moved || now_ms < until_ms) {
      if (!its.moved) next_ms_ = std::min(next_ms_, until_ms);
      say(*incumbent, Testimony::kProve);
      return say(server, Testimony::kWait);
    }
  }
  if (asks || its.chosen || its.history.empty()) return;
  if (!known_.contains(its.lineage)) MakeRoom(others);
  // A cluster that is larger than the bound must still exchange frames.
  known_.try_emplace(its.lineage, its.history.back());
  Learn(its.lineage, its.history.back());
}

// Of the processes that may be serving that store, the one that has been connected longest.
const Neighbour* StoreWitness::Incumbent(Lineage lineage, Servers others) const {
  const Neighbour* first = nullptr;
  uint64_t first_ms = UINT64_MAX;
  for (const Neighbour& server : others) {
    if (server.notice == nullptr) continue;
    const IncarnationNotice& its = server.notice->copies;
    if (its.lineage != lineage || !HasClaimed(its) || !Continues(its.history, lineage, known_)) {
      continue;
    }
    const uint64_t since_ms = processes_.find(server.id)->second.since_ms;
    if (since_ms >= first_ms) continue;
    first = &server;
    first_ms = since_ms;
  }
  return first;
}

}  // namespace martlet::cluster
