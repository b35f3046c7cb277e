#include "gateway/stream_sharing.h"

#include <utility>

namespace martlet::gateway {

StreamSharing::Known StreamSharing::Survey() const {
  Known known = {.own = core_.has_streams()};
  bool foreign = core_.neighbours.relays_streams;
  for (const auto& [name, remote] : core_.remotes) {
    if (remote.has_martlet_streams) {
      ++known.others;
    } else if (remote.wants_system_api) {
      foreign = true;
      known.relays |= remote.is_up && !known.own;
    }
  }
  if (foreign) ++known.others;
  return known;
}

StreamTerms StreamSharing::TermsOf(const Link& link, const Known& known) const {
  // A Martlet that has dialled decides for itself.
  if (known.own) return {.shares_plain = !link.is_outbound && link.is_martlet, .has_domain = true};
  const bool is_one_of_several =
      link.is_outbound && known.others > 1 && core_.remotes.at(link.cluster).has_martlet_streams;
  return {.shares_plain = !is_one_of_several, .has_domain = false};
}

void StreamSharing::Update() {
  const Known known = Survey();
  for (auto& [id, link] : core_.links) {
    if (!link.up()) continue;
    const StreamTerms terms = TermsOf(link, known);
    if (std::exchange(link.streams, terms) != terms) core_.Tell(link, SetStreamTerms{id, terms});
  }
  if (std::exchange(relays_, known.relays) != known.relays) core_.Do(RelayRequests{known.relays});
}

}  // namespace martlet::gateway
