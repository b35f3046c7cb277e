// Where a request of this server goes, and its text. Pure.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "base/url.h"

namespace martlet::http {

/// An http or https URL. A value. No part that is sent has a blank or a control character.
struct Target {
  static std::optional<Target> Parse(std::string_view text);
  /// The target of a redirect. User and password stay with their scheme, host and port.
  /// Source: RFC 3986 section 5.2.
  std::optional<Target> Follow(std::string_view location) const;

  bool uses_tls() const { return url.scheme == "https"; }
  /// With the scheme's default.
  std::string port() const;
  std::string HostAndPort() const {
    return url.port().empty() ? url.host + ":" + port() : url.host;
  }

  base::Url url;
  std::string resource;  // path and query as they were written: "%2F" is not "/"
};

/// A GET, or with a `body` a POST, after which the server closes. `proxy` may be null.
std::string RequestText(const Target& target, const Target* proxy, std::string_view content_type,
                        std::string_view body);

}  // namespace martlet::http
