// Asks whether the certificates of a peer are revoked (`ocsp_peer`).
#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include <martlet/options.h>

#include "base/log_line.h"
#include "transport/ocsp_cache.h"
#include "transport/openssl.h"
#include "transport/responder_load.h"

namespace martlet::transport {

/// Judges each certificate of one verified chain that names a responder, except the trusted one at
/// its end. It stops wherever it needs a responder, so that its owner can choose the thread that
/// waits: call Ask() for as long as there is a responder().
///
/// Thread: any one at a time.
/// Source: reference server/ocsp_peer.go.
class OcspPeerCheck {
 public:
  /// Decides as much as it can with `cache`, which may be null. `chain` begins with the peer's own.
  OcspPeerCheck(const OcspPeerOptions& options, std::shared_ptr<OcspCache> cache,
                const CertificateStack* chain);

  /// The scheme, host and port of the one to ask next. Empty: the check has ended.
  std::string_view responder() const;
  /// Blocks. The responder's `timeout` begins with the request, so time in a queue does not count.
  void Ask(ResponderLoad& load);
  /// False until the check has ended well.
  bool admits() const { return !rejects_ && at_ + 1 >= chain_.size(); }
  /// The log lines since the last call.
  std::vector<base::LogNotice> TakeNotices();

 private:
  void Advance();
  void Begin();
  bool JudgeByCache();
  void JudgeResponse(const std::string& bytes);
  void JudgeSilence(std::string_view error);
  void JudgeStatus(const OcspStatus& status);
  bool IsCurrent(const OcspStatus& status) const;
  void Pass();
  void Fail(std::string reason);
  /// The line has the certificate's subject between the two parts.
  void Say(base::LogLevel level, std::string_view before, std::string_view after);

  const OcspPeerOptions options_;
  const std::shared_ptr<OcspCache> cache_;
  std::vector<OpensslPtr<X509>> chain_;
  bool rejects_ = false;
  std::vector<base::LogNotice> notices_;

  // Of the certificate in question.
  size_t at_ = 0;
  std::string subject_;
  std::string key_;                // in the cache
  std::vector<std::string> urls_;  // of the responders that are yet to be asked
  std::string inconclusive_;       // an error that does not show a responder to be unreachable
  bool was_revoked_ = false;       // by a response that has expired
};

}  // namespace martlet::transport
