#include "jetstream/consumer_context.h"

#include "jetstream/headers.h"
#include "jetstream/stream.h"

namespace martlet::jetstream {

ConsumerContext::ConsumerContext(Consumer& owner, Stream& stream, const std::string& name,
                                 const ConsumerConfig& config)
    : owner_(owner), stream_(stream), context_(stream.context()), name_(name), config_(config) {}

AccountId ConsumerContext::account_id() const { return stream_.account_id(); }

const std::string& ConsumerContext::stream_name() const { return stream_.name(); }

void ConsumerContext::SendStatus(std::string_view subject, std::string_view status) const {
  context_.Send(account_id(), subject, StatusBlock(status), {});
}

void ConsumerContext::SendHeartbeat(std::string_view subject, const SequencePair& delivered,
                                    std::string_view stalled) const {
  std::string headers = StatusBlock("100 Idle Heartbeat");
  AddHeader(headers, "Nats-Last-Consumer", delivered.consumer);
  AddHeader(headers, "Nats-Last-Stream", delivered.stream);
  if (!stalled.empty()) AddHeader(headers, "Nats-Consumer-Stalled", stalled);
  context_.Send(account_id(), subject, headers, {});
}

}  // namespace martlet::jetstream
