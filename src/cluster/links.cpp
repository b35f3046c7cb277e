#include "cluster/links.h"

namespace martlet::cluster {

Link& Links::Add(LinkId id, Endpoint remote, uint64_t now_ms) {
  Link& link = links_[id];
  link.id = id;
  link.remote = std::move(remote);
  link.began_ms = now_ms;
  return link;
}

Link* Links::Find(LinkId id) {
  const auto found = links_.find(id);
  return found == links_.end() ? nullptr : &found->second;
}

Link* Links::FindOpen(LinkId id) {
  Link* link = Find(id);
  return link == nullptr || link->closing() ? nullptr : link;
}

Link* Links::StrangerBeyond(size_t max) {
  return strangers_.size() > max ? &links_.at(*strangers_.begin()) : nullptr;
}

void Links::Settle(const Link& link) {
  strangers_.erase(link.id);
  alarms_.Clear({Due::kAuthentication, link.id});
  alarms_.Clear({Due::kGreeting, link.id});
  alarms_.Clear({Due::kProbe, link.id});
}

}  // namespace martlet::cluster
