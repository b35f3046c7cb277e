// INFO and CONNECT on a link between a leaf node and a hub.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include <absl/status/statusor.h>

#include <martlet/options.h>

namespace martlet::proto {

/// Empty, false and zero members are omitted from the text, except those marked "always".
///
/// Source: docs/internals/spec/leafnodes.md section 1.1.
struct LeafInfo {
  std::string server_id = {};    // always
  std::string server_name = {};  // always
  std::string version = {};      // always
  int64_t proto = 0;             // always
  std::string go = {};           // always
  std::string host = {};         // always
  int64_t port = 0;              // always
  bool headers = false;          // always
  bool auth_required = false;
  bool tls_required = false;
  bool tls_verify = false;
  int64_t max_payload = 0;  // always
  bool jetstream = false;
  std::string ip = {};
  int64_t client_id = 0;
  std::string nonce = {};
  std::string cluster = {};
  std::string domain = {};
  std::vector<std::string> ws_connect_urls = {};
  std::string compression = {};  // empty: not supported
  bool connect_info = false;     // it answers the CONNECT
  std::string remote_account = {};
  bool acc_is_sys = false;
  int64_t api_lvl = 0;
  SubjectRules import = {};                     // what the receiver may subscribe to
  SubjectRules exports = {};                    // what it may publish
  bool info_on_connect = false;                 // an INFO will answer the CONNECT
  std::vector<std::string> leafnode_urls = {};  // always beside info_on_connect
  /// Not in the reference: the sender takes queue messages whose first member has left.
  bool martlet_passes_on = false;
  /// Not in the reference: the sender keeps the queue groups of accounts apart.
  bool martlet_groups = false;

  friend bool operator==(const LeafInfo&, const LeafInfo&) = default;
};

/// Empty, false and zero members are omitted from the text.
///
/// Source: docs/internals/spec/leafnodes.md section 1.2.
struct LeafConnect {
  std::string version = {};
  std::string nkey = {};
  std::string jwt = {};
  std::string sig = {};
  std::string user = {};
  std::string pass = {};
  std::string auth_token = {};
  std::string server_id = {};
  std::string domain = {};
  std::string name = {};
  bool is_hub = false;
  std::string cluster = {};
  bool headers = false;
  bool jetstream = false;
  std::vector<std::string> deny_pub = {};
  bool isolate = false;
  std::string compress_mode = {};
  std::string remote_account = {};
  int64_t protocol = 0;
  std::string proxy_sig = {};      // added by a trusted proxy
  std::string lang = {};           // only clients send it
  std::string gateway = {};        // only gateways send it
  bool martlet_passes_on = false;  // as in LeafInfo
  bool martlet_groups = false;     // the same

  friend bool operator==(const LeafConnect&, const LeafConnect&) = default;
};

/// The whole line, with its verb and CR LF.
std::string LineOf(const LeafInfo& info);
std::string LineOf(const LeafConnect& connect);

/// These read the argument of the line. Unknown members are skipped. Invalid JSON and a member of
/// the wrong type are errors, with a text for the log.
absl::StatusOr<LeafInfo> ReadLeafInfo(std::string_view text);
absl::StatusOr<LeafConnect> ReadLeafConnect(std::string_view text);

}  // namespace martlet::proto
