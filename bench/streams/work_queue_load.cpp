// The publisher and the workers of work_queue_bench.py. One thread plays all of them: a worker's
// work is a timer, so 64 workers take no more CPU than their sockets do.
//
//   work-queue-load fill URLS CA_FILE MESSAGES KEYS STUCK
//   work-queue-load work URLS CA_FILE WORKERS WORK_MS WARMUP_MS MEASURED_MS
//
// Subjects are Q.KEY, and a body begins with the message's number within its key. The messages of
// the key `stuck` come first, and no worker answers them. `work` uses the consumer `work` of the
// stream Q, and prints one JSON object. CA_FILE is empty without TLS.
#include <charconv>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <ctime>
#include <deque>
#include <memory>
#include <random>
#include <string>
#include <string_view>
#include <sys/prctl.h>
#include <unordered_map>
#include <utility>
#include <vector>

#include <absl/strings/str_cat.h>
#include <absl/strings/str_split.h>

#include "base/clock.h"
#include "companion/client/connection.h"
#include "companion/client/jetstream_answers.h"
#include "companion/client/runtime.h"

namespace martlet {
namespace {

constexpr uint64_t kMillisecondNs = 1'000'000;
constexpr uint64_t kPatienceNs = 60'000 * kMillisecondNs;
constexpr size_t kBodyBytes = 128;
constexpr std::string_view kStuckSubject = "Q.stuck";

// The connections are left to the kernel.
[[noreturn]] void End(int status) {
  std::fflush(stdout);
  std::_Exit(status);
}

[[noreturn]] void Fail(const std::string& why) {
  std::fprintf(stderr, "work-queue-load: %s\n", why.c_str());
  End(1);
}

template <class T>
T OrFail(absl::StatusOr<T> result) {
  if (!result.ok()) Fail(std::string(result.status().message()));
  return *std::move(result);
}

uint64_t NumberIn(std::string_view text) {
  uint64_t number = 0;
  if (std::from_chars(text.data(), text.data() + text.size(), number).ec != std::errc()) {
    Fail("not a number: " + std::string(text));
  }
  return number;
}

/// A connection with an inbox of its own. Any error ends the program.
class Client : public client::Connection::Handler {
 public:
  Client(client::Runtime& runtime, const client::Peer& peer, std::string inbox)
      : inbox_(std::move(inbox)), connection_(runtime, peer, {}, *this) {
    connection_.Open();
    const uint64_t deadline_ns = base::MonotonicNanoseconds() + kPatienceNs;
    while (!connection_.ready()) {
      if (base::MonotonicNanoseconds() > deadline_ns) Fail("the server does not answer");
      runtime.Turn(kMillisecondNs);
    }
    connection_.Subscribe(inbox_, "", 1);
  }
  virtual ~Client() = default;

  void Tell(std::string_view subject, std::string_view body) {
    connection_.Publish(subject, {}, {}, body);
  }
  void Ask(std::string_view subject, std::string_view body) {
    connection_.Publish(subject, inbox_, {}, body);
  }

 private:
  virtual void OnMessage(const proto::Message& message) = 0;

  void OnReady(client::Connection&) override {}
  void OnInput(client::Connection& connection) override {
    for (proto::Message message; connection.Next(message);) {
      if (!message.headers.empty()) Fail("the server says " + std::string(message.headers));
      OnMessage(message);
    }
  }
  void OnClosed(client::Connection&, const absl::Status& why) override {
    Fail("connection lost: " + std::string(why.message()));
  }

  const std::string inbox_;
  client::Connection connection_;
};

class Publisher final : public Client {
 public:
  using Client::Client;
  uint64_t acknowledged() const { return acknowledged_; }

 private:
  // The order is checked against the numbers in the bodies, so the stream must have that order.
  void OnMessage(const proto::Message& message) override {
    if (OrFail(client::ReadPubAck(message.payload)).sequence != ++acknowledged_) {
      Fail("the stream has stored the messages in another order");
    }
  }

  uint64_t acknowledged_ = 0;
};

[[noreturn]] void Fill(client::Runtime& runtime, const client::Peer& peer, uint64_t messages,
                       uint64_t keys, uint64_t stuck) {
  constexpr uint64_t kWindow = 2000;
  Publisher publisher(runtime, peer, "acks");
  std::mt19937_64 random(keys);  // the same messages for each consumer that is compared
  std::vector<uint64_t> counts(keys);
  const uint64_t deadline_ns = base::MonotonicNanoseconds() + kPatienceNs;
  for (uint64_t sent = 0; publisher.acknowledged() < stuck + messages;) {
    for (; sent < stuck + messages && sent - publisher.acknowledged() < kWindow; ++sent) {
      const uint64_t key = sent < stuck ? 0 : random() % keys;
      std::string body = std::to_string(sent < stuck ? sent : counts[key]++);
      body.resize(kBodyBytes, ' ');
      publisher.Ask(sent < stuck ? std::string(kStuckSubject) : absl::StrCat("Q.", key), body);
    }
    if (base::MonotonicNanoseconds() > deadline_ns) Fail("acknowledgements are missing");
    runtime.Turn(100 * kMillisecondNs);
  }
  End(0);
}

struct Key {
  uint64_t next = 0;
  uint64_t workers = 0;
};

struct Job {
  uint64_t due_ns;
  Client* worker;
  Key* key;
  std::string ack_subject;
};

/// What all workers share.
struct Shop {
  uint64_t work_ns = 0;
  std::unordered_map<std::string, Key> keys;
  std::deque<Job> jobs;    // all take the same time, so the first is due first
  uint64_t first_ns = 0;   // when the first job began
  uint64_t disorders = 0;  // messages that came out of turn, or while their key was being worked on
};

void Pull(Client& worker) { worker.Ask("$JS.API.CONSUMER.MSG.NEXT.Q.work", "1"); }

class Worker final : public Client {
 public:
  Worker(client::Runtime& runtime, const client::Peer& peer, uint64_t number, Shop& shop)
      : Client(runtime, peer, absl::StrCat("worker.", number)), shop_(shop) {}

 private:
  void OnMessage(const proto::Message& message) override {
    Key& key = shop_.keys[std::string(message.subject)];
    const uint64_t number = NumberIn(message.payload);
    if (number != key.next || key.workers > 0) ++shop_.disorders;
    key.next = number + 1;
    ++key.workers;
    if (message.subject == kStuckSubject) return Pull(*this);
    const uint64_t now_ns = base::MonotonicNanoseconds();
    if (shop_.first_ns == 0) shop_.first_ns = now_ns;
    shop_.jobs.push_back({now_ns + shop_.work_ns, this, &key, std::string(message.reply)});
  }

  Shop& shop_;
};

struct Times {
  uint64_t work_ns;
  uint64_t warmup_ns;  // from the first job on
  uint64_t measured_ns;
};

[[noreturn]] void Work(client::Runtime& runtime, const std::deque<client::Peer>& peers,
                       uint64_t count, const Times& times) {
  ::prctl(PR_SET_TIMERSLACK, 1);  // the default would add 1 % to 5 ms
  Shop shop = {.work_ns = times.work_ns};
  std::deque<Worker> workers;
  for (uint64_t i = 0; i < count; ++i) {
    workers.emplace_back(runtime, peers[i % peers.size()], i, shop);
  }
  // The other servers must know of the inboxes, or the time to the first job would include that.
  for (int turn = 0; turn < 100; ++turn) runtime.Turn(kMillisecondNs);
  const uint64_t start_ns = base::MonotonicNanoseconds();
  const std::clock_t start_cpu = std::clock();
  for (Worker& worker : workers) Pull(worker);
  while (shop.first_ns == 0) {
    if (base::MonotonicNanoseconds() > start_ns + kPatienceNs) Fail("no message arrives");
    runtime.Turn(100 * kMillisecondNs);
  }
  const uint64_t begin_ns = shop.first_ns + times.warmup_ns;
  const uint64_t end_ns = begin_ns + times.measured_ns;
  uint64_t done = 0;
  uint64_t late_ns = 0;
  for (uint64_t now_ns = 0; (now_ns = base::MonotonicNanoseconds()) < end_ns;) {
    for (; !shop.jobs.empty() && shop.jobs.front().due_ns <= now_ns; shop.jobs.pop_front()) {
      const Job& job = shop.jobs.front();
      --job.key->workers;
      job.worker->Tell(job.ack_subject, "+ACK");
      Pull(*job.worker);
      if (now_ns < begin_ns) continue;
      ++done;
      late_ns += now_ns - job.due_ns;
    }
    runtime.Turn(
        static_cast<int64_t>((shop.jobs.empty() ? end_ns : shop.jobs.front().due_ns) - now_ns));
  }
  const uint64_t cpu_ns =
      static_cast<uint64_t>(std::clock() - start_cpu) * (1000 * kMillisecondNs / CLOCKS_PER_SEC);
  std::puts(absl::StrCat(R"({"done":)", done, R"(,"disorders":)", shop.disorders, R"(,"first_ns":)",
                         shop.first_ns - start_ns, R"(,"late_ns":)", late_ns, R"(,"cpu_ns":)",
                         cpu_ns, R"(,"ran_ns":)", end_ns - start_ns, "}")
                .c_str());
  End(0);
}

[[noreturn]] void Run(const std::vector<std::string>& words) {
  const bool fills = words.size() == 6 && words[0] == "fill";
  if (!fills && (words.size() != 7 || words[0] != "work"))
    Fail("see work_queue_load.cpp for usage");
  std::deque<client::Peer> peers;
  for (const std::string& url : std::vector<std::string>(absl::StrSplit(words[1], ','))) {
    client::Target target = OrFail(client::ParseTarget(url));
    target.tls = {.required = !words[2].empty(), .ca_file = words[2]};
    peers.push_back(OrFail(client::Peer::Make(target)));
  }
  const auto runtime = OrFail(client::Runtime::Create(IoBackend::kAuto));
  const auto number = [&](size_t index) { return NumberIn(words[index]); };
  if (fills && number(4) == 0) Fail("there must be a key");
  if (fills) Fill(*runtime, peers.front(), number(3), number(4), number(5));
  Work(*runtime, peers, number(3),
       {number(4) * kMillisecondNs, number(5) * kMillisecondNs, number(6) * kMillisecondNs});
}

}  // namespace
}  // namespace martlet

int main(int argc, char** argv) { martlet::Run({argv + 1, argv + argc}); }
