#include "bucket/s3_bucket.h"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include <absl/status/status.h>
#include <absl/strings/escaping.h>
#include <absl/strings/str_cat.h>

#include "base/clock.h"
#include "base/random.h"
#include "bucket/role_credentials.h"
#include "bucket/s3_responses.h"
#include "bucket/signature.h"
#include "http/curl_session.h"

namespace martlet::bucket {
namespace {

// Object Lock requires one of these. All services know the first, but FIPS mode lacks MD5.
std::string ChecksumHeader(std::span<const std::string> parts) {
  const std::string md5 = Md5Of(parts);
  return md5.empty() ? "x-amz-checksum-sha256: " + absl::Base64Escape(Sha256Of(parts))
                     : "content-md5: " + absl::Base64Escape(md5);
}

std::vector<std::string> EncryptionHeaders(const OffloadOptions& options) {
  std::vector<std::string> headers;
  if (!options.server_side_encryption.empty())
    headers.push_back("x-amz-server-side-encryption: " + options.server_side_encryption);
  if (!options.kms_key_id.empty())
    headers.push_back("x-amz-server-side-encryption-aws-kms-key-id: " + options.kms_key_id);
  return headers;
}

std::string RegionOf(const OffloadOptions& options) {
  return options.region.empty()
             ? Variable("AWS_REGION", Variable("AWS_DEFAULT_REGION", "us-east-1"))
             : options.region;
}

class S3Bucket final : public Bucket {
 public:
  S3Bucket(const OffloadOptions& options, const Location& location, const std::string& region,
           const Cancelled& cancelled)
      : url_(BucketUrl(options.endpoint, region, location.bucket, options.virtual_hosted) + "/"),
        endpoint_(options.endpoint),
        region_(region),
        prefix_(location.path),
        credentials_file_(options.credentials_file),
        instance_role_(options.instance_role),
        encryption_headers_(EncryptionHeaders(options)),
        cancelled_(cancelled),
        session_(options.ca_file.empty() ? Variable("AWS_CA_BUNDLE") : options.ca_file, cancelled) {
  }

  absl::Status Put(const std::string& name, std::span<const std::string> parts) override {
    return PutIf({}, name, parts);
  }

  absl::Status Get(const std::string& name, uint64_t offset, size_t bytes,
                   std::string& out) override {
    constexpr size_t kErrorBytesMax = size_t{64} << 10;
    out.reserve(bytes);
    const absl::Status status =
        Request({"GET",
                 UrlOf(name),
                 {absl::StrCat("range: bytes=", offset, "-", offset + bytes - 1)},
                 {},
                 std::max(bytes, kErrorBytesMax)},
                out);
    return !status.ok() || out.size() == bytes
               ? status
               : absl::DataLossError("object " + name + " is truncated");
  }

  absl::Status Delete(const std::string& name) override {
    std::string response;
    const absl::Status status = Request({"DELETE", UrlOf(name)}, response);
    return absl::IsNotFound(status) ? absl::OkStatus() : status;
  }

  absl::Status List(const std::string& folder, const std::string& prefix,
                    std::vector<std::string>& out) override {
    return ListBelow(prefix_ + folder + "/", prefix, "", out);
  }

  absl::Status ListFolders(std::vector<std::string>& out) override {
    std::vector<std::string> keys;
    absl::Status status = ListBelow(prefix_, "", "delimiter=%2F&", keys);
    std::set<std::string> folders;
    for (const std::string& key : keys) {
      if (const size_t end = key.find('/'); end != key.npos) folders.insert(key.substr(0, end));
    }
    out.assign(folders.begin(), folders.end());
    return status;
  }

  absl::Status GetVersioned(const std::string& name, VersionedText& out) override {
    absl::Status status = Request({"GET", UrlOf(name), {}, {}, kVersionedBytesMax}, out.text);
    const std::string& etag = session_.details().etag;
    const bool is_usable =
        !etag.empty() && std::ranges::all_of(etag, [](char c) { return c > ' ' && c <= '~'; });
    out.version = is_usable ? etag : kNoVersion;
    if (!absl::IsNotFound(status)) return status;
    out = {};
    return absl::OkStatus();
  }

  absl::Status Swap(const std::string& name, const std::optional<std::string>& version,
                    const std::string& text) override {
    if (version == kNoVersion) return absl::UnimplementedError("the service sends no ETag");
    const std::string condition = !version           ? ""
                                  : version->empty() ? "if-none-match: *"
                                                     : "if-match: " + *version;
    const absl::Status status = PutIf(condition, name, {&text, 1});
    return absl::IsNotFound(status) ? absl::AbortedError(status.message()) : status;
  }

 private:
  static constexpr size_t kSmallBytes = size_t{512} << 10;
  static constexpr const char* kNoVersion = " ";

  absl::Status PutIf(const std::string& condition, const std::string& name,
                     std::span<const std::string> parts) {
    std::string response;
    http::HttpRequest request = {"PUT", UrlOf(name), encryption_headers_, parts};
    request.headers.push_back(ChecksumHeader(parts));
    if (!condition.empty()) request.headers.push_back(condition);
    return Request(std::move(request), response);
  }

  // The members of the query are in the order that the signature needs.
  absl::Status ListBelow(const std::string& path, const std::string& prefix, const char* delimiter,
                         std::vector<std::string>& out) {
    constexpr size_t kPagesMax = 10'000;
    constexpr size_t kNameBytesMax = size_t{256} << 20;
    const std::string query =
        absl::StrCat(delimiter, "list-type=2&prefix=", session_.Escape(path + prefix));
    std::string response;
    std::string token;
    out.clear();
    for (size_t pages = 0, bytes = 0; pages < kPagesMax && bytes < kNameBytesMax; ++pages) {
      if (absl::Status got = Request({"GET", absl::StrCat(url_, "?", token, query)}, response);
          !got.ok())
        return got;
      const std::optional<ListPage> page = ParseListPage(response);
      if (!page) break;
      for (const std::string& key : page->keys) {
        if (key.starts_with(path)) out.push_back(key.substr(path.size()));
        bytes += key.size();
      }
      if (page->next_token.empty()) return absl::OkStatus();
      token = "continuation-token=" + session_.Escape(page->next_token) + "&";
    }
    return absl::FailedPreconditionError("the list of " + url_ + path +
                                         " is malformed or too long");
  }

  static bool IsSmall(const http::HttpRequest& request) {
    size_t bytes = 0;
    for (const std::string& part : request.body) bytes += part.size();
    return bytes <= kSmallBytes;
  }

  std::string UrlOf(const std::string& name) const { return url_ + prefix_ + name; }

  // Files and variables are read each time, which costs little beside a request.
  absl::StatusOr<Credentials> Keys() {
    absl::StatusOr<Credentials> found = absl::NotFoundError("");
    if (!instance_role_) found = FindCredentials(credentials_file_);
    if (!absl::IsNotFound(found.status())) return found;
    if (!role_) {
      absl::StatusOr<RoleSource> source = FindRoleSource(
          instance_role_, endpoint_, region_, [](const char* name) { return Variable(name); });
      if (!source.ok()) return source.status();
      if (source->kind == RoleSource::Kind::kNone)
        return absl::UnauthenticatedError(absl::StrCat(
            found.status().message(), "; to use the role of an EC2 instance, set instance_role"));
      role_.emplace(*std::move(source), cancelled_);
    }
    return role_->Get();
  }

  absl::Status Attempt(http::HttpRequest request, const std::string& body_sha256,
                       std::string& response) {
    const absl::StatusOr<Credentials> keys = Keys();
    if (!keys.ok()) return keys.status();
    const Signer signer = {*keys, region_, base::UnixNanoseconds() / 1'000'000'000};
    request.headers = signer.Sign(request.method, request.url, request.headers, body_sha256);
    const absl::StatusOr<int64_t> code = session_.Send(request, response);
    if (!code.ok()) return code.status();
    absl::Status status = StatusOfResponse(*code, response, keys->session_token);
    if (!absl::IsUnauthenticated(status) || !role_) return status;
    role_->OnExpired(*keys);
    return absl::UnavailableError(status.message());
  }

  // Callers repeat a failed request too, after longer pauses.
  absl::Status Request(http::HttpRequest request, std::string& response) {
    constexpr std::chrono::milliseconds kStep(10);
    // The socket's buffer hides the progress of the end of a large upload.
    request.may_be_doubled = IsSmall(request);
    const std::string body_sha256 = Sha256Of(request.body);
    absl::Status status = Attempt(request, body_sha256, response);
    for (const uint32_t steps_max : {10U, 30U, 90U}) {
      if (!absl::IsUnavailable(status)) break;
      for (uint32_t steps = random_.Below(steps_max); steps > 0 && !cancelled_; --steps)
        std::this_thread::sleep_for(kStep);
      status = Attempt(request, body_sha256, response);
    }
    return {status.code(),
            absl::StrCat(request.method, " ", request.url.substr(0, request.url.find('?')), ": ",
                         status.message())};
  }

  const std::string url_;
  const std::string endpoint_;
  const std::string region_;
  const std::string prefix_;
  const std::string credentials_file_;
  const bool instance_role_;
  const std::vector<std::string> encryption_headers_;
  const Cancelled& cancelled_;
  http::CurlSession session_;
  std::optional<RoleCredentials> role_;
  base::Random random_{base::MonotonicNanoseconds()};
};

}  // namespace

absl::StatusOr<std::unique_ptr<Bucket>> OpenS3(const OffloadOptions& options,
                                               const Location& location,
                                               const Cancelled& cancelled) {
  if (absl::Status loaded = http::LoadCurl(); !loaded.ok()) return loaded;
  return std::make_unique<S3Bucket>(options, location, RegionOf(options), cancelled);
}

absl::Status CheckTokenService(const OffloadOptions& options) {
  if (options.endpoint.empty() || options.instance_role ||
      !absl::IsNotFound(FindCredentials(options.credentials_file).status()))
    return absl::OkStatus();
  const absl::Status status =
      FindRoleSource(false, options.endpoint, RegionOf(options), [](const char* name) {
        return Variable(name);
      }).status();
  return absl::IsPermissionDenied(status) ? status : absl::OkStatus();
}

}  // namespace martlet::bucket
