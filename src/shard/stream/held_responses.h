// Responses of JetStream that wait until other servers know its interest.
#pragma once

#include <algorithm>
#include <cstddef>
#include <functional>
#include <string>
#include <utility>

#include "delivery/gateway_choice.h"
#include "jetstream/host.h"
#include "session/shard_context.h"
#include "session/system/barriers.h"

namespace martlet::shard {

/// Routes and leaf links carry a response behind the interest. Gateways carry them apart.
///
/// Ownership: a StreamPort's. Its stop or upgrade waits until this is empty.
/// Bound:     that of session::Barriers.
class HeldResponses {
 public:
  HeldResponses(session::ShardContext& context, jetstream::Host& host)
      : context_(context), host_(host) {}

  bool empty() const { return count_ == 0; }

  void AwaitClusters(subject::AccountId account, const std::function<void()>& done) {
    if (context_.gateway == nullptr) return done();
    context_.barriers->AwaitClusters(account, Counted(done));
  }

  /// Publishes it after its barrier. False: it needs none here.
  [[gnu::cold]] bool Hold(const jetstream::Outgoing& response) {
    const bool asks_clusters = response.barrier == jetstream::Barrier::kClusters;
    if (context_.gateway == nullptr || (!asks_clusters && !CrossesGateway(response))) return false;
    const auto respond =
        Counted([this, account = response.account, subject = std::string(response.subject),
                 headers = std::string(response.headers), body = std::string(response.body)] {
          host_.Publish({.account = account, .subject = subject, .headers = headers, .body = body});
        });
    asks_clusters ? context_.barriers->AwaitClusters(response.account, respond)
                  : context_.barriers->AwaitMembers(response.account, respond);
    return true;
  }

 private:
  bool CrossesGateway(const jetstream::Outgoing& response) const {
    return std::ranges::any_of(
        context_.cache.MatchOnce(response.account, response.subject).leaves,
        [](const subject::Filter* one) { return delivery::IsOfGateway(*one); });
  }

  std::function<void()> Counted(std::function<void()> respond) {
    ++count_;
    return [this, done = std::move(respond)] {
      --count_;
      done();
      host_.WantWork();
    };
  }

  session::ShardContext& context_;
  jetstream::Host& host_;
  size_t count_ = 0;
};

}  // namespace martlet::shard
