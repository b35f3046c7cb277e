// Carries the requests of one shard to auth callout services, and their responses back.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "session/system/service.h"
#include "session/vocabulary.h"

namespace martlet::session {

/// Each request has a reply subject of its own that cannot be guessed. Only the first response
/// counts; the client's JwtLogin judges it, and keeps the time.
///
/// Bound:  one request for each client, and kWaitingMax for each service's account.
/// Thread: its shard's.
class AuthCallouts final : public Service {
 public:
  static constexpr size_t kWaitingMax = 4096;

  using Service::Service;
  ~AuthCallouts() override { UnsubscribeAll(); }

  bool IsFull(AccountId account) const;
  /// REQUIRES: !IsFull(account), and the client has no other request.
  void Ask(AccountId account, uint64_t client, std::string headers, std::string body);
  /// Ends the client's request, if it has one.
  void Forget(uint64_t client);

  void OnMessage(const Subscription& subscription, const Message& message,
                 const delivery::Source& source) override;
  void Work() override;

 private:
  struct Request {
    AccountId account = 0;
    Subscription* subscription = nullptr;  // null: it has not been sent
    bool is_answered = false;
    std::string headers;
    std::string body;  // to be sent, and then that of the response
  };

  void Send(uint64_t client, Request& request);

  std::map<uint64_t, Request> requests_;  // by client
  std::vector<uint32_t> waiting_;         // by account
  std::vector<uint64_t> due_;             // clients whose request is new or answered
};

}  // namespace martlet::session
