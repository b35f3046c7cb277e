#include "config/empty_values.h"

#include <algorithm>
#include <optional>
#include <vector>

#include "base/ascii.h"
#include "base/go_text.h"
#include "base/url.h"
#include "config/config.h"
#include "config/keys.h"

namespace martlet::config {
namespace {

enum class Filling : uint8_t {
  kText,
  kList,  // it needs an element, and none may be empty
  kUrls,  // a user or password in one of them may not be empty
};

struct EmptyRule {
  std::string_view name;  // the end of a path of preferred names, or a flag
  Filling filling;
  std::string_view cure;
};

constexpr std::string_view kGiveUser = "give the user's name, or remove it";
constexpr std::string_view kGivePassword = "give the password, or remove it if none is required";
constexpr std::string_view kGiveToken = "give the token, or remove it if none is required";
constexpr std::string_view kGiveFile = "name the file, or remove it";
constexpr std::string_view kGiveAuthorities =
    "name the file, or remove it to trust the system's authorities";
constexpr std::string_view kGiveLogin =
    "write USER:PASSWORD@HOST, or only the host if no login is required";
constexpr std::string_view kGiveSubjects =
    R"(list the allowed subjects, write {deny: ">"} to allow none, or remove it to allow all)";
constexpr std::string_view kGiveUsers = "list the users, or remove it if no login is required";

// Not here are the keys that close something when they are empty, such as no_auth_user, `deny` and
// proxies.trusted, and those whose readers refuse an empty value as an invalid one.
constexpr EmptyRule kEmptyKeyRules[] = {
    {"user", Filling::kText, kGiveUser},
    {"username", Filling::kText, kGiveUser},
    {"password", Filling::kText, kGivePassword},
    {"alternate_password", Filling::kText, "give the second password, or remove it"},
    {"token", Filling::kText, kGiveToken},
    {"users.nkey", Filling::kText, "give the user's public key, or remove it"},
    {"authorization.users", Filling::kList, kGiveUsers},
    {"allowed_connection_types", Filling::kList, "list the types, or remove it to allow all"},
    {"publish", Filling::kList, kGiveSubjects},
    {"subscribe", Filling::kList, kGiveSubjects},
    {"allow", Filling::kList, kGiveSubjects},
    {"exports.accounts", Filling::kList,
     "list the accounts that may import it, or remove it to make the export public"},
    {"auth_users", Filling::kList, "list the users of the service"},
    {"allowed_accounts", Filling::kList, "list the accounts, or remove it to allow all"},
    {"operator", Filling::kList, "list the operators, or remove it to run without any"},
    {"trusted", Filling::kList, "list the operators' keys, or remove it to run without any"},
    {"resolver_pinned_accounts", Filling::kList, "list the accounts, or remove it to admit all"},
    {"allowed_origins", Filling::kList, "list the origins, or remove it"},
    {"cert_file", Filling::kText, kGiveFile},
    {"key_file", Filling::kText, kGiveFile},
    {"ca_file", Filling::kText, kGiveAuthorities},
    {"pinned_certs", Filling::kList, "list the hashes, or remove it to pin no certificate"},
    {"credentials", Filling::kText, kGiveFile},
    {"credentials_file", Filling::kText, kGiveFile},
    {"encryption_key", Filling::kText, "give the key, or remove it to store plain data"},
    {"prev_encryption_key", Filling::kText, "give the previous key, or remove it"},
    {"kms_key_id", Filling::kText, "name the key, or remove it to use the bucket's default"},
    {"routes", Filling::kUrls, kGiveLogin},
    {"url", Filling::kUrls, kGiveLogin},
    {"urls", Filling::kUrls, kGiveLogin},
    {"resolver", Filling::kUrls, kGiveLogin},
};

constexpr EmptyRule kEmptyFlagRules[] = {
    {"c", Filling::kText, "name the configuration file, or remove it to run without one"},
    {"user", Filling::kText, kGiveUser},
    {"pass", Filling::kText, kGivePassword},
    {"auth", Filling::kText, kGiveToken},
    {"tlscert", Filling::kText, kGiveFile},
    {"tlskey", Filling::kText, kGiveFile},
    {"tlscacert", Filling::kText, kGiveAuthorities},
    {"cluster", Filling::kUrls, kGiveLogin},
    {"cluster_listen", Filling::kUrls, kGiveLogin},
    {"routes", Filling::kUrls, kGiveLogin},
};

bool IsBlankText(std::string_view text) { return base::Trim(text, " \t\r\n\f\v").empty(); }

// `address` may lack its scheme, or stand in a longer text such as URL(...).
bool HasEmptyLogin(std::string_view address) {
  if (const size_t scheme = address.find("://"); scheme != address.npos)
    address.remove_prefix(scheme + 3);
  const size_t at = address.substr(0, address.find('/')).rfind('@');
  if (at == address.npos) return false;
  const std::optional<base::Url> url =
      base::ParseUrl("nats://" + std::string(base::Trim(address.substr(0, at))) + "@host");
  return url && (IsBlankText(url->user) || (url->has_password && IsBlankText(url->password)));
}

bool LacksText(Filling filling, std::string_view text) {
  return filling == Filling::kUrls ? HasEmptyLogin(text) : IsBlankText(text);
}

std::string EmptyText(const std::string& subject, const EmptyRule& rule, bool in_element = false) {
  const std::string_view fault = rule.filling == Filling::kUrls
                                     ? " has a URL with an empty user or password: "
                                 : in_element ? " has an empty element: "
                                              : " is empty: ";
  return subject + std::string(fault).append(rule.cure);
}

const EmptyRule* EmptyRuleOf(const std::vector<Reading::Step>& steps) {
  std::string path;
  for (const Reading::Step& step : steps) path.append(".").append(step.name);
  if (path == ".proxies.trusted") return nullptr;
  for (const EmptyRule& rule : kEmptyKeyRules) {
    if (path.ends_with(std::string(".").append(rule.name))) return &rule;
  }
  return nullptr;
}

// Beside allow_responses, an empty list for publishing allows the responses and nothing else.
bool AllowsOnlyResponses(const std::vector<Reading::Step>& steps) {
  const auto publish = std::ranges::find(steps, "publish", &Reading::Step::name);
  if (publish == steps.end() || steps.front().name == "cluster") return false;
  return std::ranges::any_of(publish->block->entries(), [](const Map::Entry& pair) {
    const Key<Permissions>* const key = FindKey<Permissions>(PermissionKeys(), pair.key);
    const bool* const on = pair.value.As<bool>();
    return key != nullptr && key->names[0] == "allow_responses" && (on == nullptr || *on);
  });
}

}  // namespace

void RefuseIfEmpty(const Entry& entry) {
  Reading& reading = entry.reading;
  const Array* const list = entry.value.array();
  const bool has_no_element = list != nullptr && list->empty();
  if (has_no_element && reading.path.front().name == "accounts" &&
      reading.path.back().name == "users") {
    return reading.accounts_without_users.push_back(entry.value.where);
  }
  const EmptyRule* const rule = EmptyRuleOf(reading.path);
  if (rule == nullptr) return;
  const auto check = [&](const Value& value) {
    const std::string* const text = value.As<std::string>();
    if (text == nullptr || !LacksText(rule->filling, *text)) return;
    reading.problems.Error(value.where,
                           EmptyText(base::GoQuote(entry.key), *rule, list != nullptr));
  };
  if (list == nullptr) return check(entry.value);
  for (const Value& element : *list) check(element);
  if (has_no_element && rule->filling == Filling::kList && !AllowsOnlyResponses(reading.path))
    entry.Error(EmptyText(base::GoQuote(entry.key), *rule));
}

// Beside other users, such a list means that nobody gets into that account.
void RefuseAccountsWithoutUsers(Reading& reading) {
  const Config& config = reading.config;
  const Authorization& single = config.authorization;
  if (!config.users.empty() || !single.user.empty() || !single.token.empty()) return;
  for (const Location& where : reading.accounts_without_users)
    reading.problems.Error(where, EmptyText(R"("users")", {{}, Filling::kList, kGiveUsers}));
}

std::string CheckEmptyFlag(std::string_view name, std::string_view value) {
  const auto* const rule = std::ranges::find(kEmptyFlagRules, name, &EmptyRule::name);
  if (rule == std::end(kEmptyFlagRules)) return {};
  for (;;) {
    const size_t comma = name == "routes" ? value.find(',') : value.npos;
    if (LacksText(rule->filling, value.substr(0, comma)))
      return EmptyText((name.size() == 1 ? "flag -" : "flag --") + std::string(name), *rule);
    if (comma == value.npos) return {};
    value.remove_prefix(comma + 1);
  }
}

std::string CheckEmptyOptions(const Options& options) {
  std::string wrong;
  const auto texts = [&wrong](const char* block, std::initializer_list<std::string_view> values) {
    for (const std::string_view value : values) {
      if (value.empty() || !IsBlankText(value)) continue;
      wrong = std::string(block) + " has a user, password, token or key of only blanks";
    }
  };
  const auto urls = [&wrong](const char* field, const std::vector<std::string>& values) {
    if (std::ranges::any_of(values, HasEmptyLogin))
      wrong = EmptyText(field, {{}, Filling::kUrls, kGiveLogin});
  };
  const AccessOptions& access = options.access;
  const ClusterOptions& cluster = options.cluster;
  const GatewayOptions& gateway = options.gateway;
  texts("access", {access.user, access.password, access.token});
  for (const UserOptions& user : access.users) texts("access.users", {user.name, user.password});
  texts("websocket", {options.websocket.user, options.websocket.password, options.websocket.token});
  texts("mqtt", {options.mqtt.user, options.mqtt.password, options.mqtt.token});
  texts("cluster", {cluster.user, cluster.password, cluster.alternate_password});
  texts("gateway", {gateway.user, gateway.password, gateway.alternate_password});
  texts("jetstream", {options.jetstream.key, options.jetstream.previous_key});
  for (const UserOptions& user : options.leafnodes.users)
    texts("leafnodes.users", {user.name, user.password});
  urls("cluster.routes", cluster.routes);
  urls("resolver.url", {options.resolver.url});
  for (const RemoteGatewayOptions& remote : gateway.remotes) urls("gateway.remotes", remote.urls);
  for (const LeafRemoteOptions& remote : options.leafnodes.remotes) {
    texts("leafnodes.remotes", {remote.proxy.user, remote.proxy.password});
    urls("leafnodes.remotes", remote.urls);
  }
  return wrong;
}

}  // namespace martlet::config
