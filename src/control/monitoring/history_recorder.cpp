#include "control/monitoring/history_recorder.h"

#include <algorithm>
#include <utility>

namespace martlet::control {

HistoryRecorder::HistoryRecorder(Inquiries& inquiries, const shard::Shared& shared, io::Loop& loop,
                                 base::TimerWheel& timers)
    : inquiries_(inquiries), shared_(shared), loop_(loop), timers_(timers) {
  constexpr uint64_t kFirstMs = 1000;  // after an upgrade the shards first take over their counters
  timers_.Arm(read_timer_, kFirstMs);
  timers_.Arm(diagnose_timer_, kDiagnosesMs);
}

void HistoryRecorder::Close() {
  read_timer_.Disarm();
  diagnose_timer_.Disarm();
}

void HistoryRecorder::Read() {
  timers_.Arm(read_timer_, monitor::History::kIntervalMs);
  if (!inquiries_.settings().options.console) return;
  const monitor::ServerSnapshot server = inquiries_.Look();
  const monitor::Totals& sums = server.totals;
  monitor::Reading reading = {
      .at_ns = loop_.Now(),
      .received = sums.in_msgs + sums.route_in_msgs + sums.leaf_in_msgs + sums.gateway_in_msgs,
      .sent = sums.out_msgs + sums.route_out_msgs + sums.leaf_out_msgs + sums.gateway_out_msgs,
      .cpu_ns = server.cpu_ns,
      .resident_bytes = server.resident_bytes,
      .store_bytes = server.streams.store_bytes};
  for (const delivery::ShardStats* const stats : shared_.stats) {
    for (size_t i = 0; i < metrics::Histogram::kBuckets; ++i) {
      reading.transit[i] += stats->transit.buckets[i].Get();
      reading.syncs[i] += stats->disk_syncs.buckets[i].Get();
    }
  }
  inquiries_.history().Add(reading);
}

// Each answer of /diagz adds its diagnoses to the history.
void HistoryRecorder::Diagnose() {
  asked_at_ms_ = timers_.now();
  if (!inquiries_.settings().options.console) return Respond({});
  monitor::DiagzQuery query;
  query.question.diagnoses = true;
  inquiries_.Ask(*this, monitor::Wish(std::move(query)));
}

void HistoryRecorder::Respond(http::Response /*response*/) {
  timers_.Arm(diagnose_timer_, std::clamp(kRestFactor * (timers_.now() - asked_at_ms_),
                                          kDiagnosesMs, kDiagnosesMaxMs));
}

}  // namespace martlet::control
