// Fills the history of the console while nobody has it open.
#pragma once

#include <cstdint>

#include "base/timer_wheel.h"
#include "control/monitoring/inquiries.h"
#include "shard/shard.h"

namespace martlet::control {

/// Reading the counters costs next to nothing. Diagnoses visit all connections and streams, so it
/// spends at most one part in kRestFactor of the time on them.
///
/// Ownership: the control shard's, if the server has a monitoring port.
/// Thread:    the control shard's.
class HistoryRecorder final : public Asker {
 public:
  static constexpr uint64_t kDiagnosesMs = 15'000;
  static constexpr uint64_t kDiagnosesMaxMs = 120'000;
  static constexpr uint64_t kRestFactor = 200;

  HistoryRecorder(Inquiries& inquiries, const shard::Shared& shared, io::Loop& loop,
                  base::TimerWheel& timers);

  /// With Inquiries::Close().
  void Close();
  void Respond(http::Response response) override;

 private:
  void Read();
  void Diagnose();

  Inquiries& inquiries_;
  const shard::Shared& shared_;
  io::Loop& loop_;
  base::TimerWheel& timers_;
  uint64_t asked_at_ms_ = 0;
  base::Timer read_timer_ = base::Timer::Bind<&HistoryRecorder::Read>(this);
  base::Timer diagnose_timer_ = base::Timer::Bind<&HistoryRecorder::Diagnose>(this);
};

}  // namespace martlet::control
