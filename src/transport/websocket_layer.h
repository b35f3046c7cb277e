// An accepted WebSocket connection, from the HTTP request to the close frame.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "http/request.h"
#include "transport/layer.h"
#include "transport/websocket_frames.h"
#include "transport/websocket_upgrade.h"

namespace martlet::transport {

/// The connection's handlers for upgrade requests.
class WebsocketHost {
 public:
  virtual const WebsocketRules& rules() const = 0;
  virtual int64_t unix_seconds() const = 0;
  /// A request was accepted: the session begins. `client` has the data of the request.
  virtual void OnOpen(proto::WebsocketClient client) = 0;
  /// A request was refused, for this reason.
  virtual void OnRefused(std::string_view why) = 0;
  /// The login cookies of an accepted request do not count, for this reason. Before OnOpen().
  virtual void OnCookiesIgnored(std::string_view why) = 0;
  /// It wants to be a leaf node. Before OnOpen(). False: that is not possible here.
  virtual bool OnLeafNode() = 0;
  /// It speaks MQTT, which the rules allow. Before OnOpen().
  virtual void OnMqtt() = 0;

 protected:
  ~WebsocketHost() = default;
};

/// Source: docs/internals/spec/tls-and-websocket.md section 3; reference websocket.go.
class WebsocketLayer final : public Layer {
 public:
  /// `payload_bytes_max` limits the content of a compressed message. `host` lives until OnOpen().
  WebsocketLayer(WebsocketHost& host, size_t payload_bytes_max)
      : host_(&host), payload_bytes_max_(payload_bytes_max) {}

  std::optional<End> Decode(std::string_view bytes, Sink plain, Sink wire) override;
  bool is_open() const override { return open_ != nullptr; }
  void Encode(std::span<const iovec> plain, Sink wire) override { open_->Encode(plain, wire); }
  void Close(proto::CloseReason reason, Sink wire) override {
    if (open_ != nullptr) open_->Close(reason, wire);
  }
  handover::Features needs() const override {
    return is_open() ? open_->needs() : handover::kNotExportable;
  }
  void Export(handover::Writer& out) override { open_->Export(out); }

  /// REQUIRES: is_open().
  WebsocketFrames& frames() { return *open_; }

 private:
  // Headers can hold cookies of several kilobytes.
  static constexpr size_t kHeadBytesMax = size_t{1} << 20U;

  std::optional<End> ReadRequests(std::string_view bytes, Sink wire);
  std::optional<End> OnRequest(const http::Request& request, Sink wire);

  WebsocketHost* host_;  // null once it is open
  const size_t payload_bytes_max_;
  std::unique_ptr<http::Parser> requests_ = std::make_unique<http::Parser>(true, kHeadBytesMax);
  std::unique_ptr<WebsocketFrames> open_;
};

}  // namespace martlet::transport
