// One side of `martlet jetstream migrate`, on a connection that is made anew when it is lost.
#pragma once

#include <chrono>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "companion/cli/connection_flags.h"
#include "companion/cli/inbox.h"
#include "companion/cli/session.h"
#include "companion/migrate/api.h"

namespace martlet::cli {

/// `side` begins its errors. Requests are repeated until none was answered for `wait`.
class MigrateApi final : public migrate::Api {
 public:
  MigrateApi(std::string side, ConnectionFlags flags, std::chrono::nanoseconds wait)
      : side_(std::move(side)), flags_(std::move(flags)), wait_(wait) {}

  /// Connects to the first server that accepts, unless there is a connection.
  absl::Status Connect();

  std::vector<migrate::Answer> AskAll(const std::vector<migrate::Request>& requests,
                                      size_t window) override;
  absl::StatusOr<std::string> AskOnce(const std::string& subject, std::string_view body) override;
  std::string Listen(bool is_exact) override;
  absl::StatusOr<Message> Next(uint64_t wait_ns) override;
  absl::Status Publish(const std::string& subject) override;
  absl::Status Sleep(uint64_t ns) override;
  uint64_t max_payload() const override { return max_payload_; }
  std::string cluster() const override { return session_->connection().server().cluster; }

 private:
  absl::Status AskSome(const std::vector<migrate::Request>& requests,
                       const std::vector<size_t>& open, size_t window,
                       std::vector<migrate::Answer>& answers);
  std::optional<Received> NextAnswer(uint64_t deadline_ns);
  absl::Status WhySilent();
  absl::Status ReplaceSession();

  const std::string side_;
  const ConnectionFlags flags_;
  const std::chrono::nanoseconds wait_;
  std::unique_ptr<Session> session_;
  Inbox inbox_;
  uint64_t max_payload_ = UINT64_MAX;
  std::string listening_;
  uint64_t exact_sid_ = 0;      // 0: none
  std::deque<Received> heard_;  // for `listening_`; its sender waits for acknowledgements
};

}  // namespace martlet::cli
