// What a mirror or source exchanges with the API of an external origin. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "jetstream/api_error.h"
#include "jetstream/consumer/consumer_config.h"
#include "jetstream/stream/stream_config.h"

namespace martlet::jetstream {

/// In a request the origin that the follower knows; in the answer the one that there is.
inline constexpr std::string_view kIdentityHeader = "Nats-Stream-Identity";
inline constexpr int kOtherIdentityError = 10225;
/// Tells streams of the same name apart.
std::string StreamIdentity(int64_t created_ns);

/// Where a follower goes on.
struct Resumption {
  uint64_t next = 0;     // 0: at the start that its configuration gives
  std::string identity;  // of the origin that `next` is about; empty: any
};

struct OriginRequest {
  std::string subject;
  std::string headers;
  std::string body;
};
/// Asks for a push consumer. `config` has its name, deliver subject, metadata, limits and
/// `sourcing`. REQUIRES: `source.external`. Source: reference setupMirrorConsumer,
/// trySetupSourceConsumer.
OriginRequest MakeConsumerRequest(const StreamSource& source, const Resumption& from,
                                  ConsumerConfig config);
/// Asks a consumer that the user has made to begin again after its last acknowledged message.
OriginRequest MakeResetRequest(const std::string& api, const std::string& stream,
                               const std::string& consumer);

struct OriginAnswer {
  ApiError error;
  std::string consumer;
  std::string deliver_subject;
  bool is_sourcing = false;  // the origin knows that kind of consumer
  bool is_direct = false;    // it holds no messages back, so nothing is lost with it
  uint64_t passed = 0;       // it begins behind this message
  uint64_t pending = 0;
  bool acks_by_flow = false;
  uint64_t heartbeat_ms = 1000;  // from a second to a minute
};
/// Returns nothing if it is no answer to such a request. The text is not trusted.
std::optional<OriginAnswer> ReadConsumerAnswer(std::string_view body);

/// What the reply subject of a delivery says.
struct DeliveryFacts {
  std::string_view consumer;
  uint64_t sequence = 0;
  uint64_t delivery = 0;
  int64_t time_ns = 0;
  uint64_t pending = 0;
};
/// Both forms. Returns nothing for any other subject.
std::optional<DeliveryFacts> ReadDeliveryFacts(std::string_view reply);

/// Whether a message to this subject can do no more than answer that consumer's flow control.
bool IsFlowSubjectOf(std::string_view subject, std::string_view stream, std::string_view consumer);

}  // namespace martlet::jetstream
