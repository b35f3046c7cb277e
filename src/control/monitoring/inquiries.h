// Answers questions about the server.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/clock.h"
#include "base/process_usage.h"
#include "base/timer_wheel.h"
#include "base/unix_times.h"
#include "control/monitoring/restart_check.h"
#include "control/peer/cluster_port.h"
#include "control/peer/gateway_port.h"
#include "delivery/shard_outbox.h"
#include "io/loop.h"
#include "monitor/endpoints.h"
#include "monitor/inquiry.h"
#include "monitor/jsz.h"
#include "monitor/snapshot.h"
#include "shard/shard.h"

namespace martlet::control {

/// The source of a question. It lives until it has its answer, or until Forget().
class Asker {
 public:
  /// Called once for each question, possibly before Ask() returns.
  virtual void Respond(http::Response response) = 0;
  /// See ServerSnapshot::over_nats.
  virtual bool is_over_nats() const { return false; }
  /// Whether the answer is published as an event, which all servers read.
  virtual bool is_event() const { return false; }

 protected:
  ~Asker() = default;
};

/// Answers from counters at once, or carries the pieces of an inquiry to the shards and back. Only
/// one piece is active at a time, so questions take at most a part of one turn of one shard. The
/// pieces of an inquiry are a millisecond apart, so that a shard has more time for its clients.
/// The first stream shard may have stopped reading, so it has queues of its own, with a timeout:
/// one for health checks, which wait behind nothing else, and one for the rest.
///
/// Ownership:  borrows the control shard's loop, timers and outbox.
/// Thread:     the control shard's.
/// Lifetime:   after Close() until the shards have ended, or will not use the piece any more. The
///             cluster port, if there is one, exists until Close().
/// Bound:      kInquiriesMax inquiries, and kAnswerBytesMax of answers being sent: beyond that 503.
///             Health checks have their own count, and their small answers are never refused.
class Inquiries {
 public:
  static constexpr size_t kInquiriesMax = 32;
  static constexpr uint64_t kStreamsTimeoutMs = 5000;
  static constexpr size_t kAnswerBytesMax = size_t{64} << 20;

  Inquiries(shard::Shared& shared, io::Loop& loop, base::TimerWheel& timers,
            delivery::ShardOutbox& outbox);

  void Ask(Asker& asker, const http::Request& request);
  /// The request is not counted. REQUIRES: it is no IdzQuery, ConnsQuery or ReloadCommand.
  void Ask(Asker& asker, monitor::Wish wish);
  /// Answers with what `page` makes of the sums over all connections.
  void Summarize(Asker& asker, monitor::SummaryInquiry::Page page,
                 std::optional<monitor::StreamQuestion> question = {});
  /// The asker no longer waits for an answer.
  void Forget(const Asker& asker);
  /// A shard has returned the piece.
  void OnPiece(const monitor::Piece& piece);
  void Close();

  /// The server as it is now.
  monitor::ServerSnapshot Look();
  monitor::ServerSnapshot LookFor(const Asker& asker);
  monitor::History& history() { return history_; }

  /// Uses these settings from now on.
  void ShowSettings(const session::ServerSettings& settings) { settings_ = &settings; }
  /// The same after the configuration was read. `digest` identifies the file; empty: no file.
  void ShowConfig(const session::ServerSettings& settings, std::string digest);
  /// How the server was started, and would be again. Call this before the first question.
  void ShowInvocation(const ops::Invocation& invocation);
  void ShowReload(bool has_failed) { reload_failed_ = has_failed; }
  const session::ServerSettings& settings() const { return *settings_; }
  /// Call this if the server is in a cluster.
  void ShowCluster(const ClusterPort& cluster) { cluster_ = &cluster; }
  void ShowGateways(const GatewayPort& gateways) { gateways_ = &gateways; }
  /// `remotes` is called for the pages that show them, until Close().
  void ShowRemotes(std::function<std::vector<monitor::RemoteState>()> remotes) {
    remotes_ = std::move(remotes);
  }
  /// See AccountLookups::unresolved(). The set must last until Close().
  void ShowUnresolved(const monitor::UnresolvedNames& accounts) { unresolved_ = &accounts; }
  /// Sets whether clients are accepted.
  void SetAccepting(bool accepts) { accepts_ = accepts; }

  /// Bytes of an answer wait for their reader, or have gone.
  void AnswerBegins(size_t bytes) { answer_bytes_ += bytes; }
  void AnswerEnds(size_t bytes) { answer_bytes_ -= bytes; }

 private:
  // A question. The first one in the queue is being processed.
  struct Work {
    Asker* asker;  // null: it has gone
    std::unique_ptr<monitor::Inquiry> inquiry;
  };

  struct Queue {
    explicit Queue(Inquiries& its_owner) : owner(its_owner) {}
    void OnTimeout() { owner.OnStreamsTimeout(*this); }

    Inquiries& owner;
    std::deque<Work> work;
    monitor::Piece piece;       // while it is out, a shard has it
    bool piece_is_out = false;  // ... or about to be sent
    unsigned asked_shard = 0;
    base::Timer timeout = base::Timer::Bind<&Queue::OnTimeout>(this);  // of a stream shard
  };

  bool HasRoom(const Queue& queue) const;
  bool HasRoomForAnswer(const Queue& queue) const {
    return &queue == &health_ || answer_bytes_ <= kAnswerBytesMax;
  }
  void Begin(Asker& asker, std::unique_ptr<monitor::Inquiry> inquiry) {
    Begin(clients_, asker, std::move(inquiry));
  }
  void Begin(Queue& queue, Asker& asker, std::unique_ptr<monitor::Inquiry> inquiry);
  void AnswerWithStreams(Asker& asker, const monitor::StreamQuestion& question, bool needs_them,
                         monitor::StreamsInquiry::Page page);
  bool IsMember() const;
  monitor::StreamTotals Streams() const;
  void AskNext(Queue& queue);
  void SendPiece(Queue& queue);
  void OnPace() { SendPiece(clients_); }
  void OnStreamsTimeout(Queue& queue);
  void Finish(const Queue& queue, const Work& work);
  void FinishWithoutStreams(const Queue& queue, const Work& work);
  void AskDiagz(Asker& asker, const monitor::DiagzQuery& query);
  void AskMetrics(Asker& asker, const monitor::MetricsQuery& query);
  std::vector<monitor::PeerSum> Peers(const monitor::Summary& summary) const;
  std::vector<monitor::RemoteState> Remotes() const;
  monitor::Totals Sums() const;
  std::vector<monitor::RouteLink> Links() const;
  std::optional<monitor::GatewaySnapshot> LookAtGateways() const;
  monitor::AccountView LookAtAccounts() const;

  shard::Shared& shared_;
  const session::ServerSettings* settings_;
  JetStreamOptions jetstream_;  // with the defaults filled in
  const ClusterPort* cluster_ = nullptr;
  const GatewayPort* gateways_ = nullptr;  // null: there is no block `gateway`
  const monitor::UnresolvedNames* unresolved_ = nullptr;
  std::function<std::vector<monitor::RemoteState>()> remotes_;
  std::vector<monitor::CertificateExpiry> certificates_;
  bool reload_failed_ = false;
  std::string config_digest_;
  base::UnixTimes unix_times_;
  uint64_t config_loaded_ns_;  // on the monotonic clock
  io::Loop& loop_;
  base::TimerWheel& timers_;
  delivery::ShardOutbox& outbox_;
  const monitor::Endpoints endpoints_;
  base::CpuShare cpu_{base::MonotonicNanoseconds(), base::ProcessCpuNanoseconds()};
  monitor::RequestCounts requests_;
  bool accepts_ = true;
  bool closed_ = false;
  size_t answer_bytes_ = 0;

  monitor::AccountTraffic account_traffic_;
  std::optional<RestartCheck> restart_check_;
  monitor::History history_;

  Queue clients_{*this};
  Queue streams_{*this};
  Queue health_{*this};
  base::Timer pace_ = base::Timer::Bind<&Inquiries::OnPace>(this);
};

}  // namespace martlet::control
