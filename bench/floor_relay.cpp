// The least that any server must do for `martlet bench`: receive from one socket, send to another.
//
//   floor-relay [--spin] -a ADDRESS -p PORT
//
// It turns PUB into MSG and nothing more: no matching, limits, statistics, timers or queues.
// Replies go to the last connection that subscribed to an inbox, all else to the last other
// subscriber. So it serves the one-to-one scenarios and requests, without TLS and headers.
#include <arpa/inet.h>
#include <array>
#include <charconv>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <list>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <string>
#include <string_view>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>
#include <vector>

namespace {

constexpr std::string_view kInfo =
    "INFO {\"server_id\":\"floor\",\"server_name\":\"floor\",\"version\":\"0.0.0\",\"proto\":1,"
    "\"headers\":true,\"max_payload\":65536}\r\n";
// Both as in the server, for which they measured best.
constexpr size_t kReceiveBytes = size_t{256} << 10;
constexpr int kSendBufferBytes = 256 << 10;
// From this size on a payload is sent from where it was received.
constexpr size_t kGatheredBytesMin = 4096;

struct Client {
  int fd = -1;
  std::vector<char> input = std::vector<char>(kReceiveBytes);
  size_t held = 0;  // bytes of an incomplete operation
};

struct Subscription {
  int fd = -1;
  std::string sid;  // with a blank before it
};

void Require(bool done, const char* what) {
  if (done) return;
  std::perror(what);
  std::exit(1);
}

class Relay {
 public:
  /// False: the client has gone, or has sent what the relay does not know.
  bool Read(Client& client) {
    char* const begin = client.input.data();
    const ssize_t got = ::recv(client.fd, begin + client.held, kReceiveBytes - client.held, 0);
    if (got <= 0) return false;
    std::string_view rest(begin, client.held + static_cast<size_t>(got));
    while (const size_t taken = Take(client.fd, rest)) {
      if (taken == rest.npos) return Flush(), false;
      rest.remove_prefix(taken);
    }
    Flush();
    std::memmove(begin, rest.data(), client.held = rest.size());
    return true;
  }

  void Forget(int fd) {
    for (Subscription& subscription : subscriptions_) {
      if (subscription.fd == fd) subscription = {};
    }
  }

 private:
  Subscription& SubscriptionFor(std::string_view subject) {
    return subscriptions_[subject.starts_with("_INBOX.") ? 1 : 0];
  }

  /// Returns the bytes of the first operation: 0 if it is incomplete, npos if it is malformed.
  size_t Take(int fd, std::string_view input) {
    const size_t line_end = input.find('\r');
    if (line_end == input.npos || line_end + 2 > input.size()) return 0;
    const std::string_view line = input.substr(0, line_end);
    if (line.starts_with("PUB ")) return TakeMessage(line, input);
    if (line.starts_with("SUB ")) {
      SubscriptionFor(line.substr(4)) = {fd, std::string(line.substr(line.rfind(' ')))};
    } else if (line == "PING") {
      SendTo(fd);
      Copy("PONG\r\n");
    } else if (!line.starts_with("CONNECT ") && !line.starts_with("UNSUB ")) {
      return input.npos;
    }
    return line_end + 2;
  }

  size_t TakeMessage(std::string_view line, std::string_view input) {
    const size_t subject_end = line.find(' ', 4);
    uint32_t size = 0;
    const auto parsed = std::from_chars(line.data() + line.rfind(' ') + 1, line.end(), size);
    if (subject_end == line.npos || parsed.ec != std::errc()) return input.npos;
    const size_t end = line.size() + size + 4;
    if (end > input.size()) return 0;
    const Subscription& subscription = SubscriptionFor(line.substr(4));
    if (subscription.fd < 0) return end;
    SendTo(subscription.fd);
    if (output_bytes_ + end + subscription.sid.size() > output_.size()) Flush();
    Copy("MSG");
    Copy(line.substr(3, subject_end - 3));
    Copy(subscription.sid);
    const std::string_view unchanged = input.substr(subject_end, end - subject_end);
    if (size < kGatheredBytesMin) {
      Copy(unchanged);
    } else {
      EndCopies();
      parts_.push_back({const_cast<char*>(unchanged.data()), unchanged.size()});
    }
    return end;
  }

  void SendTo(int fd) {
    if (fd != output_fd_) Flush();
    output_fd_ = fd;
  }
  void Copy(std::string_view bytes) {
    std::memcpy(output_.data() + output_bytes_, bytes.data(), bytes.size());
    output_bytes_ += bytes.size();
  }
  void EndCopies() {
    if (output_bytes_ == listed_bytes_) return;
    parts_.push_back({output_.data() + listed_bytes_, output_bytes_ - listed_bytes_});
    listed_bytes_ = output_bytes_;
  }
  // Blocks until all is sent. A receiver that has gone shows at its own next read.
  void Flush() {
    EndCopies();
    if (parts_.size() == 1) {
      ::send(output_fd_, parts_[0].iov_base, parts_[0].iov_len, MSG_NOSIGNAL);
    } else if (!parts_.empty()) {
      const msghdr message = {.msg_iov = parts_.data(), .msg_iovlen = parts_.size()};
      ::sendmsg(output_fd_, &message, MSG_NOSIGNAL);
    }
    parts_.clear();
    output_bytes_ = listed_bytes_ = 0;
  }

  std::array<Subscription, 2> subscriptions_;
  int output_fd_ = -1;
  std::vector<char> output_ = std::vector<char>(3 * kReceiveBytes);
  size_t output_bytes_ = 0;
  size_t listed_bytes_ = 0;  // of the output, in `parts_`
  std::vector<iovec> parts_;
};

int Listen(const char* host, int port) {
  sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(static_cast<uint16_t>(port))};
  Require(::inet_pton(AF_INET, host, &address.sin_addr) == 1, host);
  const int fd = ::socket(AF_INET, SOCK_STREAM, 0);
  const int on = 1;
  // Accepted sockets inherit these.
  ::setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  ::setsockopt(fd, SOL_SOCKET, SO_SNDBUF, &kSendBufferBytes, sizeof kSendBufferBytes);
  ::setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
  Require(::bind(fd, reinterpret_cast<sockaddr*>(&address), sizeof address) == 0, "bind");
  Require(::listen(fd, SOMAXCONN) == 0, "listen");
  return fd;
}

[[noreturn]] void Serve(int listener, bool spin) {
  const int epoll = ::epoll_create1(0);
  const auto watch = [epoll](int fd, Client* client) {
    epoll_event event = {.events = EPOLLIN, .data = {.ptr = client}};
    Require(::epoll_ctl(epoll, EPOLL_CTL_ADD, fd, &event) == 0, "epoll_ctl");
  };
  watch(listener, nullptr);
  std::list<Client> clients;
  Relay relay;
  for (;;) {
    epoll_event event;
    if (::epoll_wait(epoll, &event, 1, spin ? 0 : -1) != 1) continue;
    auto* const client = static_cast<Client*>(event.data.ptr);
    if (client == nullptr) {
      const int fd = ::accept(listener, nullptr, nullptr);
      Require(fd >= 0, "accept");
      watch(fd, &clients.emplace_back(Client{.fd = fd}));
      ::send(fd, kInfo.data(), kInfo.size(), MSG_NOSIGNAL);
    } else if (!relay.Read(*client)) {
      relay.Forget(client->fd);
      ::close(client->fd);
      clients.remove_if([client](const Client& one) { return &one == client; });
    }
  }
}

}  // namespace

int main(int argc, char** argv) {
  const bool spin = argc > 1 && argv[1] == std::string_view("--spin");
  const std::vector<std::string_view> words(argv + (spin ? 2 : 1), argv + argc);
  uint16_t port = 0;
  if (words.size() != 4 || words[0] != "-a" || words[2] != "-p" ||
      std::from_chars(words[3].begin(), words[3].end(), port).ptr != words[3].end() || port == 0) {
    std::fputs("usage: floor-relay [--spin] -a ADDRESS -p PORT\n", stderr);
    return 2;
  }
  Serve(Listen(words[1].data(), port), spin);
}
