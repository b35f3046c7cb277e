#include "config/operator_reload.h"

#include <algorithm>
#include <optional>
#include <string_view>
#include <vector>

#include "base/go_text.h"
#include "base/url.h"
#include "config/operator_claims.h"
#include "config/show.h"

namespace martlet::config {
namespace {

constexpr std::string_view kSelfSigned = "self-signed";

std::string_view TakeUntil(char end, std::string_view& text) {
  const std::string_view part = text.substr(0, text.find(end));
  text.remove_prefix(std::min(part.size() + 1, text.size()));
  return part;
}

// One word of show::Operators.
struct ShownOperator {
  std::string_view key, system_account, signer, digest;
};

std::vector<ShownOperator> ShownOperators(std::string_view text) {
  std::vector<ShownOperator> all;
  while (!text.empty()) {
    std::string_view word = TakeUntil(' ', text);
    all.push_back({TakeUntil(',', word), TakeUntil(',', word), TakeUntil(',', word), word});
  }
  return all;
}

std::string WhyNotRenewed(const std::vector<ShownOperator>& before,
                          const std::vector<ShownOperator>& after) {
  if (before.size() != after.size()) return "operator count changed";
  for (const auto* list : {&before, &after}) {
    const auto twice = std::ranges::adjacent_find(*list, {}, &ShownOperator::key);
    if (twice == list->end()) continue;
    return "duplicate operator subject " + base::GoQuote(twice->key) + " in " +
           (list == &before ? "current" : "new") + " config";
  }
  for (const ShownOperator& old : before) {
    const std::string key = base::GoQuote(old.key);
    const auto next = std::ranges::find(after, old.key, &ShownOperator::key);
    if (next == after.end())
      return "operator subject change from " + key + " requires a server restart";
    if (next->system_account != old.system_account)
      return "system_account changed for operator " + key;
    if (next->digest != old.digest && next->signer != kSelfSigned) {
      return "updated operator " + key + " must be self-signed";
    }
  }
  return {};
}

}  // namespace

std::string show::Operators(const Options& options) {
  std::vector<std::string> words;
  for (const TrustedOperator& one : options.access.operators) {
    if (one.jwt.empty()) continue;
    const OperatorClaims claims = DecodeOperator(one.jwt).value_or(OperatorClaims());
    words.push_back(one.key + "," + claims.system_account + "," +
                    std::string(claims.is_self_signed ? kSelfSigned : "delegated") + "," +
                    Secret(one.jwt));
  }
  std::ranges::sort(words);
  std::string text;
  for (const std::string& word : words) text += (text.empty() ? "" : " ") + word;
  return text;
}

std::string show::Resolver(const Options& options) {
  using enum ResolverOptions::Kind;
  const ResolverOptions& resolver = options.resolver;
  if (resolver.kind == kNone) return {};
  if (resolver.kind == kMemory) return "memory";
  if (resolver.kind == kUrl) {
    // Its path or query may hold a token as well.
    const std::optional<base::Url> url = base::ParseUrl(resolver.url);
    return "url " + (url ? url->host : "") + " " + Secret(resolver.url);
  }
  return std::string(resolver.kind == kFull ? "full" : "cache") + " dir=" + resolver.directory +
         " limit=" + Text(resolver.limit) + " allow_delete=" + Text(resolver.allow_delete) +
         " hard_delete=" + Text(resolver.hard_delete) + " interval=" + Text(resolver.interval) +
         " ttl=" + Text(resolver.ttl) + " timeout=" + Text(resolver.timeout);
}

std::string OperatorsRefusal(const std::string& before, const std::string& after) {
  const std::string why = WhyNotRenewed(ShownOperators(before), ShownOperators(after));
  return why.empty() ? why : "TrustedOperators: " + why;
}

std::string ResolverRefusal(const std::string& before, const std::string& after) {
  if (before.empty() || after.empty()) return "moving to or from an account resolver";
  const std::string kind = before.substr(0, before.find(' '));
  if (!after.starts_with(kind)) return "changing account resolver type";
  if (kind == "full") return "changing directory account resolver configuration";
  return kind == "cache" ? "changing cache directory account resolver configuration" : "";
}

}  // namespace martlet::config
