#include "control/peer/links.h"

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

std::vector<cluster::LinkId> Links::Ids() const {
  std::vector<cluster::LinkId> ids;
  ids.reserve(links_.size());
  for (const auto& [id, link] : links_) ids.push_back(id);
  return ids;
}

std::vector<std::string> Links::Addresses() const {
  std::vector<std::string> addresses;
  addresses.reserve(links_.size());
  for (const auto& [id, link] : links_) addresses.push_back(link.remote.ip);
  return addresses;
}

void Links::Export(handover::Writer& out) const {
  const handover::Writer::Group group(out);
  for (const auto& [id, link] : links_) {
    const handover::Writer::Group one(out);
    out.Number(id);
    out.Text(link.remote.ip);
    out.Number(link.remote.port);
    out.Number(link.shard);
  }
}

void Links::Import(handover::Reader& in) {
  for (handover::Reader links = in.Group(); links.more();) {
    handover::Reader fields = links.Group();
    const cluster::LinkId id = fields.Number();
    const Link link = {.remote = {std::string(fields.Text()), fields.As<uint16_t>()},
                       .shard = fields.As<unsigned>()};
    if (id == 0 || link.shard >= links_of_shard_.size() || !links_.emplace(id, link).second) {
      return in.Fail("a route has an invalid number or shard");
    }
    ++links_of_shard_[link.shard];
  }
}

}  // namespace martlet::control
