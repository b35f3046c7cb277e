// Keeps a shard's subscriptions and awaited responses in step with what their accounts import.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include <absl/container/flat_hash_map.h>
#include <absl/container/flat_hash_set.h>

#include "accounts/version.h"
#include "delivery/import_host.h"
#include "session/interest/shadows.h"
#include "session/shard_context.h"
#include "session/system/service.h"
#include "session/system/service_latency.h"

namespace martlet::session {

/// Cost:   a new version costs the subscriptions of its account on this shard if its stream imports
///         have changed, and its awaited responses if its service imports have.
/// Thread: its shard's.
class Imports final : public delivery::ImportHost {
 public:
  explicit Imports(ShardContext& context);

  /// Puts the version into the context. Returns the one before, which lives until EndTurn().
  const accounts::Version* Apply(const accounts::Change& change);
  void EndTurn() { replaced_.clear(); }
  /// When the shard ends.
  void Close();

  /// After SubjectIndex::Add, and before SubjectIndex::Remove.
  void OnClientSubscribed(Subscription& subscription, const accounts::Routing& routing) {
    if (!routing.streams.empty()) shadows_.Update(subscription, &routing);
  }
  void OnUnsubscribed(Subscription& subscription);
  void OnServiceSubscribed(Subscription& subscription);
  void OnServiceUnsubscribed(Subscription& subscription);

 private:
  // Responses cross in the delivery itself, so its subscriptions only attract them.
  class Inboxes final : public Service {
   public:
    using Service::Service;
    using Service::Subscribe;
    using Service::Unsubscribe;
    using Service::UnsubscribeAll;
    void OnMessage(const Subscription&, const Message&, const Source&) override {}
    void Work() override {}
  };

  Subscription& OpenInbox(AccountId account, std::string_view filter) override {
    return inboxes_.Subscribe(account, filter);
  }
  void CloseInbox(Subscription& inbox) override { inboxes_.Unsubscribe(inbox); }
  std::string Describe(const delivery::Recipient& client, bool detailed) override;
  bool AnswerAsServer(const Message& request, AccountId importer,
                      delivery::Recipient& client) override;
  std::string_view Sample(const accounts::Link& link, const Message& request) override {
    return latency_.Sample(link, request);
  }
  void BeginTracking(const accounts::Link& link, const Message& request,
                     const delivery::Recipient* client) override {
    latency_.Begin(link, request, client);
  }
  void EndTracking(std::string_view reply, Outcome outcome) override {
    latency_.End(reply, outcome);
  }
  void OnTrackedRequest(std::string_view reply) override { latency_.OnRequest(reply); }
  void OnTrackedResponse(const Message& response, const delivery::Recipient& responder) override {
    latency_.OnResponse(response, responder);
  }
  void ExportTracking(handover::Writer& out) const override { latency_.Export(out); }
  void ImportTracking(handover::Reader& in) override { latency_.Import(in); }
  void UpdateShadows(AccountId account, const accounts::Routing* routing);

  ShardContext& context_;
  Shadows shadows_{context_};
  Inboxes inboxes_{context_};
  ServiceLatency latency_{context_};
  absl::flat_hash_map<AccountId, absl::flat_hash_set<Subscription*>>
      of_services_;  // that may import
  std::vector<accounts::VersionPointer> replaced_;
};

}  // namespace martlet::session
