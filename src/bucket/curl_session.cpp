#include "bucket/curl_session.h"

#include <curl/curl.h>
#include <dlfcn.h>
#include <optional>
#include <string_view>
#include <utility>

#include <absl/strings/ascii.h>
#include <absl/strings/match.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/system_ca.h"

namespace martlet::bucket {
namespace {

struct CurlLibrary {
  template <class Function>
  Function Find(const char* name) {
    void* const found = handle == nullptr ? nullptr : ::dlsym(handle, name);
    is_complete &= found != nullptr;
    return reinterpret_cast<Function>(found);
  }

  void* const handle = ::dlopen("libcurl.so.4", RTLD_NOW | RTLD_LOCAL);
  bool is_complete = true;
// NOLINTNEXTLINE(bugprone-macro-parentheses)
#define MARTLET_CURL(name) decltype(&curl_##name) name = Find<decltype(&curl_##name)>("curl_" #name)
  MARTLET_CURL(global_init);
  MARTLET_CURL(version_info);
  MARTLET_CURL(free);
  MARTLET_CURL(easy_init);
  MARTLET_CURL(easy_cleanup);
  MARTLET_CURL(easy_setopt);
  MARTLET_CURL(easy_getinfo);
  MARTLET_CURL(easy_escape);
  MARTLET_CURL(easy_strerror);
  MARTLET_CURL(slist_append);
  MARTLET_CURL(slist_free_all);
  MARTLET_CURL(multi_init);
  MARTLET_CURL(multi_cleanup);
  MARTLET_CURL(multi_add_handle);
  MARTLET_CURL(multi_remove_handle);
  MARTLET_CURL(multi_perform);
  MARTLET_CURL(multi_poll);
  MARTLET_CURL(multi_info_read);
#undef MARTLET_CURL
  // No earlier version has been tried.
  const bool is_usable =
      is_complete && version_info(CURLVERSION_NOW)->version_num >= CURL_VERSION_BITS(7, 87, 0) &&
      global_init(CURL_GLOBAL_DEFAULT) == CURLE_OK;
};

const CurlLibrary& Curl() {
  static const CurlLibrary kLibrary;
  return kLibrary;
}

}  // namespace

// One attempt. The session's multi handle keeps the connection.
class CurlSession::Transfer {
 public:
  Transfer(const CurlSession& session, const HttpRequest& request, std::string& response);
  ~Transfer() {
    Curl().multi_remove_handle(multi_, easy_);
    Curl().easy_cleanup(easy_);
    Curl().slist_free_all(headers_);
  }
  Transfer(const Transfer&) = delete;
  Transfer& operator=(const Transfer&) = delete;

  const void* handle() const { return easy_; }
  uint64_t moved_at_ns() const { return moved_at_ns_; }
  absl::StatusOr<int64_t> Outcome(CURLcode result) const;
  const std::string& etag() const { return etag_; }

 private:
  static size_t Read(char* into, size_t, size_t bytes, void* self) {
    Transfer& own = *static_cast<Transfer*>(self);
    while (own.unsent_.empty() && own.next_part_ < own.request_.body.size())
      own.unsent_ = own.request_.body[own.next_part_++];
    bytes = own.unsent_.copy(into, bytes);
    own.unsent_.remove_prefix(bytes);
    own.moved_at_ns_ = base::MonotonicNanoseconds();
    return bytes;
  }
  static size_t Write(char* from, size_t, size_t bytes, void* self) {
    Transfer& own = *static_cast<Transfer*>(self);
    if (own.response_.size() + bytes > own.request_.response_bytes_max) return 0;
    own.response_.append(from, bytes);
    own.moved_at_ns_ = base::MonotonicNanoseconds();
    return bytes;
  }
  static size_t TakeHeader(char* from, size_t, size_t bytes, void* self) {
    constexpr absl::string_view kName = "etag:";
    const absl::string_view line(from, bytes);
    if (absl::StartsWithIgnoreCase(line, kName))
      static_cast<Transfer*>(self)->etag_ =
          std::string(absl::StripAsciiWhitespace(line.substr(kName.size())));
    return bytes;
  }

  void* const multi_;
  void* const easy_ = Curl().easy_init();
  const HttpRequest& request_;
  std::string& response_;
  curl_slist* headers_ = nullptr;
  std::string etag_;
  std::string_view unsent_;
  size_t next_part_ = 0;
  uint64_t moved_at_ns_ = base::MonotonicNanoseconds();
};

absl::Status LoadCurl() {
  if (Curl().is_usable) return absl::OkStatus();
  return absl::FailedPreconditionError(
      "an s3:// url requires libcurl.so.4 in version 7.87 or later: install libcurl4");
}

CurlSession::CurlSession(std::string ca_file, const Cancelled& cancelled)
    : ca_file_(std::move(ca_file)), cancelled_(cancelled), multi_(Curl().multi_init()) {}

CurlSession::~CurlSession() { Curl().multi_cleanup(multi_); }

std::string CurlSession::Escape(const std::string& text) {
  char* const escaped = Curl().easy_escape(nullptr, text.c_str(), static_cast<int>(text.size()));
  CHECK(escaped != nullptr);
  std::string result = escaped;
  Curl().free(escaped);
  return result;
}

// curl_easy_perform() would notice a cancellation only once a second.
absl::StatusOr<int64_t> CurlSession::Send(const HttpRequest& request, std::string& response) {
  constexpr int kPollMs = 20;
  constexpr uint64_t kStallNs = 1'800'000'000;
  Transfer first(*this, request, response);
  if (first.handle() == nullptr || multi_ == nullptr)
    return absl::InternalError("libcurl cannot start");
  std::string second_response;
  std::optional<Transfer> second;
  for (int count = 0; !cancelled_ && Curl().multi_perform(multi_, &count) == CURLM_OK;) {
    if (const CURLMsg* const end = Curl().multi_info_read(multi_, &count)) {
      const Transfer& ended = second && end->easy_handle != first.handle() ? *second : first;
      if (&ended != &first) response.swap(second_response);
      etag_ = ended.etag();
      return ended.Outcome(end->data.result);
    }
    if (request.may_be_doubled && !second &&
        base::MonotonicNanoseconds() - first.moved_at_ns() >= kStallNs)
      second.emplace(*this, request, second_response);
    Curl().multi_poll(multi_, nullptr, 0, kPollMs, nullptr);
  }
  return absl::CancelledError("the request was abandoned");
}

CurlSession::Transfer::Transfer(const CurlSession& session, const HttpRequest& request,
                                std::string& response)
    : multi_(session.multi_), request_(request), response_(response) {
  constexpr long kConnectSeconds = 5;
  constexpr long kStalledSeconds = 15;
  constexpr long kStalledBytes = 1024;
  constexpr long kBufferBytes = 256 << 10;
  if (easy_ == nullptr) return;
  const auto set = [this](CURLoption option, auto value) {
    Curl().easy_setopt(easy_, option, value);
  };
  for (const std::string& header : request.headers)
    headers_ = Curl().slist_append(headers_, header.c_str());
  response.clear();
  set(CURLOPT_URL, request.url.c_str());
  set(CURLOPT_CUSTOMREQUEST, request.method.c_str());
  set(CURLOPT_HTTPHEADER, headers_);
  set(CURLOPT_HTTP_VERSION, long{CURL_HTTP_VERSION_1_1});
  if (!request.may_use_proxy) set(CURLOPT_PROXY, "");
  if (const char* const file = session.ca_file_.empty() ? SystemCaFile() : session.ca_file_.c_str())
    set(CURLOPT_CAINFO, file);
  // Or libcurl would trust the system's folder of authorities as well.
  if (!session.ca_file_.empty()) set(CURLOPT_CAPATH, static_cast<const char*>(nullptr));
  set(CURLOPT_NOSIGNAL, 1L);
  set(CURLOPT_CONNECTTIMEOUT, kConnectSeconds);
  set(CURLOPT_LOW_SPEED_LIMIT, kStalledBytes);
  set(CURLOPT_LOW_SPEED_TIME, kStalledSeconds);
  set(CURLOPT_TIMEOUT, static_cast<long>(request.timeout.count()));
  set(CURLOPT_BUFFERSIZE, kBufferBytes);
  set(CURLOPT_WRITEFUNCTION, &Transfer::Write);
  set(CURLOPT_WRITEDATA, this);
  set(CURLOPT_HEADERFUNCTION, &Transfer::TakeHeader);
  set(CURLOPT_HEADERDATA, this);
  if (!request.body.empty()) {
    curl_off_t bytes = 0;
    for (const std::string& part : request.body) bytes += std::ssize(part);
    set(CURLOPT_UPLOAD, 1L);
    set(CURLOPT_INFILESIZE_LARGE, bytes);
    set(CURLOPT_READFUNCTION, &Transfer::Read);
    set(CURLOPT_READDATA, this);
  }
  Curl().multi_add_handle(multi_, easy_);
}

absl::StatusOr<int64_t> CurlSession::Transfer::Outcome(CURLcode result) const {
  long status = 0;
  Curl().easy_getinfo(easy_, CURLINFO_RESPONSE_CODE, &status);
  // A server may refuse an upload, and close before its end.
  if (result == CURLE_OK || status >= 300) return status;
  if (result == CURLE_WRITE_ERROR)
    return absl::FailedPreconditionError("the response is too large");
  if (result == CURLE_PEER_FAILED_VERIFICATION || result == CURLE_SSL_CACERT_BADFILE)
    return absl::FailedPreconditionError(
        "the endpoint's TLS certificate cannot be verified; check its name and ca_file");
  return absl::UnavailableError(Curl().easy_strerror(result));
}

}  // namespace martlet::bucket
