#include "http/target.h"

#include <algorithm>
#include <utility>

#include <absl/strings/escaping.h>
#include <absl/strings/str_replace.h>

namespace martlet::http {
namespace {

std::string CredentialsHeader(const char* name, const base::Url& url) {
  if (!url.has_user) return {};
  return std::string(name) + ": Basic " + absl::Base64Escape(url.user + ":" + url.password) +
         "\r\n";
}

// `resource` begins with a slash.
std::string ResolveReference(std::string_view resource, std::string_view reference) {
  if (reference.starts_with('/')) return std::string(reference);
  std::string path(resource.substr(0, resource.find('?')));
  if (reference.starts_with('?')) return path.append(reference);
  path.resize(path.rfind('/'));
  while (reference.starts_with("./") || reference.starts_with("../")) {
    if (reference[1] == '.' && !path.empty()) path.resize(path.rfind('/'));
    reference.remove_prefix(reference.find('/') + 1);
  }
  return path.append("/").append(reference);
}

}  // namespace

std::optional<Target> Target::Parse(std::string_view text) {
  std::optional<base::Url> parsed = base::ParseUrl(text);
  if (!parsed || (parsed->scheme != "http" && parsed->scheme != "https") ||
      parsed->hostname().empty()) {
    return std::nullopt;
  }
  text = text.substr(0, text.find('#')).substr(text.find("//") + 2);
  std::string rest(text.substr(std::min(text.find_first_of("/?"), text.size())));
  if (!rest.starts_with('/')) rest.insert(0, "/");
  return Target{*std::move(parsed), absl::StrReplaceAll(rest, {{" ", "%20"}})};
}

std::optional<Target> Target::Follow(std::string_view location) const {
  const std::optional<base::Url> reference = base::ParseUrl(location);
  if (!reference || location.empty()) return std::nullopt;
  std::string text(location);
  if (location.starts_with("//")) {
    text.insert(0, url.scheme + ":");
  } else if (reference->scheme.empty()) {
    text = url.scheme + "://" + url.host + ResolveReference(resource, location);
  }
  std::optional<Target> next = Parse(text);
  if (next && !next->url.has_user && next->url.scheme == url.scheme &&
      next->HostAndPort() == HostAndPort()) {
    next->url.has_user = url.has_user;
    next->url.user = url.user;
    next->url.password = url.password;
  }
  return next;
}

std::string Target::port() const {
  if (!url.port().empty()) return url.port();
  return uses_tls() ? "443" : "80";
}

std::string RequestText(const Target& target, const Target* proxy, std::string_view content_type,
                        std::string_view body) {
  std::string text = body.empty() ? "GET " : "POST ";
  if (proxy != nullptr) text += "http://" + target.url.host;
  text += target.resource + " HTTP/1.1\r\nHost: " + target.url.host +
          "\r\nUser-Agent: martlet-server\r\nConnection: close\r\n" +
          CredentialsHeader("Authorization", target.url);
  if (proxy != nullptr) text += CredentialsHeader("Proxy-Authorization", proxy->url);
  if (!body.empty()) {
    text.append("Content-Type: ").append(content_type);
    text += "\r\nContent-Length: " + std::to_string(body.size()) + "\r\n";
  }
  return text.append("\r\n").append(body);
}

}  // namespace martlet::http
