// A consumer: a position in a stream, and the delivery from there.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/timer_wheel.h"
#include "jetstream/ack_state.h"
#include "jetstream/consumer_config.h"
#include "jetstream/context.h"
#include "jetstream/pull_requests.h"
#include "jetstream/push_state.h"
#include "jetstream/stream_files.h"
#include "json/writer.h"
#include "store/checkpoint.h"
#include "store/message_log.h"

namespace martlet::jetstream {

class Stream;

/// Delivers messages of a stream to the subscribers of a subject (push) or on request (pull), and
/// again if they are not acknowledged.
///
/// It only notes that there is something to deliver. Engine::Work() lets all consumers deliver in
/// turns, when the messages are stored.
///
/// Ownership:  its stream's.
/// Thread:     that of the engine.
/// Source:     docs/spec/jetstream-consumers.md.
class Consumer {
 public:
  /// `config` is complete and checked. Without a checkpoint it is gone after the next start.
  Consumer(Stream& stream, ConsumerConfig config, std::string name,
           std::optional<store::Checkpoint> checkpoint);
  /// As it was before a start, or elsewhere.
  Consumer(Stream& stream, const ConsumerRecord& record,
           std::optional<store::Checkpoint> checkpoint);
  ~Consumer();
  Consumer(const Consumer&) = delete;
  Consumer& operator=(const Consumer&) = delete;

  const std::string& name() const { return name_; }
  const ConsumerConfig& config() const { return config_; }
  bool is_durable() const { return !config_.durable.empty(); }
  const store::SubjectFilter& filter() const { return filter_; }

  /// The configuration is complete and checked, and may take the place of the present one.
  void Update(ConsumerConfig config);
  /// The members of an answer about this consumer, behind the type.
  void WriteInfo(json::Writer& json);
  /// The object that a backup has for it.
  void WriteBackup(json::Writer& json) const;
  std::optional<ApiError> Reset(uint64_t sequence, uint64_t& next);
  /// Empty: it continues.
  void Pause(const std::string& until);
  bool paused() { return pause_until_ns_ > context_.now(); }
  int64_t pause_until_ns() const { return pause_until_ns_; }
  void TellPause();
  void Unpin(std::string_view group);
  /// Sends a final status to the waiting clients.
  void Finish(std::string_view status, bool with_rest);

  /// Writes its state to its checkpoint. False: the disk says why.
  bool Save(bool sync);
  /// The same through the journal: before its commit, and after it.
  bool Stage();
  bool Apply(bool durable) { return Conclude(durable && (!checkpoint_ || checkpoint_->Apply())); }
  /// Whether a client waits for confirmation that the state is written.
  bool urgent() const { return urgent_; }

  // From the stream.
  void WantDelivery();
  void OnStored(uint64_t sequence, const store::Subject& subject);
  void OnRemoved(uint64_t sequence, const store::Subject& subject);
  /// All that it may still want was removed up to `first`, or counted again.
  void OnPurged(uint64_t first);
  /// Whether an interest stream has to keep the message for it.
  bool Needs(uint64_t sequence, std::string_view subject) const;
  /// Subscriptions of clients have changed.
  void CheckInterest();
  /// Another stream has copies of all messages up to a sequence: they count as acknowledged.
  void Pass(uint64_t up_to);

  /// Delivers messages, up to the given number. Returns whether there are more.
  bool Deliver(size_t messages_max);
  bool is_ready() const { return is_ready_; }
  void set_ready(bool ready) { is_ready_ = ready; }

 private:
  struct Candidate {
    store::StoredMessage message;
    uint64_t deliveries = 1;  // with this one
    bool again = false;
  };
  enum class Found : uint8_t { kMessage, kNothing, kTooManyPending };

  void Start();
  void Restore(const ConsumerRecord& record);
  void ForgetRemoved(uint64_t from);
  void Recount();
  void Begin();
  void Change(bool urgent = false);
  bool Conclude(bool stored);
  std::string StateText() const;
  void Subscribe();
  void Touch() { last_active_ns_ = context_.now(); }

  Found FindNext(Candidate& next);
  bool FindAgain(Candidate& next);
  /// Returns false if no client can take the message now.
  bool Send(const Candidate& next);
  int64_t Wait(const Candidate& next, int64_t bytes);
  PullRequest* NextRequest(int64_t bytes);
  bool ServesPin(PullRequest& request, bool& cycles, bool& assigned);
  void Pin(PullRequest& request);
  void ForgetPin();
  void AfterDelivery(bool at_end);
  void CheckRequests(bool at_end);
  void SendStatus(std::string_view subject, std::string_view status);
  void SendStatusWithRest(const PullRequest& request, std::string_view status);
  void SendHeartbeat(std::string_view subject);
  void AskForFlow();

  void OnAck(const Incoming& message);
  void OnFlow(const Incoming& message);
  void OnNext(const Incoming& message);
  void OnReset(const Incoming& message);
  void AddRequest(std::string_view reply, std::string_view text);
  bool Refuses(const PullRequest& request, std::string& status);
  bool Acknowledge(uint64_t sequence, uint64_t delivery, uint64_t deliveries);
  void Reject(uint64_t sequence, uint64_t delivery, uint64_t deliveries, std::string_view text);
  void Terminate(uint64_t sequence, uint64_t delivery, uint64_t deliveries,
                 std::string_view reason);
  void Sample(uint64_t sequence, uint64_t delivery, uint64_t deliveries);
  void TellGivenUp(uint64_t sequence, uint64_t deliveries);
  template <class Write>
  void Tell(std::string_view event, std::string_view type, Write&& write);

  int64_t AckWaitOf(uint64_t sequence) const;
  void AwaitAcks(int64_t due_ns);
  void OnAckTimer();
  void OnRequestTimer();
  void OnHeartbeatTimer();
  void OnIdleTimer();
  void OnPinTimer();
  void OnPaceTimer();
  void SetIdleLimit();
  void ArmIdleTimer();

  Stream& stream_;
  Context& context_;
  const std::string name_;
  const int64_t created_ns_;
  ConsumerConfig config_;
  store::SubjectFilter filter_;
  AckState state_;
  uint64_t next_ = 1;               // the first message that was not delivered yet
  uint64_t undelivered_ = 0;        // messages from there on that it wants
  std::vector<uint64_t> selected_;  // to be delivered before all others, the last one first
  uint64_t resume_ = 0;             // where it continues after them
  int64_t delivered_at_ns_ = 0;
  int64_t acked_at_ns_ = 0;
  bool is_ready_ = false;
  std::optional<store::Checkpoint> checkpoint_;
  bool changed_ = false;  // since Save()
  bool urgent_ = false;

  // Pull.
  PullRequests requests_;
  std::string pin_;  // of the client that gets all messages; empty: none
  int64_t pinned_at_ns_ = 0;

  // Push.
  bool bound_ = false;
  FlowWindow flow_;
  RateLimit rate_;
  uint64_t replay_end_ = 0;  // up to here messages come as far apart as they were stored
  int64_t replay_last_ns_ = 0;
  int64_t held_until_ns_ = 0;
  int64_t paced_ = 0;  // sequence of the message that has paid for its bytes
  int64_t next_heartbeat_ns_ = 0;

  int64_t pause_until_ns_ = 0;
  int64_t idle_limit_ns_ = 0;  // 0: it stays
  int64_t last_active_ns_ = 0;
  int64_t ack_due_ns_ = 0;
  base::Timer ack_timer_ = base::Timer::Bind<&Consumer::OnAckTimer>(this);
  base::Timer request_timer_ = base::Timer::Bind<&Consumer::OnRequestTimer>(this);
  base::Timer heartbeat_timer_ = base::Timer::Bind<&Consumer::OnHeartbeatTimer>(this);
  base::Timer idle_timer_ = base::Timer::Bind<&Consumer::OnIdleTimer>(this);
  base::Timer pin_timer_ = base::Timer::Bind<&Consumer::OnPinTimer>(this);
  base::Timer pace_timer_ = base::Timer::Bind<&Consumer::OnPaceTimer>(this);

  std::vector<std::unique_ptr<Inlet>> inlets_;
};

}  // namespace martlet::jetstream
