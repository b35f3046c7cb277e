#include "config/leaf_reload.h"

#include <algorithm>
#include <map>
#include <string_view>

#include "base/go_text.h"
#include "base/leaf_remote.h"
#include "config/show.h"

namespace martlet::config {
namespace {

// Begins the fields that a reload applies.
constexpr std::string_view kReloadable = "\t|";

std::string Field(const char* name, const std::string& value) {
  std::string text = value;
  std::ranges::replace(text, '\t', ' ');
  std::ranges::replace(text, '\n', ' ');
  return "\t" + std::string(name) + "=" + text;
}

// Removes the first part from `text`.
std::string_view TakePart(std::string_view& text, char separator) {
  const std::string_view part = text.substr(0, text.find(separator));
  text.remove_prefix(std::min(part.size() + 1, text.size()));
  return part;
}

std::string FieldOf(std::string_view fields, std::string_view name) {
  while (!fields.empty()) {
    std::string_view field = TakePart(fields, '\t');
    if (TakePart(field, '=') == name) return std::string(field);
  }
  return {};
}

// The first field that differs and needs a restart, in the reference's words; else nothing.
std::string FixedDifference(std::string_view before, std::string_view after) {
  before = before.substr(0, before.find(kReloadable));
  while (!before.empty()) {
    std::string_view value = TakePart(before, '\t');
    const std::string_view name = TakePart(value, '=');
    const std::string wanted = FieldOf(after, name);
    if (value == wanted) continue;
    std::string about = "field " + base::GoQuote(name) + ": ";
    if (name == "Proxy")
      return about + "only the proxy TLS configuration can be changed, and its login";
    return about.append("old=").append(value).append(", new=").append(wanted);
  }
  return {};
}

std::string SecondsText(nanoseconds time) {
  return Value(std::chrono::duration<double>(time).count(), {}).text();
}

std::string CompressionText(const std::string& mode, const std::vector<nanoseconds>& thresholds) {
  std::vector<std::string> shown;
  shown.reserve(thresholds.size());
  for (const nanoseconds threshold : thresholds) shown.push_back(show::Text(threshold));
  if (shown.empty() && mode == "s2_auto") shown = {"10ms", "50ms", "100ms"};
  return "{" + mode + " " + show::Text(shown) + "}";
}

std::string DialledTlsText(const TlsOptions& tls) {
  return show::Text(tls) + (tls.insecure ? " insecure" : "") +
         (tls.enabled ? " timeout=" + show::Text(tls.timeout) : "");
}

std::string RemoteText(const LeafRemoteOptions& remote) {
  using show::Text;
  const LeafProxyOptions& proxy = remote.proxy;
  // The blanks keep the digest that earlier versions publish for a proxy without a login.
  const std::string proxy_text = proxy.url + "  ";
  const std::string proxy_login =
      proxy.user.empty()
          ? ""
          : Field("ProxyLogin", show::Secret(base::GoQuote(proxy.user) + proxy.password));
  return "Remote=" + base::ShownRemoteName(remote) +
         Field("Key", show::Secret(base::RemoteKey(remote))) +
         Field("NoRandomize", Text(remote.no_randomize)) + Field("Hub", Text(remote.hub)) +
         Field("DenyImports", Text(remote.deny_imports)) +
         Field("DenyExports", Text(remote.deny_exports)) +
         Field("FirstInfoTimeout", Text(remote.first_info_timeout)) +
         Field("DialTimeout", Text(remote.dial_timeout)) +
         Field("Websocket",
               "{" + Text(remote.ws_compression) + " " + Text(remote.ws_no_masking) + "}") +
         Field("JetStreamClusterMigrate", Text(remote.migrate_leaders)) +
         Field("JetStreamClusterMigrateDelay", Text(remote.migrate_delay)) +
         Field("LocalIsolation", Text(remote.isolate)) +
         Field("RequestIsolation", Text(remote.request_isolation)) +
         Field("IgnoreDiscoveredServers", Text(remote.ignore_discovered)) +
         Field("Proxy", proxy.url.empty() ? "" : show::Secret(proxy_text + Text(proxy.timeout))) +
         std::string(kReloadable) + Field("TLS HandshakeFirst", Text(remote.tls.handshake_first)) +
         Field("Compression", CompressionText(remote.compression, remote.rtt_thresholds)) +
         Field("Disabled", Text(remote.disabled)) + Field("TLSConfig", DialledTlsText(remote.tls)) +
         Field("ProxyTLSConfig", DialledTlsText(proxy.tls)) + proxy_login;
}

// By their names and keys.
std::map<std::string, std::string> RemotesOf(std::string_view text) {
  std::map<std::string, std::string> remotes;
  while (!text.empty()) {
    const std::string_view line = TakePart(text, '\n');
    remotes.emplace(FieldOf(line, "Remote") + FieldOf(line, "Key"), line);
  }
  return remotes;
}

void AddRemoteLines(const Change& change, std::vector<std::string>& lines) {
  const auto about = [](const std::string& remote) {
    return "Reloaded: LeafNode Remote " + FieldOf(remote, "Remote");
  };
  std::map<std::string, std::string> added = RemotesOf(change.after);
  for (const auto& [key, before] : RemotesOf(change.before)) {
    const auto after = added.find(key);
    if (after == added.end()) {
      lines.push_back(about(before) + " removed");
      continue;
    }
    for (const char* name : {"TLS HandshakeFirst", "Compression", "Disabled"}) {
      const std::string value = FieldOf(after->second, name);
      if (value == FieldOf(before, name)) continue;
      lines.push_back(about(before).append(" ").append(name).append(" value is: ").append(value));
    }
    added.erase(after);
  }
  for (const auto& [key, remote] : added) lines.push_back(about(remote) + " added");
}

}  // namespace

namespace show {

std::string LeafAuthorization(const Options& options) {
  const LeafOptions& leaf = options.leafnodes;
  // Their order does not matter.
  std::map<std::string, std::string> users;
  for (const UserOptions& user : leaf.users) {
    users[user.name + user.nkey] = Secret(base::GoQuote(user.password) +
                                          base::GoQuote(user.account) + Text(user.proxy_required));
  }
  return "Account=" + leaf.account + Field("ProxyRequired", Text(leaf.proxy_required)) +
         Field("AuthTimeout", SecondsText(leaf.auth_timeout)) + std::string(kReloadable) +
         Field("Users", Text(users));
}

std::string LeafCompression(const Options& options) {
  return CompressionText(options.leafnodes.compression, options.leafnodes.rtt_thresholds);
}

std::string LeafRemotes(const Options& options) {
  std::string text;
  for (const LeafRemoteOptions& remote : options.leafnodes.remotes) {
    text += (text.empty() ? "" : "\n") + RemoteText(remote);
  }
  return text;
}

std::string LeafTls(const Options& options) {
  const TlsOptions& tls = options.leafnodes.tls;
  return "TLS=" + Text(tls.enabled) + Field("TLSTimeout", SecondsText(tls.timeout)) +
         Field("TLSMap", Text(options.leafnodes.map_certificates)) + std::string(kReloadable) +
         Field("TLSPinnedCerts", Text(tls.pinned_certs)) +
         Field("HandshakeFirst", Text(tls.handshake_first)) +
         Field("HandshakeFirstFallback", Text(tls.first_fallback)) + Field("TLSConfig", Text(tls));
}

std::string LeafWriteTimeout(const Options& options) {
  return options.leafnodes.close_at_write_deadline ? "close" : "retry";
}

}  // namespace show

std::string LeafFieldsRefusal(const std::string& before, const std::string& after) {
  const std::string difference = FixedDifference(before, after);
  return difference.empty() ? difference : "LeafNode: " + difference;
}

std::string LeafRemotesRefusal(const std::string& before, const std::string& after) {
  const std::map<std::string, std::string> running = RemotesOf(before);
  for (const auto& [key, wanted] : RemotesOf(after)) {
    const auto same = running.find(key);
    if (same == running.end()) continue;
    const std::string difference = FixedDifference(same->second, wanted);
    if (difference.empty()) continue;
    return "LeafNode: remote " + FieldOf(wanted, "Remote") + ": " + difference;
  }
  return {};
}

std::vector<std::string> LeafReloadLines(const Change& change) {
  std::vector<std::string> lines;
  if (change.key == "leafnodes.remotes") AddRemoteLines(change, lines);
  if (change.key == "leafnodes.authorization") lines.emplace_back("Reloaded: LeafNode users");
  if (change.key == "leafnodes.compression") {
    lines.push_back("Reloaded: LeafNode Compression value is: " + change.after);
  }
  if (change.key != "leafnodes.tls") return lines;
  bool differs = false;
  for (const char* name : {"HandshakeFirst", "HandshakeFirstFallback"}) {
    const std::string value = FieldOf(change.after, name);
    differs |= value != FieldOf(change.before, name);
    lines.push_back("Reloaded: LeafNode TLS " + std::string(name) + " value is: " + value);
  }
  if (!differs) lines.clear();
  return lines;
}

}  // namespace martlet::config
