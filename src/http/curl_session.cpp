#include "http/curl_session.h"

#include <algorithm>
#include <cerrno>
#include <curl/curl.h>
#include <dlfcn.h>
#include <optional>
#include <string_view>
#include <sys/socket.h>
#include <utility>

#include <absl/strings/ascii.h>
#include <absl/strings/match.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/system_ca.h"
#include "base/unique_fd.h"

namespace martlet::http {
namespace {

constexpr int kPollMs = 20;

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
  bool has_started() const { return has_started_; }
  absl::StatusOr<int64_t> Outcome(CURLcode result, HttpDetails& details) const;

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
    constexpr size_t kHeadBytesMax = size_t{128} << 10;
    Transfer& own = *static_cast<Transfer*>(self);
    const absl::string_view line(from, bytes);
    if (absl::StartsWith(line, "HTTP/"))
      own.details_.status_line = std::string(absl::StripAsciiWhitespace(line));
    if (absl::StartsWithIgnoreCase(line, kName))
      own.details_.etag = std::string(absl::StripAsciiWhitespace(line.substr(kName.size())));
    own.head_bytes_ += bytes;
    return own.head_bytes_ > kHeadBytesMax ? 0 : bytes;
  }
  // libcurl's own socket would survive an upgrade in place, and its failure would lose the errno.
  static curl_socket_t OpenSocket(void* self, curlsocktype, curl_sockaddr* to) {
    // An address without a route is skipped, so that its error hides no other, and EADDRNOTAVAIL
    // can only mean that no local port is free. The connect of UDP sends nothing.
    base::UniqueFd probe(::socket(to->family, SOCK_DGRAM | SOCK_CLOEXEC, 0));
    int error = probe && ::connect(probe.get(), &to->addr, to->addrlen) != 0 ? errno : 0;
    probe.Reset();
    if (error != ENETUNREACH && error != EADDRNOTAVAIL) {
      const int fd = ::socket(to->family, to->socktype | SOCK_CLOEXEC, to->protocol);
      if (fd >= 0) return fd;
      error = errno;
    }
    int& kept = static_cast<Transfer*>(self)->details_.error_number;
    if (!IsShortage(kept)) kept = error == EADDRNOTAVAIL ? ENETUNREACH : error;
    return CURL_SOCKET_BAD;
  }
  static CURLcode SetUpTls(CURL*, void* context, void* self) {
    const bool is_set = static_cast<Transfer*>(self)->request_.set_up_tls(context);
    return is_set ? CURLE_OK : CURLE_OUT_OF_MEMORY;
  }

  void* const multi_;
  void* const easy_ = Curl().easy_init();
  const HttpRequest& request_;
  std::string& response_;
  curl_slist* headers_ = nullptr;
  bool has_started_ = false;
  HttpDetails details_;
  char error_[CURL_ERROR_SIZE] = {};
  size_t head_bytes_ = 0;
  std::string_view unsent_;
  size_t next_part_ = 0;
  uint64_t moved_at_ns_ = base::MonotonicNanoseconds();
};

bool IsShortage(int error) {
  return error == EMFILE || error == ENFILE || error == ENOMEM || error == ENOBUFS;
}

absl::Status LoadCurl() {
  if (Curl().is_usable) return absl::OkStatus();
  return absl::FailedPreconditionError(
      "S3, OCSP and the URL resolver require libcurl.so.4 in version 7.87 or later: install "
      "libcurl4");
}

CurlSession::CurlSession(std::string ca_file, const std::atomic<bool>& cancelled)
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
  constexpr uint64_t kPollNs = kPollMs * uint64_t{1'000'000};
  constexpr uint64_t kStallNs = 1'800'000'000;
  details_ = {};
  Transfer first(*this, request, response);
  if (!first.has_started()) return absl::InternalError("libcurl cannot start");
  std::chrono::nanoseconds waited{0};
  std::string second_response;
  std::optional<Transfer> second;
  for (int count = 0; !cancelled_ && Curl().multi_perform(multi_, &count) == CURLM_OK;) {
    if (const CURLMsg* const end = Curl().multi_info_read(multi_, &count)) {
      const Transfer& ended = second && end->easy_handle != first.handle() ? *second : first;
      if (&ended != &first) response.swap(second_response);
      return ended.Outcome(end->data.result, details_);
    }
    if (request.patience && waited >= *request.patience) return absl::UnavailableError("timeout");
    if (request.may_be_doubled && !second &&
        base::MonotonicNanoseconds() - first.moved_at_ns() >= kStallNs)
      second.emplace(*this, request, second_response);
    const uint64_t before_ns = base::MonotonicNanoseconds();
    Curl().multi_poll(multi_, nullptr, 0, kPollMs, nullptr);
    waited += std::chrono::nanoseconds(std::min(base::MonotonicNanoseconds() - before_ns, kPollNs));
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
    return Curl().easy_setopt(easy_, option, value) == CURLE_OK;
  };
  for (const std::string& header : request.headers)
    headers_ = Curl().slist_append(headers_, header.c_str());
  response.clear();
  set(CURLOPT_URL, request.url.c_str());
  set(CURLOPT_PATH_AS_IS, 1L);
  set(CURLOPT_CUSTOMREQUEST, request.method.c_str());
  set(CURLOPT_HTTPHEADER, headers_);
  set(CURLOPT_HTTP_VERSION, long{CURL_HTTP_VERSION_1_1});
  if (request.proxy) {
    set(CURLOPT_PROXY, request.proxy->c_str());
    set(CURLOPT_NOPROXY, "");
    if (!request.proxy_login.empty()) set(CURLOPT_PROXYUSERPWD, request.proxy_login.c_str());
  }
  if (request.set_up_tls) {
    if (!set(CURLOPT_SSL_CTX_FUNCTION, &Transfer::SetUpTls)) return;  // a build without OpenSSL
    set(CURLOPT_SSL_CTX_DATA, this);
    set(CURLOPT_SSL_VERIFYPEER, 0L);
    set(CURLOPT_SSL_VERIFYHOST, 0L);
  }
  if (const char* const file = session.ca_file_.empty() ? SystemCaFile() : session.ca_file_.c_str())
    set(CURLOPT_CAINFO, file);
  // Or libcurl would trust the system's folder of authorities as well.
  if (!session.ca_file_.empty()) set(CURLOPT_CAPATH, static_cast<const char*>(nullptr));
  set(CURLOPT_NOSIGNAL, 1L);
  if (request.patience) {
    // libcurl gives half of this to the first address, which leaves time for the next.
    set(CURLOPT_CONNECTTIMEOUT_MS, static_cast<long>(request.patience->count() * 3 / 2 + kPollMs));
  } else {
    set(CURLOPT_CONNECTTIMEOUT, kConnectSeconds);
    set(CURLOPT_LOW_SPEED_LIMIT, kStalledBytes);
    set(CURLOPT_LOW_SPEED_TIME, kStalledSeconds);
  }
  set(CURLOPT_TIMEOUT_MS, static_cast<long>(request.timeout.count()));
  set(CURLOPT_ERRORBUFFER, error_);
  set(CURLOPT_OPENSOCKETFUNCTION, &Transfer::OpenSocket);
  set(CURLOPT_OPENSOCKETDATA, this);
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
  has_started_ = Curl().multi_add_handle(multi_, easy_) == CURLM_OK;
}

absl::StatusOr<int64_t> CurlSession::Transfer::Outcome(CURLcode result,
                                                       HttpDetails& details) const {
  long status = 0;
  long error_number = 0;
  const char* redirect_url = nullptr;
  Curl().easy_getinfo(easy_, CURLINFO_RESPONSE_CODE, &status);
  Curl().easy_getinfo(easy_, CURLINFO_OS_ERRNO, &error_number);
  Curl().easy_getinfo(easy_, CURLINFO_REDIRECT_URL, &redirect_url);
  details = details_;
  details.error = error_;
  if (redirect_url != nullptr) details.redirect_url = redirect_url;
  // Otherwise the errno is that of an address which libcurl has left behind.
  if (result != CURLE_COULDNT_CONNECT) {
    details.error_number = result == CURLE_OUT_OF_MEMORY ? ENOMEM : 0;
  } else if (error_number != 0 && !IsShortage(details.error_number)) {
    details.error_number = static_cast<int>(error_number);
  }
  if (result == CURLE_OPERATION_TIMEDOUT) details.failure = HttpDetails::Failure::kTimeout;
  if (result == CURLE_COULDNT_RESOLVE_HOST || result == CURLE_COULDNT_RESOLVE_PROXY)
    details.failure = HttpDetails::Failure::kLookup;
  // A server may refuse an upload, and close before its end.
  if (result == CURLE_OK || status >= 300) return status;
  if (result == CURLE_WRITE_ERROR)
    return absl::FailedPreconditionError("the response is too large");
  if (result == CURLE_PEER_FAILED_VERIFICATION || result == CURLE_SSL_CACERT_BADFILE)
    return absl::FailedPreconditionError(
        "the endpoint's TLS certificate cannot be verified; check its name and ca_file");
  return absl::UnavailableError(Curl().easy_strerror(result));
}

}  // namespace martlet::http
