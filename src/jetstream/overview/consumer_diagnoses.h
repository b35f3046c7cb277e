// Why a consumer makes no progress, in sentences. Pure.
#pragma once

#include <array>
#include <cstdint>
#include <string_view>
#include <vector>

#include "jetstream/overview/rows.h"
#include "metrics/diagnosis.h"

namespace martlet::jetstream {

/// The kinds that ConsumerRow::is_stuck() stands for.
inline constexpr std::string_view kDeadLettersFailing = "dead_letters_failing";
inline constexpr std::string_view kOrderWindowFull = "order_window_full";
inline constexpr std::string_view kKeyBlocked = "key_blocked";
inline constexpr std::array kStuckKinds = {kDeadLettersFailing, kOrderWindowFull, kKeyBlocked};

struct ConsumerView {
  std::string_view account;
  std::string_view stream;
  const ConsumerRow& row;
  int64_t now_ns = 0;
};

/// What an operator should hear of without asking about this consumer; empty unless it is_stuck().
std::vector<metrics::Diagnosis> DiagnoseStuck(const ConsumerView& consumer);

/// The same, followed by the causes that may well be intended: a pause, no workers,
/// max_ack_pending, and busy keys.
std::vector<metrics::Diagnosis> ExplainWaiting(const ConsumerView& consumer);

}  // namespace martlet::jetstream
