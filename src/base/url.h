// URLs, as Go's net/url reads them.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "base/value_members.h"

namespace martlet::base {

/// The parts of a server's address. A value.
struct Url {
  DECLARE_VALUE_MEMBERS(Url);

  std::string scheme;  // in lower case
  bool has_user = false;
  bool has_password = false;
  std::string user;
  std::string password;
  bool has_empty_host = false;  // "//" followed by nothing
  std::string host;             // with the port, as in Go's URL.Host: "[::1]:6222"
  std::string path;             // percent-decoded
  std::string opaque;           // the x in "nats:x"
  std::string query;            // not decoded
  std::string fragment;

  /// The host without port and brackets, and the port. Either can be empty.
  std::string hostname() const;
  std::string port() const;
  /// The complete URL with "xxxxx" instead of a password: Go's URL.Redacted.
  std::string Redacted() const { return Text("xxxxx"); }
  /// The complete URL: Go's URL.String.
  std::string String() const { return Text({}); }

 private:
  std::string Text(std::string_view shown_password) const;
  void AppendPath(bool has_authority, std::string& out) const;
};

/// Returns nothing for text that Go's url.Parse refuses: controls, a bad port, a bad escape,
/// "host:port" without a scheme. Source: Go, net/url/url.go.
std::optional<Url> ParseUrl(std::string_view text);

/// Adds nats:// to an address without a scheme, such as "host:port".
inline std::string WithScheme(std::string_view text) {
  const bool has_scheme = text.empty() || text.find("://") != text.npos;
  return (has_scheme ? "" : "nats://") + std::string(text);
}

}  // namespace martlet::base
