// The keys of `leafnodes.remotes`.
#include <cctype>
#include <set>
#include <utility>

#include "auth/nkey.h"
#include "base/go_text.h"
#include "base/leaf_remote.h"
#include "base/text.h"
#include "config/config.h"
#include "config/keys.h"
#include "config/leaf_rules.h"
#include "config/reading.h"

namespace martlet::config {
namespace {

using Remote = LeafRemoteOptions;

constexpr char kCredentialsAndNkey[] = "Remote leafnode can not have both creds and nkey defined";

void ReadRemoteUrls(const Entry& entry, Remote& remote) {
  if (const std::string* text = entry.value.As<std::string>()) {
    if (const auto url = ReadUrl(entry, *text, "leafnode")) remote.urls.push_back(url->String());
  } else if (entry.value.array() != nullptr) {
    const auto urls = ReadUrls(entry, "leafnode");
    if (!urls) return;
    remote.urls.clear();
    for (const base::Url& url : *urls) remote.urls.push_back(url.String());
  } else {
    entry.Error("Expected remote leafnode url to be an array or string, got " + entry.value.text());
  }
}

// $NAME and ${NAME}; one that is not set is empty, as in a shell.
std::string WithVariables(std::string_view path, Environment& environment) {
  std::string out;
  for (size_t dollar = path.find('$'); dollar != path.npos; dollar = path.find('$')) {
    out += path.substr(0, dollar);
    path.remove_prefix(dollar + 1);
    const bool braces = path.starts_with('{') && path.find('}') != path.npos;
    size_t end = braces ? path.find('}') : 0;
    while (!braces && end < path.size() &&
           (std::isalnum(static_cast<unsigned char>(path[end])) != 0 || path[end] == '_')) {
      ++end;
    }
    const std::string name(braces ? path.substr(1, end - 1) : path.substr(0, end));
    out += end == 0 ? "$" : environment.Variable(name).value_or("");
    path.remove_prefix(braces ? end + 1 : end);
  }
  return out.append(path);
}

void ReadRemoteCredentials(const Entry& entry, Remote& remote) {
  const std::string* written = entry.String();
  if (written == nullptr) return;
  if (!remote.nkey_seed.empty()) return entry.Error(kCredentialsAndNkey);
  std::string path = WithVariables(*written, entry.reading.environment);
  if (path.empty() && !written->empty()) {
    return entry.Error("the path " + base::GoQuote(*written) + " is empty without its variables");
  }
  if (path.starts_with('~')) {
    const std::string home = entry.reading.environment.Variable("HOME").value_or("");
    if (home.empty()) return entry.Error("failed to find the home directory: $HOME is not set");
    path = home + (path.starts_with("~/") ? "" : "/") + path.substr(1);
  }
  remote.credentials_file = std::move(path);
}

void ReadRemoteSeed(const Entry& entry, Remote& remote) {
  const std::string* seed = entry.String();
  if (seed == nullptr) return;
  const std::optional<auth::Nkey> key = auth::DecodeSeed(*seed);
  if (!key || key->kind != auth::NkeyKind::kUser) {
    // Unlike the reference, which prints it: it is a secret.
    return entry.Error("Remote leafnode nkey is not a valid seed: \"[REDACTED]\"");
  }
  if (!remote.credentials_file.empty()) return entry.Error(kCredentialsAndNkey);
  remote.nkey_seed = *seed;
}

template <std::vector<std::string> Remote::*kMember>
void ReadDenied(const Entry& entry, Remote& remote) {
  if (auto subjects = ReadSubjects(entry, false)) remote.*kMember = *std::move(subjects);
}

void ReadRemoteTls(const Entry& entry, Remote& remote) {
  Tls tls;
  if (ReadTls(entry, true, tls)) remote.tls = TlsOf(tls);
}

void ReadMigration(const Entry& entry, Remote& remote) {
  if (const bool* on = entry.value.As<bool>()) {
    remote.migrate_leaders = *on;
    return;
  }
  const Map* map = entry.value.map();
  if (map == nullptr) {
    return entry.Error("Expected boolean or map for jetstream_cluster_migrate, got " +
                       TypeOf(entry));
  }
  remote.migrate_leaders = true;
  static constexpr Key<Remote> kKeys[] = {{{"leader_migrate_delay"},
                                           "duration",
                                           "0",
                                           kRestart,
                                           &ReadDuration<&Remote::migrate_delay>,
                                           "Time without the link before leaders step down"}};
  ReadBlock<Remote>(
      kKeys, *map, remote, entry.reading,
      [](const Entry& other, const std::vector<std::string_view>&) { other.Ignored(); });
}

void ReadProxyTls(const Entry& entry, Remote& remote) {
  constexpr std::string_view kForPorts[] = {"certs",
                                            "certificates",
                                            "verify",
                                            "verify_and_map",
                                            "verify_cert_and_check_known_urls",
                                            "handshake_first",
                                            "first",
                                            "immediate",
                                            "pinned_certs",
                                            "connection_rate_limit",
                                            "ocsp_peer"};
  const Map* map = entry.Block();
  if (map == nullptr) return;
  for (const Map::Entry& key : map->entries()) {
    if (std::ranges::count(kForPorts, base::Lower(key.key)) == 0) continue;
    return entry.reading.problems.Error(key.value.where,
                                        base::GoQuote(key.key) + " is not supported for proxy TLS");
  }
  Tls tls;
  if (ReadTls(entry, true, tls)) remote.proxy.tls = TlsOf(tls);
}

template <std::string LeafProxyOptions::*kMember>
void ReadProxyText(const Entry& entry, Remote& remote) {
  ReadInto(entry, remote.proxy.*kMember);
}

// clang-format off
constexpr Key<Remote> kProxyKeys[] = {
    {{"url"}, "URL", "", kRestart, &ReadProxyText<&LeafProxyOptions::url>,
     "The proxy, with http:// or https://"},
    {{"username"}, "string", "", kHot, &ReadProxyText<&LeafProxyOptions::user>,
     "User for basic authentication"},
    {{"password"}, "string", "", kHot, &ReadProxyText<&LeafProxyOptions::password>,
     "Its password"},
    {{"timeout"}, "duration", "as dial_timeout", kRestart,
     [](const Entry& entry, Remote& remote) {
       if (const auto timeout = entry.Duration("proxy timeout")) remote.proxy.timeout = *timeout;
     },
     "Time for the connection to the proxy, and for its answer"},
    {{"tls"}, "map", "", kHot, &ReadProxyTls, "TLS for an https proxy"},
};
// clang-format on

void ReadRemoteProxy(const Entry& entry, Remote& remote) {
  const Map* map = entry.value.map();
  if (map == nullptr) return entry.Error("Expected proxy to be a map, got " + TypeOf(entry));
  ReadBlock<Remote>(kProxyKeys, *map, remote, entry.reading);
  if (std::string wrong = CheckLeafProxy(remote.proxy); !wrong.empty())
    entry.Error(std::move(wrong));
}

// clang-format off
constexpr Key<Remote> kRemoteKeys[] = {
    {{"url", "urls"}, "URL or array", "", kHot, &ReadRemoteUrls,
     "Servers of one hub: nats-leaf://, tls://, ws:// or wss://; the default port is 7422"},
    {{"account", "local"}, "string", "$G", kHot, &Read<&Remote::account>,
     "Local account; its public key in operator mode"},
    {{"credentials", "creds"}, "string", "", kHot, &ReadRemoteCredentials,
     "File with a user's JWT and seed, read for each attempt"},
    {{"nkey", "seed"}, "string", "", kHot, &ReadRemoteSeed, "Seed of a user"},
    {{"tls"}, "map", "", kHot, &ReadRemoteTls, "TLS for the link"},
    {{"hub"}, "boolean", "false", kRestart, &Read<&Remote::hub>,
     "This server has the role of the hub, although it connects"},
    {{"deny_imports", "deny_import"}, "subject or array", "", kRestart,
     &ReadDenied<&Remote::deny_imports>, "Subjects that may not come from the remote"},
    {{"deny_exports", "deny_export"}, "subject or array", "", kRestart,
     &ReadDenied<&Remote::deny_exports>, "Subjects that may not go to the remote"},
    {{"no_randomize", "dont_randomize"}, "boolean", "false", kRestart, &Read<&Remote::no_randomize>,
     "Try the URLs in their order"},
    {{"ignore_discovered_servers"}, "boolean", "false", kRestart, &Read<&Remote::ignore_discovered>,
     "Do not use the addresses that the hub announces"},
    {{"disabled"}, "boolean", "false", kHot, &Read<&Remote::disabled>, "Do not connect"},
    {{"compression"}, "boolean, string or map", "s2_auto", kHot,
     [](const Entry& entry, Remote& remote) {
       ReadLeafCompression(entry, remote.compression, remote.rtt_thresholds);
     },
     "Compression of the link"},
    {{"ws_compression", "ws_compress", "websocket_compress", "websocket_compression"}, "boolean",
     "false", kRestart, &Read<&Remote::ws_compression>, "Ask for WebSocket compression"},
    {{"ws_no_masking", "websocket_no_masking"}, "boolean", "false", kRestart,
     &Read<&Remote::ws_no_masking>, "Ask for WebSocket frames without masks"},
    {{"isolate_leafnode_interest", "isolate"}, "boolean", "false", kRestart,
     &Read<&Remote::isolate>, "Do not tell the remote of the interest of other leaf nodes"},
    {{"request_isolation"}, "boolean", "false", kRestart, &Read<&Remote::request_isolation>,
     "Ask the hub to keep the interest of its other leaf nodes to itself"},
    {{"first_info_timeout"}, "duration", "1s", kRestart, &ReadDuration<&Remote::first_info_timeout>,
     "Time for the hub's first INFO"},
    {{"dial_timeout"}, "duration", "as in leafnodes", kRestart, &ReadDuration<&Remote::dial_timeout>,
     "Time for the TCP connection"},
    {{"proxy"}, "map", "", kRestart, &ReadRemoteProxy, "HTTP proxy that tunnels the link"},
    {{"jetstream_cluster_migrate", "js_cluster_migrate"}, "boolean or map", "false", kRestart,
     &ReadMigration,
     "Without the link, lead no replicated stream of the account; map: leader_migrate_delay"},
};
// clang-format on

}  // namespace

void AppendRemoteKeys(std::vector<KeyInfo>& out) {
  AppendKeys<Remote>("leafnodes.remotes", kRemoteKeys, out);
  AppendKeys<Remote>("leafnodes.remotes.proxy", kProxyKeys, out);
}

void ReadRemotes(const Entry& entry, LeafOptions& leaf) {
  const Array* list = entry.value.array();
  if (list == nullptr) {
    return entry.Error("Expected remotes field to be an array, got " + TypeOf(entry));
  }
  Problems& problems = entry.reading.problems;
  leaf.remotes.clear();
  std::set<std::string> keys;
  for (const Value& element : *list) {
    const Map* map = element.map();
    if (map == nullptr) {
      problems.Error(element.where,
                     "Expected remote leafnode entry to be a map/struct, got " + element.text());
      continue;
    }
    Remote remote;
    ReadBlock<Remote>(kRemoteKeys, *map, remote, entry.reading);
    if (!keys.insert(base::RemoteKey(remote)).second) {
      const Location& where = map->empty() ? element.where : map->entries().back().value.where;
      problems.Error(where, "duplicate remote " + base::ShownRemoteName(remote));
    } else if (remote.urls.empty()) {
      entry.Ignored("has an entry without a URL, which has no effect");
    } else {
      leaf.remotes.push_back(std::move(remote));
    }
  }
}

}  // namespace martlet::config
