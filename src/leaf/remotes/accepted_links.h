// The links that other servers have opened to this one. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>

#include "leaf/events.h"
#include "leaf/remotes/actions.h"

namespace martlet::leaf {

/// Closes the older of two links from one leaf, and knows the clusters below each account. Each
/// event takes a few look-ups, however many links there are.
///
/// Bound:      an entry for each link that is up.
/// Source:     docs/internals/spec/leafnodes.md section 1.5.
class AcceptedLinks {
 public:
  void OnUp(const LinkUp& event, uint64_t now_ms, Actions& out);
  void OnClosed(LinkId link);
  /// Whether a leaf of this cluster is connected to the account.
  bool HasLeafOf(const std::string& account, const std::string& cluster) const;
  void CloseAll(Actions& out) const;
  size_t size() const { return links_.size(); }

 private:
  // The link that stands for a leaf.
  struct Holder {
    LinkId link = 0;
    uint64_t replaced_ms = 0;
    uint64_t replacements = 0;  // in quick succession
  };
  struct Link {
    std::string leaf;     // in holders_; empty: it cannot be told from others
    std::string cluster;  // in clusters_; empty: it is not counted there
  };

  static void CountReplacement(Holder& holder, const LinkUp& event, uint64_t now_ms, Actions& out);

  std::map<LinkId, Link> links_;
  std::map<std::string, Holder> holders_;
  std::map<std::string, int> clusters_;  // links by account and cluster
};

}  // namespace martlet::leaf
