// All Raft groups of a server, or of one of its shards.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/random.h"
#include "base/shared_view.h"
#include "raft/group.h"
#include "raft/relay.h"
#include "raft/tuning.h"
#include "raft/types.h"
#include "store/disk.h"

namespace martlet::raft {

class Peers;
class SharedLog;

/// False in a build with `-Dreplication=disabled`; no Node may be made then.
bool IsAvailable();

struct GroupOptions {
  GroupId id = 0;
  MemberId self = 0;
  /// The owner's last checkpoint. The first members of a group begin at index 1 and term 1 with the
  /// same list; later ones at index 0 without members.
  Position start;
  bool in_memory = false;  // nothing of it is written, so `self` must be new after each start
  /// Something that the group tells has changed. It may call the group, but not Close() it.
  std::function<void()> on_change;
  /// Group::Export() of a member in memory whose applied() was `start`. With it `self` may stay.
  std::optional<std::string_view> exported = {};
  /// For large entries. Its owner then calls Group::TakePayloadFile() for each entry.
  LayOut lay_out = {};
  /// The data of the first entry of a term, if the leader may lack entries that all voters had
  /// held.
  std::string loss_mark = {};
};

/// The services that a node needs.
class Surroundings {
 public:
  virtual ~Surroundings() = default;

  /// To the node of the same shard. Returns false if the frame is dropped, because there is no
  /// route or it is full. The frame goes on in `tail`, which is usually empty.
  virtual bool Send(ServerId to, std::string_view frame, const base::SharedView& tail) = 0;
  /// What another node has given to SendNote(). The bytes are borrowed.
  virtual void OnNote(ServerId from, std::string_view note) = 0;
  /// To Node::OnRelay() of another shard of this server, in order.
  virtual void Relay(unsigned /*shard*/, RelayBatch&& /*batch*/) {}
  /// Node::Flush() has something to do.
  virtual void WantFlush() = 0;
  /// Node::Write() has something to do.
  virtual void WantWrite() = 0;
  /// Changes wait for Node::SyncNow(), or else for the next tick.
  virtual void WantSyncSoon() {}
};

/// Gives the groups their ticks, one frame for each peer and flush, and one durable write for all.
///
/// Thread: one. Load(), Write() and WriteHeld() wait for the disk, and all else may be called
/// meanwhile.
class Node {
 public:
  static constexpr uint64_t kTickMs = 100;

  struct Counters {
    uint64_t malformed_frames = 0;
    uint64_t foreign_frames = 0;  // of another cluster, or for another store
    uint64_t stale_messages = 0;  // for a group or member that is not here
    uint64_t unsent_frames = 0;
    uint64_t writes = 0;
  };

  /// Without a disk all groups are in memory. `seed` must differ from start to start, and clients
  /// must not be able to guess it.
  Node(Surroundings& surroundings, store::Disk* disk, uint64_t cluster, ServerId self,
       uint64_t seed, const Tuning& tuning = {}, ShardPlace place = {});
  /// REQUIRES: no Write() is under way.
  ~Node();
  Node(const Node&) = delete;
  Node& operator=(const Node&) = delete;

  /// Reads the log. Once, before all else. False: the disk refused, and says why.
  bool Load();
  /// Never null. If the log of this member is damaged or does not fit `start`, the group has a
  /// failure(). REQUIRES: no group with that id is open.
  Group& Open(GroupOptions options);
  bool IsOpen(GroupId id) const { return groups_.contains(id); }
  /// With `forget` the member is gone for good, and its part of the log may go too. Without, it
  /// can be opened again before the next Load() only at its last applied(), or later.
  void Close(Group& group, bool forget);
  /// For one that was closed without `forget`. Nothing happens if it is open again.
  void Forget(GroupId group, MemberId member);
  /// Forgets the members in the log that are not open, except those of these groups.
  void ForgetAllBut(const std::vector<GroupId>& groups);
  /// After the last checkpoints of a clean stop. It waits for the disk.
  /// REQUIRES: no Write() is under way, and none follows.
  void SealLog();

  void OnFrame(std::string_view frame);
  /// That server is alive, but frames to or from it wait behind a slow transfer. For the next few
  /// ticks, its silence counts a tenth.
  void OnCongested(ServerId server);
  /// The connection to that server has closed; see EarlyElection.
  void OnDisconnected(ServerId server);
  void OnConnected(ServerId server);
  /// These have announced a pause or a stop, and this server may be one. Their silence counts a
  /// tenth for a leader's quorum; see also KeptEntries.
  void SetPaused(std::vector<ServerId> servers);
  void OnRelay(RelayBatch batch);
  /// Tells the first node again which groups this one has.
  void AnnounceGroups();
  /// Whether that server is known to have as many shards; see raft::Relay.
  void SetPaired(ServerId server, bool is_paired);
  /// For the layer above. Notes keep their order, and may be lost.
  void SendNote(ServerId to, std::string_view note);
  /// Milliseconds since the last valid frame from a server, in ticks; UINT64_MAX: there was none.
  uint64_t SilentMs(ServerId server) const;
  /// These get a frame at least every second tick, even an empty one.
  void SetServers(std::vector<ServerId> servers);

  void Tick();
  /// Handles what the groups have ready, sends the frames and calls `on_change`.
  void Flush();
  /// One durable write of all that waits. After a failure the node asks
  /// again a second later.
  /// REQUIRES: none is under way, or MayOverlap().
  void Write();
  /// Asks for the write of the changes that could wait; see Holding.
  void SyncNow();
  /// Writes to the page cache what members have to hold. It may be called beside Write(), and is
  /// best called before Flush(). REQUIRES: no other call of it is under way.
  void WriteHeld();
  bool has_held_writes() const;
  /// See SharedLog. The node does not ask for a write that overlaps.
  void AllowOverlap(bool allowed);
  bool MayOverlap() const;
  /// See SharedLog. Prepare() waits for the disk, also beside Write(), but not beside itself.
  bool WantsPreparation() const;
  void Prepare();
  bool is_writing() const;
  bool has_writes() const;
  /// Why the log takes no writes, also after two seconds without an answer; empty: it does.
  const std::string& disk_failure() const;
  const Counters& counters() const;

 private:
  friend class EarlyElection;
  friend class Group;
  friend class GroupInbox;
  friend class GroupOutbox;
  friend class GroupTimers;
  friend class Holding;
  friend class KeptEntries;
  friend class Others;

  Group* FindGroup(GroupId id);
  bool IsRelayed(ServerId server) const { return !relay_.is_first() && !paired_.contains(server); }
  void DeliverMessage(Message& message);
  void Deliver(ServerId from, Record& record, bool current);
  void OnServerEvent(ServerId server, uint64_t silent_ticks);
  void Post(Message message);
  void AskForFlush();
  void SendFrames();
  void LimitKeptEntries();
  void TakeNewsOfLog();
  void SetDiskFailure(std::string why);

  Surroundings& surroundings_;
  store::Disk* const disk_;
  const uint64_t cluster_;
  const ServerId self_;
  const Tuning tuning_;
  base::Random random_;
  const std::unique_ptr<SharedLog> log_;  // null without a disk
  const std::unique_ptr<Peers> peers_;
  raft::Relay relay_;
  std::set<ServerId> paired_;
  std::map<GroupId, std::unique_ptr<Group>> groups_;
  std::vector<Group*> ticked_;
  std::vector<GroupId> changed_;
  std::string frame_;
  std::string disk_failure_;
  Counters counters_;
  uint64_t now_ = 0;  // in ticks
  uint64_t kept_bytes_ = 0;
  uint64_t unanswered_ticks_ = 0;  // of the disk
  uint64_t retry_at_ = 0;
  bool asked_for_flush_ = false;
  bool asked_for_write_ = false;
};

}  // namespace martlet::raft
