// What service imports need from the sessions of their shard.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "accounts/link.h"
#include "delivery/message.h"
#include "delivery/subscription.h"
#include "handover/fields.h"

namespace martlet::delivery {

/// None of this is called for each ordinary request, and only AnswerAsServer() publishes during the
/// call.
class ImportHost {
 public:
  /// Interest in responses, which other shards and servers learn. It receives nothing itself.
  virtual Subscription& OpenInbox(subject::AccountId account, std::string_view filter) = 0;
  virtual void CloseInbox(Subscription& inbox) = 0;
  /// The JSON object of the header Nats-Request-Info.
  virtual std::string Describe(const Recipient& client, bool detailed) = 0;
  /// Answers a request that an import has made in the exporter's account, if that is the system
  /// account and the server has such a service about the client or the importer.
  virtual bool AnswerAsServer(const Message& request, subject::AccountId importer,
                              Recipient& client) = 0;

  // Latency tracking, on the shard of the request. The values are the statuses of its events.
  enum class Outcome : uint16_t {
    kAnswered = 200,
    kNoReply = 400,
    kRequesterGone = 408,
    kNoResponders = 503
  };
  /// Whether to measure this request. If so, the result ends its reply subject.
  virtual std::string_view Sample(const accounts::Link& link, const Message& request) = 0;
  /// `client` is null for the server. `request` has the new reply subject.
  virtual void BeginTracking(const accounts::Link& link, const Message& request,
                             const Recipient* client) = 0;
  virtual void EndTracking(std::string_view reply, Outcome outcome) = 0;
  // The same, on the shard of the responder.
  virtual void OnTrackedRequest(std::string_view reply) = 0;
  virtual void OnTrackedResponse(const Message& response, const Recipient& responder) = 0;
  // The measurements of both kinds that are under way, for an upgrade in place.
  virtual void ExportTracking(handover::Writer& out) const = 0;
  virtual void ImportTracking(handover::Reader& in) = 0;

 protected:
  ~ImportHost() = default;
};

}  // namespace martlet::delivery
