// The data that the worker threads of one run share.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include <absl/status/status.h>

#include "base/counter.h"
#include "companion/client/connection.h"
#include "companion/load/contents.h"
#include "companion/load/plan.h"
#include "companion/load/recorder.h"
#include "companion/load/schedule.h"
#include "companion/load/stream_book.h"

namespace martlet::load {

/// The phases of a run. The thread that called Run() sets them, and the workers follow.
enum class Phase : uint8_t {
  kListen,   // subscribers and responders connect and subscribe
  kConnect,  // publishers and requesters connect
  kRun,      // RunState::times is set; publishers stop by themselves at its end
  kClose,    // all connections close, the threads end
};

/// The times at which a publisher handed over its latest messages. The payload contains only the
/// due time, so that it is reproducible.
///
/// Thread:     one writer, readers on any thread. A slot contains 20 bits of the message number
///             beside the time. So a late reader finds nothing instead of a wrong time.
class SentTimes {
 public:
  void Set(uint64_t number, uint64_t offset_ns) {
    slots_[number % kSlots].store(number << kTimeBits | (offset_ns & kTimeMask),
                                  std::memory_order_relaxed);
  }
  /// Returns the offset since the start of the run, or 0 if it is no longer known.
  uint64_t Get(uint64_t number) const {
    const uint64_t slot = slots_[number % kSlots].load(std::memory_order_relaxed);
    return ((slot ^ number << kTimeBits) & ~kTimeMask) == 0 ? slot & kTimeMask : 0;
  }

 private:
  static constexpr size_t kSlots = size_t{1} << 12;
  static constexpr unsigned kTimeBits = 44;  // 4.8 hours
  static constexpr uint64_t kTimeMask = (uint64_t{1} << kTimeBits) - 1;
  std::vector<std::atomic<uint64_t>> slots_ = std::vector<std::atomic<uint64_t>>(kSlots);
};

/// The public state of one publisher or requester.
struct alignas(64) PublisherState {
  base::Counter sent;                 // messages; written by its thread
  base::Counter confirmed;            // publish only: processed by the server; mix: complete
  std::atomic<bool> finished{false};  // all messages are sent, and the kernel has accepted them
  std::vector<uint64_t> sequences;    // next one of each stream; read after the threads have ended
  SentTimes sent_times;               // only for a single stream with a rate
  // The receivers of its messages, as groups. Each group receives all messages, and its members
  // share them.
  std::vector<std::vector<const base::Counter*>> audience;

  /// The number of messages that every group has received.
  uint64_t Received() const;
};

/// The state of one run.
///
/// Ownership:  the caller of Run() owns it. It outlives the workers.
/// Thread:     any, as stated for each member.
struct RunState {
  RunState(const Plan& plan, const client::Peer& peer, const client::Peer& publish_peer);

  const Plan& plan;
  const client::Peer& peer;
  const client::Peer& publish_peer;
  const Streams streams;
  const Contents contents;
  const std::shared_ptr<const ZipfTable> zipf;
  const std::string headers;  // block of each message; empty: none
  RunTimes times;             // written before kRun

  std::atomic<Phase> phase{Phase::kListen};
  std::atomic<uint32_t> ready_workers{0};  // number of workers that have completed the phase
  std::vector<std::unique_ptr<PublisherState>> publishers;
  // For each subscriber (responder): the number of messages received from each publisher.
  std::vector<std::vector<base::Counter>> received;
  StreamBook* book = nullptr;  // of the stream, only with JetStream
  base::Counter flood_sent;    // written by the flood's thread, like the next one
  base::Counter flood_received;

  std::atomic<bool> failed{false};
  void Fail(absl::Status why);  // keeps only the first error
  absl::Status failure();

 private:
  std::mutex mutex_;
  absl::Status failure_;
};

}  // namespace martlet::load
