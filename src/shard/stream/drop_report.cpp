#include "shard/stream/drop_report.h"

#include <utility>

#include "base/log.h"
#include "session/client/client_refusals.h"

namespace martlet::shard {

void DropReport::Arm() {
  constexpr uint64_t kReportMs = 1000;
  if (!timer_.armed()) context_.timers.Arm(timer_, kReportMs);
}

void DropReport::OnTimer() {
  Watch();
  const uint64_t dropped = std::exchange(dropped_, 0) + context_.outbox.TakeDropped();
  if (dropped == 0) return;
  context_.stats.lost_for_streams.Add(dropped);
  session::ReportRefusal(context_, base::Refusal::kStalled);
  LOG_WARN(context_.log, "JetStream is stalled: dropped %llu messages from routes or other streams",
           static_cast<unsigned long long>(dropped));
}

}  // namespace martlet::shard
