#include "cluster/cluster_name.h"

#include <utility>
#include <vector>

#include "base/go_text.h"

namespace martlet::cluster {
namespace {

using base::GoQuote;
using base::LogLevel;
using proto::CloseReason;

}  // namespace

bool ClusterName::Agree(Link& link, const proto::RouteConnect& connect) {
  const std::string& own = core_.settings().name;
  if (connect.cluster == own) return true;
  const std::string theirs = GoQuote(connect.cluster);
  if (connect.cluster == kReserved) {
    closer_.Refuse(link, "Rejecting connection, cluster name " + theirs + " is reserved",
                   CloseReason::kClusterNameConflict);
    return false;
  }
  if (GivesWayTo(connect.cluster, connect.cluster_dynamic)) {
    Take(connect.cluster, connect.cluster_dynamic, connect.name);
    return true;
  }
  // A generated one gives way: the peer takes ours and comes again. That is how clusters without a
  // name begin, and no error, which the reference makes of it.
  const LogLevel level = connect.cluster_dynamic ? LogLevel::kDebug : LogLevel::kError;
  link.afterwards.push_back(
      {.level = level, .link = link.id, .text = "cluster name from remote server conflicts"});
  const std::string text =
      "Rejecting connection, cluster name " + theirs + " does not match " + GoQuote(own);
  core_.SendError(link, text);
  core_.Say(level, link, text);
  closer_.Close(link, CloseReason::kClusterNameConflict);
  return false;
}

bool ClusterName::Agree(Link& link, const proto::RouteInfo& info) {
  if (info.cluster.empty() || info.cluster == core_.settings().name) return true;
  if (!GivesWayTo(info.cluster, info.cluster_dynamic)) {
    closer_.Close(link, CloseReason::kClusterNameConflict);
    return false;
  }
  Take(info.cluster, info.cluster_dynamic, info.server_id);
  return true;
}

bool ClusterName::GivesWayTo(const std::string& theirs, bool theirs_dynamic) const {
  const Settings& settings = core_.settings();
  return settings.name_dynamic && !theirs.empty() && (!theirs_dynamic || settings.name < theirs);
}

/// A name that somebody chose counts as chosen here, too. In the reference it does so only where it
/// came in a CONNECT; one that came in an INFO gives way to the next greater generated one, and a
/// server between two others may change its name for ever.
void ClusterName::Take(const std::string& name, bool dynamic, const std::string& except_peer) {
  core_.SetName(name, dynamic);
  TellChange();
  std::vector<LinkId> others;
  for (const auto& [id, peer] : core_.peers().all()) {
    if (id == except_peer) continue;
    for (const LinkId link : peer.Links()) others.push_back(link);
  }
  for (const LinkId id : others) {
    if (Link* link = core_.links().FindOpen(id)) {
      closer_.Close(*link, CloseReason::kClusterNameConflict);
    }
  }
}

void ClusterName::Reload(const Settings& before) {
  if (core_.settings().name_dynamic) {
    // Still none is chosen here: what has been agreed on stays.
    const bool dynamic = !std::exchange(generated_, true) || before.name_dynamic;
    return core_.SetName(before.name, dynamic);
  }
  generated_ = false;
  if (core_.settings().name != before.name) TellChange();
}

void ClusterName::TellChange() {
  const std::string& name = core_.settings().name;
  core_.Do(Rename{.name = name});
  core_.Say(LogLevel::kInfo, "Cluster name updated to " + name);
}

void ClusterName::Export(handover::Writer& out) const {
  const handover::Writer::Group group(out);
  out.Flag(generated_);
}

void ClusterName::Import(handover::Reader& in) { generated_ = in.Group().Flag(); }

}  // namespace martlet::cluster
