// One server of a deployment, as its operator handles it.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "os/process.h"

namespace martlet::simulator {

inline constexpr uint16_t kClientPort = 4222;
inline constexpr uint16_t kMonitorPort = 8222;
inline constexpr uint16_t kMqttPort = 1883;

/// The run fails if it logs a fatal error, or ends without being told to.
class Node {
 public:
  explicit Node(const std::string& name) : host(Host::Add(name)) {}

  void Start();
  /// With SIGKILL, SIGTERM or SIGUSR2. Waits for its end.
  void Stop(int signal);
  /// With `sync_interval` it is a kill, unless the server `may_lose_power`.
  void CutPower();
  /// With `lines` behind `config`.
  void Reload(const std::string& lines);
  /// In place. Returns the line of the log that tells the result.
  std::string Upgrade();
  /// Whether its last start is over.
  bool is_ready() const { return is_ready_; }
  Process& process() const { return *process_; }

  Host& host;
  /// Its log has said that a full disk has cost message ids, as docs/guarantees.md allows.
  bool has_dropped_ids = false;
  /// A power cut has torn a large commit before its acks, which leaves a gap in the sequences.
  bool has_torn_commit = false;
  Time thawed_at = 0;    // the end of its last freeze
  Time relinked_at = 0;  // when an outbound gateway was last replaced by one to another server
  bool may_lose_power = true;
  std::vector<Time> power_cuts;  // while it was running
  /// The first and last of each range that its log has named as perhaps lost.
  std::vector<std::pair<uint64_t, uint64_t>> skipped_sequences;
  /// It is down, and never returns.
  bool is_gone = false;
  std::string config;
  /// How its clients reach the streams.
  std::string api_prefix = "$JS.API.";

 private:
  class Console;

  void OnLog(const std::string& line);
  void OnGateway(const std::string& line);

  Process* process_ = nullptr;
  bool is_ready_ = false;
  bool is_stopping_ = false;
  uint32_t boots_ = 0;
  uint32_t upgrades_ = 0;
  std::string upgrade_result_;
  std::map<std::string, std::string> gateway_peers_;  // server ids by their clusters
};

}  // namespace martlet::simulator
