// The accounts and users of every deployment, in the configuration or as JWTs.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "os/chance.h"

namespace martlet::simulator {

/// | User     | Account  |                                                            |
/// | app      | APP      | has JetStream                                              |
/// | limited  | APP      | may not publish or receive `events.secret`                 |
/// | importer | IMPORTER | imports `events.*` under `app`, and the service `echo`     |
/// | stranger | STRANGER | shares nothing                                             |
/// | sys      | SYS      |                                                            |
struct Accounts {
  static Accounts InConfig();
  static Accounts AsJwts(Chance chance, bool may_push);

  /// The fields of CONNECT.
  std::string Login(const std::string& user) const;
  /// For MQTT.
  std::string Password(const std::string& user) const;

  std::string config;
  /// JWTs of accounts that the servers get only after their start.
  std::vector<std::string> to_push = {};
  /// Bearer tokens. Without them each user's password is its name.
  std::map<std::string, std::string> jwts = {};
  /// A file for the user `app`, if there are JWTs.
  std::string credentials = {};
};

}  // namespace martlet::simulator
