// The names of a remote in `leafnodes.remotes`.
#pragma once

#include <optional>
#include <string>

#include <martlet/options.h>

#include "base/go_text.h"
#include "base/url.h"

namespace martlet::base {

inline std::string LocalAccountOf(const LeafRemoteOptions& remote) {
  return remote.account.empty() ? "$G" : remote.account;
}

/// Remotes with equal keys are the same one, also across a reload. A key contains secrets.
inline std::string RemoteKey(const LeafRemoteOptions& remote) {
  std::string key;
  for (const std::string& url : remote.urls) key += GoQuote(url);
  return key + " " + GoQuote(LocalAccountOf(remote)) + GoQuote(remote.credentials_file) +
         GoQuote(remote.nkey_seed);
}

/// `["nats://a:1" "nats://b:xxxxx@c:2"]`, without passwords and tokens.
inline std::string ShownRemoteUrls(const LeafRemoteOptions& remote) {
  std::string urls;
  for (const std::string& text : remote.urls) {
    std::optional<Url> url = ParseUrl(text);
    if (url && url->has_user && !url->has_password) url->user = "xxxxx";
    urls += (urls.empty() ? "" : " ") + GoQuote(url ? url->Redacted() : "[REDACTED]");
  }
  return "[" + urls + "]";
}

/// As the reference names a remote in its log and its errors.
inline std::string ShownRemoteName(const LeafRemoteOptions& remote) {
  std::string name =
      "urls=" + ShownRemoteUrls(remote) + ", account=" + GoQuote(LocalAccountOf(remote));
  if (!remote.credentials_file.empty()) {
    name += ", credentials=" + GoQuote(remote.credentials_file);
  } else if (!remote.nkey_seed.empty()) {
    name += ", nkey=\"[REDACTED]\"";
  }
  return name;
}

}  // namespace martlet::base
