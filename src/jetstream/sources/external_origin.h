// Reads a stream through its API: that of another account or domain, or with a named consumer.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <string_view>

#include "jetstream/api_error.h"
#include "jetstream/context.h"
#include "jetstream/sources/origin_messages.h"

namespace martlet::jetstream {

class SourceFeed;
class Stream;

/// Has the origin make a push consumer, and keeps its deliveries until the feed takes them. It uses
/// only messages, so the origin may be wherever imports, routes and leaf links lead, and may be a
/// nats-server.
///
///   asking    repeats its request each second; the first answer counts
///   attached  takes deliveries; after a gap or two seconds of silence it asks anew
///
/// A consumer that the source names is the user's: it is reset instead of made, and never deleted.
///
/// While nobody subscribes to the origin's API it sends nothing, and when somebody does again, it
/// asks anew at once.
///
/// Flow control is answered when all before it is committed. An origin that keeps messages only
/// until they are acknowledged takes that answer for the acknowledgement.
///
/// Ownership: its feed's.
/// Thread:    that of the engine.
/// Bound:     the origin's window of 32 MiB; beyond kQueuedBytesMax all is dropped and asked for
/// anew.
class ExternalOrigin {
 public:
  /// How a consumer begins.
  struct Start {
    uint64_t requested = 0;  // Resumption::next
    uint64_t passed = 0;     // it has nothing for the follower up to here
    std::string identity;    // empty: the origin does not tell
  };
  /// The work of one turn.
  struct Batch {
    std::optional<Start> start;
    std::string records;  // as store::AppendRecord() writes them
    uint64_t messages = 0;
    std::string flow_subject;  // to be answered behind them
    std::string flow_headers;
  };

  ExternalOrigin(SourceFeed& feed, Stream& target);
  ~ExternalOrigin();
  ExternalOrigin(const ExternalOrigin&) = delete;
  ExternalOrigin& operator=(const ExternalOrigin&) = delete;

  /// The name of its consumer. Empty: it has not found out yet where the origin is.
  std::string KnownName() { return heard_ns() != 0 ? OwnName() : std::string(); }

  /// All that was taken is committed. Begins to ask unless it has.
  void Continue();
  bool has_batch() const { return !batches_.empty(); }
  /// An empty one if there is none.
  Batch Take();
  /// Drops its consumer and what that has sent, until Continue().
  void Detach();
  /// The origin may delete the consumer.
  void Leave();

  /// In the subject of its requests. May be called outside its stream's turn.
  void OnInterestChanged();

  /// Messages that the feed has not taken.
  uint64_t lag() const { return pending_ + queued_messages_; }
  /// 0: never.
  int64_t heard_ns() const { return heard_ns_; }
  const ApiError& error() const { return error_; }

 private:
  static constexpr size_t kQueuedBytesMax = size_t{128} << 20U;
  static constexpr uint64_t kSilenceMs = 1750;

  /// What shows that an error is over. Each also ends those before it.
  enum class Progress : uint8_t { kAnswer, kDelivery, kFlow };

  /// Of the consumer that it asks for.
  std::string OwnName();
  void DeleteConsumer();
  void BeginRound();
  void Ask();
  OriginRequest NextRequest();
  ApiError CheckAnswer(const OriginAnswer& answer, std::string_view identity) const;
  /// Changes its next request so that the origin may accept it. False: it knows no way.
  bool AdaptTo(const ApiError& refusal);
  void OnGap();
  void OnAnswer(const Incoming& message);
  void OnRefusal(ApiError error);
  void OnDelivery(const Incoming& message);
  void OnStatus(const Incoming& message);
  void QueueFlow(std::string_view subject);
  Batch& OpenBatch();
  void OnTimer();
  void Watch(std::string subject);
  /// Returns whether anybody takes its requests.
  bool CheckInterest();
  void OnInterestTimer();
  void AskAnew(uint64_t delay_ms);
  void Hear();
  void Fail(ApiError error, Progress until = Progress::kAnswer);
  void OnProgress(Progress progress);
  ApiError SetupError(std::string text) const;
  void Send(std::string_view subject, std::string_view reply, std::string_view headers,
            std::string_view body);
  void Listen(std::optional<Inlet>& inlet, const std::string& subject, Handler handler);

  SourceFeed& feed_;
  Stream& target_;
  Context& context_;
  const StreamSource& source_;
  const AccountId account_;
  const std::string api_;
  std::string watched_;  // the subject of its last request; empty: there was none

  // Of a round of requests, which all ask for the same.
  Resumption from_;
  std::string reply_;
  std::string deliver_prefix_;  // the number of the request follows
  unsigned requests_ = 0;
  std::optional<Inlet> answers_;

  // Of the consumer.
  std::string consumer_;
  bool is_direct_ = false;  // and no later request makes one of that name
  std::optional<Inlet> deliveries_;
  bool is_attached_ = false;
  uint64_t delivered_ = 0;
  uint64_t last_sequence_ = 0;
  std::string queued_flow_;    // the last that was asked for
  std::string answered_flow_;  // the last that was answered
  unsigned stalls_ = 0;        // heartbeats that have asked for that one again

  std::deque<Batch> batches_;
  Batch taken_;  // only its flow control
  size_t queued_bytes_ = 0;
  uint64_t queued_messages_ = 0;
  uint64_t pending_ = 0;

  bool is_in_other_cluster_ = false;  // the origin, once that has been seen
  bool is_recreated_ = false;         // the follower's position is about another stream
  bool is_old_ = false;               // the origin does not know `sourcing`
  bool is_silent_ = false;            // at the last look
  bool is_cut_off_ = false;           // nobody took its requests at the last look
  bool listens_first_ = false;        // it subscribes to a named consumer before the reset
  // A nats-server applies `consumer_limits` to this consumer too.
  bool declines_ack_limit_ = false;
  bool inherits_threshold_ = false;
  uint64_t least_silence_ms_ = kSilenceMs;  // longer with a slower heartbeat
  uint64_t silence_ms_ = kSilenceMs;
  uint64_t longest_gap_ms_ = 0;  // between two messages, since the last look
  uint64_t heard_ms_ = 0;
  int64_t heard_ns_ = 0;
  ApiError error_;
  Progress error_until_ = Progress::kAnswer;
  std::string logged_;
  Timer timer_ = Timer::Bind<&ExternalOrigin::OnTimer>(this);
  Timer interest_timer_ = Timer::Bind<&ExternalOrigin::OnInterestTimer>(this);
};

}  // namespace martlet::jetstream
