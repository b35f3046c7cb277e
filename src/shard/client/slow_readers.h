// Describes the connections of a shard that do not keep up with their output.
#pragma once

#include <cstdint>
#include <vector>

#include "monitor/snapshot.h"
#include "session/client/client_session.h"
#include "session/route/route_session.h"

namespace martlet::session {
class GatewaySession;
}  // namespace martlet::session

namespace martlet::shard {

/// Thread: its shard's.
/// Bound:  kListedMax open ones in a piece, and as many closed ones, each for kKeptNs.
class SlowReaders {
 public:
  static constexpr size_t kListedMax = 16;
  static constexpr uint64_t kKeptNs = 600'000'000'000;

  static bool IsSlow(const delivery::Session& session) { return session.backlog_ms() >= 1000; }
  /// Appends those that are furthest behind, at a system call for each.
  static void List(std::vector<const session::ClientSession*> clients,
                   std::vector<monitor::SlowReader>& out);
  static monitor::SlowReader Describe(const session::RouteSession& route);
  static monitor::SlowReader Describe(const session::GatewaySession& link);

  /// A client closes, for whichever reason, and is still whole.
  void OnClosed(const session::ClientSession& client);
  void OnClosed(const session::GatewaySession& link);
  void ListClosed(uint64_t now_ns, std::vector<monitor::SlowReader>& out);

 private:
  void Keep(const delivery::Session& closed, monitor::SlowReader reader);

  std::vector<monitor::SlowReader> closed_;  // the oldest first
};

}  // namespace martlet::shard
