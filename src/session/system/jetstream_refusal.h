// Tells clients of the system account that it has no JetStream.
#pragma once

#include <string>
#include <vector>

#include "session/system/service.h"

namespace martlet::session {

/// Only the client's own server answers. Other servers do not hear of these subscriptions, because
/// nats-servers pass the requests of all accounts on under the same subjects.
///
/// Bound:  the requests of one turn.
/// Thread: its shard's.
class JetStreamRefusal final : public Service {
 public:
  using Service::Service;
  ~JetStreamRefusal() override { Close(); }

  void Open(AccountId system_account);
  void Close() { UnsubscribeAll(); }

  void OnMessage(const Subscription& subscription, const Message& message,
                 const delivery::Source& source) override;
  void Work() override;

 private:
  struct Request {
    AccountId account;
    std::string reply;
    bool is_info;
  };

  std::vector<Request> requests_;
};

}  // namespace martlet::session
