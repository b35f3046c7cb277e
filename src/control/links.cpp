#include "control/links.h"

#include <algorithm>

#include "base/check.h"

namespace martlet::control {

unsigned Links::Add(cluster::LinkId link, const cluster::Endpoint& remote) {
  const auto least = std::min_element(links_of_shard_.begin(), links_of_shard_.end());
  const auto shard = static_cast<unsigned>(least - links_of_shard_.begin());
  ++*least;
  links_.emplace(link, Link{remote, shard});
  return shard;
}

void Links::Remove(cluster::LinkId link) {
  const auto found = links_.find(link);
  CHECK(found != links_.end());
  --links_of_shard_[found->second.shard];
  links_.erase(found);
}

const Links::Link* Links::Find(cluster::LinkId link) const {
  const auto found = links_.find(link);
  return found == links_.end() ? nullptr : &found->second;
}

}  // namespace martlet::control
