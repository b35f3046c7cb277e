#include "monitor/remotes.h"

#include <algorithm>
#include <chrono>

#include "base/go_text.h"
#include "base/url.h"
#include "monitor/go_values.h"

namespace martlet::monitor {
namespace {

// As Go prints a list of URLs. A user without a password is a token.
std::string QuotedUrls(const std::vector<std::string>& urls) {
  std::string list;
  for (const std::string& text : urls) {
    std::optional<base::Url> url = base::ParseUrl(text);
    if (!url) continue;
    if (url->has_user && !url->has_password) url->user = "xxxxx";
    list.append(list.empty() ? "" : " ").append(base::GoQuote(url->Redacted()));
  }
  return "[" + list + "]";
}

std::string_view FixOfRemote(const std::string& error) {
  const auto says = [&](std::string_view words) { return error.find(words) != error.npos; };
  if (says("refused")) return "Start that server, or correct the URL in leafnodes.remotes.";
  if (says("lookup")) return "Correct the host name in leafnodes.remotes, or its DNS record.";
  if (says("Authorization") || says("Authentication"))
    return "Give the remote the credentials of a user that may connect as a leaf node there.";
  if (says("Loop") || says("loop")) return "Remove one of the links that form the circle.";
  if (says("Duplicate")) return "Give each leaf node its own server_name.";
  if (says("luster name") || says("Cluster Name"))
    return "Give the two sides different cluster names.";
  if (says("TLS") || says("tls") || says("x509"))
    return "Check the tls blocks of the remote and of that server's leafnodes.";
  if (says("Incorrect Port") || says("wrong port"))
    return "Use the leafnodes port of that server in the URL.";
  return "Check that the server runs and that its leafnodes port is open, and read its log.";
}

}  // namespace

std::vector<std::string> HostsOf(const std::vector<std::string>& urls) {
  std::vector<std::string> hosts;
  for (const std::string& text : urls) {
    if (const auto url = base::ParseUrl(text)) hosts.push_back(url->host);
  }
  return hosts;
}

void WriteRemoteOptions(const std::vector<LeafRemoteOptions>& remotes, json::Writer& json) {
  if (remotes.empty()) return;
  json.Key("remotes");
  json.BeginArray();
  for (const LeafRemoteOptions& remote : remotes) {
    json.BeginObject();
    json.Member("local_account",
                remote.account.empty() ? subject::kGlobalAccountName : remote.account);
    if (remote.tls.enabled)
      json.Member("tls_timeout", std::chrono::duration<double>(remote.tls.timeout).count());
    json.OptionalList("urls", HostsOf(remote.urls));
    if (!remote.deny_exports.empty() || !remote.deny_imports.empty()) {
      json.Key("deny");
      json.BeginObject();
      json.OptionalList("exports", remote.deny_exports);
      json.OptionalList("imports", remote.deny_imports);
      json.EndObject();
    }
    json.EndObject();
  }
  json.EndArray();
}

std::string AddressesOf(const RemoteState& remote) {
  std::string list;
  for (const std::string& host : HostsOf(remote.urls))
    list.append(list.empty() ? "" : ", ").append(host);
  return list;
}

std::vector<std::string> RemoteErrors(const std::vector<RemoteState>& remotes) {
  std::vector<std::string> errors;
  for (const RemoteState& remote : remotes) {
    if (remote.is_connected) continue;
    errors.push_back("leafnode remote for account " + base::GoQuote(remote.account) +
                     " (urls=" + QuotedUrls(remote.urls) + ") is not connected");
  }
  std::sort(errors.begin(), errors.end());
  return errors;
}

void DiagnoseRemotes(const std::vector<RemoteState>& remotes, Diagnoses& out) {
  for (const RemoteState& remote : remotes) {
    if (remote.is_connected) continue;
    out.push_back({"remote_down", metrics::Diagnosis::Severity::kError,
                   "Account " + remote.account + " has had no link to " + AddressesOf(remote) +
                       " for " + UptimeText(static_cast<int64_t>(remote.down_ms) * 1'000'000) +
                       (remote.error.empty() ? "" : ": " + remote.error) + ".",
                   std::string(FixOfRemote(remote.error))});
  }
}

}  // namespace martlet::monitor
