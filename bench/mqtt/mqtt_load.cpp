// The load of mqtt_bench.py: MQTT 3.1.1 publishers and subscribers on one thread.
//
//   mqtt-load QOS PUBLISHERS SUBSCRIBERS IN_FLIGHT MILLISECONDS PORT...
//
// Every subscriber receives from every publisher, and the connections take turns with the ports on
// loopback. IN_FLIGHT bounds a publisher's unacknowledged messages at QoS 1. After a warm-up it
// prints "ready" and waits for a line, so that the caller can read the servers' CPU time. It then
// publishes, waits for all deliveries, and prints JSON. A lost message makes the exit status 1.
#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <utility>
#include <vector>

namespace {

using Clock = std::chrono::steady_clock;

constexpr size_t kPayloadBytes = 128;
// Deliveries under way. 4 MiB of them stay below every broker's limit for slow clients.
constexpr uint64_t kMaxUndelivered = (4 << 20) / kPayloadBytes;
constexpr uint64_t kMessagesPerWrite = 450;  // about 64 KiB
constexpr auto kMaxSilence = std::chrono::seconds(10);

enum PacketType : uint8_t { kConnack = 2, kPublish = 3, kPuback = 4, kSuback = 9 };

struct Options {
  int qos = 0;
  size_t publishers = 0;
  size_t subscribers = 0;
  uint64_t in_flight = 0;
  std::chrono::milliseconds duration{};
  std::vector<uint16_t> ports;
};

/// The beginning of a payload.
struct Stamp {
  uint64_t publisher = 0;
  uint64_t sequence = 0;
};

/// What one subscriber has from one publisher.
struct Progress {
  uint64_t next = 0;
  std::set<uint64_t> skipped;
};

struct Connection {
  int fd = -1;
  std::string input;  // an incomplete packet
  std::string output;
  std::string message;  // a publisher's next packet
  uint64_t sent = 0;
  uint64_t acknowledged = 0;
  std::vector<Progress> progress;  // a subscriber's, by publisher
};

void Require(bool condition, const char* otherwise) {
  if (condition) return;
  std::fprintf(stderr, "mqtt-load: %s\n", otherwise);
  std::_Exit(1);
}

std::string TwoBytes(size_t value) {
  return {static_cast<char>(value >> 8), static_cast<char>(value)};
}

size_t ReadTwoBytes(std::string_view in) {
  Require(in.size() >= 2, "a packet is too short");
  return size_t{static_cast<uint8_t>(in[0])} << 8 | static_cast<uint8_t>(in[1]);
}

std::string Counted(const std::string& text) { return TwoBytes(text.size()) + text; }

std::string Packet(int first, const std::string& body) {
  std::string out(1, static_cast<char>(first));
  size_t left = body.size();
  for (; left >= 128; left >>= 7) out += static_cast<char>(left | 128);
  return out + static_cast<char>(left) + body;
}

size_t PacketId(uint64_t sequence) { return sequence % 65535 + 1; }

class Load {
 public:
  explicit Load(Options options) : options_(std::move(options)) {
    connections_.resize(options_.publishers + options_.subscribers);
    for (size_t number = 0; number < connections_.size(); ++number) Connect(number);
  }

  /// Publishes for so long, and returns when all has arrived or the broker has long been silent.
  void Run(Clock::duration duration) {
    const auto end = Clock::now() + duration;
    bool is_alive = true;
    while (is_alive && Clock::now() < end) is_alive = Poll(Publish());
    while (is_alive && (undelivered() > 0 || unacknowledged_ > 0)) is_alive = Poll(false);
  }

  uint64_t delivered() const { return delivered_; }
  uint64_t undelivered() const { return sent_ * options_.subscribers - delivered_; }
  uint64_t unacknowledged() const { return unacknowledged_; }
  uint64_t duplicated() const { return duplicated_; }
  uint64_t reordered() const { return reordered_; }

 private:
  void Connect(size_t number) {
    Connection& connection = connections_[number];
    connection.fd = ::socket(AF_INET, SOCK_STREAM, 0);
    sockaddr_in address{};
    address.sin_family = AF_INET;
    address.sin_port = htons(options_.ports[number % options_.ports.size()]);
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    Require(::connect(connection.fd, reinterpret_cast<sockaddr*>(&address), sizeof address) == 0,
            "cannot connect");
    const int on = 1;
    ::setsockopt(connection.fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
    epoll_event event{.events = EPOLLIN, .data = {.u64 = number}};
    ::epoll_ctl(epoll_, EPOLL_CTL_ADD, connection.fd, &event);

    const std::string name = std::to_string(number);
    // Level 4, a clean session, no keep alive.
    Ask(connection, Packet(0x10, Counted("MQTT") + "\4\2" + TwoBytes(0) + Counted("load" + name)));
    if (number < options_.publishers) {
      const std::string id = options_.qos > 0 ? TwoBytes(0) : "";
      const std::string payload = std::string(sizeof(Stamp), '\0') + filler_;
      connection.message = Packet(0x30 | options_.qos << 1, Counted("load/" + name) + id + payload);
    } else {
      connection.progress.resize(options_.publishers);
      const std::string filter = options_.publishers == 1 ? "load/0" : "load/+";
      Ask(connection,
          Packet(0x82, TwoBytes(1) + Counted(filter) + static_cast<char>(options_.qos)));
    }
  }

  void Ask(Connection& connection, const std::string& packet) {
    connection.output += packet;
    is_answered_ = false;
    while (!is_answered_) Require(Poll(false), "no answer to CONNECT or SUBSCRIBE");
  }

  /// Returns whether any publisher was free to send.
  bool Publish() {
    const uint64_t before = sent_;
    for (size_t turn = 0; turn < options_.publishers && undelivered() < kMaxUndelivered; ++turn) {
      next_publisher_ = (next_publisher_ + 1) % options_.publishers;
      Connection& publisher = connections_[next_publisher_];
      if (!publisher.output.empty()) continue;
      const uint64_t count = options_.qos > 0
                                 ? options_.in_flight - (publisher.sent - publisher.acknowledged)
                                 : kMessagesPerWrite;
      char* const payload = publisher.message.data() + publisher.message.size() - kPayloadBytes;
      for (uint64_t i = 0; i < count; ++i) {
        const Stamp stamp{next_publisher_, publisher.sent++};
        std::memcpy(payload, &stamp, sizeof stamp);
        if (options_.qos > 0) TwoBytes(PacketId(stamp.sequence)).copy(payload - 2, 2);
        publisher.output += publisher.message;
      }
      sent_ += count;
      if (options_.qos > 0) unacknowledged_ += count;
    }
    return sent_ > before;
  }

  /// Writes and reads once. Returns false if nothing has come for kMaxSilence.
  bool Poll(bool has_more_to_send) {
    bool is_blocked = false;
    for (Connection& connection : connections_) is_blocked |= !Flush(connection);
    const int milliseconds = is_blocked ? 1 : 100;
    std::array<epoll_event, 256> events{};
    const int count =
        ::epoll_wait(epoll_, events.data(), events.size(), has_more_to_send ? 0 : milliseconds);
    for (const epoll_event& event :
         std::span(events).first(static_cast<size_t>(std::max(count, 0))))
      Read(connections_[event.data.u64]);
    if (count > 0) last_input_ = Clock::now();
    return has_more_to_send || Clock::now() - last_input_ < kMaxSilence;
  }

  static bool Flush(Connection& connection) {
    std::string& output = connection.output;
    if (output.empty()) return true;
    const ssize_t sent =
        ::send(connection.fd, output.data(), output.size(), MSG_DONTWAIT | MSG_NOSIGNAL);
    Require(sent >= 0 || errno == EAGAIN, "the broker has closed a connection");
    if (sent > 0) output.erase(0, static_cast<size_t>(sent));
    return output.empty();
  }

  void Read(Connection& connection) {
    const size_t held = connection.input.copy(scratch_.data(), scratch_.size());
    const ssize_t got = ::recv(connection.fd, scratch_.data() + held, scratch_.size() - held, 0);
    Require(got > 0, "the broker has closed a connection");
    std::string_view in(scratch_.data(), held + static_cast<size_t>(got));
    // Every packet here has at least four bytes, and a length of at most two.
    while (in.size() >= 4) {
      const auto low = static_cast<uint8_t>(in[1]);
      const size_t header = low < 128 ? 2 : 3;
      const size_t length =
          low < 128 ? low : low - 128U + (size_t{static_cast<uint8_t>(in[2])} << 7);
      if (in.size() < header + length) break;
      Handle(connection, static_cast<uint8_t>(in[0]), in.substr(header, length));
      in.remove_prefix(header + length);
    }
    connection.input = in;
  }

  void Handle(Connection& connection, uint8_t first, std::string_view body) {
    switch (first >> 4) {
      case kPublish:
        Require((first >> 1 & 3) == options_.qos, "a message has another QoS");
        Receive(connection, body);
        break;
      case kPuback:
        Require(ReadTwoBytes(body) == PacketId(connection.acknowledged++),
                "a PUBACK is out of order");
        --unacknowledged_;
        break;
      case kConnack:
        Require(ReadTwoBytes(body) == 0, "CONNECT is refused");
        is_answered_ = true;
        break;
      case kSuback:
        Require(body.ends_with(static_cast<char>(options_.qos)), "SUBSCRIBE is refused");
        is_answered_ = true;
        break;
      default:
        Require(false, "an unexpected packet");
    }
  }

  void Receive(Connection& subscriber, std::string_view body) {
    const size_t topic_end = 2 + ReadTwoBytes(body);
    const size_t begin = topic_end + (options_.qos > 0 ? 2 : 0);
    Require(body.size() == begin + kPayloadBytes && body.ends_with(filler_), "a changed payload");
    if (options_.qos > 0) subscriber.output.append("\x40\2").append(body.substr(topic_end, 2));
    Stamp stamp;
    std::memcpy(&stamp, body.data() + begin, sizeof stamp);
    Require(stamp.publisher < subscriber.progress.size() &&
                stamp.sequence < connections_[stamp.publisher].sent,
            "a message that was not sent");
    Progress& progress = subscriber.progress[stamp.publisher];
    if (stamp.sequence >= progress.next) {
      while (progress.next < stamp.sequence) progress.skipped.insert(progress.next++);
      ++progress.next;
      ++delivered_;
    } else if (progress.skipped.erase(stamp.sequence) > 0) {
      ++reordered_;
      ++delivered_;
    } else {
      ++duplicated_;
    }
  }

  const Options options_;
  const std::string filler_ = std::string(kPayloadBytes - sizeof(Stamp), 'x');
  const int epoll_ = ::epoll_create1(0);
  std::vector<Connection> connections_;  // the publishers first
  std::string scratch_ = std::string(size_t{256} << 10, '\0');
  Clock::time_point last_input_ = Clock::now();
  bool is_answered_ = false;
  size_t next_publisher_ = 0;
  uint64_t sent_ = 0;
  uint64_t unacknowledged_ = 0;
  uint64_t delivered_ = 0;
  uint64_t duplicated_ = 0;
  uint64_t reordered_ = 0;
};

Options ReadOptions(std::span<char*> words) {
  Require(words.size() >= 6, "usage: QOS PUBLISHERS SUBSCRIBERS IN_FLIGHT MILLISECONDS PORT...");
  const auto number = [](const char* word) { return std::strtoul(word, nullptr, 10); };
  Options options{.qos = static_cast<int>(number(words[0])),
                  .publishers = number(words[1]),
                  .subscribers = number(words[2]),
                  .in_flight = number(words[3]),
                  .duration = std::chrono::milliseconds(number(words[4])),
                  .ports = {}};
  for (const char* word : words.subspan(5))
    options.ports.push_back(static_cast<uint16_t>(number(word)));
  Require(options.qos <= 1 && options.publishers > 0 && options.subscribers > 0,
          "it needs QoS 0 or 1, a publisher and a subscriber");
  return options;
}

}  // namespace

int main(int argc, char** argv) {
  const Options options = ReadOptions(std::span(argv, static_cast<size_t>(argc)).subspan(1));
  Load load(options);
  load.Run(options.duration / 4);
  std::puts("ready");
  std::fflush(stdout);
  std::getchar();

  const uint64_t before = load.delivered();
  const auto begin = Clock::now();
  load.Run(options.duration);
  const std::chrono::duration<double> seconds = Clock::now() - begin;
  std::printf(R"({"seconds": %f, "delivered": %lu, "lost": %lu, "unacknowledged": %lu, )"
              R"("duplicated": %lu, "reordered": %lu})"
              "\n",
              seconds.count(), load.delivered() - before, load.undelivered(), load.unacknowledged(),
              load.duplicated(), load.reordered());
  return load.undelivered() > 0 || load.unacknowledged() > 0 ? 1 : 0;
}
