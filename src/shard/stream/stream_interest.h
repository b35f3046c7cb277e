// Tells an engine who subscribes to a subject, and when that changes.
#pragma once

#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "delivery/full_links.h"
#include "jetstream/engine/engine.h"
#include "jetstream/interest.h"
#include "session/system/service.h"

namespace martlet::shard {

/// Whether a service import overlaps the filter. `account` may be null.
bool ImportsService(const accounts::Version* account, std::string_view filter);

/// Reads the shard's index and accounts. It keeps only which links are full.
///
/// Thread: its shard's.
class StreamInterest final : public jetstream::Interest {
 public:
  explicit StreamInterest(session::ShardContext& context) : context_(context) {
    full_links_ = &context.outbox.interconnect().full_links().count();
  }

  bool HasRemoteFilter(subject::AccountId account, std::string_view filter) override;
  bool HasNoResponder(subject::AccountId account, std::string_view subject) override;
  uint64_t LinkTo(subject::AccountId account, std::string_view subject) override;
  jetstream::LinkLoad LoadOf(subject::AccountId account, std::string_view subject) override;
  void OnFullLink(std::string_view name) override;
  /// This server's gateways that lead to subscribers of the subjects.
  std::vector<subject::RouteKey> GatewaysTo(subject::AccountId account,
                                            const std::vector<std::string_view>& subjects);
  std::vector<jetstream::ClusterLink> ClusterLinks() override;
  bool IsBehindGateway(subject::AccountId account, const std::string& api) override;
  uint32_t WalkGatewayInterest(uint32_t from, std::vector<jetstream::GatewayFilter>& out) override;
  bool IsWanted(subject::AccountId account, std::string_view subject, jetstream::Audience audience,
                std::string_view group) override;

  /// Takes a StreamInterestRecord. `engine` may be null.
  void OnRecord(std::span<const char> record, jetstream::Engine* engine);
  /// The engine itself has subscribed or unsubscribed as a client.
  void ShareChange(subject::AccountId account, const std::string& subject,
                   jetstream::Engine& engine);

 private:
  jetstream::LinkLoad LoadOf(const subject::Filter& filter);

  session::ShardContext& context_;
  delivery::FullLinks::Copy full_here_;
  std::map<std::string, uint64_t> full_on_members_;  // by NameOfLeafLink(), until when
  uint64_t members_full_until_ = 0;                  // the latest of those
};

}  // namespace martlet::shard
