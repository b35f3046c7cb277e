// The servers, accounts and network that a seed picks.
#pragma once

#include <deque>
#include <vector>

#include "node.h"
#include "os/chance.h"

namespace martlet::simulator {

/// Each user's password is its name.
///
/// | User     | Account  |                                                            |
/// | app      | APP      | has JetStream                                              |
/// | limited  | APP      | may not publish or receive `events.secret`                 |
/// | importer | IMPORTER | imports `events.*` under `app`, and the service `echo`     |
/// | stranger | STRANGER | shares nothing                                             |
/// | sys      | SYS      |                                                            |
///
/// Leaf nodes link only APP.
struct Deployment {
  explicit Deployment(Chance chance);

  Host& clients = Host::Add("app");
  std::deque<Node> nodes;
  /// The servers with the streams and MQTT. Their cluster may have one more without either.
  std::vector<Node*> home;
  std::vector<Node*> behind_gateway;
  std::vector<Node*> leaves;
  std::vector<Node*> all;
};

}  // namespace martlet::simulator
