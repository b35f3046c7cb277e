// The login of an inbound link, and the one that an outbound link presents.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "gateway/core.h"

namespace martlet::gateway {

/// Source:     reference isGatewayAuthorized.
class Login {
 public:
  explicit Login(Core& core) : core_(core) {}

  /// False: the link was closed, or the check takes longer and OnChecked() gets its result.
  bool Check(Link& link);
  /// Returns the link if it has passed.
  Link* OnChecked(const cluster::PasswordChecked& event);
  void Violate(Link& link);
  /// Before the links are checked again.
  void OnReload() { known_password_.reset(); }

  /// Sets the user and password with which a new link to `remote` logs in.
  void Choose(const Remote& remote, Link& link) const;

 private:
  bool Decide(Link& link, bool is_right);
  bool IsCertificateRight(const Link& link) const;

  Core& core_;
  uint64_t last_check_ = 0;
  // It has matched the hash. Hundreds of servers may come at once, all with the same one.
  std::optional<std::string> known_password_;
};

}  // namespace martlet::gateway
