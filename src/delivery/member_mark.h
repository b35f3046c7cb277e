// Keeps a message from returning to its leaf cluster by way of a second hub. Pure.
//
// A hub sends nothing back to the cluster from which it came. But members can have links to
// different hubs that are joined, such as two regions of a supercluster, and the second does not
// know the origin. Its name would not do either, because unrelated clusters in two regions may
// share one. So the sender adds a step to the trail, and a server that has a route to it drops the
// message.
#pragma once

#include <algorithm>
#include <string_view>

#include "delivery/import_trail.h"
#include "delivery/link_directory.h"

namespace martlet::delivery {

/// `member` is the sender's hash, as the LinkDirectory of its peers has it.
inline TrailStep MemberMark(std::string_view member, std::string_view account,
                            std::string_view subject) {
  return TrailStepOf(member, account, subject);
}

inline bool IsMarkedByPeer(std::string_view trail, const LinkDirectory::Entries& routes,
                           std::string_view account, std::string_view subject) {
  return std::ranges::any_of(routes, [&](const LinkDirectory::Entry& route) {
    const TrailStep mark = MemberMark(route.hash, account, subject);
    return trail.find(std::string_view(mark.data(), mark.size())) != trail.npos;
  });
}

}  // namespace martlet::delivery
