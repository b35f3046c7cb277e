// Receives the system account's requests to this server.
#pragma once

#include <string>
#include <vector>

#include "delivery/shard_messages.h"
#include "session/service.h"
#include "session/vocabulary.h"

namespace martlet::session {

/// A request on `$SYS.REQ.SERVER.PING`, or another one of the server's subjects.
struct SystemRequest {
  AccountId account;
  std::string subject;
  std::string reply;
  std::string body;
  std::string answer;  // JSON; empty: none
};
/// For the control shard, which knows the server as a whole; and back with the answer. The receiver
/// owns the request.
struct SystemRequestRecord {
  RecordKind kind = RecordKind::kSystemRequest;
  SystemRequest* request = nullptr;
};

/// Source: docs/internals/spec/monitoring-and-logs.md section 5.
class SystemRequests final : public Service {
 public:
  using Service::Service;
  ~SystemRequests() override;

  /// The system account is known, and this shard is the one that answers.
  void Open();
  void Close() { UnsubscribeAll(); }

  void OnMessage(const Subscription& subscription, const Message& message,
                 const delivery::Source& source) override;
  void Work() override;
  void OnAnswer(const SystemRequestRecord& record);

 private:
  std::vector<std::unique_ptr<SystemRequest>> answered_;
};

}  // namespace martlet::session
