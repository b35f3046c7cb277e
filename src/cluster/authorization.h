// Checks the user and password, or the certificate, of servers that connect.
#pragma once

#include <cstdint>
#include <string>

#include "cluster/events.h"
#include "cluster/link.h"
#include "cluster/link_closer.h"
#include "cluster/mesh_core.h"

namespace martlet::cluster {

/// Whether it is the password or the alternate one. REQUIRES: they are not hashed.
bool IsPlainPassword(const Settings& settings, const std::string& password);

/// Source: reference isRouterAuthorized.
class Authorization {
 public:
  Authorization(MeshCore& core, LinkCloser& closer) : core_(core), closer_(closer) {}

  /// Checks a link after its CONNECT. Returns false if the link was closed because it is not
  /// authorized, or if the check takes longer. In that case OnChecked() gets the result.
  bool Check(Link& link);
  /// The same with the result of a longer check.
  bool OnChecked(Link& link, const PasswordChecked& event);
  /// `user` is empty if there is none to report.
  void Violate(Link& link, const std::string& user);

 private:
  bool Decide(Link& link, bool right);

  MeshCore& core_;
  LinkCloser& closer_;
  uint64_t checks_ = 0;  // number of checks so far
};

}  // namespace martlet::cluster
