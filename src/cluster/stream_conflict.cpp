#include "cluster/stream_conflict.h"

#include "base/go_text.h"
#include "base/releases.h"

namespace martlet::cluster {
namespace {

using Other = StreamNeighbours::Other;

constexpr char kOfNatsServer[] =
    "A nats-server cluster with JetStream cannot be replaced one server at a time: turn off its "
    "JetStream or remove the route, and see Replacing a JetStream cluster in the manual";

std::string Both(const std::string& one, const std::string& two) {
  return base::GoQuote(one) + " and " + base::GoQuote(two);
}

std::string TwoClusters(const std::string& one, const std::string& two) {
  return Both(one, two) +
         " are members of different JetStream clusters. Remove the routes between the clusters, or "
         "save the streams of one (nats stream backup), start its servers with an empty store_dir, "
         "and restore them. A side without a majority first needs $JS.API.META.RESCUE and "
         "$JS.API.STREAM.RESCUE.NAME, sent through one of its own servers";
}

std::string BesideMembers(const std::string& name, Neighbour::Kind kind) {
  return base::GoQuote(name) + " runs a JetStream of its own beside the replicated cluster. " +
         (kind == Neighbour::Kind::kForeign
              ? kOfNatsServer
              : "Start it with a version that has replication, and it joins with its streams");
}

std::string TwoHolders(const std::string& one, const std::string& two, bool is_foreign) {
  return "Both " + Both(one, two) + " have streams, and no replicated cluster is founded. " +
         (is_foreign ? kOfNatsServer
                     : "Upgrade all servers and give any stream replicas, which joins them; or "
                       "move the streams of one to the other (nats stream backup, nats stream "
                       "restore) and start it with an empty store_dir");
}

std::string AmongMembers(const std::string& name, const StoreNotice& own, const std::string& member,
                         uint64_t cluster, const StreamNeighbours::Others& others) {
  for (const auto& [id, other] : others) {
    if (other.cluster() != 0 && other.cluster() != cluster) return TwoClusters(member, other.name);
    if (other.cluster() != 0 && other.notice->store == own.store) {
      return Both(name, other.name) +
             " have copies of one store. Start one of them with an empty store_dir, which gives up "
             "what only its copy has";
    }
    const bool joins =
        other.kind == Neighbour::Kind::kStore && (!other.notice || other.notice->replicates);
    if (!joins && other.claim != StreamNeighbours::Claim::kNone) {
      return BesideMembers(other.name, other.kind);
    }
  }
  return own.has_streams && !own.replicates ? BesideMembers(name, Neighbour::Kind::kStore) : "";
}

}  // namespace

std::string StreamConflict(const std::string& name, const StoreNotice& own,
                           const StreamNeighbours::Others& others) {
  for (const auto& [id, other] : others) {
    if (!other.too_old || other.kind == Neighbour::Kind::kPlain) continue;
    return "JetStream does not work with " + base::GoQuote(other.name) + ", which runs Martlet " +
           *other.too_old + ". Upgrade all servers to " + base::kPreviousRelease +
           " first, and then to this release";
  }
  if (own.cluster != 0) return AmongMembers(name, own, name, own.cluster, others);
  for (const auto& [id, other] : others) {
    if (other.cluster() != 0) return AmongMembers(name, own, other.name, other.cluster(), others);
  }
  const Other* first = nullptr;
  for (const auto& [id, other] : others) {
    if (other.claim != StreamNeighbours::Claim::kSome) continue;
    if (own.has_streams) return TwoHolders(name, other.name, !other.martlet);
    // Several nats-servers count as one, because they replicate.
    if (first != nullptr && (first->martlet || other.martlet)) {
      return TwoHolders(first->name, other.name, !first->martlet || !other.martlet);
    }
    first = &other;
  }
  return {};
}

}  // namespace martlet::cluster
