#include "clients/connection.h"

#include <array>

namespace martlet::simulator {

void Connection::Open(Node& node, uint16_t port) {
  Close();
  input.clear();
  node_ = &node;
  opened_at_ = Now();
  socket_ = std::make_shared<Socket>(world_.deployment.clients, name_);
  socket_->Connect({&node.host, port});
}

void Connection::Close() {
  if (socket_ == nullptr) return;
  socket_->watches.clear();
  std::exchange(socket_, nullptr)->Close();
  output.clear();
}

bool Connection::Exchange(Time deadline) {
  std::array<char, 65536> buffer;
  while (is_open()) {
    if (const int64_t sent = output.empty() ? 0 : socket_->Write(output); sent > 0)
      output.erase(0, static_cast<size_t>(sent));
    const int64_t received = socket_->Read(buffer);
    if (received > 0) {
      input.append(buffer.data(), static_cast<size_t>(received));
      return true;
    }
    if (received != -EAGAIN) break;
    if (Now() >= deadline) return false;
    socket_->watches = {{this, output.empty() ? uint32_t{EPOLLIN} : EPOLLIN | EPOLLOUT}};
    Wait(this, deadline);
  }
  Close();
  return false;
}

std::string HttpGet(World& world, Node& node, const std::string& path) {
  Connection connection(world, "http");
  connection.Open(node, kMonitorPort);
  connection.output = "GET " + path + " HTTP/1.0\r\n\r\n";
  for (const Time deadline = Now() + kTimeout; connection.Exchange(deadline);) continue;
  const size_t end = connection.input.find("\r\n\r\n");
  return end == std::string::npos ? "" : connection.input.substr(end + 4);
}

}  // namespace martlet::simulator
