// Measures requests to exported services, and publishes the results in the exporter's account.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "accounts/version.h"
#include "base/timer_wheel.h"
#include "delivery/import_host.h"
#include "session/system/service.h"

namespace martlet::session {

/// The requester's shard measures the whole. The responder's shard, on any server, measures its
/// part and sends it to `$SYS.LATENCY.M2.<name>`, where the name is the last but one token of the
/// reply subject.
///
/// Thread: its shard's.
/// Bound:  kTrackedMax requests in either role. Further ones are not measured.
/// Source: reference sendTrackingLatency, remoteLatencyUpdate.
class ServiceLatency final : public Service {
 public:
  using Outcome = delivery::ImportHost::Outcome;
  static constexpr size_t kTrackedMax = 16384;

  explicit ServiceLatency(ShardContext& context);
  ~ServiceLatency() override { timer_.Disarm(); }

  /// Subscribes to the responders' parts if one of these imports needs them.
  void Prepare(const accounts::Routing& routing);
  void Close();

  // See ImportHost.
  std::string_view Sample(const accounts::Link& link, const Message& request);
  void Begin(const accounts::Link& link, const Message& request, const delivery::Recipient* client);
  void End(std::string_view reply, Outcome outcome);
  void OnRequest(std::string_view reply);
  void OnResponse(const Message& response, const delivery::Recipient& responder);
  void Export(handover::Writer& out) const;
  void Import(handover::Reader& in);

  void OnMessage(const Subscription& subscription, const Message& message,
                 const Source& source) override;
  void Work() override;

 private:
  struct Request {
    AccountId exporter = 0;
    std::string subject;    // for the result
    std::string requestor;  // JSON, as the next two; empty: none
    std::string headers;
    std::string responder;
    int64_t requestor_rtt = 0;
    int64_t responder_rtt = 0;
    int64_t service = -1;  // as the responder's shard has measured it; less than 0: not yet
    uint64_t start_ns = 0;
    uint64_t answered_ns = 0;  // 0: not yet
    uint64_t deadline_ns = 0;
  };
  struct Event {
    AccountId account;
    std::string subject;
    std::string body;
  };

  void Report(const Request& request, int status);
  void OnTimer();
  void SubscribeToParts();
  void ImportRequest(handover::Reader& in);

  std::string name_;
  std::string suffix_;
  bool is_subscribed_ = false;
  std::map<std::string, Request, std::less<>> requests_;    // by reply subject
  std::map<std::string, uint64_t, std::less<>> delivered_;  // when responders got requests
  std::vector<Event> events_;
  base::Timer timer_ = base::Timer::Bind<&ServiceLatency::OnTimer>(this);
};

}  // namespace martlet::session
