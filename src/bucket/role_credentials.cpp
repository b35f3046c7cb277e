#include "bucket/role_credentials.h"

#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <map>
#include <mutex>
#include <optional>
#include <utility>
#include <vector>

#include <absl/status/status.h>
#include <absl/strings/ascii.h>
#include <absl/strings/str_cat.h>

#include "base/clock.h"
#include "base/exceptions.h"
#include "bucket/s3_responses.h"

namespace martlet::bucket {
namespace {

int64_t UnixSeconds() { return base::UnixNanoseconds() / 1'000'000'000; }

const char* NameOf(RoleSource::Kind kind) {
  if (kind == RoleSource::Kind::kWebIdentity) return "STS";
  return kind == RoleSource::Kind::kContainer ? "the container's credentials service"
                                              : "the instance's metadata service";
}

}  // namespace

struct RoleCredentials::Shared {
  std::mutex mutex;
  std::condition_variable changed;
  RoleKeys keys;
  absl::Status status;  // of the last attempt
  int64_t renews_at = 0;
  bool has_keys = false;  // that S3 has not refused
  bool is_renewing = false;
};

RoleCredentials::RoleCredentials(RoleSource source, const Cancelled& cancelled)
    : source_(std::move(source)),
      cancelled_(cancelled),
      shared_(SharedFor(source_)),
      session_(Variable("AWS_CA_BUNDLE"), stops_) {}

RoleCredentials::~RoleCredentials() {
  stops_ = true;
  if (renewer_.joinable()) renewer_.join();
}

RoleCredentials::Shared& RoleCredentials::SharedFor(const RoleSource& source) {
  struct All {
    std::mutex mutex;
    std::map<std::string, Shared> by_source;
  };
  // It is never destroyed, since a worker that hangs can outlive its server.
  static All& all = *new All;
  const std::lock_guard lock(all.mutex);
  return all.by_source[source.url + " " + source.role];
}

// S3 judges keys that seem to have expired. This host's clock may be wrong, and AWS extends those
// of an instance during an outage of its metadata service.
absl::StatusOr<Credentials> RoleCredentials::Get() {
  constexpr std::chrono::milliseconds kPoll(20);
  std::unique_lock lock(shared_.mutex);
  for (bool has_waited = false; !cancelled_; has_waited = true) {
    if (!shared_.is_renewing && UnixSeconds() >= shared_.renews_at &&
        (!has_waited || shared_.status.ok())) {
      // An earlier one has left the lock for good.
      if (renewer_.joinable()) renewer_.join();
      const int error = base::StartThread(renewer_, [this] { Renew(); });
      if (error != 0) return absl::UnavailableError(base::ThreadRefusal(error));
      shared_.is_renewing = true;
    }
    if (shared_.has_keys) return shared_.keys.credentials;
    if (!shared_.is_renewing) return shared_.status;
    shared_.changed.wait_for(lock, kPoll);
  }
  return absl::CancelledError("the request was abandoned");
}

void RoleCredentials::Renew() {
  absl::StatusOr<RoleKeys> fetched = Fetch();
  const std::lock_guard lock(shared_.mutex);
  shared_.is_renewing = false;
  shared_.changed.notify_all();
  if (absl::IsCancelled(fetched.status())) return;
  shared_.status = fetched.status();
  if (fetched.ok()) shared_.keys = *std::move(fetched);
  shared_.has_keys |= shared_.status.ok();
  shared_.renews_at = RenewalTime(UnixSeconds(), shared_.status.ok() ? shared_.keys.expires_at : 0);
}

void RoleCredentials::OnExpired(const Credentials& credentials) {
  const std::lock_guard lock(shared_.mutex);
  if (shared_.keys.credentials.session_token != credentials.session_token) return;
  if (std::exchange(shared_.has_keys, false)) shared_.renews_at = 0;
}

absl::StatusOr<RoleKeys> RoleCredentials::Fetch() {
  absl::StatusOr<std::string> token = source_.token;
  if (!source_.token_file.empty()) token = ReadCredentialsFile(source_.token_file);
  if (!token.ok()) return token.status();
  absl::StripAsciiWhitespace(&*token);
  if (!IsPrintable(*token))
    return absl::UnauthenticatedError("the token for the credentials has a control character");
  const bool is_sts = source_.kind == RoleSource::Kind::kWebIdentity;
  absl::StatusOr<std::string> text;
  if (source_.kind == RoleSource::Kind::kContainer) {
    http::HttpRequest request = {"GET", source_.url};
    if (!token->empty()) request.headers.push_back("authorization: " + *token);
    text = Send(std::move(request), *token);
  } else {
    text = is_sts ? AskWithWebIdentity(*token) : AskInstance();
  }
  if (!text.ok()) return text.status();
  if (std::optional<RoleKeys> keys = is_sts ? ParseRoleXml(*text) : ParseRoleJson(*text))
    return *std::move(keys);
  return absl::UnauthenticatedError(
      absl::StrCat("the response of ", NameOf(source_.kind), " has no keys"));
}

absl::StatusOr<std::string> RoleCredentials::AskWithWebIdentity(const std::string& token) {
  const std::string form = absl::StrCat(
      "Action=AssumeRoleWithWebIdentity&Version=2011-06-15&RoleArn=", session_.Escape(source_.role),
      "&RoleSessionName=", session_.Escape(source_.session),
      "&WebIdentityToken=", session_.Escape(token));
  return Send(
      {"POST", source_.url, {"content-type: application/x-www-form-urlencoded"}, {&form, 1}},
      token);
}

// Only version 2 of that service, which new instances require.
absl::StatusOr<std::string> RoleCredentials::AskInstance() {
  const std::string roles = source_.url + "/latest/meta-data/iam/security-credentials/";
  absl::StatusOr<std::string> token =
      Send({"PUT",
            source_.url + "/latest/api/token",
            {"x-aws-ec2-metadata-token-ttl-seconds: 60", "content-length: 0"}},
           {});
  if (absl::IsUnavailable(token.status()))
    return absl::UnavailableError(absl::StrCat(
        token.status().message(), "; in a container, the instance needs a hop limit of 2"));
  if (!token.ok()) return token;
  if (!IsPrintable(*token))
    return absl::UnauthenticatedError("the instance's metadata service has sent a malformed token");
  const std::vector<std::string> headers = {"x-aws-ec2-metadata-token: " + *token};
  absl::StatusOr<std::string> role = Send({"GET", roles, headers}, *token);
  if (!role.ok()) return role;
  return Send({"GET", roles + session_.Escape(role->substr(0, role->find('\n'))), headers}, *token);
}

absl::StatusOr<std::string> RoleCredentials::Send(http::HttpRequest request,
                                                  const std::string& secret) {
  request.response_bytes_max = size_t{64} << 10;
  request.timeout = std::chrono::seconds(5);
  if (source_.kind != RoleSource::Kind::kWebIdentity) request.proxy = "";
  std::string response;
  const absl::StatusOr<int64_t> code = session_.Send(request, response);
  const absl::Status status = code.ok() ? StatusOfResponse(*code, response, secret) : code.status();
  if (status.ok()) return response;
  // No failure of this service may pass for a missing or damaged object.
  const bool keeps_code = absl::IsUnavailable(status) || absl::IsCancelled(status);
  return absl::Status(
      keeps_code ? status.code() : absl::StatusCode::kUnauthenticated,
      absl::StrCat("cannot get credentials from ", NameOf(source_.kind), ": ", status.message()));
}

}  // namespace martlet::bucket
