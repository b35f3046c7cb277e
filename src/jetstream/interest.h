// What JetStream asks the server about subscribers, and about the links that lead to them.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "subject/account.h"

namespace martlet::jetstream {

using subject::AccountId;

/// The kind of subscriber to look for. kExact and kGroup: one that named the subject without
/// wildcards, outside or in a queue group. The engine's own subscriptions count only for
/// kAnybodyOrStream, and for kFollower if they are exact.
enum class Audience : uint8_t { kAnybody, kAnybodyOrStream, kExact, kGroup, kFollower };

/// Interest of another cluster, outside of queue groups.
struct GatewayFilter {
  AccountId account = subject::kGlobalAccount;
  std::string cluster;
  std::string filter;
};

/// Another cluster that is configured or connected.
struct ClusterLink {
  std::string name;
  bool is_up = false;
  bool shares_streams = false;  // it is up, and both have the scope `supercluster`
  friend bool operator==(const ClusterLink&, const ClusterLink&) = default;
};

/// Of the route, gateway or leaf link behind which a subject has its subscriber.
struct LinkLoad {
  uint64_t link = 0;  // 0: there is none
  bool is_full = false;
};

/// Thread: that of the engine.
class Interest {
 public:
  static constexpr size_t kWalkedFilters = 1024;

  virtual ~Interest() = default;

  /// `group` is for Audience::kGroup.
  virtual bool IsWanted(AccountId account, std::string_view subject, Audience audience,
                        std::string_view group) = 0;
  /// A number for the leaf link, here or on another member, behind which the subject has a
  /// subscriber. 0: there is none.
  virtual uint64_t LinkTo(AccountId /*account*/, std::string_view /*subject*/) { return 0; }
  /// Whether nothing but subscriptions to a whole API, on any server, matches the subject.
  virtual bool HasNoResponder(AccountId /*account*/, std::string_view /*subject*/) { return false; }
  /// Whether another server has a subscription with exactly this filter.
  virtual bool HasRemoteFilter(AccountId /*account*/, std::string_view /*filter*/) { return true; }

  /// Whether LoadOf() may find a full link.
  bool has_full_links() const {
    return has_full_links_of_members_ ||
           (full_links_ != nullptr && full_links_->load(std::memory_order_relaxed) != 0);
  }
  virtual LinkLoad LoadOf(AccountId /*account*/, std::string_view /*subject*/) { return {}; }
  /// Takes the body of a message on subject::kFullLinkSubject.
  virtual void OnFullLink(std::string_view /*name*/) {}

  // For a server with gateways.
  virtual std::vector<ClusterLink> ClusterLinks() { return {}; }
  /// Whether requests with this prefix, such as `$JS.west.API`, go to another cluster.
  virtual bool IsBehindGateway(AccountId /*account*/, const std::string& /*api*/) { return false; }
  /// Looks at about kWalkedFilters filters from a place on, and returns the next place. Both the
  /// first and the end are 0.
  virtual uint32_t WalkGatewayInterest(uint32_t /*from*/, std::vector<GatewayFilter>& /*out*/) {
    return 0;
  }

 protected:
  const std::atomic<size_t>* full_links_ = nullptr;  // their number on this server
  bool has_full_links_of_members_ = false;
};

}  // namespace martlet::jetstream
