// Which errors each injected fault explains. Any other error, in an answer or a log, fails the run.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "os/host.h"

namespace martlet::simulator {

/// Retransmissions, redials, elections and the clients' timeouts may follow each other.
inline constexpr Time kRecoveryTime = 20 * kSecond;

enum class Cause : uint8_t {
  kOutage,
  kTornCommit,  // that a server has reported
  kPowerCut,
  kFullDisk,
  kDiskErrors,
  kDamagedBlock,
  kDamagedLog,
  kRestoredStore,
  kLostStores,
  kLostStubs,
  kLostServer,
  kRemovedPeer,  // during an outage
  kBucketErrors,
  kWrongClock,
};

/// The cause lasts until then, and explains errors for the time of recovery beyond that.
void NoteCause(Cause cause, const Host& host, Time until);
/// Without a host: on any.
bool IsPresent(Cause cause, const Host* host);
/// At any time of the run.
bool HasOccurred(Cause cause);

/// Cause::kOutage while it lives. A host may have several at once.
class Outage {
 public:
  explicit Outage(const Host& host);
  ~Outage();
  Outage(const Outage&) = delete;
  Outage& operator=(const Outage&) = delete;

 private:
  const Host& host_;
};

/// Whether an outage may have cost a request its answer, or brought it a second one. For one that
/// stays within a cluster, only the members of that count, and they recover sooner.
bool MayHaveMetOutage(Time began, std::optional<char> cluster);

bool IsLogLineExcused(const Host& host, const std::string& line);
/// A status, or the code of an error of JetStream, for a request that a failure may have touched.
bool IsAnswerExcused(uint64_t error, bool has_met_outage);

}  // namespace martlet::simulator
