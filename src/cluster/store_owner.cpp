#include "cluster/store_owner.h"

#include <algorithm>
#include <utility>

#include "base/go_text.h"

namespace martlet::cluster {
namespace {

bool IsRunByAny(StoreId store, std::span<const Neighbour> servers) {
  return std::ranges::any_of(servers, [&](const Neighbour& server) {
    return server.notice != nullptr && server.notice->cluster != 0 && server.notice->store == store;
  });
}

}  // namespace

StoreOwner StoreOwner::Decode(std::string_view text) {
  const size_t end = text.find('\n');
  if (end == text.npos) return {};
  return {std::string(text.substr(0, end)), std::string(text.substr(end + 1))};
}

StoreTestimony Testify(StoreId own, std::span<const Neighbour> others) {
  StoreTestimony testimony;
  for (const Neighbour& server : others) {
    if (server.notice == nullptr || !server.notice->unverified) continue;
    const StoreId store = server.notice->store;
    // Of two copies that ask at once, neither is better than the other.
    const bool is_asked_twice = testimony.contains(store);
    testimony[store] = is_asked_twice || store == own || IsRunByAny(store, others);
  }
  return testimony;
}

OwnerCheck::OwnerCheck(UnverifiedStore store)
    : store_(std::move(store)),
      verdict_(store_.other_name.empty() ? Verdict::kWait : Verdict::kCopy) {}

void OwnerCheck::Step(std::span<const Neighbour> others, uint64_t now_ms) {
  // Gossip brings in the other servers, and these notice that the last process has gone.
  constexpr uint64_t kGossipMs = 1000;
  next_ms_ = UINT64_MAX;
  if (verdict_ != Verdict::kWait) return;
  if (std::ranges::none_of(others, [](const Neighbour& one) { return one.notice != nullptr; })) {
    decides_at_ms_ = UINT64_MAX;
    return;
  }
  decides_at_ms_ = std::min(decides_at_ms_, now_ms + kGossipMs);
  if (now_ms < decides_at_ms_) {
    next_ms_ = decides_at_ms_;
    return;
  }
  bool is_in_use = IsRunByAny(store_.record.store, others);
  bool all_have_answered = true;
  for (const Neighbour& server : others) {
    if (server.notice == nullptr) {
      all_have_answered &= server.kind != Neighbour::Kind::kStore;
    } else if (server.notice->testifies) {
      const auto answer = server.notice->testimony.find(store_.record.store);
      const bool has_answered = answer != server.notice->testimony.end();
      all_have_answered &= has_answered;
      is_in_use |= has_answered && answer->second;
    }
  }
  if (is_in_use || all_have_answered) verdict_ = is_in_use ? Verdict::kCopy : Verdict::kVerified;
}

std::string OwnerCheck::Explain() const {
  const std::string why =
      !store_.other_name.empty()   ? "it belongs to server " + base::GoQuote(store_.other_name)
      : verdict_ == Verdict::kCopy ? "another server is running on a copy of it"
                                   : "it was moved or copied, and no other server has confirmed "
                                     "that the original is out of use";
  return "This store is not served, because " + why +
         ". Start a new server with its own name and an empty store_dir. If no other server will "
         "ever use this "
         "store or a copy of it, remove " +
         store_.owner_file + " and start again";
}

}  // namespace martlet::cluster
