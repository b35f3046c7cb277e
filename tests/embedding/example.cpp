// Starts a broker inside this process and publishes a message through it, without a port.
//
//   c++ -std=c++20 example.cpp $(pkg-config --cflags --libs martlet)
#include <chrono>
#include <cstdio>
#include <string>
#include <string_view>
#include <sys/socket.h>
#include <unistd.h>

#include <martlet/server.h>

namespace {

int Report(const martlet::Error& error) {
  std::fprintf(stderr, "example: %s\n", error.message.c_str());
  return 1;
}

// Returns the server's answers after its INFO line.
std::string Talk(int fd, std::string_view commands) {
  ::send(fd, commands.data(), commands.size(), MSG_NOSIGNAL);
  std::string answers;
  char byte = 0;
  while (!answers.ends_with("PONG\r\n") && ::read(fd, &byte, 1) == 1) answers += byte;
  return answers.substr(answers.find('\n') + 1);
}

}  // namespace

int main() {
  constexpr std::chrono::seconds kTimeout(30);
  martlet::Options options;
  options.shards = 1;

  martlet::Server server({.log = nullptr, .listen = false});
  if (auto error = server.Start(options)) return Report(error);
  if (auto error = server.WaitUntilReady(kTimeout)) return Report(error);

  int fd = -1;
  if (auto error = server.Connect(fd)) return Report(error);
  const std::string answers = Talk(fd,
                                   "CONNECT {\"verbose\":false}\r\n"
                                   "SUB greet.* 1\r\n"
                                   "PUB greet.you 5\r\nhello\r\n"
                                   "PING\r\n");
  std::fputs(answers.c_str(), stdout);
  ::close(fd);

  if (auto error = server.Stop(kTimeout)) return Report(error);
  return 0;
}
