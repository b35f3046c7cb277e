// Gets the temporary keys of an IAM role, and renews them.
#pragma once

#include <string>
#include <thread>

#include <absl/status/statusor.h>

#include "bucket/bucket.h"
#include "bucket/role_protocol.h"
#include "http/curl_session.h"

namespace martlet::bucket {

/// All threads of the process share the keys of a source. A further thread renews them, and a
/// request waits for that only if there are none that S3 may accept.
///
/// Thread: one, beside its own.
class RoleCredentials {
 public:
  /// REQUIRES: http::LoadCurl() has succeeded, and the source has a kind.
  RoleCredentials(RoleSource source, const Cancelled& cancelled);
  ~RoleCredentials();
  RoleCredentials(const RoleCredentials&) = delete;
  RoleCredentials& operator=(const RoleCredentials&) = delete;

  absl::StatusOr<Credentials> Get();
  /// S3 says that these have expired, whatever this host's clock shows.
  void OnExpired(const Credentials& credentials);

 private:
  struct Shared;

  static Shared& SharedFor(const RoleSource& source);
  void Renew();
  absl::StatusOr<RoleKeys> Fetch();
  absl::StatusOr<std::string> AskWithWebIdentity(const std::string& token);
  absl::StatusOr<std::string> AskInstance();
  absl::StatusOr<std::string> Send(http::HttpRequest request, const std::string& secret);

  const RoleSource source_;
  const Cancelled& cancelled_;
  Shared& shared_;
  Cancelled stops_ = false;
  http::CurlSession session_;  // the renewer's
  std::thread renewer_;
};

}  // namespace martlet::bucket
