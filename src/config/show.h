// Settings as text, for the tables of keys. A reload finds changes by comparing these texts.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include <martlet/options.h>

namespace martlet::config::show {

// Values, as Go prints them.
std::string Text(const std::string& value);
std::string Text(bool value);
std::string Text(int64_t value);
std::string Text(int32_t value);
std::string Text(uint32_t value);
std::string Text(std::chrono::nanoseconds value);
std::string Text(IoBackend value);
std::string Text(Profile value);
std::string Text(LogFormat value);
std::string Text(StoreCipher value);
std::string Text(JetStreamScope value);
std::string Text(const std::vector<std::string>& values);
std::string Text(const std::map<std::string, std::string>& values);
std::string Text(const TlsOptions& tls);
/// A size as in the reference's log: "1.50 GB".
std::string Bytes(int64_t count);
/// A short digest, which tells only whether two secrets differ; empty for an empty one.
std::string Secret(const std::string& value);
/// URLs with such a digest in the place of each password.
std::string Urls(const std::vector<std::string>& urls);

template <auto kMember>
std::string Of(const Options& options) {
  return Text(options.*kMember);
}
template <auto kBlock, auto kMember>
std::string In(const Options& options) {
  return Text((options.*kBlock).*kMember);
}
// The reference has the opposite of it.
template <bool Options::*kMember>
std::string NotOf(const Options& options) {
  return Text(!(options.*kMember));
}

// Members of blocks, and whole blocks. A secret appears only as a digest.
std::string AccessPassword(const Options& options);
std::string AccessToken(const Options& options);
std::string AccessUser(const Options& options);
std::string AuthCallout(const Options& options);
std::string DefaultSentinel(const Options& options);
std::string PinnedAccounts(const Options& options);
std::string ResolverTls(const Options& options);
std::string TrustedKeys(const Options& options);
std::string GlobalMappings(const Options& options);
std::string Accounts(const Options& options);
std::string AuthTimeout(const Options& options);
std::string ClientTls(const Options& options);
std::string ClusterAwaitsMesh(const Options& options);
std::string ClusterHost(const Options& options);
std::string ClusterPort(const Options& options);
std::string ClusterRest(const Options& options);
std::string ClusterRoutes(const Options& options);
std::string JetStreamLimits(const Options& options);
std::string MqttText(const Options& options);
std::string NkeyUsers(const Options& options);
std::string NoAuthUser(const Options& options);
std::string OcspCacheText(const Options& options);
std::string OcspText(const Options& options);
std::string PasswordUsers(const Options& options);
std::string PinnedCerts(const Options& options);
std::string TlsFallback(const Options& options);
std::string TlsFirst(const Options& options);
std::string TlsMap(const Options& options);
std::string TlsRateLimit(const Options& options);
std::string TlsTimeout(const Options& options);
std::string TrustedProxies(const Options& options);
std::string WebsocketText(const Options& options);
std::string WebsocketTls(const Options& options);

}  // namespace martlet::config::show
