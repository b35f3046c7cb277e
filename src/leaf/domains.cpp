#include "leaf/domains.h"

#include <algorithm>

#include "base/go_text.h"
#include "subject/cluster_scope.h"
#include "subject/domain.h"

namespace martlet::leaf {
namespace {

using base::GoQuote;
using base::LogLevel;

// A member without JetStream passes the requests for its domain on to those that have it.
bool ServesDomain(const Options& options) {
  return !options.jetstream.domain.empty() &&
         (options.jetstream.enabled || options.cluster.port != 0);
}

void LogSystemAccount(const Options& options, const DomainLink& link, bool domains_differ,
                      DomainTerms& terms) {
  const bool has_empty_default = std::ranges::any_of(
      options.default_js_domains, [](const auto& one) { return one.second.empty(); });
  if (has_empty_default) {
    terms.log.push_back({LogLevel::kInfo, "Not extending remote JetStream domain " +
                                              GoQuote(link.peer_domain) +
                                              " due to presence of empty default domain"});
  }
  std::string peer(link.peer_name);
  if (!link.peer_cluster.empty()) peer.append("/").append(link.peer_cluster);
  terms.log.push_back({LogLevel::kInfo, "System account connected from " + peer});
  if (domains_differ || has_empty_default) {
    terms.log.push_back({LogLevel::kInfo, "JetStream not extended, domains differ"});
  } else {
    terms.log.push_back({LogLevel::kWarning,
                         "JetStream not extended: both sides have the domain " +
                             GoQuote(link.peer_domain) +
                             ", but Martlet never shares one JetStream over a leaf link. Give each "
                             "side a domain of its own"});
  }
}

}  // namespace

DomainTerms TermsOfDomains(const Options& options, const DomainLink& link) {
  const std::string& domain = options.jetstream.domain;
  const std::string account = GoQuote(link.account);
  DomainTerms terms;
  const auto preset = options.default_js_domains.find(std::string(link.account));
  if (!link.is_system_account && preset != options.default_js_domains.end() &&
      preset->second.empty()) {
    terms.log = {{LogLevel::kDebug, R"(Skipping deny "$JS.API.>" for account )" + account +
                                        " due to default domain"}};
    return terms;
  }
  const bool domains_differ =
      domain != link.peer_domain || (domain.empty() && !options.jetstream.enabled);
  terms.denied = {"$JS.API.>", "$KV.>", "$OBJ.>"};
  if (link.is_system_account) {
    terms.denied.insert(terms.denied.end(), {"$JSC.>", "$NRG.>"});
    LogSystemAccount(options, link, domains_differ, terms);
  } else if (domains_differ) {
    terms.log = {{LogLevel::kInfo, "JetStream using domains: local " + GoQuote(domain) +
                                       ", remote " + GoQuote(link.peer_domain)}};
  } else {
    terms.log = {{LogLevel::kDebug, "Adding deny [$JS.API.> $KV.> $OBJ.>] for account " + account}};
  }
  // A peer with the same domain announces these subjects, which must not end the link.
  if (ServesDomain(options) && domains_differ) {
    terms.denied_out = {"$JS." + domain + ".API.>"};
    terms.log.push_back({LogLevel::kDebug, "Adding deny " + GoQuote(terms.denied_out.front()) +
                                               " for outgoing messages to account " + account});
  }
  return terms;
}

bool IsOwnDomain(const Options& options, std::string_view domain) {
  return domain == options.jetstream.domain ||
         (options.gateway.port != 0 && domain == subject::DomainOfCluster(options.gateway.name));
}

std::vector<std::string> DomainInterest(const Options& options) {
  std::vector<std::string> filters;
  if (options.jetstream.enabled) filters.emplace_back("$JS.API.>");
  if (options.gateway.port != 0) {
    filters.push_back(
        subject::QualifiedFilter("$JS.API.>", subject::DomainOfCluster(options.gateway.name)));
  }
  if (!ServesDomain(options)) return filters;
  for (const char* const rest : subject::kDomainSubjects) {
    filters.push_back("$JS." + options.jetstream.domain + ".API." + rest);
  }
  return filters;
}

bool IsInDomainInterest(const Options& options, std::string_view filter) {
  return subject::IsStreamApi(filter) && ServesDomain(options) &&
         filter.starts_with("$JS." + options.jetstream.domain + ".API.");
}

}  // namespace martlet::leaf
