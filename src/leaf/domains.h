// What keeps the JetStream of two linked servers apart. Pure.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include <martlet/options.h>

#include "base/log.h"

namespace martlet::leaf {

/// A link, as far as it matters here.
struct DomainLink {
  std::string_view account;
  bool is_system_account = false;
  std::string_view peer_domain;
  std::string_view peer_name;
  std::string_view peer_cluster;
};

struct DomainTerms {
  struct Line {
    base::LogLevel level;
    std::string text;
  };
  std::vector<std::string> denied;      // in both directions
  std::vector<std::string> denied_out;  // towards the peer
  std::vector<Line> log;                // for the link's log, when it comes up
};

/// Source: docs/internals/spec/leafnodes.md section 1.7.
DomainTerms TermsOfDomains(const Options& options, const DomainLink& link);

/// Whether it names this cluster's JetStream: as configured, or by the name of its gateway.
bool IsOwnDomain(const Options& options, std::string_view domain);

/// The subjects under which a link reaches this server's JetStream. Rules::Announces() leaves the
/// one without a domain to hubs.
std::vector<std::string> DomainInterest(const Options& options);

/// Whether DomainInterest() stands for this filter, which is then not announced by itself.
bool IsInDomainInterest(const Options& options, std::string_view filter);

}  // namespace martlet::leaf
