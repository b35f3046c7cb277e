// The addresses of a remote, in the order in which they are tried. Pure.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include <martlet/options.h>

#include "base/random.h"
#include "base/url.h"
#include "handover/fields.h"
#include "leaf/events.h"

namespace martlet::leaf {

/// The configured URLs, and in front of them those that the hub has announced last.
///
/// Bound:      kDiscoveredMax addresses of an INFO are used.
/// Source:     docs/internals/spec/leafnodes.md sections 1.1 and 3.
class RemoteUrls {
 public:
  static constexpr size_t kDiscoveredMax = 1024;

  /// REQUIRES: there are URLs, and all are valid.
  RemoteUrls(const LeafRemoteOptions& options, base::Random& random);

  /// Moves on to the URL for a new attempt. It is another one than the last, if there is another.
  const base::Url& Next();
  const base::Url& current() const { return current_; }
  /// The names that the certificate behind current() may have.
  std::vector<std::string> TlsHosts() const;
  /// Replaces the discovered addresses. Returns the number of those that are not usable.
  size_t Discover(const UrlsCame& event, base::Random& random);

  void Export(handover::Writer& out) const;
  /// The next attempt goes to the address of the last one, so that a leaf returns to its hub.
  void Import(handover::Reader& in, base::Random& random);

 private:
  void Order(std::vector<base::Url>& urls, base::Random& random) const;

  const bool shuffles_;
  std::vector<base::Url> configured_;
  std::vector<base::Url> discovered_;
  base::Url pattern_;     // scheme and user for discovered addresses
  std::string tls_name_;  // the first configured host that is no address
  base::Url current_;
  size_t next_ = 0;  // in both lists as one
};

}  // namespace martlet::leaf
