#include "excuses.h"

#include <algorithm>
#include <array>
#include <map>
#include <optional>
#include <utility>

#include <absl/strings/match.h>

namespace martlet::simulator {
namespace {

struct LogExcuse {
  const char* text;
  std::optional<Cause> cause;  // none: the run provokes it without a fault
};

constexpr auto kLogExcuses = std::to_array<LogExcuse>({
    // Servers start and stop one after the other, and accounts are pushed so.
    {"connect: connection refused"},
    {"Can't locate account"},
    // The user `limited` tries what it may not.
    {"Publish Violation"},
    {"Subscription Violation"},
    // A known fault of docs/gateways-jetstream.md.
    {"stays here, without ending its move"},
    {"i/o timeout", Cause::kAnyFailure},
    {"'Stale Connection'", Cause::kAnyFailure},
    {"has sent no INFO in time", Cause::kAnyFailure},
    {"No INFO within first_info_timeout", Cause::kAnyFailure},
    {"have replaced each other", Cause::kAnyFailure},
    {"Pack request error: too many requests", Cause::kAnyFailure},
    {"MQTT has no stream", Cause::kAnyFailure},
    {"Unable to add JetStream consumer", Cause::kAnyFailure},
    {"a consumer of the session cannot be created", Cause::kAnyFailure},
    {"unable to store", Cause::kAnyFailure},
    // A Raft connection whose first byte is late is taken for a route.
    {"authentication error", Cause::kAnyFailure},
    {"the stream has no identifier", Cause::kAnyFailure},
    // A large commit bypasses the journal, and can be torn before it is acknowledged.
    {"were being written in a crash", Cause::kPowerCut},
    {"no space left on device", Cause::kFullDisk},
    {"input/output error", Cause::kDiskErrors},
    {"has a damaged file, with message", Cause::kDiskErrors},
    {"is copied from a peer", Cause::kDamagedBlock},
    // A block may be the file of a large entry.
    {"has lost its log: its log does not continue", Cause::kDamagedBlock},
    // The files have removals of the copy that their checkpoint lacks, so the copy begins again.
    {"differs from what its group has committed", Cause::kInterruptedCopy},
    {"open /bucket/", Cause::kBucketErrors},
});

struct AnswerExcuse {
  uint64_t error;
  Cause cause;
};

// The quotations are from docs/failures.md, unless they name another page.
constexpr auto kAnswerExcuses = std::to_array<AnswerExcuse>({
    // "publishes get no responders or time out, API requests get error 10008 ... If all are down,
    // the error is 10118"
    {503, Cause::kAnyFailure},
    {10008, Cause::kAnyFailure},
    {10118, Cause::kAnyFailure},
    // Too few servers are up for a new stream.
    {10005, Cause::kAnyFailure},
    // An open batch ends with its leader.
    {10176, Cause::kAnyFailure},
    // "less than 16 MiB are free: publishers get error 10023"
    {10023, Cause::kFullDisk},
    // "both journal files fail, or a stream's own file does: publishers get error 10077", and the
    // files of a new consumer or stream cannot be created.
    {10077, Cause::kFullDisk},
    {10077, Cause::kDiskErrors},
    {10012, Cause::kFullDisk},
    {10012, Cause::kDiskErrors},
    {10049, Cause::kFullDisk},
    {10049, Cause::kDiskErrors},
    // "a read fails: ... a get returns error 10051, a direct get status 500"
    {10051, Cause::kDiskErrors},
    {500, Cause::kDiskErrors},
    // "the get of a key fails if a message that met the error may have replaced its value"
    {500, Cause::kFullDisk},
    // docs/offload.md: "A get fails within 4 s with error 10051 or status 500"
    {10051, Cause::kBucketErrors},
    {500, Cause::kBucketErrors},
});

std::map<std::pair<Cause, const Host*>, Time> cause_ends;

// Without a host: on any.
bool IsPresent(Cause cause, const Host* host) {
  const bool is_shared = cause == Cause::kAnyFailure || cause == Cause::kBucketErrors;
  return std::ranges::any_of(cause_ends, [&](const auto& one) {
    return one.first.first == cause && (is_shared || host == nullptr || one.first.second == host) &&
           Now() - kRecoveryTime <= one.second;
  });
}

}  // namespace

void NoteCause(Cause cause, const Host& host, Time until) { cause_ends[{cause, &host}] = until; }

bool IsLogLineExcused(const Host& host, const std::string& line) {
  return std::ranges::any_of(kLogExcuses, [&](const LogExcuse& one) {
    return absl::StrContains(line, one.text) && (!one.cause || IsPresent(*one.cause, &host));
  });
}

bool IsAnswerExcused(uint64_t error) {
  return std::ranges::any_of(kAnswerExcuses, [&](const AnswerExcuse& one) {
    return one.error == error && IsPresent(one.cause, nullptr);
  });
}

}  // namespace martlet::simulator
