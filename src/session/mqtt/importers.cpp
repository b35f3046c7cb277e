#include "session/mqtt/importers.h"

#include <algorithm>
#include <string>

#include "accounts/stream_access.h"
#include "delivery/service_imports.h"
#include "mqtt/topic.h"
#include "session/mqtt/mqtt_limits.h"
#include "session/mqtt/publication.h"

namespace martlet::session {
namespace {

constexpr std::string_view kAnyCopy = "$MQTT.msgs.x";
constexpr std::string_view kAllCopies = "$MQTT.msgs.>";

}  // namespace

void Importers::Index() {
  is_indexed_ = true;
  context_.versions.ForEach([&](const accounts::Version& version) {
    if (version.routing == nullptr) return;
    for (const accounts::LinkPointer& link : version.routing->streams) {
      auto& tree = by_exporter_[link->exporter()];
      if (tree == nullptr) tree = std::make_unique<subject::FilterTree<size_t>>();
      tree->Add(link->remote(), importers_.size());
      importers_.push_back({version.id, link.get()});
    }
  });
}

// A stream without a leader has no subscription, so one that was seen once is waited for.
Importers::Streams Importers::StreamsOf(AccountId account) {
  Streams& known = with_streams_[account];
  if (known != Streams::kInCluster && Listens(account)) {
    known = bus_.HasClusterInterest(account, kAnyCopy, kAllCopies) ? Streams::kInCluster
                                                                   : Streams::kRemote;
  }
  return known;
}

bool Importers::Listens(AccountId account) {
  return bus_.HasInterest(account, kAnyCopy, kAllCopies);
}

// Every member that has had a session of the account, or sweeps its records, listens for its
// connects, whatever becomes of the leaders.
bool Importers::MayLackLeader(AccountId account) {
  const Options& options = *context_.options;
  if (options.cluster.port == 0 || !options.jetstream.enabled || silent_.contains(account))
    return false;
  const accounts::Version* const version = context_.versions.Find(account);
  return version != nullptr && accounts::StreamLimits(*version, options) != nullptr &&
         bus_.HasClusterInterest(account, "$MQTT.JSA.x.CONNECT.x.x", "$MQTT.JSA.*.CONNECT.");
}

bool Importers::HasAny(AccountId account) const {
  const accounts::Routing* const own = context_.versions.RoutingOf(account);
  return context_.versions.ExportsStreams(account) || (own != nullptr && !own->services.empty());
}

// By the rules and within the bounds of delivery::ServiceImports. `path` has the imports so far.
void Importers::FollowServices(const Copy& from, std::vector<const accounts::Link*>& path,
                               std::vector<Copy>& copies) {
  using delivery::ServiceImports;
  const accounts::Routing* const routing = context_.versions.RoutingOf(from.account);
  if (routing == nullptr || routing->services.empty() || path.size() >= ServiceImports::kDepthMax)
    return;
  const auto& matched = context_.cache.Match(from.account, from.subject).imports;
  const std::vector<uint32_t> places(matched.begin(), matched.end());
  std::string remote;
  std::string mapped;
  for (const uint32_t place : places) {
    const accounts::Link& link = *routing->services[place];
    if (copies.size() >= ServiceImports::kCrossingsMax) return;
    const std::string_view renamed = link.ToRemote(from.subject, remote);
    if (renamed.empty() || std::ranges::find(path, &link) != path.end()) continue;
    const Copy copy = {link.exporter(),
                       std::string(MapSubject(context_, link.exporter(), renamed, mapped).subject)};
    copies.push_back(copy);
    if (!delivery::IsUsableSubject(copy.subject, {}, *context_.options)) continue;
    path.push_back(&link);
    FollowServices(copy, path, copies);
    path.pop_back();
  }
}

// Service imports lead on to further ones. Stream imports do not, nor do they show what has come
// through a service import.
std::vector<Importers::Copy> Importers::CopiesOf(AccountId account, std::string_view subject) {
  std::vector<Copy> copies;
  if (!HasAny(account)) return copies;
  const Copy own = {account, std::string(subject)};
  std::vector<const accounts::Link*> path;
  FollowServices(own, path, copies);
  std::string buffer;
  const bool exports = context_.versions.ExportsStreams(account);
  if (exports && !is_indexed_) Index();
  if (const auto found = by_exporter_.find(account); exports && found != by_exporter_.end()) {
    found->second->ForEachMatching(subject, [&](size_t position) {
      const Importer& importer = importers_[position];
      copies.push_back({importer.account, std::string(importer.link->ToLocal(subject, buffer))});
      return true;
    });
  }
  std::erase_if(copies, [&](const Copy& copy) {
    return copy == own || copy.subject.empty() || mqtt::IsServerSubject(copy.subject) ||
           !mqtt_limits::FitsAsSubject(copy.subject.size(), *context_.options);
  });
  std::ranges::sort(copies);
  copies.erase(std::unique(copies.begin(), copies.end()), copies.end());
  return copies;
}

}  // namespace martlet::session
