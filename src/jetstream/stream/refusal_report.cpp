#include "jetstream/stream/refusal_report.h"

#include <optional>
#include <string>
#include <string_view>

#include "base/clock.h"
#include "base/refusals.h"
#include "jetstream/account.h"
#include "jetstream/stream/stream.h"
#include "mqtt/stream_api.h"

namespace martlet::jetstream {
namespace {

using base::Refusal;

void CountRefusal(EngineContext& engine, Refusal reason, std::string_view account = {},
                  std::string_view stream = {}) {
  const std::string line = engine.directory.refusals().Add(
      reason, base::MonotonicNanoseconds() / 1'000'000, account, stream);
  if (!line.empty()) engine.host.Report(base::TextsOf(reason).level(), line);
}

// Clients get the reference's one error for all of these.
Refusal WhatTheServerLacks(Stream& stream, const ApiError& error) {
  if (error.text.ends_with("memory limit")) return Refusal::kLowMemory;
  if (stream.config().storage == Storage::kMemory) return Refusal::kMaxMem;
  const Context& context = stream.context();
  return context.engine.had_disk_room() && !context.peers_lack_disk ? Refusal::kMaxFile
                                                                    : Refusal::kDiskFull;
}

// Errors of the disk have the same number. The committer reports those.
std::optional<Refusal> WhyNotStored(const Stream& stream, std::string_view text) {
  if (text == "message too large") return Refusal::kMessageSize;
  if (!text.starts_with("maximum ")) return std::nullopt;
  if (!text.ends_with("per subject exceeded")) return Refusal::kStreamFull;
  // That is how MQTT finds a repeated packet.
  if (stream.name() == mqtt::kHeldStream) return std::nullopt;
  return Refusal::kSubjectFull;
}

std::optional<Refusal> RefusalOfAccount(int error_number) {
  switch (error_number) {
    case 10002:
      return Refusal::kAccountStorage;
    case 10005:
      return Refusal::kPlacement;
    case 10026:
      return Refusal::kMaxConsumers;
    case 10027:
      return Refusal::kMaxStreams;
    case 10028:
    case 10047:
      return Refusal::kReservation;
    case 10120:
      return Refusal::kAccountTier;
    default:
      return std::nullopt;
  }
}

std::optional<Refusal> RefusalOfStream(const Stream& stream, const ApiError& error) {
  switch (error.number) {
    case 10054:
    case 10097:
      return Refusal::kMessageSize;
    case 10077:
      return WhyNotStored(stream, error.text);
    case 10109:
      return Refusal::kSealed;
    case 10199:
    case 10210:
    case 10211:
      return Refusal::kOpenBatches;
    default:
      return std::nullopt;
  }
}

constexpr int kInsufficientResources = 10023;

}  // namespace

void ReportRefusedMessage(Stream& stream, const ApiError& error) {
  EngineContext& engine = stream.context().engine;
  if (error.number == kInsufficientResources)
    return CountRefusal(engine, WhatTheServerLacks(stream, error));
  if (const std::optional<Refusal> reason = RefusalOfStream(stream, error))
    return CountRefusal(engine, *reason, stream.account().name(), stream.name());
  ReportRefusedRequest(stream.account(), error.number);
}

void ReportRefusedRequest(const Account& account, int error_number) {
  if (error_number == kInsufficientResources)
    return CountRefusal(account.engine(), Refusal::kMaxHaAssets);
  if (const std::optional<Refusal> reason = RefusalOfAccount(error_number))
    CountRefusal(account.engine(), *reason, account.name());
}

}  // namespace martlet::jetstream
