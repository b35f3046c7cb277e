// Shards without threads, rings of the kernel or sockets: what sessions see of a server, in one
// thread and with a clock that is told the time.
#pragma once

#include <cstdint>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/check.h"
#include "delivery/delivery.h"
#include "delivery/interconnect.h"
#include "session/client/client_session.h"
#include "session/departures.h"
#include "session/interest/local_interest.h"
#include "session/server_settings.h"
#include "session/shard_context.h"
#include "session/system/barriers.h"
#include "session/system/service.h"
#include "subject/subject_index.h"

namespace martlet::fuzz {

class FakeShard;

/// What a real connection does for its session, without the socket.
class FakeConnection : public delivery::Transport {
 public:
  FakeConnection(FakeShard& shard, uint64_t id,
                 session::ListenerId listener = session::ListenerId::kClients);

  session::ClientSession& session() { return session_; }
  bool open() const { return open_; }
  /// The peer reads nothing from now on, or goes on reading.
  void set_reads(bool reads) { reads_ = reads; }

  /// Bytes from the peer. While paused a real connection may have one receive in flight.
  void Feed(std::string_view bytes) {
    if (!open_) return;
    auto* input = new base::KeptText(std::string(bytes));  // gone as soon as nobody keeps it
    const base::BufferRef keeper(input);
    session_.OnBytes(input->text, input);
  }
  void Settle();
  void Resume() {
    if (open_ && !session_.closing()) session_.OnResume();
  }
  /// What the server has sent since the last call.
  std::string TakeOutput() { return std::exchange(output_, {}); }
  /// Whether all of it could be sent: then it ends with a whole operation.
  bool drained() const { return session_.outbound().empty(); }

 private:
  void Send();

  FakeShard& shard_;
  session::ClientSession session_;
  std::string output_;
  bool open_ = true;
  bool reads_ = true;
};

/// One shard; its Turn() follows the order of the real one.
class FakeShard {
 public:
  FakeShard(unsigned id, subject::SubjectIndex& index, delivery::Interconnect& interconnect,
            base::Log& log, const session::ServerSettings& settings)
      : context_(id, index, interconnect, log, settings, kStartMs, id),
        delivery_(context_),
        interest_(context_),
        barriers_(context_),
        departures_(context_) {
    context_.delivery = &delivery_;
    context_.interest = &interest_;
    context_.barriers = &barriers_;
    context_.departures = &departures_;
    context_.drain_inbound = [this] { Drain(); };
    index.reclaimer().Online(id);
  }
  ~FakeShard() { context_.index.reclaimer().Offline(context_.shard); }
  FakeShard(const FakeShard&) = delete;
  FakeShard& operator=(const FakeShard&) = delete;

  session::ShardContext& context() { return context_; }
  void ResumeLater(FakeConnection& connection) { resume_.push_back(&connection); }
  /// Before a client that has closed goes.
  void FinishDepartures() {
    while (departures_.Continue()) {
    }
  }

  /// True when it had something to do.
  bool Turn(uint64_t now_ms) {
    context_.now_ns = now_ms * 1'000'000;
    context_.timers.Advance(now_ms);
    bool busy = Drain() != 0;
    busy = ResumePaused() || busy;
    busy = busy || !context_.services_at_work.empty();
    session::DoServiceWork(context_);
    Publish();
    while (!context_.touched.empty()) {
      busy = true;
      for (delivery::Session* session : std::exchange(context_.touched, {})) {
        session->ClearTouched();
        static_cast<FakeConnection&>(session->transport()).Settle();
      }
    }
    Publish();
    context_.index.reclaimer().Quiesce(context_.shard);
    return busy;
  }

  static constexpr uint64_t kStartMs = 1'000'000;

 private:
  size_t Drain() {
    if (std::exchange(draining_, true)) return 0;
    const size_t drained = context_.outbox.Drain(1 << 16, [this](std::span<const char> record) {
      switch (delivery::KindOf(record)) {
        case delivery::RecordKind::kInterest:
          return interest_.OnRecord(delivery::DecodePlain<delivery::InterestRecord>(record));
        case delivery::RecordKind::kBarrier:
          return barriers_.OnRecord(delivery::DecodePlain<delivery::BarrierRecord>(record));
        case delivery::RecordKind::kBarrierDone:
          return barriers_.OnRecord(delivery::DecodePlain<delivery::BarrierDoneRecord>(record));
        default:
          return delivery_.OnRecord(record);
      }
    });
    draining_ = false;
    return drained;
  }
  bool ResumePaused() {
    context_.FlushOutbox();
    const auto resumed = std::exchange(resume_, {});
    for (FakeConnection* connection : resumed) connection->Resume();
    return !resumed.empty();
  }
  void Publish() {
    context_.outbox.Publish([](unsigned) {});
  }

  session::ShardContext context_;
  delivery::Delivery delivery_;
  session::LocalInterest interest_;
  session::Barriers barriers_;
  session::Departures departures_;
  std::vector<FakeConnection*> resume_;
  bool draining_ = false;
};

inline FakeConnection::FakeConnection(FakeShard& shard, uint64_t id, session::ListenerId listener)
    : shard_(shard), session_(shard.context(), *this, id, {"127.0.0.1", 4000}, listener) {
  if (session::IsMqtt(listener)) session_.AcceptMqtt(listener);
  session_.Start(false);
}

inline void FakeConnection::Settle() {
  if (open_ && session_.closing()) {
    session_.Detach();
    shard_.FinishDepartures();
    open_ = false;
    if (proto::FlushesOutput(session_.close_reason())) {
      Send();
    } else {
      session_.outbound().Clear();
    }
    return;
  }
  if (!open_) return;
  if (session_.TakeResumeDue()) shard_.ResumeLater(*this);
  if (reads_) Send();
}

inline void FakeConnection::Send() {
  delivery::Outbound& outbound = session_.outbound();
  while (!outbound.empty()) {
    iovec parts[4];
    const size_t count = outbound.Gather(parts, 65536);
    CHECK(count != 0);
    size_t bytes = 0;
    for (size_t i = 0; i < count; ++i) {
      output_.append(static_cast<const char*>(parts[i].iov_base), parts[i].iov_len);
      bytes += parts[i].iov_len;
    }
    outbound.Consume(bytes);
  }
}

}  // namespace martlet::fuzz
