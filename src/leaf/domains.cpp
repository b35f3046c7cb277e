#include "leaf/domains.h"

#include "base/go_text.h"

namespace martlet::leaf {

DomainTerms TermsOfDomains(const Options& options, const DomainLink& link) {
  using base::LogLevel;
  const std::string& domain = options.jetstream.domain;
  DomainTerms terms;
  terms.denied = {"$JS.API.>", "$KV.>", "$OBJ.>"};
  if (!domain.empty() && options.jetstream.enabled) terms.denied_out = {"$JS." + domain + ".API.>"};
  if (link.is_system_account) {
    terms.denied.insert(terms.denied.end(), {"$JSC.>", "$NRG.>"});
    std::string peer(link.peer_name);
    if (!link.peer_cluster.empty()) peer.append("/").append(link.peer_cluster);
    terms.log = {{LogLevel::kInfo, "System account connected from " + peer},
                 {LogLevel::kInfo, "JetStream not extended, domains differ"}};
  } else if (domain != link.peer_domain || (domain.empty() && !options.jetstream.enabled)) {
    terms.log = {{LogLevel::kInfo, "JetStream using domains: local " + base::GoQuote(domain) +
                                       ", remote " + base::GoQuote(link.peer_domain)}};
  }
  return terms;
}

std::vector<std::string> DomainInterest(const Options& options) {
  std::vector<std::string> filters;
  if (!options.jetstream.enabled || options.jetstream.domain.empty()) return filters;
  for (const char* const rest : {"INFO", "STREAM.>", "CONSUMER.>", "DIRECT.>", "META.>", "SERVER.>",
                                 "ACCOUNT.>", "$KV.>", "$OBJ.>"}) {
    filters.push_back("$JS." + options.jetstream.domain + ".API." + rest);
  }
  return filters;
}

}  // namespace martlet::leaf
