// The requests of `martlet stream redrive`, on a connection that is made anew when it is lost.
#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "companion/cli/connection_flags.h"
#include "companion/cli/inbox.h"
#include "companion/cli/session.h"
#include "companion/redrive/api.h"

namespace martlet::cli {

/// Requests are repeated until none was answered for `wait`; after an interrupt, for the timeout of
/// the connection.
class RedriveApi final : public redrive::Api {
 public:
  /// Borrows `is_interrupted`, which all connections of a command share.
  RedriveApi(ConnectionFlags flags, std::chrono::nanoseconds wait, bool& is_interrupted)
      : flags_(std::move(flags)), wait_(wait), is_interrupted_(is_interrupted) {}

  /// Connects to the first server that accepts, unless there is a connection.
  absl::Status Connect();

  std::vector<redrive::Answer> AskAll(const std::vector<redrive::Request>& requests) override;
  std::vector<std::vector<redrive::Answer>> TakeFurtherAnswers() override {
    return std::exchange(further_, {});
  }
  bool IsInterrupted() override;
  int64_t max_payload() const override { return max_payload_; }
  std::string domain() const override { return domain_; }

 private:
  /// One call of AskAll(). A request keeps its reply subject, so a late answer counts too.
  struct Exchange {
    const std::vector<redrive::Request>& requests;
    uint64_t first_number;
    std::vector<redrive::Answer> answers;
    std::vector<bool> is_awaited;
    size_t awaited = 0;

    bool IsOpen(size_t index) const { return absl::IsUnavailable(answers[index].status); }
    void Settle(size_t index, redrive::Answer answer);
  };

  absl::Status Attempt(Exchange& exchange, size_t window);
  absl::Status Await(Exchange& exchange);
  void Take(const Received& reply, Exchange& exchange);

  const ConnectionFlags flags_;
  const std::chrono::nanoseconds wait_;
  std::unique_ptr<Session> session_;
  Inbox inbox_;
  uint64_t first_message_ = 0;  // the subject of the first of `further_`
  std::vector<std::vector<redrive::Answer>> further_;
  int64_t max_payload_ = 0;
  std::string domain_;
  bool& is_interrupted_;
};

}  // namespace martlet::cli
