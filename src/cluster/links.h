// The route connections of this server, with their deadlines.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <utility>

#include "cluster/alarms.h"
#include "cluster/events.h"
#include "cluster/link.h"

namespace martlet::cluster {

/// Found by number. A link keeps its address until Erase().
class Links {
 public:
  using Map = std::map<LinkId, Link>;
  enum class Due : uint8_t {
    kAuthentication,  // an accepted link must send its CONNECT
    kGreeting,        // it gets our INFO even without that
    kProbe,           // a PONG must show that the link is alive
  };
  using Alarm = std::pair<Due, LinkId>;

  Link& Add(LinkId id, Endpoint remote, uint64_t now_ms);
  void Erase(LinkId id) { links_.erase(id); }
  /// Returns null if there is none.
  Link* Find(LinkId id);
  /// Also returns null if the link is closing.
  Link* FindOpen(LinkId id);
  Link& at(LinkId id) { return links_.at(id); }
  Map& all() { return links_; }
  const Map& all() const { return links_; }

  /// Adds an accepted link whose peer is not yet known.
  void AddStranger(const Link& link) { strangers_.insert(link.id); }
  /// Returns the oldest of these links if there are more than `max`, else null.
  Link* StrangerBeyond(size_t max);
  /// Removes the link from these, and its deadline. Call it when the link is up or closing.
  void Settle(const Link& link);
  Alarms<Alarm>& alarms() { return alarms_; }

 private:
  Map links_;
  std::set<LinkId> strangers_;
  Alarms<Alarm> alarms_;
};

}  // namespace martlet::cluster
