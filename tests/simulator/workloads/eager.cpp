// Clients that wait for no answer, so that they also reach a leader that is frozen or cut off. They
// use no ids and never retry. A publish is still stored at most once and in its order, and no get
// is stale.
#include <algorithm>
#include <map>

#include <absl/strings/str_cat.h>

#include "clients/nats_client.h"
#include "os/trace.h"
#include "workloads/workloads.h"

namespace martlet::simulator {
namespace {

class EagerWorkload {
 public:
  EagerWorkload(World& world, Chance& chance) : world_(world), chance_(chance) {}

  void Run() {
    // An interest stream without consumers only counts, and a limit removes from older blocks.
    const char* const retention =
        keeps_messages_ ? R"("retention":"limits")"
                        : chance_.Pick({R"("retention":"interest")", R"("max_msgs":100)"});
    CreateStream(world_, chance_, {"EAGER", absl::StrCat(R"("allow_direct":true,)", retention)});
    Sleep(kInterestTime);
    Tasks clients(chance_);
    for (Node* const node : world_.deployment.home) {
      if (node != world_.without_clients)
        clients.Start([=, this](Chance& own) { Ask(own, *node); });
    }
    clients.JoinAll();
    if (keeps_messages_) CheckStored();
  }

 private:
  struct Sent {
    const Node* node = nullptr;
    Time connected_at = 0;
    Time at = 0;
    bool is_stored = false;
  };

  // docs/gateways.md: "If a broken link is replaced by one to another server, its last messages can
  // arrive behind newer ones."
  static bool MayBeOvertaken(const Sent& sent) { return sent.node->relinked_at > sent.at; }

  uint64_t latest() const { return acked_.empty() ? 0 : acked_.rbegin()->first; }

  void Ask(Chance& chance, Node& node) {
    NatsClient client(world_, chance, "eager", "app", &node);
    const std::string inbox = "_INBOX.eager." + node.host.name;
    const auto number_of = [](const Message& answer) {
      return ToNumber(answer.subject.substr(answer.subject.rfind('.') + 1));
    };
    client.Subscribe(inbox + ".ack.*", [&](const Message& ack) {
      Trace(client.Label(), ack.subject + ": " + ack.Describe());
      if (ack.Error() == 0 && !acked_.try_emplace(ack.Number("seq"), number_of(ack)).second)
        Fail("a sequence is acknowledged twice", absl::StrCat("EAGER ", ack.Number("seq")));
    });
    client.Subscribe(inbox + ".get.*", [&](const Message& got) {
      if ((got.Error() == 0 || got.Error() == 404) &&
          ToNumber(got.Header("Nats-Sequence")) < number_of(got))
        Fail("a stale read", client.Label() + " " + got.subject + ": " + got.Describe());
    });
    // A leader that is cut off holds back the answers behind a publish anyway.
    const bool reads_when_chased = chance.OneIn(2);
    while (world_.is_running()) {
      if (const size_t number = sent_.size(); !reads_when_chased || world_.chased != &node.host) {
        sent_.push_back({&node, client.connection().opened_at(), Now()});
        client.Publish("EAGER", absl::StrCat(number), absl::StrCat(inbox, ".ack.", number));
      }
      if (keeps_messages_)
        client.Publish("$JS.API.DIRECT.GET.EAGER.EAGER", "",
                       absl::StrCat(inbox, ".get.", latest()));
      // The log of a leader that is cut off then outgrows that of its successor.
      const Time pause = chance.Spread(2 * kMillisecond, 20 * kMillisecond);
      if (world_.chased == &node.host) {
        client.Idle(pause);
      } else {
        client.Idle(world_.chased != nullptr ? 10 * pause
                                             : std::max(pause, world_.ThinkTime(chance)));
      }
    }
    client.Idle(kSecond);
  }

  void CheckStored() {
    std::map<std::pair<const Node*, Time>, uint64_t> next_of;
    for (const Message& message : ReadStream(world_, chance_, "EAGER")) {
      const uint64_t number = ToNumber(message.body);
      const std::string what = absl::StrCat("EAGER ", number, " as ", message.StreamSequence());
      Sent& sent = sent_.at(number);
      if (std::exchange(sent.is_stored, true)) Fail("a publish is stored twice", what);
      uint64_t& next = next_of[{sent.node, sent.connected_at}];
      if (number < next && !MayBeOvertaken(sent)) Fail("a publish is stored out of order", what);
      next = std::max(next, number + 1);
      if (const auto own = acked_.extract(message.StreamSequence()); own && own.mapped() != number)
        Fail("two messages have one sequence", what);
    }
    if (!acked_.empty()) Fail("an acknowledged message is lost", absl::StrCat("EAGER ", latest()));
  }

  World& world_;
  Chance& chance_;
  const bool keeps_messages_ = !chance_.OneIn(world_.deployment.home.size() == 1 ? 2 : 6);
  std::vector<Sent> sent_;              // by the number of the publish
  std::map<uint64_t, uint64_t> acked_;  // those numbers by their sequences
};

}  // namespace

void RunEager(World& world, Chance& chance) { EagerWorkload(world, chance).Run(); }

}  // namespace martlet::simulator
