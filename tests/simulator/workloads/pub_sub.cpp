// Core messages arrive once and in their publisher's order, at one member of a queue group, and
// never where accounts or permissions forbid it.
#include <deque>
#include <map>
#include <set>

#include <absl/strings/str_cat.h>

#include "clients/nats_client.h"
#include "os/trace.h"
#include "workloads/workloads.h"

namespace martlet::simulator {
namespace {

class PubSub {
 public:
  explicit PubSub(World& world) : world_(world) {}

  void Run(Chance& chance) {
    // With fewer kinds of receivers the server takes shorter ways.
    const auto odds = chance.Pick<uint64_t>({1, 2, 4});
    const std::string certain = chance.Pick(audiences_).Name();
    std::erase_if(audiences_, [&](const Audience& one) {
      return !chance.OneIn(odds) && one.Name() != certain;
    });
    Tasks tasks(chance);
    for (Audience& audience : audiences_) {
      audience.has_churn = !audience.queue.empty() && chance.OneIn(3);
      for (int64_t left = audience.queue.empty() ? 1 : chance.Between(1, 3); left > 0; --left)
        tasks.Start([&, left](Chance& own) { Subscribe(own, audience, left); });
    }
    Sleep(kInterestTime);
    for (const char* const user : {"app", "limited"})
      tasks.Start([=, this](Chance& own) { Publish(own, user); });
    tasks.JoinAll();
    for (const Audience& audience : audiences_) CheckComplete(audience);
  }

 private:
  struct Sent {
    Time at;
    std::string user;
    bool is_secret;
    Time connected_at;  // its publisher
  };
  // Gets each message once.
  struct Audience {
    bool MayGet(const Sent& sent) const {
      return user != "stranger" &&
             !(sent.is_secret && (user == "limited" || sent.user == "limited"));
    }
    std::string Name() const { return user + "-" + (queue.empty() ? "sub" : queue); }

    std::string user;
    std::vector<std::string> filters;
    std::string queue;
    bool has_churn = false;                        // all members but the first come and go
    std::set<std::pair<uint64_t, bool>> received;  // with IsOtherTenant()
  };

  void Publish(Chance& chance, const std::string& user) {
    NatsClient client(world_, chance, user + "-pub", user);
    for (; world_.is_running(); client.Think()) {
      std::string subject;
      std::string body;
      // The server takes messages with equal subjects and sizes in one piece.
      const auto odds_of_change = chance.Pick<uint64_t>({1, 16});
      for (int64_t left = chance.Spread(1, 24); left > 0; --left) {
        if (body.empty() || chance.OneIn(odds_of_change)) {
          subject = chance.Pick({"events.a", "events.b", "events.a", "events.secret"});
          body = Padded(std::string(8, ' '), chance);
        }
        const std::string id = std::to_string(sent_.size());
        client.Publish(subject, body.replace(0, id.size(), id));
        sent_.push_back({Now(), user, subject == "events.secret", client.connection().opened_at()});
      }
    }
    client.Flush();
  }

  // docs/accounts.md: at the ends of a leaf link, "importers with the same account name count as
  // one account". An account with a JWT has its key for a name.
  bool IsOtherTenant(const Audience& audience, const Node& node) const {
    return audience.user == "importer" && !deployment_.accounts.jwts.empty() &&
           std::ranges::contains(deployment_.leaves, &node);
  }

  void Subscribe(Chance& chance, Audience& audience, int64_t member) {
    NatsClient client(world_, chance, absl::StrCat(audience.Name(), member), audience.user);
    std::map<std::pair<std::string, Time>, uint64_t> latest;  // by the publisher's connection
    const auto receive = [&](const Message& message) {
      const std::string what = client.Label() + " " + message.subject + " " + message.Id();
      const uint64_t id = ToNumber(message.body);
      if (id >= sent_.size() || !audience.MayGet(sent_[id])) Fail("a forbidden message", what);
      const Sent& sent = sent_[id];
      const Connection& own = client.connection();
      const bool is_new = audience.received.emplace(id, IsOtherTenant(audience, own.node())).second;
      // docs/guarantees.md: "A client or leaf node that reconnects to another member can get a core
      // message again ... When a gateway breaks, its last messages can arrive after newer ones".
      const bool is_calm = world_.IsCalmSince(sent.at);
      if (!is_calm && (sent.at < own.opened_at() || !deployment_.leaves.empty())) return;
      if (!is_new) Fail("a message comes twice", what);
      if (!is_calm && (!deployment_.behind_gateway.empty() || !audience.queue.empty())) return;
      // A message for a member that has left comes to another by a longer way.
      if (!audience.has_churn && std::exchange(latest[{sent.user, sent.connected_at}], id) > id)
        Fail("a message is out of order", what);
    };
    for (const std::string& filter : audience.filters)
      client.Subscribe(filter + " " + audience.queue, receive);
    if (audience.has_churn && member > 1) ComeAndGo(world_, chance, client);
    while (world_.is_running()) client.Idle(kSecond);
    client.Idle(kInterestTime);
  }

  void CheckComplete(const Audience& audience) const {
    for (uint64_t id = 0; id < sent_.size(); ++id) {
      const Sent& sent = sent_[id];
      const bool has_come =
          audience.received.contains({id, false}) || audience.received.contains({id, true});
      if (world_.WasCalmAt(sent.at) && audience.MayGet(sent) && !has_come) {
        Fail("a message is lost", absl::StrCat(audience.Name(), " lacks ", id, " of ",
                                               static_cast<double>(sent.at) / kSecond));
      }
    }
  }

  World& world_;
  const Deployment& deployment_ = world_.deployment;
  std::vector<Sent> sent_;
  std::vector<Audience> audiences_ = {{"app", {"events.>"}},
                                      {"app", {"events.a", "events.*", "*.secret"}, "workers"},
                                      {"app", {"events.*"}, "auditors"},
                                      {"limited", {"events.*"}},
                                      {"importer", {"app.events.*"}},
                                      {"importer", {"app.events.*"}, "workers"},
                                      {"stranger", {">"}}};
};

}  // namespace

void RunPubSub(World& world, Chance& chance) { PubSub(world).Run(chance); }

}  // namespace martlet::simulator
