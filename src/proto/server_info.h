// The INFO of a server: its members, and a template that makes it cheap for each connection.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include <absl/status/statusor.h>

#include <martlet/version.h>

namespace martlet::proto {

/// All members of an INFO that clients can see (docs/internals/spec/client-protocol.md section 3).
/// Empty, false and zero members are omitted from the text, except those marked "always".
struct ServerInfo {
  std::string server_id;                    // always; public server nkey
  std::string server_name;                  // always
  std::string version = kReferenceVersion;  // always
  int proto = kProtocol;                    // always
  std::string git_commit;
  std::string go = "c++23";  // always; the language in which the server is written
  std::string host;          // always
  int port = 0;              // always
  bool headers = true;       // always
  bool auth_required = false;
  bool tls_required = false;
  bool tls_verify = false;
  bool tls_available = false;
  int64_t max_payload = 0;  // always; -1: none
  bool jetstream = false;
  uint64_t client_id = 0;  // per connection
  std::string client_ip;   // per connection
  std::string nonce;       // per connection; only in the first INFO
  std::string cluster;
  std::string domain;                     // JetStream domain
  std::vector<std::string> connect_urls;  // host:port
  bool ldm = false;                       // lame duck mode
  bool connect_info = false;              // this INFO answers the first PING, ...
  std::string remote_account;             // ... contains the account ...
  bool acc_is_sys = false;                // ... and whether it is the system account
  int api_lvl = kApiLevel;
  std::string xkey;                                       // public curve key
  std::string impl = std::string("martlet/") + kVersion;  // not in the reference
};

/// Appends `INFO {json} ` and CR LF, with the members in the reference's order. The blank after the
/// JSON is intended.
void WriteInfo(const ServerInfo& info, std::string& out);

/// Reads the argument of an INFO. Missing members become empty, false and zero. Unknown members and
/// those of a wrong type are skipped, and connect_urls is not read. Only invalid JSON is an error.
absl::StatusOr<ServerInfo> ReadInfo(std::string_view text);

/// One INFO for many connections. The text that they share is written once, by the constructor.
///
/// Thread:     any. It never changes, so shards can read it at the same time.
class InfoTemplate {
 public:
  /// `shared` is only borrowed for the call. Its client_id, client_ip and nonce are ignored.
  explicit InfoTemplate(const ServerInfo& shared);

  /// Appends the INFO of one connection. An empty `client_ip` or `nonce` and a client_id of 0 are
  /// omitted. Both texts are copied without escaping, because numeric addresses and base64 need
  /// none.
  void Append(uint64_t client_id, std::string_view client_ip, std::string_view nonce,
              std::string& out) const;

 private:
  std::string head_;  // "INFO {" up to the place of client_id
  std::string tail_;
};

}  // namespace martlet::proto
