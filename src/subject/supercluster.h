// The subjects of a JetStream with the scope `supercluster`. Pure.
#pragma once

#include <string>
#include <string_view>

#include <martlet/options.h>

#include "base/hash.h"
#include "subject/cluster_scope.h"
#include "subject/stream_reads.h"

namespace martlet::subject {

/// Whether this server has such a JetStream.
inline bool SharesStreams(const Options& options) {
  return options.jetstream.enabled && options.gateway.port != 0 &&
         options.jetstream.scope == JetStreamScope::kSupercluster;
}

/// Of a subject that IsClusterScoped(): whether a stream or consumer subscribes to it, so that
/// interest leads to the right cluster. Acks name theirs.
inline bool FollowsStreamInterest(std::string_view subject) {
  return !subject.starts_with("$JS.") || IsPullOrDirectGet(subject) ||
         subject.starts_with("$JS.API.CONSUMER.RESET.");
}

/// Whether it is `$JS.{domain}.API.STREAM.>`. With a cluster's name as the domain, such a request
/// is about that cluster's streams alone, so the engine must see it as it was sent.
inline bool IsStreamRequestIn(std::string_view domain, std::string_view subject) {
  constexpr std::string_view kRoot = "$JS.";
  if (!subject.starts_with(kRoot)) return false;
  subject.remove_prefix(kRoot.size());
  return subject.starts_with(domain) && subject.substr(domain.size()).starts_with(".API.STREAM.");
}

/// The same for that cluster. A configured `domain` means all clusters, also if one has its name.
inline bool IsRequestForOneCluster(std::string_view cluster, std::string_view domain,
                                   std::string_view subject) {
  const std::string own = DomainOfCluster(cluster);
  return own != domain && IsStreamRequestIn(own, subject);
}

/// Whether a server with these options leaves its own domain in the subject.
inline bool KeepsOwnDomain(const Options& options, std::string_view subject) {
  return SharesStreams(options) &&
         IsRequestForOneCluster(options.gateway.name, options.jetstream.domain, subject);
}

/// In the system account. A server without a meta leader subscribes to it, so that clusters without
/// JetStream send their requests to another cluster.
inline constexpr std::string_view kLeaderlessMark = "$NRG.LEADERLESS";

/// In the system account. A server tells the other members of its cluster there that one of its
/// leaf links is full; see delivery::LinkQueues.
inline constexpr std::string_view kFullLinkSubject = "$NRG.FULL_LINK";

/// A stream whose name may also exist in another cluster must not be reached by interest. Its
/// cluster tells all servers so by subscribing to such a filter for each of its subjects. They are
/// in the system account, out of the reach of its users.
inline constexpr std::string_view kLocalMarkRoot = "$NRG.LOCAL.";
inline void WriteLocalMark(std::string_view account, std::string_view subject, std::string& out) {
  out.assign(kLocalMarkRoot);
  for (uint64_t hash = base::HashBytes(account, 0); hash != 0; hash >>= 4U)
    out.push_back(static_cast<char>('a' + (hash & 15U)));
  out.append(".").append(subject);
}

}  // namespace martlet::subject
