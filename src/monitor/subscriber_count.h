// `$SYS.REQ.ACCOUNT.NSUBS`: how many subscribers a subject has on this server.
#pragma once

#include <cstdint>
#include <string>
#include <utility>

#include "monitor/inquiry.h"
#include "monitor/query.h"

namespace martlet::monitor {

struct SubscriberQuery {
  std::string account;
  std::string subject;  // with wildcards: the subscriptions that it covers
  std::string queue;    // only its members; empty: all
};
/// query.error() says if it is invalid.
SubscriberQuery ReadSubscriberQuery(Query& query);

/// The answer is a decimal number. Source: reference nsubsRequest.
class SubscriberInquiry final : public Inquiry {
 public:
  SubscriberInquiry(SubscriberQuery query, unsigned shards)
      : query_(std::move(query)), shards_(shards) {}

  std::optional<unsigned> Next(Piece& piece) override;
  void Take(Piece& piece) override;
  http::Response Answer(const ServerSnapshot& /*server*/) override {
    return http::JsonResponse(std::to_string(count_));
  }

 private:
  const SubscriberQuery query_;
  const unsigned shards_;
  unsigned shard_ = 0;
  bool first_ = true;
  uint64_t count_ = 0;
};

}  // namespace martlet::monitor
