// What the tests of an embedded server share.
#pragma once

#include <chrono>
#include <cstdint>
#include <netinet/in.h>
#include <poll.h>
#include <string>
#include <string_view>
#include <sys/socket.h>
#include <sys/un.h>
#include <thread>
#include <unistd.h>

#include <gtest/gtest.h>

#include <martlet/server.h>

namespace martlet {

inline constexpr std::chrono::milliseconds kWait(30'000);

inline Options OnLoopback() {
  Options options;
  options.host = options.cluster.host = options.websocket.host = options.mqtt.host = "127.0.0.1";
  options.port = -1;
  options.shards = 2;
  return options;
}

/// Returns the message of the error, or an empty text.
inline std::string StartAndWait(Server& server, const Options& options = OnLoopback()) {
  if (Error error = server.Start(options)) return error.message;
  return server.WaitUntilReady(kWait).message;
}

template <class Condition>
bool Eventually(Condition holds) {
  const auto end = std::chrono::steady_clock::now() + kWait;
  while (!holds()) {
    if (std::chrono::steady_clock::now() > end) return false;
    std::this_thread::sleep_for(std::chrono::milliseconds(2));
  }
  return true;
}

/// A connection on which a test speaks the protocol itself.
class Talker {
 public:
  explicit Talker(Server& server) { EXPECT_EQ(server.Connect(fd_).message, ""); }
  explicit Talker(int port) : fd_(::socket(AF_INET, SOCK_STREAM, 0)) {
    const sockaddr_in to = {AF_INET, htons(static_cast<uint16_t>(port)), {htonl(INADDR_LOOPBACK)}};
    EXPECT_EQ(::connect(fd_, reinterpret_cast<const sockaddr*>(&to), sizeof to), 0);
  }
  explicit Talker(const std::string& path) : fd_(::socket(AF_UNIX, SOCK_STREAM, 0)) {
    sockaddr_un to = {.sun_family = AF_UNIX, .sun_path = {}};
    path.copy(to.sun_path, sizeof to.sun_path - 1);
    EXPECT_EQ(::connect(fd_, reinterpret_cast<const sockaddr*>(&to), sizeof to), 0);
  }
  ~Talker() { ::close(fd_); }
  Talker(const Talker&) = delete;
  Talker& operator=(const Talker&) = delete;

  /// Sends the commands and a PING. Returns all input up to the PONG or the connection's end.
  std::string Say(const std::string& commands = "") const {
    const std::string text = commands + "PING\r\n";
    ::send(fd_, text.data(), text.size(), MSG_NOSIGNAL);
    return ReadUntil("PONG\r\n");
  }
  /// Sends the commands and ends the output.
  void SayLast(const std::string& commands) const {
    ::send(fd_, commands.data(), commands.size(), MSG_NOSIGNAL);
    ::shutdown(fd_, SHUT_WR);
  }
  std::string ReadUntil(std::string_view mark) const {
    std::string input;
    while (input.find(mark) == input.npos) {
      pollfd readable = {.fd = fd_, .events = POLLIN};
      if (::poll(&readable, 1, kWait.count()) != 1) return input + "(timeout)";
      char bytes[1 << 16];
      const ssize_t count = ::read(fd_, bytes, sizeof bytes);
      if (count <= 0) return input + "(closed)";
      input.append(bytes, static_cast<size_t>(count));
    }
    return input;
  }

 private:
  int fd_ = -1;
};

}  // namespace martlet
