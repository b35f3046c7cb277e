// Keeps an ack from a consumer of the same names on another side of a leaf link. Pure.
//
// A Martlet's consumer ignores an ack with another's mark (subject/ack_mark.h). These rules cover
// consumers that set no mark or heed none.
#pragma once

#include <algorithm>
#include <string_view>

#include <martlet/options.h>

#include "delivery/leaf_peer.h"
#include "subject/ack_mark.h"
#include "subject/match_result.h"

namespace martlet::delivery {

/// Whether a filter that has matched an ack is a consumer's, rather than a bystander's.
inline bool IsOfConsumer(const subject::Filter* filter) {
  const std::string_view text = filter->text();
  return text.starts_with(subject::AckSubject::kRoot) && text.ends_with(".*.*.*.*.*") &&
         text != subject::kShortAckFilter;
}

/// A member that is no Martlet may announce the consumers behind its links as its own.
inline bool HasConsumerInCluster(const subject::MatchResult& match) {
  const auto is_of_member = [](const subject::Filter* one) {
    return one->rank() != 0 && IsOfConsumer(one);
  };
  return std::ranges::any_of(match.plain, IsOfConsumer) ||
         std::ranges::any_of(match.remote, is_of_member);
}

/// `is_meant(peer)` chooses among the links.
template <class Predicate>
bool HasConsumerBehindLink(const subject::MatchResult& match, Predicate is_meant) {
  return std::any_of(match.leaves.begin(), match.leaves.end(), [&](const subject::Filter* one) {
    return PeerOf(*one).gateway == nullptr && IsOfConsumer(one) && is_meant(PeerOf(*one));
  });
}

/// Whether it is an ack for a consumer of this cluster that has a namesake behind a link.
inline bool IsAckToKeepHere(std::string_view subject, const subject::MatchResult& match,
                            const Options& options) {
  if (!subject.starts_with(subject::AckSubject::kRoot) || !HasConsumerInCluster(match) ||
      !HasConsumerBehindLink(match, [](const LeafPeer&) { return true; }))
    return false;
  const subject::AckMark mark = subject::AckMarkOf(subject);
  return mark == 0 || mark == subject::AckMarkOfSide(options.jetstream.domain) ||
         (!options.gateway.name.empty() &&
          subject::IsMarkOfDomain(mark, subject::DomainOfCluster(options.gateway.name)));
}

}  // namespace martlet::delivery
