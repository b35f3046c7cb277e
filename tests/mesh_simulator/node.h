// One simulated server: a mesh and a model of its environment.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/random.h"
#include "cluster/events.h"
#include "cluster/mesh.h"
#include "interest.h"
#include "network.h"
#include "options.h"
#include "time_line.h"

namespace martlet::sim {

/// The data that all servers of a run share.
struct Surroundings {
  TimeLine& time;
  base::Random& random;
  Network& network;
  Mutant mutant = Mutant::kNone;
  uint64_t ping_ms = 3000;  // between PINGs on a connection; it ends at the third unanswered one
  std::function<void(int server, const std::string&)> trace;
  std::function<void(const std::string&)> fail;
};

std::string AddressOf(int server);
/// Returns the number of the server at this address, or -1.
int ServerAt(const std::string& address);
inline constexpr uint16_t kPort = 6222;

/// Performs the actions of its mesh like the real server, and creates the events: handshakes that
/// pause the input, PINGs, stale connections, compression as a mark on each line, interest.
class Node final : public Network::Host {
 public:
  Node(const Surroundings& world, int number);

  // Life cycle.
  void Start(cluster::Settings settings);
  void ShutDown(bool lame_duck);
  enum class Death : uint8_t { kProcess, kMachine };
  void Die(Death death);
  void Reload(const cluster::Settings& settings);
  /// With kClose as if they all had TLS.
  enum class Routes : uint8_t { kStay, kClose };
  /// The mesh is suspended for this time, or until a reload or a shutdown, and then replaced.
  void BeginUpgrade(Routes routes, uint64_t lasts_ms);
  void JumpClock(uint64_t ms) { clock_ahead_ms_ += ms; }
  bool up() const { return up_; }

  /// Sets the number of subscribers. 0: the interest has ended.
  void Want(const std::string& account, const std::string& subject, int count);
  /// Adds one subscriber that ends after this number of messages.
  void WantSome(const std::string& account, const std::string& subject, int messages);
  /// Sends a message to every server that has announced interest in it.
  void Publish(const std::string& account, const std::string& subject);
  /// The number of messages that arrived while there was interest in them.
  int received() const { return received_; }
  const Interest& interest() const { return interest_; }

  // For gateways.
  /// Calls `changed` whenever the mesh has handled something.
  void Watch(std::function<void()> changed) { changed_ = std::move(changed); }
  std::vector<cluster::GatewayNews> TakeGatewayNews() { return mesh_->TakeGatewayNews(); }
  void SendOnRoute(cluster::LinkId link, const std::string& line) {
    if (const End* end = Find(link)) SendLine(*end, line);
  }

  /// Breaks this end of a wire. With `silently` the other end is not notified, otherwise it gets a
  /// reset.
  void Break(WireId wire, int side, bool silently);

  // For the checks.
  struct End {
    WireId wire = 0;
    int side = 0;
    uint64_t born_ms = 0;
    bool stalled = false;
    bool compress = false;
    bool decompress = false;
    bool registered = false;
    std::string peer_id;
    Carried carried;
    InterestOnLink interest;
    std::deque<Packet> inbox;
    std::deque<bool> pings;  // unanswered ones; true: the mesh waits for the answer
  };
  const std::map<cluster::LinkId, End>& ends() const { return ends_; }
  const End* FindEnd(WireId wire, int side) const;
  const cluster::Mesh& mesh() const { return *mesh_; }
  const cluster::Settings& settings() const { return settings_; }
  const std::vector<std::string>& client_urls() const { return client_urls_; }
  uint64_t dials() const { return dials_; }
  uint64_t gossip() const { return gossip_; }
  /// How often a check found a peer to know other servers.
  uint64_t member_differences() const {
    return differences_before_ + (mesh_ == nullptr ? 0 : mesh_->member_differences());
  }
  /// The number of first connections to servers and of losses, which are the occasions for gossip.
  uint64_t occasions() const { return occasions_; }

  bool IsListening() const override { return up_ && world_.time.now_ms() >= refuses_until_ms_; }
  bool IsPowered() const override { return powered_; }
  void OnAccepted(WireId wire, int from) override;
  void OnPacket(WireId wire, int side, Packet packet) override;

 private:
  using Actions = cluster::Mesh::Actions;
  using LinkId = cluster::LinkId;

  uint64_t Clock() const { return world_.time.now_ms() + clock_ahead_ms_; }
  void FinishUpgrade();
  LinkId AddEnd(WireId wire, int side);
  void Give(const cluster::Event& event);
  void GiveLater(cluster::Event event);
  void Settle(Actions& actions);
  void Arm();
  void Trace(const std::string& text) const;

  // The actions of the mesh.
  void Do(const cluster::Resolve& action);
  void Do(const cluster::Connect& action);
  void Do(const cluster::Abandon& action) { dialling_.erase(action.dial); }
  void Do(const cluster::Send& action);
  void Do(const cluster::Proceed& action);
  void Do(const cluster::CompressOutput& action);
  void Do(const cluster::DecompressInput& action);
  void Do(const cluster::Register& action);
  void Do(const cluster::Reassign& action);
  void Do(const cluster::Close& action);
  void Do(const cluster::RefuseRoutes& action);
  void Do(const cluster::TellClients& action) { client_urls_ = action.urls; }
  void Do(const cluster::LogLine& action) const;
  void Do(const cluster::Rename&) {}
  void Do(const cluster::MeshStands&) {}
  void Do(const cluster::PlaceStreams&) {}
  void Do(const cluster::SaveStoreRecord&) {}
  void Do(const cluster::SaveIncarnations&) {}
  void Do(const cluster::StopStreams&) {}
  void Do(const cluster::WithholdJetStream&) {}
  void Do(const cluster::JoinCluster&) {}
  void Do(const cluster::StreamRoutes&) {}
  void Do(const cluster::RelayStreamRequests&) {}
  void Do(const cluster::BarLeaders&) {}
  void Do(const cluster::CheckPassword&) {}  // no server has a hashed password

  End* Find(LinkId link);
  void SendLine(const End& end, std::string line);
  void SendAllInterest(End& end);
  void Pump(LinkId link);
  void Hear(LinkId link, const std::string& line);
  void OnMessage(const Interest::key_type& what);
  void EndLink(LinkId link, proto::CloseReason reason, bool fin);
  void SchedulePing(LinkId link, uint64_t in_ms);
  void OnPingTime(LinkId link);
  void NoteDial(const cluster::Endpoint& to);
  void NoteRegistered(const cluster::Register& action);

  const Surroundings& world_;
  const int number_;
  bool up_ = false;
  bool powered_ = true;
  uint64_t life_ = 0;
  uint64_t meshes_ = 0;  // so far; unlike life_, an upgrade counts
  bool upgrading_ = false;
  std::vector<cluster::Accepted> backlog_;  // of the listening socket, during an upgrade
  uint64_t clock_ahead_ms_ = 0;
  uint64_t refuses_until_ms_ = 0;
  uint64_t armed_ms_ = UINT64_MAX;
  cluster::Settings settings_;
  std::unique_ptr<cluster::Mesh> mesh_;
  std::function<void()> changed_;
  std::map<LinkId, End> ends_;
  std::map<std::pair<WireId, int>, LinkId> by_wire_;
  LinkId last_link_ = 0;
  std::set<cluster::DialId> dialling_;
  std::set<LinkId> just_registered_;
  std::vector<std::string> client_urls_;
  Interest interest_;
  std::map<Interest::key_type, int> limits_;  // remaining messages of limited subscribers
  int received_ = 0;

  uint64_t dials_ = 0;
  uint64_t gossip_ = 0;
  uint64_t differences_before_ = 0;  // before the last restart
  uint64_t occasions_ = 0;
  std::map<std::string, std::deque<uint64_t>> recent_dials_;
};

}  // namespace martlet::sim
