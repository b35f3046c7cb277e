// What the resolver publishes in the system account.
#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <utility>

#include <absl/status/status.h>

#include "base/log.h"
#include "delivery/shard_outbox.h"
#include "shard/resolver_port.h"

namespace martlet::control {

/// Thread: the control shard's.
class ResolverSender {
 public:
  /// Returns an answer that names this server, with the JSON `value` as its `member`.
  using Envelope = std::function<std::string(std::string_view member, std::string_view value)>;

  /// The end of an update or a deletion.
  struct Result {
    std::string account;
    std::string message;
    std::string error;  // empty: success
  };

  ResolverSender(delivery::ShardOutbox& outbox, base::Log& log, Envelope envelope)
      : outbox_(outbox), log_(log), envelope_(std::move(envelope)) {}

  void Send(shard::ResolverBatch batch);
  /// Does nothing if `subject` is empty.
  void Send(std::string subject, std::string body, std::string reply = {});
  void SendData(std::string subject, std::string_view value);
  /// Logs it, too. Source: reference respondToUpdate.
  void SendResult(std::string subject, const Result& result);

 private:
  delivery::ShardOutbox& outbox_;
  base::Log& log_;
  const Envelope envelope_;
};

/// The account in `$SYS.REQ.ACCOUNT.{account}.CLAIMS.*` and `$SYS.ACCOUNT.{account}.CLAIMS.*`.
/// Empty for other subjects.
std::string AccountInSubject(std::string_view subject);

}  // namespace martlet::control
