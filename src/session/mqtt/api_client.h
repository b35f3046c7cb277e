// Requests to the JetStream of one account.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include <absl/container/flat_hash_map.h>

#include "base/linked_list.h"
#include "base/timer_wheel.h"
#include "mqtt/stream_api.h"
#include "session/mqtt/mqtt_bus.h"

namespace martlet::session {

class MqttAccount;

/// Publishes that their stream must store in the order in which they are sent (mqtt/write_order.h).
struct ApiOrder {
  uint64_t first = 0;  // the numbers of calls
  uint64_t last = 0;
};

struct ApiRequest {
  enum class Kind : uint8_t {
    kPlain,
    kBatch,  // a direct get: each message is an answer, and so is the end
    kWait,   // nothing is sent: it succeeds when the streams are ready
    kSetup,  // does not wait for the streams
  };

  std::string subject = {};
  std::string body = {};
  std::string headers = {};
  Kind kind = Kind::kPlain;
  uint64_t delay_ms = 0;
  /// Whether a missing stream is made again.
  bool repairs = true;
  /// The hash of a client id: other servers see the answer, and close their client with that id.
  std::string announces = {};
  /// Outlives the request.
  ApiOrder* order = nullptr;
};

/// Sends a request again until it has an answer or its deadline has passed, so each must be safe to
/// repeat. It never calls back from within Send().
///
/// Thread: its shard's.
/// Bound:  kInFlightMax requests are under way; the others wait in order. Each has an owner.
class ApiClient {
 public:
  using Done = std::function<void(const mqtt::ApiReply&)>;
  class Call;
  /// Null when the request is over. Resetting it cancels the request. It must not move meanwhile.
  using Pending = std::unique_ptr<Call>;

  class Call : public base::ListNode {
   public:
    Call(ApiClient& client, Pending& owner, ApiRequest request, Done done);
    ~Call();

   private:
    friend class ApiClient;
    void OnTimer() { client_.OnTimer(*this); }

    ApiClient& client_;
    Pending& owner_;
    ApiRequest request_;
    Done done_;
    uint64_t number_ = 0;               // 0: it has not been sent
    uint64_t previous_ = 0, next_ = 0;  // in its order
    bool is_early_ = false;             // the stream lacks the previous one
    uint64_t deadline_ms_ = 0;
    unsigned timeouts_ = 0;
    unsigned refusals_ = 0;
    base::Timer timer_ = base::Timer::Bind<&Call::OnTimer>(this);
  };

  explicit ApiClient(MqttAccount& account) : account_(account) {}

  void Send(Pending& pending, ApiRequest request, Done done);
  void OnReply(uint64_t number, const BusMessage& message);
  /// Sends what waits, as far as the streams and the bound allow.
  void SendWaiting();

 private:
  static constexpr size_t kInFlightMax = 256;

  void Begin(Call& call);
  Call* Find(uint64_t number) const;
  std::string ReplySubjectOf(const Call& call) const;
  void Transmit(Call& call);
  void Repeat(Call& call);
  void BackOff(Call& call);
  void Arm(Call& call, uint64_t delay_ms);
  void OnTimer(Call& call);
  void Finish(Call& call, const mqtt::ApiReply& reply);

  MqttAccount& account_;
  absl::flat_hash_map<uint64_t, Call*> in_flight_;
  base::LinkedList waiting_;
  base::Timer room_timer_ = base::Timer::Bind<&ApiClient::SendWaiting>(this);
};

}  // namespace martlet::session
