#include "transport/ocsp_peer_check.h"

#include <algorithm>
#include <chrono>
#include <optional>
#include <utility>

#include "base/ascii.h"
#include "transport/certificate.h"
#include "transport/ocsp_http.h"
#include "transport/ocsp_messages.h"

namespace martlet::transport {
namespace {

using base::LogLevel;

constexpr size_t kRespondersMax = 4;  // of one certificate

bool IsHttpUrl(std::string_view url) {
  return base::EqualNoCase(url.substr(0, 7), "http://") ||
         base::EqualNoCase(url.substr(0, 8), "https://");
}

}  // namespace

OcspPeerCheck::OcspPeerCheck(const OcspPeerOptions& options, std::shared_ptr<OcspCache> cache,
                             const CertificateStack* chain)
    : options_(options), cache_(std::move(cache)) {
  for (int i = 0; i < sk_X509_num(chain); ++i) {
    ::X509_up_ref(sk_X509_value(chain, i));
    chain_.emplace_back(sk_X509_value(chain, i));
  }
  if (chain_.empty()) {
    notices_.push_back({LogLevel::kError, "Peer certificate is nil, rejecting OCSP peer"});
    rejects_ = true;
  }
  Advance();
}

std::string_view OcspPeerCheck::responder() const {
  if (urls_.empty()) return {};
  const std::string_view url = urls_.front();
  return url.substr(0, url.find('/', url.find("//") + 2));
}

std::vector<base::LogNotice> OcspPeerCheck::TakeNotices() { return std::exchange(notices_, {}); }

void OcspPeerCheck::Advance() {
  while (!rejects_ && urls_.empty() && at_ + 1 < chain_.size()) Begin();
}

void OcspPeerCheck::Begin() {
  urls_ = OcspResponders(chain_[at_].get());
  std::erase_if(urls_, [](const std::string& url) { return !IsHttpUrl(url); });
  if (urls_.empty()) return Pass();
  urls_.resize(std::min(urls_.size(), kRespondersMax));
  const proto::TlsFacts::Certificate own = Describe(chain_[at_].get());
  subject_ = own.short_subject;
  key_ = own.sha256;  // it covers the signature, and so the issuer's key
  was_revoked_ = false;
  inconclusive_.clear();
  JudgeByCache();
}

void OcspPeerCheck::Ask(ResponderLoad& load) {
  // Another connection may have asked while this one waited for a thread.
  if (!JudgeByCache()) {
    notices_.push_back({LogLevel::kDebug, "Trying OCSP responder url [" + urls_.front() + "]"});
    const absl::StatusOr<std::string> bytes = GetOcspResponse(
        urls_.front(), MakeOcspRequest(chain_[at_].get(), chain_[at_ + 1].get()), options_.timeout);
    const std::string error =
        std::string(responder()) + ": " + std::string(bytes.status().message());
    const auto now = std::chrono::steady_clock::now();
    if (bytes.ok()) {
      load.OnAnswer(now);
    } else if (!load.OnFailure(now) || !absl::IsUnavailable(bytes.status())) {
      inconclusive_ = error;
    }
    urls_.erase(urls_.begin());
    if (bytes.ok()) {
      JudgeResponse(*bytes);
    } else if (urls_.empty() && !JudgeByCache()) {
      JudgeSilence(inconclusive_.empty() ? error : inconclusive_);
    }
  }
  Advance();
}

bool OcspPeerCheck::JudgeByCache() {
  const std::optional<OcspStatus> status = cache_ == nullptr ? std::nullopt : cache_->Find(key_);
  if (!status) return false;
  const bool is_current = IsCurrent(*status);
  notices_.push_back({LogLevel::kDebug, std::string("Cached OCSP response is ") +
                                            (is_current ? "current" : "expired") + ", status [" +
                                            status->name() + "]"});
  was_revoked_ |= status->kind == OcspStatus::Kind::kRevoked;
  is_current ? JudgeStatus(*status) : cache_->Expire(key_);
  return is_current;
}

void OcspPeerCheck::JudgeResponse(const std::string& bytes) {
  const absl::StatusOr<OcspStatus> status =
      ReadOcspResponse(bytes, chain_[at_].get(), chain_[at_ + 1].get());
  if (!status.ok()) {
    Say(LogLevel::kError, "Could not parse OCSP CA response for",
        ": " + std::string(status.status().message()));
    return Fail("Failed OCSP response parse");
  }
  if (!IsCurrent(*status)) {
    Say(LogLevel::kWarning, "New OCSP CA response obtained for", " but not current");
    return Fail("OCSP response not in effectivity window");
  }
  if (cache_ != nullptr) cache_->Put(key_, *status);
  JudgeStatus(*status);
}

void OcspPeerCheck::JudgeSilence(std::string_view error) {
  Say(LogLevel::kWarning, "Attempt to obtain OCSP response from CA responder for",
      " failed: exhausted OCSP responders: " + std::string(error));
  if (options_.allow_when_unreachable && !options_.warn_only) {
    if (!inconclusive_.empty()) {
      Say(LogLevel::kWarning, "Failed to obtain OCSP CA response for",
          " but the responder may be reachable so rejecting");
      return Fail("Failed OCSP response fetch");
    }
    Say(LogLevel::kWarning, "Failed to obtain OCSP CA response for",
        was_revoked_ ? " but AllowWhenCAUnreachable set; cached revocation exists so rejecting"
                     : " but AllowWhenCAUnreachable set; no cached revocation so allowing");
    if (!was_revoked_) return Pass();
  }
  Fail("Failed OCSP response fetch");
}

void OcspPeerCheck::JudgeStatus(const OcspStatus& status) {
  using enum OcspStatus::Kind;
  if (status.kind == kGood || (status.kind == kUnknown && options_.unknown_is_good)) {
    Say(LogLevel::kDebug, "OCSP verify pass for", "");
    return Pass();
  }
  const std::string name = status.name();
  Say(LogLevel::kWarning, "OCSP verify fail for", " with CA status [" + name + "]");
  Fail("Invalid OCSP response status: " + name);
}

bool OcspPeerCheck::IsCurrent(const OcspStatus& status) const {
  using Seconds = std::chrono::duration<double>;  // nanoseconds would overflow for the year 9999
  const Seconds now = std::chrono::system_clock::now().time_since_epoch();
  const Seconds since(static_cast<double>(status.this_update));
  const Seconds until = status.next_update != 0 ? Seconds(static_cast<double>(status.next_update))
                                                : since + Seconds(options_.default_lifetime);
  const Seconds skew = options_.allowed_clock_skew;
  return since <= now + skew && now - skew <= until;
}

void OcspPeerCheck::Pass() {
  urls_.clear();
  ++at_;
}

void OcspPeerCheck::Fail(std::string reason) {
  if (options_.warn_only) {
    Say(LogLevel::kWarning, "OCSP verify fail for", " but WarnOnly is true so allowing");
    return Pass();
  }
  notices_.push_back({LogLevel::kDebug, std::move(reason)});
  urls_.clear();
  rejects_ = true;
}

void OcspPeerCheck::Say(LogLevel level, std::string_view before, std::string_view after) {
  notices_.push_back({level, std::string(before) + " [" + subject_ + "]" + std::string(after)});
}

}  // namespace martlet::transport
