// A tunnel through an HTTP proxy.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "transport/layer.h"
#include "transport/response_head.h"

namespace martlet::transport {

/// The connection's handler for the proxy's answer.
class TunnelHost {
 public:
  /// What follows comes from the target.
  virtual void OnTunnel() = 0;

 protected:
  ~TunnelHost() = default;
};

/// Sends CONNECT, reads the answer, and changes nothing after that.
///
/// Source: RFC 9110 section 9.3.6; docs/internals/spec/leafnodes.md section 1.4.
class TunnelLayer final : public Layer {
 public:
  /// `target` is host:port. Without a `user`, no credentials are sent. `host` lives as long as the
  /// layer is not closed.
  TunnelLayer(std::string_view target, std::string_view user, std::string_view password,
              TunnelHost& host);

  void Open(Sink wire) override;
  std::optional<End> Decode(std::string_view bytes, Sink plain, Sink wire) override;
  bool is_transparent() const override { return is_open(); }
  bool is_open() const override { return !answer_.has_value(); }
  void Encode(std::span<const iovec> plain, Sink wire) override;
  void Close(proto::CloseReason, Sink) override {}

 private:
  TunnelHost& host_;
  std::string request_;                                  // until it is sent
  std::optional<ResponseHead> answer_ = ResponseHead();  // until it is complete
};

}  // namespace martlet::transport
