// Requests to the API of JetStream on a server that runs none: for nats-servers, or for nobody.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "accounts/version.h"
#include "handover/fields.h"
#include "session/system/service.h"

namespace martlet::shard {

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

  /// Called when such a server appears or disappears. While there is none, requests get an error
  /// with the `refusal`, unless that is empty.
  void Set(bool on, std::string refusal = {});
  /// The same for such servers behind gateways, if this cluster has no JetStream.
  void SetRemote(bool on);
  /// The clusters behind this shard's gateways that have such servers. Requests with these domains
  /// go there in any case.
  void SetDomains(std::set<std::string> domains);
  /// After a reload, on which the global account depends.
  void Update();
  void OnAccountsChanged(const accounts::Changes& changes);
  void Close() { UnsubscribeAll(); }

  /// The inbox stays the same, so that answers to earlier requests arrive.
  [[gnu::cold]] void Export(handover::Writer& out) const;
  /// REQUIRES: the shard has the versions of the accounts.
  [[gnu::cold]] void Import(handover::Reader& in);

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
    std::string refused = {};  // the subject of the request, if this is its error
    bool is_trusted = false;   // an answer that may reach streams and other servers
  };

  bool relays_plain() const { return on_ || is_remote_; }
  void Resubscribe();
  void Follow(subject::AccountId id);
  void TakeRequest(const delivery::Message& message, std::string_view headers,
                   std::string_view body, bool is_trusted);
  void Refuse(const delivery::Message& message);
  void TakeAnswer(const delivery::Message& message, std::string_view headers,
                  std::string_view body);

  std::string inbox_;  // with its dot
  bool on_ = false;
  bool is_remote_ = false;
  std::set<std::string> domains_;
  std::string refusal_;
  subject::AccountId system_account_ = subject::kGlobalAccount;
  std::map<subject::AccountId, std::vector<delivery::Subscription*>> accounts_;
  std::vector<Item> items_;
};

}  // namespace martlet::shard
