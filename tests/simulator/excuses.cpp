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
  bool is_of_any_server = false;
};

constexpr const char* kTornCommitText = "were being written in a crash";

constexpr auto kLogExcuses = std::to_array<LogExcuse>({
    // Servers start and stop one after the other, and accounts are pushed so.
    {"connect: connection refused"},
    {"Can't locate account"},
    // The user `limited` tries what it may not.
    {"Publish Violation"},
    {"Subscription Violation"},
    {"only its former leader had", Cause::kOutage},
    {"i/o timeout", Cause::kOutage},
    // A member that has restarted admits the others once its seed has announced them.
    {"which is neither listed nor announced", Cause::kOutage},
    {"connect: connection reset by peer", Cause::kOutage},
    {"'Stale Connection'", Cause::kOutage},
    {"Error 'Authentication Timeout'", Cause::kOutage},
    {"has sent no INFO in time", Cause::kOutage},
    {"No INFO within first_info_timeout", Cause::kOutage},
    {"'Stale Leaf Node Connection - Closing'", Cause::kOutage},
    {"have replaced each other", Cause::kOutage},
    {"Pack request error: too many requests", Cause::kOutage},
    {"MQTT has no stream", Cause::kOutage},
    {"Unable to add JetStream consumer", Cause::kOutage},
    {"a consumer of the session cannot be created", Cause::kOutage},
    {"unable to store", Cause::kOutage},
    {"unable to load", Cause::kOutage},
    // A Raft connection whose first byte is late is taken for a route.
    {"authentication error", Cause::kOutage},
    // A peer that already decompresses gets the plain error with which a slow handshake ends.
    {"the stream has no identifier", Cause::kOutage},
    // A large commit bypasses the journal, and can be torn before it is acknowledged.
    {kTornCommitText, Cause::kPowerCut},
    {kTornCommitText, Cause::kFullDisk},
    {kTornCommitText, Cause::kDiskErrors},
    // That workload checks whether enough replicas have lost power.
    {"UNSYNCED' may have lost acknowledged messages", Cause::kPowerCut, /*is_of_any_server=*/true},
    // docs/guarantees.md: "It also skips them when you remove a replica while it has no quorum".
    {"UNSYNCED' may have lost acknowledged messages", Cause::kRemovedPeer},
    {"no space left on device", Cause::kFullDisk},
    {"the session cannot be stored", Cause::kFullDisk, /*is_of_any_server=*/true},
    {"input/output error", Cause::kDiskErrors},
    {"has a damaged file, with message", Cause::kDiskErrors},
    {"has damaged messages, and waits for", Cause::kDiskErrors},
    // The start could not write that log, and tries again.
    {"the log of the cluster cannot be read", Cause::kFullDisk},
    {"the log of the cluster cannot be read", Cause::kDiskErrors},
    {"is copied from a peer", Cause::kDamagedBlock},
    // A block may be the file of a large entry.
    {"has lost its log: its log does not continue", Cause::kDamagedBlock},
    {"i/o timeout", Cause::kLostServer},
    {"'Stale Connection'", Cause::kLostServer},
    {"are damaged or were being written", Cause::kDamagedBlock},
    {"has a damaged file, with message", Cause::kDamagedBlock},
    {"its file is damaged", Cause::kDamagedBlock},
    {"has lost its log", Cause::kDamagedLog},
    {"are rebuilt from the bucket", Cause::kLostStubs},
    // The damage may have hit removed messages. That workload checks all the others.
    {"is damaged and has no sound replica", Cause::kLostStubs},
    {"are damaged or were being written", Cause::kLostStubs},
    {"only from a replica that was behind", Cause::kLostStubs},
    {"This store is not served", Cause::kRestoredStore},
    {"JetStream does not use this store", Cause::kLostStores},
    {"needs a server that is removed", Cause::kLostStores},
    {"needs a server that is removed", Cause::kRemovedPeer},
    {"has gone on without this store", Cause::kRemovedPeer},
    {"ONLY' has no store left", Cause::kLostStores},
    {"ONLY' was declared again", Cause::kLostStores},
    {"open /bucket/", Cause::kBucketErrors},
    {"(the server's log has the details)", Cause::kBucketErrors},
});

struct AnswerExcuse {
  uint64_t error;
  Cause cause;
};

// The quotations are from docs/failures.md or docs/internals/replicas.md, unless they name a page.
constexpr auto kAnswerExcuses = std::to_array<AnswerExcuse>({
    // "publishes get no responders or time out, API requests get error 10008 ... If all are down,
    // the error is 10118"
    {503, Cause::kOutage},
    {10008, Cause::kOutage},
    {10118, Cause::kOutage},
    // Too few servers are up for a new stream.
    {10005, Cause::kOutage},
    // An open batch ends with its leader.
    {10176, Cause::kOutage},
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
    // "a stream's files cannot be read at the start: ... the API returns 10194"
    {10194, Cause::kDiskErrors},
    // "the deletion of a stream cannot be synced: it gets error 10050"
    {10050, Cause::kDiskErrors},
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
std::map<const Host*, int> outages;

}  // namespace

bool IsPresent(Cause cause, const Host* host) {
  const bool is_shared = cause == Cause::kOutage || cause == Cause::kBucketErrors ||
                         cause == Cause::kLostServer || cause == Cause::kRemovedPeer;
  return std::ranges::any_of(cause_ends, [&](const auto& one) {
    return one.first.first == cause && (is_shared || host == nullptr || one.first.second == host) &&
           Now() - kRecoveryTime <= one.second;
  });
}

bool HasOccurred(Cause cause) {
  return std::ranges::any_of(cause_ends, [&](const auto& one) { return one.first.first == cause; });
}

Outage::Outage(const Host& host) : host_(host) {
  ++outages[&host];
  NoteCause(Cause::kOutage, host, kNever);
}

Outage::~Outage() {
  if (--outages[&host_] == 0) NoteCause(Cause::kOutage, host_, Now());
}

// docs/guarantees.md: "After a timeout a message may or may not be stored". docs/replication.md:
// "Retry API requests after a timeout", and "A request can also get two answers".
bool MayHaveMetOutage(Time began, std::optional<char> cluster) {
  // A retransmission or a redial, and then an election.
  constexpr Time kRecoveryOfCluster = 8 * kSecond;
  return std::ranges::any_of(cause_ends, [&](const auto& one) {
    const auto [cause, host] = one.first;
    return cause == Cause::kOutage && cluster.value_or(host->name[0]) == host->name[0] &&
           began - (cluster ? kRecoveryOfCluster : kRecoveryTime) <= one.second;
  });
}

void NoteCause(Cause cause, const Host& host, Time until) { cause_ends[{cause, &host}] = until; }

bool IsLogLineExcused(const Host& host, const std::string& line) {
  if (absl::StrContains(line, kTornCommitText)) NoteCause(Cause::kTornCommit, host, Now());
  return std::ranges::any_of(kLogExcuses, [&](const LogExcuse& one) {
    return absl::StrContains(line, one.text) &&
           (!one.cause || IsPresent(*one.cause, one.is_of_any_server ? nullptr : &host));
  });
}

bool IsAnswerExcused(uint64_t error, bool has_met_outage) {
  return std::ranges::any_of(kAnswerExcuses, [&](const AnswerExcuse& one) {
    return one.error == error &&
           (one.cause == Cause::kOutage ? has_met_outage : IsPresent(one.cause, nullptr));
  });
}

}  // namespace martlet::simulator
