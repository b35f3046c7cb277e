// The keys of the block leafnodes, without those of its remotes.
#include <set>
#include <utility>

#include "auth/nkey.h"
#include "base/go_text.h"
#include "config/config.h"
#include "config/keys.h"
#include "config/leaf_reload.h"
#include "config/leaf_rules.h"
#include "config/reading.h"
#include "config/show.h"

namespace martlet::config {
namespace {

constexpr Key<User> kLeafUserKeys[] = {
    {{"user", "username"}, "string", "", kHot, &Read<&User::name>, "Name"},
    {{"password", "pass"}, "string", "", kHot, &Read<&User::password>, "Password"},
    {{"account"}, "string", "", kHot, &Read<&User::account>, "Account"},
    {{"proxy_required"},
     "boolean",
     "false",
     kHot,
     &Read<&User::proxy_required>,
     "Admit only through a trusted proxy"},
};

void ReadLeafUsers(const Entry& entry, Authorization& out) {
  const Array* list = entry.value.array();
  if (list == nullptr) {
    return entry.Error("Expected users field to be an array, got " + entry.value.text());
  }
  out.users.emplace();
  for (const Value& element : *list) {
    const Map* map = element.map();
    if (map == nullptr) {
      entry.reading.problems.Error(element.where,
                                   "Expected user entry to be a map/struct, got " + element.text());
      continue;
    }
    User user;
    ReadBlock<User>(kLeafUserKeys, *map, user, entry.reading);
    out.users->push_back(std::move(user));
  }
}

constexpr Key<Authorization> kLeafAuthorizationKeys[] = {
    {{"user", "username"},
     "string",
     "",
     kHot,
     &Read<&Authorization::user>,
     "Name of the single user"},
    {{"password", "pass"}, "string", "", kHot, &Read<&Authorization::password>, "Its password"},
    {{"nkey"},
     "string",
     "",
     kHot,
     [](const Entry& entry, Authorization& out) {
       const std::string* text = entry.String();
       if (text == nullptr) return;
       if (entry.NeedsPostQuantum(*text)) return;
       const std::optional<auth::Nkey> key = auth::DecodePublicKey(*text);
       if (!key || key->kind != auth::NkeyKind::kUser) {
         entry.Error("Not a valid public nkey for leafnode authorization");
       }
       out.nkey = *text;
     },
     "Public key of the single user"},
    {{"timeout"},
     "seconds or duration",
     "2",
     kRestart,
     [](const Entry& entry, Authorization& out) {
       out.timeout_seconds = entry.Seconds("leafnode authorization config").value_or(0);
     },
     "Time for CONNECT"},
    {{"users"},
     "array of maps",
     "",
     kHot,
     &ReadLeafUsers,
     "Several users: user, password, account and proxy_required of each"},
    {{"account"},
     "string",
     "$G",
     kRestart,
     &Read<&Authorization::account>,
     "Account of the links, unless users names it"},
    {{"proxy_required"},
     "boolean",
     "false",
     kRestart,
     &Read<&Authorization::proxy_required>,
     "Admit the single user only through a trusted proxy"},
};

UserOptions LeafUserOf(const User& from) {
  UserOptions user;
  user.name = from.name;
  user.password = from.password;
  user.nkey = from.nkey;
  user.account = from.account;
  user.proxy_required = from.proxy_required;
  return user;
}

void ReadLeafUserList(const Entry& entry, const Authorization& auth, LeafOptions& leaf) {
  entry.reading.config.has_leaf_user_list = true;
  if (!auth.user.empty()) return entry.Error("can not have a single user/pass and a users array");
  if (!auth.nkey.empty()) return entry.Error("can not have a single nkey and a users array");
  if (!auth.account.empty()) entry.Ignored("names an account, which does not apply to its users");
  std::set<std::string> names;
  for (const User& user : *auth.users) {
    if (!names.insert(user.name).second) {
      return entry.Error("duplicate user " + base::GoQuote(user.name) +
                         " detected in leafnode authorization");
    }
    leaf.users.push_back(LeafUserOf(user));
  }
}

void ReadLeafAuthorization(const Entry& entry, LeafOptions& leaf) {
  const Map* map = entry.Block();
  if (map == nullptr) return;
  Authorization auth;
  ReadBlock<Authorization>(kLeafAuthorizationKeys, *map, auth, entry.reading);
  leaf.users.clear();
  leaf.account = auth.account;
  leaf.proxy_required = auth.proxy_required;
  leaf.auth_timeout = DurationOf(std::max(0.0, auth.timeout_seconds));
  if (auth.users && !auth.users->empty()) return ReadLeafUserList(entry, auth, leaf);
  if (auth.user.empty() && auth.password.empty() && auth.nkey.empty()) return;
  // The name comes first, as in the reference.
  if (!auth.user.empty() && !auth.nkey.empty()) {
    entry.Ignored("has a user, so its nkey admits nobody");
    auth.nkey.clear();
  }
  User single;
  single.name = auth.user;
  single.password = auth.password;
  single.nkey = auth.nkey;
  single.account = auth.account;
  single.proxy_required = auth.proxy_required;
  leaf.users.push_back(LeafUserOf(single));
}

void ReadLeafListen(const Entry& entry, LeafOptions& leaf) {
  const std::optional<Listen> listen = entry.HostAndPort();
  if (!listen) return;
  leaf.host = listen->host;
  leaf.port = static_cast<int>(listen->port);
}

void ReadLeafTls(const Entry& entry, LeafOptions& leaf) {
  Tls tls;
  if (!ReadTls(entry, true, tls)) return;
  leaf.tls = TlsOf(tls);
  leaf.map_certificates = tls.verify_and_map;
}

void ReadLeafVersion(const Entry& entry, LeafOptions& leaf) {
  const std::string* text = entry.String();
  if (text == nullptr) return;
  if (std::string wrong = CheckLeafMinVersion(*text); !wrong.empty()) {
    return entry.Error(std::move(wrong));
  }
  leaf.min_version = *text;
}

void ReadLeafReconnect(const Entry& entry, LeafOptions& leaf) {
  if (const auto delay = entry.Duration("reconnect")) leaf.reconnect = *delay;
}

void ReadLeafWriteTimeout(const Entry& entry, LeafOptions& leaf) {
  std::string policy;
  ReadWriteTimeout(entry, policy);
  leaf.close_at_write_deadline = policy == "close";
}

template <auto kMember>
constexpr Setting LeafSetting(std::string_view option) {
  return {kLeafOrder, option, &show::In<&Options::leafnodes, kMember>};
}

// clang-format off
constexpr Key<LeafOptions> kLeafKeys[] = {
    {{"listen"}, "host:port or port", "", kRestart, &ReadLeafListen,
     "Address for leaf nodes; sets host and port"},
    {{"host", "net"}, "string", "0.0.0.0", kRestart, &Read<&LeafOptions::host>,
     "Address for leaf nodes", LeafSetting<&LeafOptions::host>(R"(LeafNode: field "Host")")},
    {{"port"}, "integer", "0", kRestart, &Read<&LeafOptions::port>,
     "Port for leaf nodes; 0: none, -1: any free one",
     LeafSetting<&LeafOptions::port>(R"(LeafNode: field "Port")")},
    {{"authorization"}, "map", "", kHot, &ReadLeafAuthorization,
     "Who may connect; without users, the same as for clients",
     {kLeafOrder, "LeafNode", &show::LeafAuthorization, "", {}, false, &LeafFieldsRefusal}},
    {{"tls"}, "map", "", kHot, &ReadLeafTls,
     "TLS for the port; a reload changes certificates, pins and handshake_first",
     {kLeafOrder, "LeafNode", &show::LeafTls, "", {}, false, &LeafFieldsRefusal}},
    {{"advertise", "leafnode_advertise"}, "host:port", "", kRestart, &Read<&LeafOptions::advertise>,
     "Address announced to leaf nodes",
     LeafSetting<&LeafOptions::advertise>(R"(LeafNode: field "Advertise")")},
    {{"no_advertise"}, "boolean", "false", kRestart, &Read<&LeafOptions::no_advertise>,
     "Announce no addresses to leaf nodes",
     LeafSetting<&LeafOptions::no_advertise>(R"(LeafNode: field "NoAdvertise")")},
    {{"min_version", "minimum_version"}, "string, 2.8.0 or later", "", kRestart, &ReadLeafVersion,
     "Oldest version of a leaf node that is admitted",
     LeafSetting<&LeafOptions::min_version>(R"(LeafNode: field "MinVersion")")},
    {{"compression"}, "boolean, string or map", "s2_auto", kHot,
     [](const Entry& entry, LeafOptions& leaf) {
       ReadLeafCompression(entry, leaf.compression, leaf.rtt_thresholds);
     },
     "Compression of accepted links", {kLeafOrder, "LeafNode", &show::LeafCompression, ""}},
    {{"isolate_leafnode_interest", "isolate"}, "boolean", "false", kRestart,
     &Read<&LeafOptions::isolate>, "Tell no leaf node of the interest of another",
     LeafSetting<&LeafOptions::isolate>(R"(LeafNode: field "IsolateLeafnodeInterest")")},
    {{"ping_interval"}, "duration", "as for clients", kRestart,
     &ReadDuration<&LeafOptions::ping_interval>, "Time between PINGs on a link",
     LeafSetting<&LeafOptions::ping_interval>(R"(LeafNode: field "PingInterval")")},
    {{"ping_max"}, "integer", "as for clients", kRestart, &Read<&LeafOptions::ping_max>,
     "Unanswered PINGs before a link is closed as stale",
     LeafSetting<&LeafOptions::ping_max>(R"(LeafNode: field "MaxPingsOut")")},
    {{"write_deadline"}, "duration", "as for clients", kRestart,
     &ReadDuration<&LeafOptions::write_deadline>, "Time a send may take",
     LeafSetting<&LeafOptions::write_deadline>(R"(LeafNode: field "WriteDeadline")")},
    {{"write_timeout"}, "default, close or retry", "retry", kRestart, &ReadLeafWriteTimeout,
     "Action at the write deadline",
     {kLeafOrder, R"(LeafNode: field "WriteTimeout")", &show::LeafWriteTimeout}},
    {{"remotes"}, "array of maps", "", kHot, &ReadRemotes,
     "Servers to connect to; a reload adds and removes them",
     {kLeafOrder + 1, "LeafNode", &show::LeafRemotes, "", {}, false, &LeafRemotesRefusal}},
    {{"reconnect", "reconnect_interval", "reconnect_delay"}, "duration", "1s", kRestart,
     &ReadLeafReconnect, "Time before a remote is dialled again; up to twice that after a failure",
     LeafSetting<&LeafOptions::reconnect>(R"(LeafNode: field "ReconnectInterval")")},
    {{"dial_timeout"}, "duration", "1s", kRestart, &ReadDuration<&LeafOptions::dial_timeout>,
     "Time for the TCP connection to a remote",
     LeafSetting<&LeafOptions::dial_timeout>(R"(LeafNode: field "DialTimeout")")},
};
// clang-format on

}  // namespace

std::span<const Key<LeafOptions>> LeafKeys() { return kLeafKeys; }

void AppendLeafKeys(std::vector<KeyInfo>& out) {
  AppendKeys("leafnodes", LeafKeys(), out);
  AppendKeys<Authorization>("leafnodes.authorization", kLeafAuthorizationKeys, out);
  AppendRemoteKeys(out);
}

void ReadLeafCompression(const Entry& entry, std::string& mode,
                         std::vector<nanoseconds>& rtt_thresholds) {
  Compression compression;
  if (!ReadCompression(entry, "s2_auto", compression)) return;
  if (!compression.mode.empty()) mode = CompressionName(compression.mode, "s2_auto");
  rtt_thresholds = std::move(compression.rtt_thresholds);
}

void ReadLeafNodes(const Entry& entry, Config& config) {
  const Map* map = entry.value.map();
  if (map == nullptr) {
    return entry.Error("Expected map to define a leafnode, got " +
                       std::string(entry.value.type_name()));
  }
  const size_t needs = config.needs.size();
  LeafOptions& leaf = config.options.leafnodes;
  ReadBlock<LeafOptions>(kLeafKeys, *map, leaf, entry.reading);
  if (leaf.port == 0 && leaf.remotes.empty()) entry.BlockNeeds({}, false, needs);
}

}  // namespace martlet::config
