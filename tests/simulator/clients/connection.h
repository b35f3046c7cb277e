// The bytes of a client.
#pragma once

#include <memory>
#include <string>
#include <utility>

#include "../world.h"
#include "os/socket.h"

namespace martlet::simulator {

/// For any answer, as in most client libraries.
inline constexpr Time kTimeout = 5 * kSecond;

class Connection {
 public:
  Connection(World& world, std::string name) : world_(world), name_(std::move(name)) {}
  ~Connection() { Close(); }
  Connection(const Connection&) = delete;
  Connection& operator=(const Connection&) = delete;

  void Open(Node& node, uint16_t port);
  void Close();
  bool is_open() const { return socket_ != nullptr; }
  const Node& node() const { return *node_; }
  Time opened_at() const { return opened_at_; }
  std::string Label() const { return name_ + "@" + node_->host.name; }

  /// Sends `output` until more `input` has come. False: the deadline has passed, or it has closed.
  bool Exchange(Time deadline);

  std::string input;
  std::string output;

 private:
  World& world_;
  const std::string name_;
  const Node* node_ = nullptr;
  std::shared_ptr<Socket> socket_;
  Time opened_at_ = 0;
};

/// The body of a monitoring page. Empty: it has not answered.
std::string HttpGet(World& world, Node& node, const std::string& path);

}  // namespace martlet::simulator
