// Receives the system account's requests to this server.
#pragma once

#include <array>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "delivery/shard_messages.h"
#include "session/service.h"
#include "session/vocabulary.h"

namespace martlet::session {

/// A request on `$SYS.REQ.SERVER.PING`, or another one of the server's subjects.
struct SystemRequest {
  std::string subject;
  std::string reply;
  std::string body;
  std::string answer;  // JSON; empty: none
  size_t bytes = 0;    // that it counts for; 0: the server has made it itself

  bool is_of_account() const { return subject.starts_with("$SYS.REQ.ACCOUNT."); }
};
/// For the control shard, which knows the server as a whole; and back with the answer. The receiver
/// owns the request.
struct SystemRequestRecord {
  RecordKind kind = RecordKind::kSystemRequest;
  SystemRequest* request = nullptr;
};

class ClientSession;

/// Passes on a request by which a client asks all servers about its own account. False: `request`
/// is none of these.
bool AskForOwnAccount(const Message& request, ClientSession& client);

/// Source: docs/internals/spec/monitoring-and-logs.md section 5.
/// Bound:  kBytesMax of requests under way about accounts, and as much about the server. Further
///         ones get no answer.
class SystemRequests final : public Service {
 public:
  static constexpr size_t kBytesMax = size_t{4} << 20;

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
  // From any server, for a client of this one.
  struct Returned {
    std::string address;  // what follows the inbox in its subject
    std::string body;
  };

  void Return(const Returned& answer);

  std::optional<AccountId> account_;
  std::string inbox_;
  std::array<size_t, 2> bytes_{};  // by is_of_account()
  std::vector<std::unique_ptr<SystemRequest>> answered_;
  std::vector<Returned> returned_;
};

}  // namespace martlet::session
