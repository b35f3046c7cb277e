#include "session/interest/downlink_sums.h"

#include <algorithm>
#include <cstring>
#include <utility>

#include "proto/route_parser.h"

namespace martlet::session {
namespace {

uint32_t RoutedWeight(uint64_t sum, std::string_view queue) {
  return static_cast<uint32_t>(std::min<uint64_t>(sum, queue.empty() ? 1 : INT32_MAX));
}

std::string AccountKey(AccountId account) {
  return {reinterpret_cast<const char*>(&account), sizeof account};
}

// The views point into the key.
PeerInterest InterestOfKey(std::string_view key, uint64_t sum) {
  PeerInterest interest;
  std::memcpy(&interest.account, key.data(), sizeof interest.account);
  std::string_view words = key.substr(sizeof interest.account);
  interest.origin = proto::TakeQueue(words);
  interest.subject = proto::TakeQueue(words);
  interest.queue = proto::TakeQueue(words);
  interest.weight = RoutedWeight(sum, interest.queue);
  return interest;
}

}  // namespace

std::optional<uint32_t> DownlinkSums::Set(const PeerInterest& interest) {
  std::string key = AccountKey(interest.account);
  key.append(interest.origin)
      .append(" ")
      .append(interest.subject)
      .append(" ")
      .append(interest.queue);
  const auto sum = sums_.try_emplace(key, 0).first;
  key.append(reinterpret_cast<const char*>(&interest.share.id), sizeof interest.share.id);
  const auto share = shares_.try_emplace(key, 0).first;
  const uint32_t before = RoutedWeight(sum->second, interest.queue);
  const uint64_t had = std::exchange(share->second, interest.weight);
  sum->second += interest.weight - had;
  const auto inherited = interest.weight > had ? inherited_.find(sum->first) : inherited_.end();
  if (inherited != inherited_.end()) {
    const uint64_t taken = std::min(inherited->second, interest.weight - had);
    sum->second -= taken;
    inherited->second -= taken;
    if (inherited->second == 0) inherited_.erase(inherited);
  }
  const uint32_t now = RoutedWeight(sum->second, interest.queue);
  if (interest.weight == 0) shares_.erase(share);
  if (now == 0) sums_.erase(sum);
  return now == before ? std::nullopt : std::optional(now);
}

bool DownlinkSums::Visit(std::string& cursor, size_t count,
                         absl::FunctionRef<void(const PeerInterest&)> each) const {
  auto next = sums_.upper_bound(cursor);
  for (; next != sums_.end() && count > 0; ++next, --count) {
    cursor = next->first;
    each(InterestOfKey(cursor, next->second));
  }
  return next == sums_.end();
}

void DownlinkSums::Export(handover::Writer& out) const {
  const handover::Writer::Group all(out);
  for (const auto& [key, sum] : sums_) {
    out.Number(InterestOfKey(key, sum).account);
    out.Text(std::string_view(key).substr(sizeof(AccountId)));
    out.Number(sum);
  }
}

void DownlinkSums::Import(handover::Reader& in, const delivery::Accounts& accounts) {
  for (handover::Reader all = in.Group(); all.more();) {
    std::string key = AccountKey(accounts.Read(all));
    key += all.Text();
    const uint64_t sum = all.Number(INT64_MAX);
    if (sum == 0 || InterestOfKey(key, sum).subject.empty() || !sums_.emplace(key, sum).second)
      return all.Fail("a filter of a leaf node is invalid");
    inherited_.emplace_hint(inherited_.end(), std::move(key), sum);
  }
}

void DownlinkSums::DropInherited(absl::FunctionRef<void(const PeerInterest&)> each) {
  for (const auto& [key, rest] : std::exchange(inherited_, {})) {
    const auto sum = sums_.find(key);
    const PeerInterest now = InterestOfKey(key, sum->second - rest);
    const bool is_noticed = now.weight != RoutedWeight(sum->second, now.queue);
    sum->second -= rest;
    if (sum->second == 0) sums_.erase(sum);
    if (is_noticed) each(now);
  }
}

}  // namespace martlet::session
