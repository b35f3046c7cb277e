#include "bucket/s3_bucket.h"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <thread>
#include <vector>

#include <absl/status/status.h>
#include <absl/strings/escaping.h>
#include <absl/strings/str_cat.h>
#include <openssl/evp.h>
#include <openssl/sha.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/random.h"
#include "bucket/curl_session.h"
#include "bucket/s3_responses.h"

namespace martlet::bucket {
namespace {

std::string Sha256Of(std::span<const std::string> parts) {
  EVP_MD_CTX* const context = ::EVP_MD_CTX_new();
  CHECK(context != nullptr && ::EVP_DigestInit_ex(context, ::EVP_sha256(), nullptr) == 1);
  for (const std::string& part : parts) ::EVP_DigestUpdate(context, part.data(), part.size());
  std::string digest(SHA256_DIGEST_LENGTH, '\0');
  ::EVP_DigestFinal_ex(context, reinterpret_cast<unsigned char*>(digest.data()), nullptr);
  ::EVP_MD_CTX_free(context);
  return absl::BytesToHexString(digest);
}

class S3Bucket final : public Bucket {
 public:
  S3Bucket(const OffloadOptions& options, const Location& location, const std::string& region,
           const Cancelled& cancelled)
      : url_(BucketUrl(options.endpoint, region, location.bucket) + "/"),
        prefix_(location.path),
        credentials_file_(options.credentials_file),
        cancelled_(cancelled),
        session_(region, options.ca_file.empty() ? Variable("AWS_CA_BUNDLE") : options.ca_file,
                 cancelled) {}

  absl::Status Put(const std::string& name, std::span<const std::string> parts) override {
    std::string response;
    return Request({"PUT", UrlOf(name), {}, parts}, response);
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
    constexpr size_t kPagesMax = 10'000;
    constexpr size_t kNameBytesMax = size_t{256} << 20;
    const std::string path = prefix_ + folder + "/";
    const std::string query = "list-type=2&prefix=" + session_.Escape(path + prefix);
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

 private:
  std::string UrlOf(const std::string& name) const { return url_ + prefix_ + name; }

  // The credentials are read each time, which costs little beside a request.
  absl::Status Attempt(const HttpRequest& request, std::string& response) {
    const absl::StatusOr<Credentials> credentials = FindCredentials(credentials_file_);
    if (!credentials.ok()) return credentials.status();
    const absl::StatusOr<int64_t> status = session_.Send(request, *credentials, response);
    return status.ok() ? StatusOfResponse(*status, response) : status.status();
  }

  // Callers repeat a failed request too, after longer pauses.
  absl::Status Request(HttpRequest request, std::string& response) {
    constexpr std::chrono::milliseconds kStep(10);
    request.headers.push_back("x-amz-content-sha256: " + Sha256Of(request.body));
    absl::Status status = Attempt(request, response);
    for (const uint32_t steps_max : {10U, 30U, 90U}) {
      if (!absl::IsUnavailable(status)) break;
      for (uint32_t steps = random_.Below(steps_max); steps > 0 && !cancelled_; --steps)
        std::this_thread::sleep_for(kStep);
      status = Attempt(request, response);
    }
    return {status.code(),
            absl::StrCat(request.method, " ", request.url.substr(0, request.url.find('?')), ": ",
                         status.message())};
  }

  const std::string url_;
  const std::string prefix_;
  const std::string credentials_file_;
  const Cancelled& cancelled_;
  CurlSession session_;
  base::Random random_{base::MonotonicNanoseconds()};
};

}  // namespace

absl::StatusOr<std::unique_ptr<Bucket>> OpenS3(const OffloadOptions& options,
                                               const Location& location,
                                               const Cancelled& cancelled) {
  if (absl::Status loaded = LoadCurl(); !loaded.ok()) return loaded;
  const std::string region =
      options.region.empty() ? Variable("AWS_REGION", Variable("AWS_DEFAULT_REGION", "us-east-1"))
                             : options.region;
  return std::make_unique<S3Bucket>(options, location, region, cancelled);
}

}  // namespace martlet::bucket
