// The CONNECT of a client: its members, a parser, and a version for traces without secrets.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include <absl/status/status.h>

namespace martlet::proto {

/// A client's description of itself. The defaults apply before its CONNECT, and to members that it
/// omits (docs/internals/spec/client-protocol.md section 4). Members for routes and leaf nodes are
/// ignored, except for one.
struct ConnectInfo {
  bool verbose = true;
  bool pedantic = true;
  bool echo = true;
  bool headers = false;
  bool no_responders = false;
  bool tls_required = false;  // accepted, without effect
  int64_t protocol = 0;       // any integer; the session checks that it is 0 or 1

  std::string lang;
  std::string version;
  std::string name;

  std::string user;
  std::string pass;
  std::string auth_token;
  std::string nkey;
  std::string sig;
  std::string jwt;
  std::string proxy_sig;

  std::string account;
  bool new_account = false;

  std::string cluster;  // set by a server that mistakes this port for a cluster port

  friend bool operator==(const ConnectInfo&, const ConnectInfo&) = default;
};

/// Merges the argument of a CONNECT into `merge_into`, which contains the defaults for the first
/// CONNECT and the present values for a second one. Names are compared without case, unknown ones
/// are skipped, and the last of several equal names counts. Null, as a value or as the whole text,
/// changes nothing.
///
/// An error has the text of Go's, for the log, and leaves `merge_into` unchanged: `json: cannot
/// unmarshal string into Go struct field ClientOpts.verbose of type bool`. Invalid JSON is reported
/// before a wrong type, even if that comes first. The contents of `import` and `export` are not
/// checked.
absl::Status ParseConnect(std::string_view text, ConnectInfo& merge_into);

/// Returns the argument of any peer's CONNECT for the trace, as the parser reads it. It has
/// [REDACTED] for each text or number that is not known to be harmless, and for the whole of a text
/// that is no JSON object, in which nobody can tell where a secret ends.
std::string RedactConnect(std::string_view text);

}  // namespace martlet::proto
