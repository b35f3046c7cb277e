#include "cluster/port_gate.h"

#include <algorithm>
#include <arpa/inet.h>
#include <array>
#include <netinet/in.h>
#include <optional>
#include <utility>

#include "cluster/dialing.h"

namespace martlet::cluster {

std::string CanonicalAddress(const std::string& address) {
  in6_addr six = {};
  if (::inet_pton(AF_INET6, address.c_str(), &six) != 1) return address;
  std::array<char, INET6_ADDRSTRLEN> text = {};
  const bool is_mapped = IN6_IS_ADDR_V4MAPPED(&six);
  ::inet_ntop(is_mapped ? AF_INET : AF_INET6, &six.s6_addr[is_mapped ? 12 : 0], text.data(),
              text.size());
  return text.data();
}

void PortGate::SetGuests(Guests guests) {
  for (auto& [host, name] : names_) name.is_wanted = false;
  const auto take = [&](std::vector<std::string> hosts) {
    for (std::string& host : hosts) {
      host = CanonicalAddress(host);
      if (!IsNumeric(host) && (names_.size() < kNamesMax || names_.contains(host)))
        names_[host].is_wanted = true;
    }
    return hosts;
  };
  guests_ = {.listed = take(std::move(guests.listed)), .announced = {}, .connected = {}};
  for (auto& [teller, hosts] : guests.announced)
    guests_.announced[CanonicalAddress(teller)] = take(std::move(hosts));
  for (const std::string& address : guests.connected)
    guests_.connected.push_back(CanonicalAddress(address));
  // One that is being looked up stays, so that the look-ups are as bounded as the names.
  std::erase_if(names_,
                [](const auto& one) { return !one.second.is_wanted && one.second.lookup == 0; });
}

void PortGate::Ask(Ticket ticket, const std::string& address, uint64_t now_ms) {
  waiting_.push_back({ticket, address, CanonicalAddress(address), now_ms});
}

void PortGate::Review(const std::string& address, uint64_t now_ms) {
  if (reviewed_.insert(CanonicalAddress(address)).second) Ask(0, address, now_ms);
}

void PortGate::Clear() {
  waiting_.clear();
  reviewed_.clear();
  next_ms_ = UINT64_MAX;
}

void PortGate::OnResolved(const Resolved& answer, uint64_t now_ms) {
  for (auto& [host, name] : names_) {
    if (name.lookup != answer.dial) continue;
    name.lookup = 0;
    name.is_answered = true;
    name.answered_ms = now_ms;
    name.answered_for_ms = name.asked_ms;
    // Any other error says nothing about the name.
    if (!answer.error.empty() && !answer.error.ends_with("no such host")) return;
    name.addresses.clear();
    for (const Endpoint& one : answer.addresses) name.addresses.push_back(CanonicalAddress(one.ip));
    return;
  }
}

/// The addresses of the listed hosts, of those that they have announced, and so on.
std::set<std::string> PortGate::Expected(uint64_t now_ms, bool takes_stale) const {
  std::set<std::string> expected;
  std::vector<const std::vector<std::string>*> open = {&guests_.listed};
  const auto add = [&](const std::string& address) {
    if (!expected.insert(address).second) return;
    const auto told = guests_.announced.find(address);
    if (told != guests_.announced.end()) open.push_back(&told->second);
  };
  add("");
  while (!open.empty()) {
    const std::vector<std::string>& hosts = *open.back();
    open.pop_back();
    for (const std::string& host : hosts) {
      const auto name = names_.find(host);
      if (name == names_.end()) {
        add(host);
      } else if (takes_stale || now_ms <= name->second.answered_ms + kFreshMs) {
        std::ranges::for_each(name->second.addresses, add);
      }
    }
  }
  expected.erase("");
  return expected;
}

/// All names have been looked up again for those who came before this time.
uint64_t PortGate::LookedUpSince() const {
  uint64_t since_ms = UINT64_MAX;
  for (const auto& [host, name] : names_) {
    if (!name.is_wanted) continue;
    since_ms = std::min(since_ms, name.is_answered ? name.answered_for_ms + 1 : 0);
  }
  return since_ms;
}

PortGate::Outcome PortGate::Decide(uint64_t now_ms) {
  Outcome outcome;
  next_ms_ = UINT64_MAX;
  if (waiting_.empty()) return outcome;
  const std::set<std::string> expected = Expected(now_ms, /*takes_stale=*/false);
  std::optional<std::set<std::string>> last_known;
  const uint64_t looked_up_ms = LookedUpSince();
  size_t newcomers = waiting_.size() - reviewed_.size();
  for (Waiting& one : std::exchange(waiting_, {})) {
    const bool is_new = one.ticket != 0;
    bool is_admitted = expected.contains(one.canonical) ||
                       (is_new && !reviewed_.contains(one.canonical) &&
                        std::ranges::count(guests_.connected, one.canonical) != 0);
    const uint64_t due_ms = one.since_ms + (one.since_ms < looked_up_ms ? kHoldMs : kHoldMaxMs);
    if (!is_admitted && due_ms <= now_ms) {
      if (!last_known) last_known = Expected(now_ms, /*takes_stale=*/true);
      is_admitted = last_known->contains(one.canonical);
    } else if (!is_admitted && (!is_new || newcomers <= kWaitingMax)) {
      next_ms_ = std::min(next_ms_, due_ms);
      waiting_.push_back(std::move(one));
      continue;
    }
    if (is_new) --newcomers;
    const bool is_reported = !is_admitted && IsToBeReported(one.canonical, now_ms);
    outcome.verdicts.push_back({one.ticket, std::move(one.address), is_admitted, is_reported});
  }
  for (const Verdict& verdict : outcome.verdicts) {
    if (verdict.ticket == 0) reviewed_.erase(CanonicalAddress(verdict.address));
  }
  PlanLookUps(now_ms, outcome);
  return outcome;
}

void PortGate::PlanLookUps(uint64_t now_ms, Outcome& outcome) {
  if (waiting_.empty()) return;
  for (auto& [host, name] : names_) {
    const bool is_current = name.is_answered && name.asked_ms >= waiting_.back().since_ms;
    if (!name.is_wanted || name.lookup != 0 || is_current) continue;
    if (name.is_answered && now_ms < name.asked_ms + kLookUpGapMs) {
      next_ms_ = std::min(next_ms_, name.asked_ms + kLookUpGapMs);
      continue;
    }
    name.lookup = ++last_lookup_;
    name.asked_ms = now_ms;
    outcome.lookups.push_back({.dial = name.lookup, .host = host, .port = 0});
  }
}

bool PortGate::IsToBeReported(const std::string& address, uint64_t now_ms) {
  if (now_ms >= reports_until_ms_) {
    reported_.clear();
    reports_until_ms_ = now_ms + kReportMs;
  }
  return reported_.size() < kReportsMax && reported_.insert(address).second;
}

}  // namespace martlet::cluster
