// The life cycle of one shard's routes, or of its gateways.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include <absl/container/flat_hash_map.h>

#include <martlet/options.h>

#include "cluster/events.h"
#include "handover/fields.h"
#include "session/peer.h"
#include "shard/handover_record.h"

namespace martlet::shard {

class Connection;
class PeerConnection;
class Shard;

/// The connections of one kind to other servers. Shard::peer_links() lists the kinds.
///
/// Ownership: the shard owns the connections, which this outlives.
/// Thread:    its shard's.
class PeerLinks {
 public:
  PeerLinks(const PeerLinks&) = delete;
  PeerLinks& operator=(const PeerLinks&) = delete;

  Shard& shard() const { return shard_; }
  /// As the log names it.
  const std::string& kind() const { return kind_; }
  bool empty() const { return links_.empty(); }

  /// Its session has ended. The socket may still have output to send.
  void OnEnded(PeerConnection& connection);
  void OnDestroyed(PeerConnection& connection) { std::erase(ending_, &connection); }
  /// Closes those that a reload has taken out of `pinned_certs`.
  void OnSettings(const Options& before);
  /// For the end of the server.
  virtual void CloseAll();

  // For an upgrade. Those that are in their handshake do not stay.

  [[gnu::cold]] void Count(Staying& staying) const;
  /// Also one that is closing.
  [[gnu::cold]] bool Has(const Connection& connection) const;
  /// To be called until it returns true: their sockets are gone. That takes at most a second.
  [[gnu::cold]] bool CloseThoseThatCannotStay();
  /// REQUIRES: all shards have put their subscriptions into the index.
  virtual void FinishImport() = 0;

 protected:
  PeerLinks(Shard& shard, const char* kind, Staying::Count Staying::*count)
      : shard_(shard), kind_(kind), count_(count) {}
  ~PeerLinks() = default;

  /// To the control shard.
  virtual void ReportClosed(cluster::LinkClosed closed) = 0;
  /// Reads the identity, and makes a connection with that socket if MayImport() agrees. Else null.
  virtual PeerConnection* ImportConnection(int fd, handover::Reader& in) = 0;

  /// Nothing: the peer has gone already, which is reported.
  std::optional<session::Peer> PeerOf(int fd, uint64_t id);
  /// One that has started.
  void Add(PeerConnection& connection);
  /// Null: it has gone, and said so.
  PeerConnection* Find(uint64_t id) const {
    const auto found = links_.find(id);
    return found == links_.end() ? nullptr : found->second;
  }

  /// REQUIRES: no send is in flight. The connections are of no use afterwards.
  [[gnu::cold]] void ExportLinks(handover::Writer& out);
  [[gnu::cold]] void ImportLinks(handover::Reader& in);
  [[gnu::cold]] bool MayImport(int fd, uint64_t id, handover::Reader& in) const;
  /// If nobody knows which interest the peers were told, the links have to begin anew.
  [[gnu::cold]] void LeaveOutAll();

  Shard& shard_;
  absl::flat_hash_map<uint64_t, PeerConnection*> links_;  // whose sessions have not ended

 private:
  const std::string kind_;
  Staying::Count Staying::*const count_;
  std::vector<PeerConnection*> ending_;
  uint64_t flush_until_ms_ = 0;  // 0: no upgrade is closing links
};

}  // namespace martlet::shard
