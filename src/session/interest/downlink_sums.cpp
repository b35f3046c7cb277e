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

}  // namespace

std::optional<uint32_t> DownlinkSums::Set(const PeerInterest& interest) {
  std::string key(reinterpret_cast<const char*>(&interest.account), sizeof interest.account);
  key.append(interest.origin)
      .append(" ")
      .append(interest.subject)
      .append(" ")
      .append(interest.queue);
  const auto sum = sums_.try_emplace(key, 0).first;
  key.append(reinterpret_cast<const char*>(&interest.share.id), sizeof interest.share.id);
  const auto share = shares_.try_emplace(key, 0).first;
  const uint32_t before = RoutedWeight(sum->second, interest.queue);
  sum->second += interest.weight - std::exchange(share->second, interest.weight);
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
    PeerInterest interest;
    std::memcpy(&interest.account, cursor.data(), sizeof interest.account);
    std::string_view words = std::string_view(cursor).substr(sizeof interest.account);
    interest.origin = proto::TakeQueue(words);
    interest.subject = proto::TakeQueue(words);
    interest.queue = proto::TakeQueue(words);
    interest.weight = RoutedWeight(next->second, interest.queue);
    each(interest);
  }
  return next == sums_.end();
}

}  // namespace martlet::session
