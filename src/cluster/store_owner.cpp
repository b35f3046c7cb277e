#include "cluster/store_owner.h"

#include <algorithm>

#include "base/go_text.h"

namespace martlet::cluster {
namespace {

// After the first witness, gossip brings in the other servers. A moved store gives them longer.
constexpr uint64_t kGossipMs = 200;
constexpr uint64_t kMovedGossipMs = 1000;
// One proof settles a contest, unless the newcomer is too far ahead to be compared.
constexpr uint64_t kProofPauseMs = 1000;
// Puts a chosen store beyond all that its copy has done, also where it cannot ask.
constexpr uint64_t kChosenLead = 1'000'000;

// The ages alone can wait for the next write.
bool HasNewIncarnation(const Incarnations& known, const Incarnations& recorded) {
  return !std::ranges::equal(known, recorded, [](const auto& one, const auto& two) {
    return one.first == two.first && one.second.number == two.second.number;
  });
}

}  // namespace

StoreOwner StoreOwner::Decode(std::string_view text) {
  const size_t end = text.find('\n');
  if (end == text.npos) return {};
  return {std::string(text.substr(0, end)), std::string(text.substr(end + 1))};
}

/// What all neighbours together say about this store.
struct OwnerCheck::Answers {
  bool has_witness = false;
  bool is_known = false;  // to one of them
  bool all_have_answered = true;
  bool all_have_recorded = true;
  bool is_outdated = false;
  bool must_wait = false;
  bool must_prove = false;
  uint64_t highest_number = 0;
};

OwnerCheck::OwnerCheck(Ownership ownership, StoreId store, uint64_t entropy)
    : store_(store),
      moved_(ownership.moved),
      other_name_(std::move(ownership.other_name)),
      confirm_command_(std::move(ownership.confirm_command)),
      confirms_stores_(ownership.confirms_stores),
      skips_missing_(ownership.skips_missing),
      is_new_holder_(ownership.record.is_new_holder),
      random_(entropy),
      record_(std::move(ownership.record)),
      holder_(record_.holder),
      witness_(record_.others) {
  if (record_.outdated || awaits_operator()) notice_.phase = StorePhase::kRefused;
}

void OwnerCheck::Check() {
  if (phase() == StorePhase::kBlank) notice_.phase = StorePhase::kChecking;
}

void OwnerCheck::Serve() {
  if (phase() != StorePhase::kBlank) return;
  notice_.phase = StorePhase::kServing;
  wants_incarnation_ = true;
}

uint64_t OwnerCheck::NextTimer() const {
  if (phase() == StorePhase::kRefused) return UINT64_MAX;
  return std::min({next_ms_, saving_ ? UINT64_MAX : ages_at_ms_, witness_.NextTimer()});
}

void OwnerCheck::Step(std::string_view own_id, std::span<const Neighbour> others, uint64_t now_ms) {
  next_ms_ = UINT64_MAX;
  is_waiting_ = is_alone_ = false;
  missing_stores_ = 0;
  if (phase() != StorePhase::kBlank) {
    notice_.lineage = record_.lineage != 0 ? record_.lineage : store_;
  }
  notice_.history = record_.history;
  notice_.chosen = record_.chosen;
  notice_.starts_seen = record_.chosen ? record_.starts_seen : 0;
  notice_.recorded = record_.others;
  const Answers answers = Gather(own_id, others);
  if (answers.is_outdated) notice_.phase = StorePhase::kRefused;
  if (phase() == StorePhase::kRefused) {
    notice_ = {.phase = StorePhase::kRefused};
    if (saving_ || record_.outdated || awaits_operator()) return;
    saving_ = record_;
    saving_->outdated = true;
    saving_->chosen = false;
    unsaved_ = saving_;
    return;
  }
  if (phase() == StorePhase::kChecking) {
    began_ms_ = std::min(began_ms_, now_ms);
    if (!AwaitsOthers(own_id, others, now_ms)) Ask(answers, now_ms);
  }
  if (phase() == StorePhase::kClaiming) Claim(answers, now_ms);
  if (answers.must_prove && !wants_incarnation_ && IsDue(proves_at_ms_, now_ms)) {
    wants_incarnation_ = true;
    proves_at_ms_ = now_ms + kProofPauseMs;
  }
  notice_.moved = moved_ && phase() != StorePhase::kServing;
  witness_.Step(others, now_ms, notice_);
  PlanSave(answers, now_ms);
}

OwnerCheck::Answers OwnerCheck::Gather(std::string_view own_id,
                                       std::span<const Neighbour> others) const {
  Answers answers;
  bool is_copy = false;
  for (const Neighbour& server : others) {
    if (server.notice == nullptr) {
      answers.all_have_answered &= server.kind != Neighbour::Kind::kStore;
      continue;
    }
    const IncarnationNotice& its = server.notice->copies;
    if (its.phase == StorePhase::kRefused) continue;
    answers.has_witness = true;
    answers.all_have_recorded &= IsRecordedBy(its, notice_);
    for (const Incarnations* const table : {&its.recorded, &its.newer}) {
      const auto known = table->find(notice_.lineage);
      if (known == table->end() || phase() == StorePhase::kBlank) continue;
      answers.is_known = true;
      answers.highest_number = std::max(answers.highest_number, known->second.number);
      answers.is_outdated |= !record_.chosen && !Continues(record_.history, known->second);
    }
    const auto said = its.testimony.find(std::string(own_id));
    answers.all_have_answered &= said != its.testimony.end();
    if (said == its.testimony.end()) continue;
    answers.must_wait |= said->second == Testimony::kWait || said->second == Testimony::kEarlier;
    answers.must_prove |= said->second == Testimony::kProve;
    is_copy |= said->second == Testimony::kCopy;
  }
  answers.is_outdated |= is_copy && phase() == StorePhase::kChecking;
  return answers;
}

// A chosen store has forgotten entries that it once confirmed. With a member that lags, or another
// chosen store, it would be a majority that lacks them. So it votes only after all stores that may
// have more, and several chosen ones begin one at a time, the latest backup first.
bool OwnerCheck::AwaitsOthers(std::string_view own_id, std::span<const Neighbour> others,
                              uint64_t now_ms) {
  if (!record_.chosen || !is_member_) return false;
  Incarnations missing = skips_missing_ ? Incarnations() : witness_.known();
  missing.erase(notice_.lineage);
  bool is_behind = false;
  for (const Neighbour& server : others) {
    if (server.notice == nullptr) continue;
    const IncarnationNotice& its = server.notice->copies;
    missing.erase(its.lineage);
    if (its.phase != StorePhase::kChecking && its.phase != StorePhase::kClaiming) continue;
    is_behind |=
        its.chosen ? std::pair(its.starts_seen, server.id) > std::pair(record_.starts_seen, own_id)
                   : !skips_missing_;
  }
  if (!missing.empty() && IsDue(began_ms_ + kAloneMs, now_ms)) {
    missing_stores_ = missing.size();
    is_waiting_ = true;
  }
  if (is_behind || !missing.empty()) {
    next_in_turn_since_ms_ = UINT64_MAX;
    return true;
  }
  next_in_turn_since_ms_ = std::min(next_in_turn_since_ms_, now_ms);
  return !IsDue(next_in_turn_since_ms_ + kElectionsMs, now_ms);
}

void OwnerCheck::Ask(const Answers& answers, uint64_t now_ms) {
  const bool needs_witness = confirms_stores_ && !skips_missing_;
  // A member also waits for a majority of the meta group, but a holder has only its witnesses.
  const bool is_heard = needs_witness && !is_member_ ? answers.is_known : answers.has_witness;
  witnessed_since_ms_ = is_heard ? std::min(witnessed_since_ms_, now_ms) : UINT64_MAX;
  if (!is_heard) {
    is_waiting_ = moved_;
    if (moved_ || !IsDue(began_ms_ + kAloneMs, now_ms)) return;
    is_waiting_ = is_alone_ = needs_witness;
    if (is_waiting_) return;
  } else {
    const uint64_t settled_ms = witnessed_since_ms_ + (moved_ ? kMovedGossipMs : kGossipMs);
    if (!IsDue(settled_ms, now_ms)) return;
    is_waiting_ = answers.must_wait && moved_;
    if (answers.must_wait) return;
    if (!answers.all_have_answered && !IsDue(settled_ms + kAnswerMs, now_ms)) return;
  }
  notice_.phase = StorePhase::kClaiming;
  wants_incarnation_ = true;
  began_ms_ = UINT64_MAX;
}

void OwnerCheck::Claim(const Answers& answers, uint64_t now_ms) {
  if (wants_incarnation_ && !has_failed_) return;
  began_ms_ = std::min(began_ms_, now_ms);
  is_waiting_ = moved_ && (!answers.has_witness || answers.must_wait);
  if (is_waiting_ || answers.must_wait) return;
  if (answers.all_have_recorded || IsDue(began_ms_ + kAnswerMs, now_ms)) {
    notice_.phase = StorePhase::kServing;
  }
}

bool OwnerCheck::IsDue(uint64_t at_ms, uint64_t now_ms) {
  if (now_ms >= at_ms) return true;
  next_ms_ = std::min(next_ms_, at_ms);
  return false;
}

void OwnerCheck::PlanSave(const Answers& answers, uint64_t now_ms) {
  if (saving_) return;
  const bool ages = phase() == StorePhase::kServing && answers.has_witness;
  const bool is_due = now_ms >= ages_at_ms_;
  const bool has_work = ages || has_failed_ || witness_.known() != record_.others;
  if (is_due || !has_work) ages_at_ms_ = UINT64_MAX;
  if (has_work) ages_at_ms_ = std::min(ages_at_ms_, now_ms + kAgeMs);

  IncarnationRecord next = record_;
  if (wants_incarnation_ && (!has_failed_ || is_due)) {
    Raise(next, answers.highest_number);
  } else if (ages && is_due && !next.history.empty()) {
    ++next.history.back().age;
  }
  next.witnessed |= answers.has_witness && !next.history.empty();
  next.holder = holder_;
  next.is_new_holder = is_new_holder_;
  const bool retries = is_due && has_failed_;
  if (next != record_ || is_due || HasNewIncarnation(witness_.known(), record_.others)) {
    next.others = witness_.known();
    if (!next.history.empty() && !next.chosen && phase() != StorePhase::kChecking) {
      next.starts_seen = next.history.back().number;
      for (const auto& [lineage, other] : next.others) next.starts_seen += other.number;
    }
  }
  if (next != record_ || retries) saving_ = unsaved_ = std::move(next);
}

void OwnerCheck::Raise(IncarnationRecord& record, uint64_t highest_known) {
  uint64_t last = record.history.empty() ? 0 : record.history.back().number;
  if (std::exchange(record.chosen, false)) {
    last = std::max(last, std::min(highest_known, kCountMax / 2)) + kChosenLead;
    record.history.clear();
  }
  if (record.history.size() >= kHistoryMax) record.history.erase(record.history.begin());
  record.lineage = notice_.lineage;
  record.history.push_back({.number = last + 1, .token = random_.Next() >> 16U});
}

void OwnerCheck::OnSaved(bool is_durable) {
  if (!saving_) return;
  IncarnationRecord saved = *std::exchange(saving_, std::nullopt);
  has_failed_ = !is_durable;
  if (!is_durable) {
    saved.history = record_.history;
    saved.chosen = record_.chosen;
  } else if (!saved.history.empty() &&
             (record_.history.empty() ||
              saved.history.back().number != record_.history.back().number)) {
    wants_incarnation_ = false;
  }
  record_ = std::move(saved);
}

std::string OwnerCheck::Reason() const {
  if (!other_name_.empty()) return "it belongs to server " + base::GoQuote(other_name_);
  if (awaits_operator() && !record_.outdated) {
    return record_.history.empty() && !is_member_
               ? "it has streams from outside a cluster, and no operator has confirmed it"
               : "it was moved or copied, and no operator has confirmed it";
  }
  if (phase() == StorePhase::kRefused) {
    return "another server is running on a copy of it, or has gone on from one";
  }
  if (missing_stores_ > 0) {
    return "it may be outdated, and waits for " + std::to_string(missing_stores_) +
           " of the other stores, which may have more";
  }
  if (is_alone_) return "no other server has confirmed that it is still the one in use";
  return "it was moved or copied, and no other server has confirmed that the original is out of "
         "use";
}

std::string OwnerCheck::Explain() const {
  const std::string text = "This store is not served, because " + Reason() + ". ";
  if (missing_stores_ > 0 || is_alone_) {
    return text +
           "Start all servers or, if they run, add one of them to cluster.routes and reload. If "
           "one is gone for good, run '" +
           confirm_command_ +
           " --without-missing' and restart this server: acknowledged messages may then be lost";
  }
  return text + (other_name_.empty() ? "" : "If this is that server, set its server_name back. ") +
         "If the other servers have its streams, start this one with an empty store_dir, and with "
         "a name of its own if the copy stays. If all stores come from backups, or no server will "
         "ever use another copy of this one, run '" +
         confirm_command_ +
         "' and restart this server: what was stored since it was copied may then be lost";
}

}  // namespace martlet::cluster
