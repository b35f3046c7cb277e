#include "companion/client/tls_stream.h"

#include <vector>

#include "base/go_text.h"

namespace martlet::client {
namespace {

TlsConfig::Context NewContext(const TlsOptions& given) {
  if (given.cert_file.empty() != given.key_file.empty()) {
    return absl::InvalidArgumentError("TLS: a certificate and its key belong together: give both");
  }
  martlet::TlsOptions options;
  if (!given.cert_file.empty()) options.certificates.push_back({given.cert_file, given.key_file});
  options.ca_file = given.ca_file;
  options.verify = !given.skip_verify;
  options.insecure = given.skip_verify;
  auto context = transport::TlsContext::Create(options);
  if (context.ok()) return context;
  std::string files;
  for (const std::string* path : {&given.cert_file, &given.key_file, &given.ca_file}) {
    if (!path->empty()) files.append(files.empty() ? "" : ", ").append(*path);
  }
  return absl::InvalidArgumentError("TLS: cannot use " + files + ": " +
                                    std::string(context.status().message()));
}

absl::Status StatusOf(const transport::TlsChannel::End& end, const std::string& host) {
  using enum transport::TlsChannel::End::Kind;
  switch (end.kind) {
    case kClosed:  // the end of the connection follows, which is the one to report
      return absl::OkStatus();
    case kWrongHost:
      return absl::UnauthenticatedError("TLS: the server's certificate is not valid for " +
                                        base::GoQuote(host));
    case kBadCertificate:
      return absl::UnauthenticatedError("TLS: the server's certificate is refused: " + end.error);
    case kAlert:
      return absl::UnauthenticatedError("TLS: the server refuses: " + end.error);
    case kNotTls:
      return absl::UnavailableError("TLS: the server does not answer in TLS");
    case kOther:
      break;
  }
  return absl::UnavailableError("TLS: " + end.error);
}

}  // namespace

absl::StatusOr<std::shared_ptr<const TlsConfig>> TlsConfig::Create(const TlsOptions& options,
                                                                   const std::string& host) {
  std::shared_ptr<const TlsConfig> config(new TlsConfig(options, host));
  const bool now = options.required || options.handshake_first || !options.ca_file.empty() ||
                   !options.cert_file.empty() || !options.key_file.empty();
  if (now && !config->context().ok()) return config->context().status();
  return config;
}

const TlsConfig::Context& TlsConfig::context() const {
  std::call_once(once_, [this] { context_ = NewContext(options_); });
  return context_;
}

absl::Status TlsStream::Start(OutBuffer& out) {
  const TlsConfig::Context& context = config_.context();
  if (!context.ok()) return context.status();
  channel_.emplace(*context, std::vector{config_.host()});
  channel_->Begin([&](std::string_view bytes) { out.Append(bytes); });
  return absl::OkStatus();
}

absl::Status TlsStream::Receive(std::string_view cipher, std::string& plain, OutBuffer& out) {
  const auto end = channel_->Read(
      cipher, [&](std::string_view bytes) { plain += bytes; },
      [&](std::string_view bytes) { out.Append(bytes); });
  if (end) return StatusOf(*end, config_.host());
  if (established() && !waiting_.empty()) Send(std::exchange(waiting_, {}), out);
  return absl::OkStatus();
}

void TlsStream::Send(std::string_view plain, OutBuffer& out) {
  if (!established()) {
    waiting_ += plain;
    return;
  }
  const iovec part = {const_cast<char*>(plain.data()), plain.size()};
  channel_->Write({&part, 1}, [&](std::string_view bytes) { out.Append(bytes); });
}

}  // namespace martlet::client
