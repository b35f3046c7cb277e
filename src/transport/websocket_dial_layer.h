// A WebSocket connection that this server opens, as a leaf node.
#pragma once

#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "base/url.h"
#include "transport/layer.h"
#include "transport/response_head.h"
#include "transport/websocket_frames.h"

namespace martlet::transport {

/// The connection's handler for the answer to its request.
class WebsocketDialHost {
 public:
  /// The hub has accepted; its frames follow.
  virtual void OnUpgraded(const WebsocketTerms& terms) = 0;

 protected:
  ~WebsocketDialHost() = default;
};

/// Source: RFC 6455 section 4.1; docs/internals/spec/leafnodes.md section 1.4.
class WebsocketDialLayer final : public Layer {
 public:
  /// The hub may grant each or not.
  struct Wishes {
    bool compression = false;
    bool no_masking = false;
  };

  /// Asks for /leafnode below the path of `url`. `host` lives as long as the layer is not closed.
  WebsocketDialLayer(const base::Url& url, const Wishes& wishes, WebsocketDialHost& host);

  void Open(Sink wire) override;
  std::optional<End> Decode(std::string_view bytes, Sink plain, Sink wire) override;
  bool is_open() const override { return frames_ != nullptr; }
  void Encode(std::span<const iovec> plain, Sink wire) override { frames_->Encode(plain, wire); }
  void Close(proto::CloseReason reason, Sink wire) override {
    if (frames_ != nullptr) frames_->Close(reason, wire);
  }
  handover::Features needs() const override {
    return is_open() ? frames_->needs() : handover::kNotExportable;
  }
  void Export(handover::Writer& out) override { frames_->Export(out); }

  /// REQUIRES: is_open().
  WebsocketFrames& frames() { return *frames_; }

 private:
  struct Upgrade {
    std::string key;
    std::string request;
    ResponseHead answer;
  };

  std::optional<End> OnAnswer(const ResponseHead& answer);

  const Wishes wishes_;
  WebsocketDialHost& host_;
  std::unique_ptr<Upgrade> upgrade_ = std::make_unique<Upgrade>();  // until it is open
  std::unique_ptr<WebsocketFrames> frames_;
};

}  // namespace martlet::transport
