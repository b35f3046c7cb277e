// The state that a program and its embedded server share.
#pragma once

#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <mutex>
#include <optional>
#include <string_view>

#include <martlet/server.h>

#include "base/guest.h"
#include "control/embedder.h"

namespace martlet::embed {

/// Passes the program's requests to the control shard, and lets the program wait for the results.
///
/// Ownership:  shared by martlet::Server and the server's threads, which outlive it after a fault.
/// Thread:     any. Data shards take its lock only to report a fault.
/// Invariants: the state only advances, in the order of Server::State.
/// Bound:      one reload at a time; each waiting client holds a descriptor.
class Exchange final : public control::Embedder, public base::HostProgram {
 public:
  explicit Exchange(Embedding embedding);

  // For the program; martlet::Server has the contracts.
  Error BeginStart();
  Error AwaitStart();
  Error AwaitReady(std::chrono::milliseconds timeout);
  Error AddClient(base::UniqueFd socket);
  Error Reload(std::optional<Options> options);
  Error Stop(std::chrono::milliseconds timeout);
  /// Waits for a running call of the log callback, and prevents further ones.
  void CloseLog();
  Server::State state() const;
  BoundPorts ports() const;

  /// The server has freed everything. The reason of an earlier failure takes precedence.
  void OnEnded(Error error);

  bool listens() const override { return listens_; }
  absl::StatusOr<base::UniqueFd> WatchRequests() override;
  Requests TakeRequests() override;
  void OnStarted(const BoundPorts& ports) override;
  void OnReady() override { Advance(Server::State::kReady); }
  void OnStopping() override { Advance(Server::State::kStopping); }
  void OnFailure(std::string_view reason) override;
  std::optional<Options> OnReloadBegins() override;
  void OnReloadEnds(const absl::Status& outcome) override;

  void OnLog(const base::LogLine& line) override;
  void OnFault(std::string_view reason) override;

 private:
  enum class Reloading : uint8_t { kNo, kRequested, kRunning };

  void Advance(Server::State state);
  // These three need the lock.
  bool ended() const { return state_ >= Server::State::kStopped; }
  Error WrongState() const;
  void WakeServer() const;

  const bool listens_;
  std::mutex reload_mutex_;  // held by the caller of Reload(), before `mutex_`
  std::mutex log_mutex_;     // guards `log_`
  decltype(Embedding::log) log_;

  mutable std::mutex mutex_;  // guards the rest
  std::condition_variable changed_;
  base::UniqueFd wake_;
  Requests requests_;
  Server::State state_ = Server::State::kNew;
  std::optional<BoundPorts> ports_;
  Error failure_;
  Reloading reloading_ = Reloading::kNo;
  std::optional<Options> reload_options_;
  absl::Status reload_outcome_;
};

}  // namespace martlet::embed
