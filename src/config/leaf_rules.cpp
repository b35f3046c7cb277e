#include "config/leaf_rules.h"

#include <algorithm>
#include <optional>
#include <set>
#include <vector>

#include "auth/nkey.h"
#include "base/go_parse.h"
#include "base/go_text.h"
#include "base/leaf_remote.h"
#include "base/url.h"
#include "config/keys.h"
#include "config/show.h"
#include "subject/account.h"
#include "subject/transform_check.h"

namespace martlet::config {
namespace {

using base::GoQuote;

bool IsAccountKey(std::string_view text) {
  const std::optional<auth::Nkey> key = auth::DecodePublicKey(text);
  return key && key->kind == auth::NkeyKind::kAccount;
}

void FinishRemote(const LeafOptions& leaf, LeafRemoteOptions& remote) {
  for (std::string& text : remote.urls) {
    std::optional<base::Url> url = base::ParseUrl(base::WithScheme(text));
    if (!url) continue;
    if (url->port().empty()) url->host += url->host.ends_with(':') ? "7422" : ":7422";
    text = url->String();
  }
  if (remote.first_info_timeout.count() <= 0) {
    remote.first_info_timeout = LeafRemoteOptions().first_info_timeout;
  }
  // The reference checks the certificates of hubs against this list too.
  if (remote.tls.pinned_certs.empty()) remote.tls.pinned_certs = leaf.tls.pinned_certs;
  for (std::vector<std::string>* list : {&remote.deny_imports, &remote.deny_exports}) {
    for (std::string& denied : *list) {
      (void)subject::ExpandPlaceholders(denied, auth::ShortHash(base::LocalAccountOf(remote)));
    }
  }
}

std::string CheckLeafCompression(const std::string& mode, const std::vector<nanoseconds>& rtts) {
  if (mode.empty() || !IsCompressionName(mode)) {
    return "unsupported compression mode " + GoQuote(mode);
  }
  if (mode != "s2_auto" || rtts.empty()) return {};
  std::vector<std::string> shown;
  shown.reserve(rtts.size());
  for (const nanoseconds rtt : rtts) shown.push_back(show::Text(rtt));
  nanoseconds highest{0};
  size_t used = 0;
  for (size_t i = 0; i < rtts.size(); ++i) {
    if (rtts[i].count() <= 0) continue;  // skips a level
    if (rtts[i] < highest) {
      return "RTT threshold values " + show::Text(shown) + " should be in ascending order";
    }
    highest = rtts[i];
    used = i + 1;
  }
  const std::string about = "compression mode " + GoQuote(mode);
  if (used == 0) return about + " requires at least one RTT threshold";
  return used > 4 ? about + " should have no more than 4 RTT thresholds: " + show::Text(shown) : "";
}

// A placeholder that stayed would deny nothing.
std::string CheckDenied(const char* key, const std::vector<std::string>& list,
                        const LeafRemoteOptions& remote) {
  std::string wrong = CheckSubjects(list, false);
  for (size_t i = 0; wrong.empty() && i < list.size(); ++i) {
    std::string denied = list[i];
    // The hub's account is known only when the link comes up.
    wrong =
        subject::ExpandPlaceholders(denied, auth::ShortHash(base::LocalAccountOf(remote)), {}, "*");
  }
  if (wrong.empty()) return {};
  return "invalid " + std::string(key) + " for remote " + base::ShownRemoteName(remote) + ": " +
         wrong;
}

std::string CheckRemoteUrls(const LeafRemoteOptions& remote) {
  if (remote.urls.empty()) return "a remote of leafnodes needs a URL";
  size_t websockets = 0;
  for (const std::string& text : remote.urls) {
    const std::optional<base::Url> url = base::ParseUrl(text);
    if (!url || url->hostname().empty() ||
        base::ParseGoInt(url->port()).value_or(INT64_MAX) > UINT16_MAX) {
      return "remote leaf node urls need a host and a valid port: " + base::ShownRemoteUrls(remote);
    }
    if (url->scheme == "ws" || url->scheme == "wss") ++websockets;
  }
  if (websockets == 0 || websockets == remote.urls.size()) return {};
  return "remote leaf node configuration cannot have a mix of websocket and non-websocket urls: " +
         base::ShownRemoteUrls(remote);
}

std::string CheckRemoteSeed(const LeafRemoteOptions& remote) {
  if (remote.nkey_seed.empty()) return {};
  if (!remote.credentials_file.empty()) {
    return "Remote leafnode can not have both creds and nkey defined";
  }
  const std::optional<auth::Nkey> seed = auth::DecodeSeed(remote.nkey_seed);
  if (seed && seed->kind == auth::NkeyKind::kUser) return {};
  return "Remote leafnode nkey is not a valid seed: \"[REDACTED]\"";
}

std::string CheckRemotes(const Options& options) {
  std::set<std::string> keys;
  for (const LeafRemoteOptions& remote : options.leafnodes.remotes) {
    for (const std::string& wrong :
         {CheckDenied("deny_imports", remote.deny_imports, remote),
          CheckDenied("deny_exports", remote.deny_exports, remote), CheckRemoteUrls(remote),
          CheckRemoteSeed(remote), CheckLeafProxy(remote.proxy),
          CheckLeafCompression(remote.compression, remote.rtt_thresholds)}) {
      if (!wrong.empty()) return wrong;
    }
    if (!keys.insert(base::RemoteKey(remote)).second) {
      return "duplicate remote " + base::ShownRemoteName(remote);
    }
  }
  return {};
}

std::string CheckLeafAccountsOfOperators(const Config& config) {
  const LeafOptions& leaf = config.options.leafnodes;
  if (config.has_leaf_user_list || leaf.users.size() > 1) {
    return "operator mode does not allow specifying users in leafnode config";
  }
  for (const LeafRemoteOptions& remote : leaf.remotes) {
    if (IsAccountKey(remote.account)) continue;
    return "operator mode requires account nkeys in remotes. Please add an `account` key to each "
           "remote in your `leafnodes` section, to assign it to an account. Each account value "
           "should be a valid account NKey ID starting with the letter 'A'";
  }
  const std::string& account = leaf.users.empty() ? leaf.account : leaf.users.front().account;
  if (leaf.port == 0 || account.empty() || IsAccountKey(account)) return {};
  return "operator mode and non account nkeys are incompatible";
}

std::string CheckLeafAccounts(const Options& options) {
  std::set<std::string> known = {"", std::string(subject::kGlobalAccountName),
                                 options.system_account};
  for (const AccountOptions& account : options.access.accounts) known.insert(account.name);
  const auto missing = [](const std::string& account, const char* where) {
    return "cannot find local account " + GoQuote(account) + " specified in leafnode " + where;
  };
  const LeafOptions& leaf = options.leafnodes;
  if (!known.contains(leaf.account)) return missing(leaf.account, "authorization");
  for (const UserOptions& user : leaf.users) {
    if (!known.contains(user.account)) return missing(user.account, "authorization");
  }
  for (const LeafRemoteOptions& remote : leaf.remotes) {
    if (!known.contains(remote.account)) return missing(remote.account, "remote");
  }
  return {};
}

// Each of these would admit other links than the file intends.
std::string CheckLeafUsers(const LeafOptions& leaf) {
  std::set<std::string> names;
  for (const UserOptions& user : leaf.users) {
    const std::string& name = user.nkey.empty() ? user.name : user.nkey;
    if (name.empty()) {
      return user.password.empty() ? "leafnodes: a user needs a name"
                                   : "leafnodes: a password needs a user";
    }
    if (!names.insert(name).second) {
      return "duplicate user " + GoQuote(name) + " detected in leafnode authorization";
    }
  }
  if (!leaf.proxy_required || !leaf.users.empty()) return {};
  return "leafnodes: authorization.proxy_required needs a user in that block";
}

}  // namespace

void FinishLeafNodes(LeafOptions& leaf) {
  const LeafOptions defaults;
  if (leaf.host.empty()) leaf.host = defaults.host;
  if (leaf.reconnect.count() == 0) leaf.reconnect = defaults.reconnect;
  if (leaf.dial_timeout.count() <= 0) leaf.dial_timeout = defaults.dial_timeout;
  if (leaf.map_certificates) leaf.tls.verify = true;
  for (UserOptions& user : leaf.users) user.proxy_required |= leaf.proxy_required;
  for (LeafRemoteOptions& remote : leaf.remotes) FinishRemote(leaf, remote);
}

std::string CheckLeafNodes(const Config& config) {
  const Options& options = config.options;
  const LeafOptions& leaf = options.leafnodes;
  if (leaf.reconnect.count() < 0) return "leafnodes: reconnect cannot be negative";
  if (leaf.ping_interval.count() < 0 || leaf.ping_max < 0 || leaf.write_deadline.count() < 0) {
    return "leafnodes: ping_interval, ping_max and write_deadline cannot be negative";
  }
  if (leaf.map_certificates && !leaf.tls.enabled) return "leafnodes: verify_and_map needs TLS";
  for (const std::string& wrong :
       {leaf.port != 0 ? CheckLeafUsers(leaf) : "",
        options.access.operators.empty() ? CheckLeafAccounts(options)
                                         : CheckLeafAccountsOfOperators(config),
        CheckLeafCompression(leaf.compression, leaf.rtt_thresholds), CheckRemotes(options),
        leaf.min_version.empty() ? "" : CheckLeafMinVersion(leaf.min_version)}) {
    if (!wrong.empty()) return wrong;
  }
  // A hub takes the name of a leaf without a cluster for that of its cluster.
  const bool stands_alone = options.cluster.port == 0 && options.cluster.name.empty();
  const std::string& origin = stands_alone ? options.server_name : options.cluster.name;
  return !leaf.remotes.empty() && origin == "_" ? "cluster name is reserved" : "";
}

std::string CheckLeafMinVersion(std::string_view version) {
  std::vector<int64_t> parts;
  std::string_view rest = version;
  if (rest.starts_with('v')) rest.remove_prefix(1);
  rest = rest.substr(0, rest.find_first_of("-+"));
  for (;;) {
    const size_t dot = rest.find('.');
    const std::optional<int64_t> part = base::ParseGoInt(rest.substr(0, dot));
    if (!part) break;
    parts.push_back(*part);
    if (dot == rest.npos) break;
    rest.remove_prefix(dot + 1);
  }
  if (parts.size() != 3) return "invalid leafnode's minimum version: invalid semver";
  return parts < std::vector<int64_t>{2, 8, 0} ? "the minimum version should be at least 2.8.0"
                                               : "";
}

std::string CheckLeafProxy(const LeafProxyOptions& proxy) {
  if (proxy.url.empty()) {
    const bool other = !proxy.user.empty() || !proxy.password.empty() ||
                       proxy.timeout.count() != 0 || proxy.tls.enabled;
    return other ? "proxy URL must be specified when other proxy options are set" : "";
  }
  const std::optional<base::Url> url = base::ParseUrl(proxy.url);
  if (!url) return "invalid proxy URL";
  if (url->scheme != "http" && url->scheme != "https") {
    return "proxy URL scheme must be http or https, got: " + url->scheme;
  }
  if (url->host.empty()) return "proxy URL must specify a host";
  if (proxy.tls.enabled && url->scheme != "https") {
    return "proxy TLS configuration requires an https proxy URL, got: " + url->scheme;
  }
  if (proxy.timeout.count() < 0) return "proxy timeout must be >= 0";
  if (proxy.user.empty() != proxy.password.empty()) {
    return "proxy username and password must both be specified or both be empty";
  }
  return {};
}

}  // namespace martlet::config
