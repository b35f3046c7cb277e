#include "session/interest/shadows.h"

#include <algorithm>
#include <string>
#include <utility>

#include "delivery/delivery.h"
#include "session/interest/local_interest.h"
#include "subject/group_name.h"

namespace martlet::session {

// Their owners were abandoned when the shard ended, and nobody looks into the index any more.
Shadows::~Shadows() {
  for (const auto& [owner, shadows] : by_owner_) {
    for (const Shadow& shadow : shadows) Subscription::Destroy(shadow.subscription);
  }
}

void Shadows::Update(Subscription& owner, const accounts::Routing* routing) {
  std::vector<Shadow> before;
  if (auto known = by_owner_.extract(&owner); !known.empty()) before = std::move(known.mapped());
  const auto order = [](const Shadow& shadow) { return shadow.link.get(); };
  std::vector<Shadow> now;
  if (routing != nullptr) {
    routing->stream_filters.ForEachOverlapping(owner.filter->text(), [&](uint32_t place) {
      const accounts::LinkPointer& link = routing->streams[place];
      const auto known = std::ranges::lower_bound(before, link.get(), {}, order);
      const bool stays = known != before.end() && known->link == link;
      now.push_back(
          {link, stays ? std::exchange(known->subscription, nullptr) : Add(owner, *link)});
      return true;
    });
  }
  for (const Shadow& shadow : before) {
    if (shadow.subscription != nullptr) Remove(*shadow.subscription);
  }
  if (now.empty()) return;
  std::ranges::sort(now, {}, order);
  owner.MarkDependents();
  by_owner_.emplace(&owner, std::move(now));
}

Subscription* Shadows::Add(Subscription& owner, const accounts::Link& link) {
  Subscription* const shadow = Subscription::CreateShadow(owner, link);
  const std::string queue = subject::ImportedGroup(subject::ExactGroup(owner.filter->queue()),
                                                   context_.accounts[owner.filter->account()].name);
  context_.index.Add(context_.shard, link.exporter(), link.RemoteFilter(owner.filter->text()),
                     queue, *shadow);
  if (shadow->filter->members(context_.shard) >= Interconnect::kCrowd) {
    context_.outbox.interconnect().MarkCrowded(context_.shard);
  }
  context_.delivery->queue_members().List(*shadow);
  context_.interest->OnAdded(*shadow->filter);
  return shadow;
}

void Shadows::Remove(Subscription& shadow) {
  context_.delivery->queue_members().Remove(shadow);
  context_.interest->OnRemoved(context_.index.RemoveAndPin(context_.shard, shadow));
  Subscription::Destroy(&shadow);
}

}  // namespace martlet::session
