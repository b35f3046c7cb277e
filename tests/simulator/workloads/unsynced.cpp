// A stream with `persist_mode: async`, against the table of docs/guarantees.md. An acknowledged
// message is lost only if a majority of the replicas loses power before its commit, and a log then
// names its sequence. No sequence is used again, there is no other gap, and what has left the
// stream for good stays in it.
#include <algorithm>
#include <map>

#include <absl/strings/str_cat.h>

#include "clients/nats_client.h"
#include "faults.h"
#include "os/trace.h"
#include "workloads/workloads.h"

namespace martlet::simulator {
namespace {

class UnsyncedWorkload {
 public:
  UnsyncedWorkload(World& world, Chance& chance) : world_(world), chance_(chance) {}

  void Run() {
    const int replicas = chance_.OneIn(4) ? world_.PickReplicas(chance_)
                                          : static_cast<int>(world_.deployment.home.size());
    Create(replicas, /*is_scaled=*/chance_.OneIn(3));
    Tasks clients(chance_);
    for (Node* const node : world_.deployment.home) {
      if (node != world_.without_clients)
        clients.Start([=, this](Chance& own) { Write(own, *node); });
    }
    clients.Start([this](Chance& own) { Consume(own); });
    clients.Start([this](Chance& own) { WatchCommits(own); });
    clients.JoinAll();
    CheckStored();
  }

  // Power fails right behind a few answers. After a long pause, the leader has no sequences
  // reserved.
  void RunBlackouts() {
    const std::vector<Node*>& home = world_.deployment.home;
    const int64_t minority = std::ssize(home) / 2;
    has_mirror_ = republishes_ = false;
    Create(static_cast<int>(home.size()), /*is_scaled=*/false);
    // So that an answer reaches its client before the sync that runs beside it has ended.
    for (Node* const node : home)
      node->host.disk.sync_time = chance_.Spread(3 * kMillisecond, 30 * kMillisecond);
    for (int left = 6; left > 0; --left) {
      Sleep(chance_.Pick({kSecond, 32 * kSecond, 32 * kSecond}));
      std::vector<Node*> nodes = home;
      std::ranges::rotate(nodes, nodes.begin() + chance_.Between(0, std::ssize(nodes) - 1));
      Node& last = *nodes.back();
      PublishSome(*chance_.Pick(home));
      const int64_t count =
          chance_.Pick({minority, minority + 1, std::ssize(home), std::ssize(home)});
      nodes.resize(static_cast<size_t>(count));
      CutPowerTogether(world_, nodes, [&] {
        if (count == minority) PublishSome(last);  // the stream stays available
      });
      PublishSome(last);
      NatsClient client(world_, chance_, absl::StrCat("unsynced-info", left));
      NoteCommit(client);
    }
    CheckStored();
  }

 private:
  struct Seen {
    uint64_t number = 0;  // of the publish
    bool is_committed = false;
  };

  void Create(int replicas, bool is_scaled) {
    const char* const republish =
        republishes_ ? R"(,"republish":{"src":">","dest":"echoed.>"})" : "";
    CreateStream(
        world_, chance_,
        {"UNSYNCED", absl::StrCat(R"("persist_mode":"async","allow_direct":true)", republish)},
        replicas);
    // The operator may scale the streams of that list down to one replica.
    if (!is_scaled) world_.streams.pop_back();
    // It outlasts the loss of all but a majority.
    losses_needed_ = is_scaled ? 1 : (replicas + 1) / 2;
    if (has_mirror_) CreateStream(world_, chance_, {"COPY", R"("mirror":{"name":"UNSYNCED"})"});
    NatsClient(world_, chance_, "create-reader")
        .CreateConsumer("UNSYNCED", "reader", R"("ack_policy":"explicit")");
    Sleep(kInterestTime);
  }

  void PublishSome(Node& node) {
    const Time deadline = Now() + kRecoveryTime;
    NatsClient client(world_, chance_, absl::StrCat("unsynced", sent_at_.size()), "app", &node);
    for (int64_t left = chance_.Pick({1, 1, 3}); left > 0;) {
      const size_t number = sent_at_.size();
      sent_at_.push_back(Now());
      if (const std::optional<Message> ack = client.Request("UNSYNCED", absl::StrCat(number))) {
        Observe(ack->Number("seq"), number, false);
        --left;
        continue;
      }
      if (Now() > deadline) Fail("a stream with a majority takes no publish", client.Label());
      client.Idle(100 * kMillisecond);
    }
  }

  void Observe(uint64_t sequence, uint64_t number, bool is_committed) {
    Seen& seen = seen_.try_emplace(sequence, Seen{number}).first->second;
    if (seen.number != number)
      Fail("a sequence is used again", absl::StrCat("UNSYNCED ", sequence));
    seen.is_committed |= is_committed;
  }

  void Write(Chance& chance, Node& node) {
    NatsClient client(world_, chance, "unsynced", "app", &node);
    const std::string inbox = "_INBOX.unsynced." + node.host.name;
    const auto number_of = [](const Message& answer) {
      return ToNumber(answer.subject.substr(answer.subject.rfind('.') + 1));
    };
    client.Subscribe(inbox + ".ack.*", [&](const Message& ack) {
      Trace(client.Label(), ack.subject + ": " + ack.Describe());
      if (ack.Error() == 0) Observe(ack.Number("seq"), number_of(ack), false);
    });
    client.Subscribe(inbox + ".get.*", [&](const Message& got) {
      if (got.Error() != 0 && got.Error() != 404) return;
      const uint64_t sequence = ToNumber(got.Header("Nats-Sequence"));
      if (sequence != 0) Observe(sequence, ToNumber(got.body), false);
      if (sequence < number_of(got) && !MayBeLost(number_of(got)))
        Fail("a stale read", client.Label() + " " + got.subject + ": " + got.Describe());
    });
    client.Subscribe("echoed.UNSYNCED", [&](const Message& copy) {
      Observe(ToNumber(copy.Header("Nats-Sequence")), ToNumber(copy.body), true);
    });
    while (world_.is_running()) {
      // A leader that is cut off answers no get behind a publish of its own.
      const bool only_reads = &node.host == world_.chased;
      if (const size_t number = sent_at_.size(); !only_reads) {
        sent_at_.push_back(Now());
        client.Publish("UNSYNCED", Padded(absl::StrCat(number), chance),
                       absl::StrCat(inbox, ".ack.", number));
      }
      if ((only_reads || chance.OneIn(4)) && !seen_.empty())
        client.Publish("$JS.API.DIRECT.GET.UNSYNCED.UNSYNCED", "",
                       absl::StrCat(inbox, ".get.", seen_.rbegin()->first));
      client.Idle(
          std::max(chance.Spread(500 * kMicrosecond, 10 * kMillisecond), world_.ThinkTime(chance)));
    }
    client.Idle(kSecond);
  }

  void Consume(Chance& chance) {
    for (NatsClient client(world_, chance, "unsynced-reader"); world_.is_running();) {
      for (const Message& message : client.Fetch("UNSYNCED.reader", 10, kSecond)) {
        Observe(message.StreamSequence(), ToNumber(message.body), false);
        client.Publish(message.reply, "+ACK");
      }
      client.Think();
    }
  }

  // The API answers only when all that it speaks of is committed.
  void NoteCommit(NatsClient& client) {
    if (const std::optional<Message> info = client.Request("$JS.API.STREAM.INFO.UNSYNCED", ""))
      committed_at_.try_emplace(info->Number("state.last_seq"), Now());
  }

  void WatchCommits(Chance& chance) {
    for (NatsClient client(world_, chance, "unsynced-info"); world_.is_running();) {
      NoteCommit(client);
      client.Idle(chance.Spread(20 * kMillisecond, 2 * kSecond));
    }
  }

  bool HaveLostPower(Time from, Time until) const {
    const auto is_within = [&](Time cut) { return cut >= from && cut <= until; };
    return std::ranges::count_if(world_.deployment.home, [&](const Node* node) {
             return std::ranges::any_of(node->power_cuts, is_within);
           }) >= losses_needed_;
  }

  bool MayBeLost(uint64_t sequence) const {
    const Seen& seen = seen_.at(sequence);
    const auto commit = committed_at_.lower_bound(sequence);
    return !seen.is_committed &&
           HaveLostPower(sent_at_.at(seen.number),
                         commit == committed_at_.end() ? kNever : commit->second);
  }

  bool IsLogged(uint64_t first, uint64_t last) const {
    for (bool has_moved = true; has_moved && first <= last;) {
      has_moved = false;
      for (const Node* const node : world_.deployment.home) {
        for (const auto& [from, to] : node->skipped_sequences) {
          if (first < from || first > to) continue;
          first = to + 1;
          has_moved = true;
        }
      }
    }
    return first > last;
  }

  void CheckStored() {
    constexpr uint64_t kSkippedMax = 65'536;
    for (const Node* const node : world_.deployment.home) {
      for (const auto& [from, to] : node->skipped_sequences) {
        if (to - from >= kSkippedMax) Fail("too many sequences are skipped", node->host.name);
      }
    }
    for (const Message& copy :
         has_mirror_ ? ReadStream(world_, chance_, "COPY") : std::vector<Message>())
      Observe(copy.StreamSequence(), ToNumber(copy.body), true);
    std::set<uint64_t> stored;
    for (const Message& message : ReadStream(world_, chance_, "UNSYNCED")) {
      const uint64_t sequence = message.StreamSequence();
      const uint64_t expected = stored.empty() ? 1 : *stored.rbegin() + 1;
      const bool may_skip = HaveLostPower(0, kNever) || HasOccurred(Cause::kRemovedPeer);
      if (sequence != expected && !(may_skip && IsLogged(expected, sequence - 1)))
        Fail("a gap in the sequences", absl::StrCat("UNSYNCED before ", sequence));
      Observe(sequence, ToNumber(message.body), true);
      stored.insert(sequence);
    }
    for (const auto& [sequence, seen] : seen_) {
      if (stored.contains(sequence)) continue;
      const std::string what = absl::StrCat("UNSYNCED ", sequence);
      Trace("lost", what);
      if (seen.is_committed) Fail("a copy outlives its message", what);
      if (!MayBeLost(sequence)) Fail("an acknowledged message is lost", what);
      if (!IsLogged(sequence, sequence)) Fail("no log names a lost message", what);
    }
  }

  World& world_;
  Chance& chance_;
  // With either, each entry is synced at once.
  bool has_mirror_ = chance_.OneIn(5);
  bool republishes_ = chance_.OneIn(5);
  int losses_needed_ = 1;
  std::vector<Time> sent_at_;              // by the number of the publish
  std::map<uint64_t, Seen> seen_;          // by sequence
  std::map<uint64_t, Time> committed_at_;  // when each last sequence was first known to be
};

}  // namespace

void RunUnsynced(World& world, Chance& chance) { UnsyncedWorkload(world, chance).Run(); }
void RunBlackouts(World& world, Chance& chance) { UnsyncedWorkload(world, chance).RunBlackouts(); }

}  // namespace martlet::simulator
