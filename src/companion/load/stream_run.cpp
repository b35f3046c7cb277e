#include "companion/load/stream_run.h"

#include <algorithm>
#include <chrono>
#include <thread>

#include "base/clock.h"
#include "companion/load/bench_stream.h"
#include "companion/load/ledger.h"
#include "companion/load/message_run.h"

namespace martlet::load {
namespace {

/// Messages in flight for each client where that is not measured.
int QuickDepth(const Plan& plan) {
  constexpr uint64_t kMost = 500;
  const uint64_t each = uint64_t{plan.size_bytes} * static_cast<uint64_t>(plan.publishers);
  return static_cast<int>(std::clamp<uint64_t>(kStreamBytesAwayMax / 2 / each, 1, kMost));
}

void AddFaults(const Faults& more, Faults& faults) {
  faults.lost += more.lost;
  faults.duplicated += more.duplicated;
  faults.reordered += more.reordered;
  faults.corrupted += more.corrupted;
  faults.named.insert(faults.named.end(), more.named.begin(), more.named.end());
  faults.named.resize(std::min(faults.named.size(), FaultBook::kNamedMax));
}

/// One run with its stream; Run() calls the steps in their order.
class StreamRun {
 public:
  StreamRun(const Plan& plan, const client::Peer& peer, const OnInterval& on_interval,
            const WhetherToStop& stop)
      : plan_(plan), peer_(peer), on_interval_(on_interval), stop_(stop), stream_(plan, peer) {
    book_.clients.resize(static_cast<size_t>(plan.publishers));
  }

  absl::StatusOr<Result> Run();

 private:
  bool publishes() const { return plan_.scenario == Scenario::kStreamPublish; }
  absl::StatusOr<Result> Measure();
  absl::Status Fill();
  absl::Status ReadBack();
  absl::Status AwaitAcknowledgments();

  const Plan& plan_;
  const client::Peer& peer_;
  const OnInterval& on_interval_;
  const WhetherToStop& stop_;
  BenchStream stream_;
  StreamBook book_;
  Faults faults_;  // outside the measurement
};

absl::StatusOr<Result> StreamRun::Run() {
  if (absl::Status created = stream_.Create(); !created.ok()) return created;
  auto result = Measure();
  const absl::Status removed = stream_.Remove();
  if (!result.ok()) return result;
  AddFaults(faults_, result->faults);
  if (!removed.ok()) {
    result->warnings.push_back("the stream could not be removed: " +
                               std::string(removed.message()));
  }
  return result;
}

absl::StatusOr<Result> StreamRun::Measure() {
  if (plan_.scenario == Scenario::kStreamLatency) {
    if (absl::Status added = stream_.AddConsumer(plan_.acknowledge); !added.ok()) return added;
    return RunMessages(plan_, peer_, peer_, on_interval_, stop_, &book_);
  }
  if (!publishes()) {
    if (absl::Status filled = Fill(); !filled.ok()) return filled;
    if (plan_.scenario != Scenario::kBucketGet) {
      if (absl::Status added = stream_.AddConsumer(plan_.acknowledge); !added.ok()) return added;
    }
  }
  auto result = RunMessages(plan_, peer_, peer_, on_interval_, stop_, &book_);
  if (!result.ok()) return result;
  absl::Status checked;
  if (publishes()) {
    checked = ReadBack();
  } else if (plan_.scenario != Scenario::kBucketGet && plan_.acknowledge && !result->faults.any()) {
    checked = AwaitAcknowledgments();
  }
  if (!checked.ok()) return checked;
  return result;
}

absl::Status StreamRun::Fill() {
  Plan fill = plan_;
  fill.scenario = Scenario::kStreamPublish;
  fill.depth = QuickDepth(plan_);
  const auto filled = RunMessages(fill, peer_, peer_, {}, stop_, &book_);
  if (!filled.ok()) return filled.status();
  AddFaults(filled->faults, faults_);
  return absl::OkStatus();
}

absl::Status StreamRun::ReadBack() {
  Plan read = plan_;
  read.scenario = Scenario::kStreamConsume;
  read.depth = QuickDepth(plan_);
  read.acknowledge = false;
  read.messages = book_.sent();
  if (read.messages == 0) return absl::OkStatus();
  if (absl::Status added = stream_.AddConsumer(false); !added.ok()) return added;
  const auto back = RunMessages(read, peer_, peer_, {}, stop_, &book_);
  if (!back.ok()) return back.status();
  AddFaults(back->faults, faults_);
  return absl::OkStatus();
}

/// The server has read all of them, but may still be working on them.
absl::Status StreamRun::AwaitAcknowledgments() {
  const uint64_t deadline =
      base::MonotonicNanoseconds() + static_cast<uint64_t>(plan_.patience.count());
  while (true) {
    const auto left = stream_.Unacknowledged();
    if (!left.ok()) return left.status();
    if (*left == 0) return absl::OkStatus();
    if (stop_ && stop_()) return absl::CancelledError("interrupted");
    if (base::MonotonicNanoseconds() > deadline) {
      Faults faults;
      faults.lost = static_cast<uint64_t>(*left);
      faults.named.push_back("the consumer: " + std::to_string(*left) + " acknowledgments lost");
      AddFaults(faults, faults_);
      return absl::OkStatus();
    }
    std::this_thread::sleep_for(std::chrono::milliseconds(10));
  }
}

}  // namespace

absl::StatusOr<Result> RunStream(const Plan& plan, const client::Peer& peer,
                                 const OnInterval& on_interval, const WhetherToStop& stop) {
  return StreamRun(plan, peer, on_interval, stop).Run();
}

}  // namespace martlet::load
