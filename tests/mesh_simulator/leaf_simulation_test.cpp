// Hubs and leaves with their deciders, under faults that a seed determines.
#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include "base/random.h"
#include "fresh_seeds.h"
#include "leaf/remotes/remotes.h"
#include "rounds.h"
#include "time_line.h"

namespace martlet::leaf {
namespace {

/// Servers 0 to 2 are a cluster of hubs, the next four are its leaves, and the last two are leaves
/// of each other. The port of a server is its number plus one.
class LeafWorld {
 public:
  explicit LeafWorld(uint64_t seed) : random_(seed) {
    for (size_t i = 0; i < kServers; ++i) {
      if (i >= kHubs) {
        const size_t hub = i < kLoop ? random_.Below(kHubs) : i == kLoop ? i + 1 : i - 1;
        LeafRemoteOptions& remote = servers_[i].options.leafnodes.remotes.emplace_back();
        remote.urls = {(i % 2 == 0 ? "nats://name:" : "nats://10.0.0.1:") +
                       std::to_string(hub + 1)};
        if (i % 3 == 0) remote.credentials_file = "file";
      }
      time_.In(random_.Below(3), [this, i] { Start(i); });
    }
  }

  void RunFaults() {
    faulty_ = true;
    for (int i = 0; i < 40; ++i) {
      Pass(random_.Below(3000));
      const size_t server = random_.Below(kServers);
      const uint32_t kind = random_.Below(4);
      if (kind == 0) servers_[server].remotes == nullptr ? Start(server) : Kill(server);
      if (kind == 1) CutALink();
      if (kind >= 2 && server >= kHubs) ChangeRemote(servers_[server], kind == 2);
    }
    faulty_ = false;
    for (size_t i = 0; i < kServers; ++i) {
      if (i >= kHubs) servers_[i].options.leafnodes.remotes[0].disabled = false;
      servers_[i].remotes == nullptr ? Start(i) : Configure(servers_[i]);
    }
  }

  void Pass(uint64_t ms) { time_.RunUntil(time_.now_ms() + ms); }
  void Kill(size_t server) {
    servers_[server].remotes = nullptr;
    ++servers_[server].life;
    for (auto& [id, link] : links_) {
      if (link.leaf.server == server || link.hub.server == server) Break(id, Refusal::kNone);
    }
  }

  void ExpectOneLinkOfEachLeaf() const {
    for (size_t leaf = kHubs; leaf < kLoop; ++leaf) {
      EXPECT_EQ(OpenEnds(&Link::leaf, leaf), 1) << "leaf " << leaf;
      EXPECT_EQ(OpenEnds(&Link::hub, leaf), 1) << "at the hubs of leaf " << leaf;
      EXPECT_TRUE(IsConnected(leaf)) << "leaf " << leaf;
    }
  }
  void ExpectNoLoop() const { EXPECT_NE(IsConnected(kLoop), IsConnected(kLoop + 1)); }

 private:
  static constexpr size_t kHubs = 3;
  static constexpr size_t kLoop = 7;
  static constexpr size_t kServers = 9;

  struct Server {
    Options options;
    std::unique_ptr<Remotes> remotes;  // null: it is down
    uint64_t life = 0;
    uint64_t timer_ms = UINT64_MAX;
    uint64_t quiet_until_ms = 0;  // no attempt may begin before
  };
  struct End {
    size_t server = 0;
    uint64_t life = 0;
    RemoteId remote = 0;
    bool open = true;
    uint64_t last_ms = 0;  // its events keep their order
  };
  struct Link {
    End leaf;
    End hub;
  };

  static std::string NameOf(size_t server) { return "S" + std::to_string(server); }
  static std::string ClusterOf(size_t server) { return server < kHubs ? "H" : NameOf(server); }
  uint64_t Latency() { return 1 + random_.Below(faulty_ ? 400 : 20); }
  bool Fails() { return faulty_ && random_.Below(5) == 0; }
  bool IsConnected(size_t server) const {
    return servers_[server].remotes->States(time_.now_ms()).at(0).is_connected;
  }
  int OpenEnds(End Link::*end, size_t leaf) const {
    int count = 0;
    for (const auto& [id, link] : links_) count += link.leaf.server == leaf && (link.*end).open;
    return count;
  }

  void Start(size_t server) {
    servers_[server].remotes = std::make_unique<Remotes>(random_.Next());
    servers_[server].timer_ms = UINT64_MAX;
    Configure(servers_[server]);
  }
  void Configure(Server& server) {
    if (server.remotes == nullptr) return;
    server.quiet_until_ms = 0;
    server.remotes->Configure(server.options, time_.now_ms(), out_);
    Perform(server);
  }
  void ChangeRemote(Server& server, bool switches) {
    LeafRemoteOptions& remote = server.options.leafnodes.remotes[0];
    if (switches) remote.disabled = !remote.disabled;
    if (!switches) remote.credentials_file += "x";  // which makes it another remote
    Configure(server);
  }

  // Unless the server has ended by then.
  void Later(Server& server, uint64_t at_ms, std::function<void()> call) {
    time_.At(at_ms, [this, &server, life = server.life, call = std::move(call)] {
      if (server.life != life || server.remotes == nullptr) return;
      call();
      Perform(server);
    });
  }
  void Tell(End& end, Event event) {
    Server& server = servers_[end.server];
    if (!end.open || end.life != server.life) return;
    end.last_ms = std::max(end.last_ms, time_.now_ms() + Latency());
    Later(server, end.last_ms, [this, &server, event = std::move(event)] {
      server.remotes->OnEvent(event, time_.now_ms(), out_);
    });
  }
  void CloseEnd(LinkId id, End& end, Refusal refusal) {
    Tell(end, LinkClosed{id, end.remote, refusal});
    end.open = false;
  }
  void Break(LinkId id, Refusal refusal) {
    CloseEnd(id, links_[id].leaf, refusal);
    CloseEnd(id, links_[id].hub, Refusal::kNone);
  }
  // The leaf notices it long before the hub does.
  void CutALink() {
    if (links_.empty()) return;
    const LinkId id =
        links_.size() - random_.Below(static_cast<uint32_t>(std::min<size_t>(6, links_.size())));
    CloseEnd(id, links_[id].leaf, Refusal::kNone);
    time_.In(60'000, [this, id] { CloseEnd(id, links_[id].hub, Refusal::kNone); });
  }

  void Connected(Server& server, const cluster::Connect& action) {
    const auto leaf = static_cast<size_t>(&server - servers_);
    const size_t hub = action.to.port - 1U;
    if (servers_[hub].remotes == nullptr || Fails()) {
      return server.remotes->OnDialFailed({action.dial, "refused"}, time_.now_ms(), out_);
    }
    const LinkId id = links_.size() + 1;
    const auto solicitation = server.remotes->OnDialed({action.dial, id});
    if (!solicitation) return;
    EXPECT_FALSE(server.options.leafnodes.remotes[0].disabled);
    EXPECT_EQ(OpenEnds(&Link::leaf, leaf), 0) << "a second link of " << leaf;
    const RemoteId remote = solicitation->remote;
    Link& link = links_[id] = {{leaf, server.life, remote}, {hub, servers_[hub].life}};
    if (hub < kHubs)
      Tell(link.leaf, UrlsCame{remote, {"10.0.0.1:1", "10.0.0.1:2", "10.0.0.1:3"}, {}});
    if (Fails()) return Break(id, Refusal::kNone);
    Tell(link.hub, LinkUp{id, 0, "$G", NameOf(leaf), ClusterOf(leaf), "$G"});
    // The hub has the link before the leaf gets its second INFO.
    link.leaf.last_ms = std::max(link.leaf.last_ms, link.hub.last_ms);
    Tell(link.leaf, LinkUp{id, remote, "$G", NameOf(hub), ClusterOf(hub), "$G", true});
  }

  void Perform(Server& server) {
    for (const Action& action : std::exchange(out_, {})) Perform(server, action);
    const uint64_t due_ms = server.remotes->NextTimer();
    if (std::exchange(server.timer_ms, due_ms) == due_ms || due_ms == UINT64_MAX) return;
    Later(server, due_ms, [this, &server] { server.remotes->OnTimer(time_.now_ms(), out_); });
  }
  void Perform(Server& server, const Action& action) {
    const uint64_t soon_ms = time_.now_ms() + Latency();
    if (const auto* read = std::get_if<ReadCredentials>(&action)) {
      const CredentialsRead answer = {read->dial, "jwt", "seed", Fails() ? "missing" : ""};
      Later(server, soon_ms, [this, &server, answer] {
        server.remotes->OnCredentials(answer, time_.now_ms(), out_);
      });
    } else if (const auto* name = std::get_if<cluster::Resolve>(&action)) {
      const cluster::Resolved answer = {
          name->dial, {{"10.0.0.1", name->port}}, Fails() ? "no such host" : ""};
      Later(server, soon_ms,
            [this, &server, answer] { server.remotes->OnResolved(answer, time_.now_ms(), out_); });
    } else if (const auto* connect = std::get_if<cluster::Connect>(&action)) {
      EXPECT_GE(time_.now_ms(), server.quiet_until_ms) << "a tight loop";
      server.quiet_until_ms = time_.now_ms() + 1000;
      Later(server, soon_ms, [this, &server, wish = *connect] { Connected(server, wish); });
    } else if (const auto* close = std::get_if<CloseLink>(&action)) {
      const Link& link = links_[close->link];
      if (close->why == CloseLink::Why::kDuplicate) {
        EXPECT_FALSE(link.leaf.open) << "the link in use was taken for the duplicate";
      }
      const bool is_loop = close->why == CloseLink::Why::kLoop;
      if (is_loop) {
        EXPECT_GE(link.leaf.server, kLoop) << "a false alarm";
      }
      Break(close->link, is_loop ? Refusal::kLoop : Refusal::kNone);
    }
  }

  base::Random random_;
  sim::TimeLine time_;
  Server servers_[kServers];
  std::map<LinkId, Link> links_;
  Actions out_;
  bool faulty_ = false;
};

TEST(LeafSimulation, EveryLeafEndsWithOneLinkAndALoopWithOne) {
  constexpr uint64_t kSeeds = kSanitized ? 10 : 200;
  for (const uint64_t seed : TestSeeds(kSeeds)) {
    if (HasFailure()) break;
    SCOPED_TRACE("seed " + std::to_string(seed));
    LeafWorld world(seed);
    world.RunFaults();
    world.Pass(130'000);
    world.ExpectOneLinkOfEachLeaf();
    world.ExpectNoLoop();
    // Whichever hub a leaf has in its configuration, it has heard of the last one.
    world.Kill(seed % 3);
    world.Kill((seed + 1) % 3);
    world.Pass(10'000);
    world.ExpectOneLinkOfEachLeaf();
  }
}

}  // namespace
}  // namespace martlet::leaf
