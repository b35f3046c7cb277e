#include "shard/stream/account_finder.h"

#include <algorithm>
#include <utility>

namespace martlet::shard {

void AccountFinder::Want(const std::string& name, bool has_streams) {
  if (is_stopped_ || (!has_streams && wanted_.size() >= kWantedMax)) return;
  const auto [place, is_new] = wanted_.try_emplace(name);
  place->second.has_streams |= has_streams;
  if (is_new && has_streams && retry_ms_ > kFirstRetryMs) {
    retry_ms_ = kFirstRetryMs;
    context_.timers.Arm(retry_timer_, retry_ms_);
  }
  if (std::exchange(place->second.is_under_way, true)) return;
  queue_.push_back(name);
  Ask();
}

void AccountFinder::Ask() {
  for (; !queue_.empty() && asked_ < kAskedMax; queue_.pop_front()) {
    if (!wanted_.contains(queue_.front())) continue;
    ++asked_;
    auto* const lookup = new session::AccountLookup;
    lookup->account = std::move(queue_.front());
    lookup->shard = context_.shard;
    context_.outbox.SendPlain(context_.outbox.interconnect().control(),
                              session::AccountLookupRecord{.lookup = lookup});
  }
}

// If the account is still wanted after a success, it has been removed again.
void AccountFinder::OnAnswer(const session::AccountLookup& lookup) {
  --asked_;
  if (const auto found = wanted_.find(lookup.account); found != wanted_.end()) {
    Wanted& wanted = found->second;
    if (!lookup.error.empty() && std::exchange(wanted.error, lookup.error) != lookup.error) {
      context_.log.Write(
          base::LogLevel::kWarning,
          "JetStream cannot look up account '" + lookup.account + "': " + lookup.error +
              (wanted.has_streams ? "; its streams stay as they are until it can" : ""));
    }
    wanted.is_under_way = false;
    if (!wanted.has_streams) {
      wanted_.erase(found);
    } else if (!retry_timer_.armed()) {
      context_.timers.Arm(retry_timer_, retry_ms_);
    }
  }
  Ask();
}

void AccountFinder::Retry() {
  retry_ms_ = std::min(2 * retry_ms_, kRetryMaxMs);
  for (auto& [name, wanted] : wanted_) {
    if (!std::exchange(wanted.is_under_way, true)) queue_.push_back(name);
  }
  Ask();
}

void AccountFinder::Stop() {
  is_stopped_ = true;
  wanted_.clear();
  queue_.clear();
  retry_timer_.Disarm();
}

}  // namespace martlet::shard
