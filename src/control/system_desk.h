// Answers the requests of the system account.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <vector>

#include <absl/container/flat_hash_map.h>
#include <absl/status/status.h>

#include "control/inquiries.h"
#include "session/system_requests.h"

namespace martlet::control {

/// Hands them to the endpoints of the monitoring port, which may be closed, and the answers back to
/// the shard that publishes them.
///
/// Thread: the control shard's.
/// Bound:  that of Inquiries, and kReloadsWaitingMax.
class SystemDesk {
 public:
  /// `reload` is called for a request to reload the configuration.
  SystemDesk(Inquiries& inquiries, delivery::ShardOutbox& outbox, std::function<void()> reload);
  ~SystemDesk();

  /// Takes ownership of the request.
  void OnRequest(const session::SystemRequestRecord& record);
  /// A request to reload is answered with the result of the first reload that begins after it.
  void OnReloadBegins();
  void OnReloadEnds(const absl::Status& result);

 private:
  class Question;
  static constexpr size_t kReloadsWaitingMax = 256;

  void Answer(std::unique_ptr<session::SystemRequest> request, std::string answer);

  Inquiries& inquiries_;
  delivery::ShardOutbox& outbox_;
  const std::function<void()> reload_;
  uint64_t sequence_ = 0;
  absl::flat_hash_map<const Question*, std::unique_ptr<Question>> questions_;
  std::vector<std::unique_ptr<session::SystemRequest>> reloads_waiting_;
  std::vector<std::unique_ptr<session::SystemRequest>> reloads_running_;
};

}  // namespace martlet::control
