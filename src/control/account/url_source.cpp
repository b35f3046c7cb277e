#include "control/account/url_source.h"

#include <chrono>
#include <optional>
#include <utility>

#include "auth/jwt.h"
#include "base/ascii.h"
#include "base/clock.h"
#include "base/go_text.h"
#include "http/curl_session.h"
#include "transport/http_client.h"

namespace martlet::control {

absl::StatusOr<std::shared_ptr<const UrlSource>> UrlSource::Create(const ResolverOptions& options) {
  std::optional<base::Url> url =
      base::ParseUrl(options.url + (options.url.ends_with('/') ? "" : "/"));
  if (!url || (url->scheme != "http" && url->scheme != "https") || url->hostname().empty()) {
    return absl::InvalidArgumentError("the account resolver needs an http or https URL");
  }
  if (absl::Status loaded = http::LoadCurl(); !loaded.ok()) return loaded;
  auto source = std::make_shared<UrlSource>();
  source->url_ = *std::move(url);
  source->url_.fragment.clear();
  if (source->url_.path.empty()) source->url_.path = "/";
  if (source->url_.scheme == "http" && !options.tls.enabled) return source;
  TlsOptions tls = options.tls;
  tls.verify = true;
  auto context = transport::TlsContext::Create(tls);
  if (!context.ok()) return context.status();
  source->tls_ = *std::move(context);
  return source;
}

absl::StatusOr<std::string> UrlSource::Fetch(std::string_view account, uint64_t due_ns) const {
  const std::chrono::nanoseconds left(static_cast<int64_t>(due_ns - base::MonotonicNanoseconds()));
  const absl::StatusOr<std::string> body =
      transport::FetchHttp({.url = url_.String() + std::string(account),
                            .deadline = std::chrono::steady_clock::now() + left,
                            .peer_timeout = left,
                            .response_bytes_max = 2 * auth::kJwtBytesMax,
                            .tls = tls_});
  if (body.ok()) return std::string(base::Trim(*body));
  return absl::UnavailableError("could not fetch <" +
                                base::GoQuote(url_.Redacted() + std::string(account)) +
                                ">: " + std::string(body.status().message()));
}

}  // namespace martlet::control
