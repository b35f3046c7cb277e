// Requests to the JetStream of nats-servers in the same cluster.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "session/system/service.h"

namespace martlet::shard {

/// An account that may use JetStream.
struct StreamAccount {
  std::string name;
  const AccountJetStreamOptions* limits;  // null: none are configured
};
/// Without accounts in the configuration the global one may, with them only those that ask for it.
/// Borrows from `options`.
std::vector<StreamAccount> StreamAccounts(const Options& options);

/// A nats-server takes such requests in the system account, where a header names their account, and
/// announces no interest in them for other accounts. So clients here would not reach it. Everything
/// else takes the usual path: messages to streams, to consumers and back.
///
/// Answers need no table, because their subject identifies the recipient.
///
/// Source: reference getRequestInfo, enableAllJetStreamServiceImportsAndMappings.
/// Thread: its shard's.
class ApiRelay final : public session::Service {
 public:
  explicit ApiRelay(session::ShardContext& context);
  ~ApiRelay() override { Close(); }

  /// Called when such a server appears or disappears.
  void Set(bool on);
  /// Follows the accounts of the present settings.
  void Update();
  void OnAccountsChanged(const accounts::Changes& changes);
  void Close() { UnsubscribeAll(); }

  void OnMessage(const delivery::Subscription& subscription, const delivery::Message& message,
                 const delivery::Source& source) override;
  void Work() override;

 private:
  struct Item {
    subject::AccountId account;
    std::string subject;
    std::string reply;
    std::string headers;
    std::string body;
  };

  void TakeRequest(const delivery::Message& message, std::string_view headers,
                   std::string_view body);
  void TakeAnswer(const delivery::Message& message, std::string_view headers,
                  std::string_view body);

  const std::string inbox_;  // with its dot
  bool on_ = false;
  subject::AccountId system_account_ = subject::kGlobalAccount;
  std::map<subject::AccountId, std::vector<delivery::Subscription*>> accounts_;
  std::vector<Item> items_;
};

}  // namespace martlet::shard
