// Reads the header of the PROXY protocol in front of everything else.
#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "transport/layer.h"
#include "transport/proxy_header.h"

namespace martlet::transport {

/// The connection's handlers for the header.
class ProxyHost {
 public:
  /// The connection continues, with or without a header. `source`: see ProxyHeader.
  virtual void OnProxied(std::optional<ProxiedAddress> source) = 0;
  /// It ends.
  virtual void OnProxyError(std::string_view why) = 0;

 protected:
  ~ProxyHost() = default;
};

/// Removes the header and passes the rest to the next layer, or to the session if there is none.
/// Output passes at once: the INFO does not wait for the header.
///
/// Source: docs/internals/spec/tls-and-websocket.md section 4.
class ProxyLayer final : public Layer {
 public:
  /// `next` can be null. `host` lives as long as the layer is not closed.
  ProxyLayer(std::unique_ptr<Layer> next, ProxyHost& host) : next_(std::move(next)), host_(host) {}

  std::optional<End> Decode(std::string_view bytes, Sink plain, Sink wire) override;
  std::shared_ptr<Task> TakeTask() override {
    return next_ == nullptr ? nullptr : next_->TakeTask();
  }
  std::optional<End> Finish(Task& task, Sink plain, Sink wire) override {
    return next_->Finish(task, plain, wire);
  }
  bool is_open() const override { return next_ == nullptr || next_->is_open(); }
  bool is_transparent() const override { return done_ && skip_bytes_ == 0 && next_ == nullptr; }
  handover::Features needs() const override {
    if (!done_ || skip_bytes_ > 0) return handover::kNotExportable;
    return next_ == nullptr ? 0 : next_->needs();
  }
  bool ShrinkForExport() override { return next_ != nullptr && next_->ShrinkForExport(); }
  void Export(handover::Writer& out) override {
    if (next_ != nullptr) next_->Export(out);
  }
  void Encode(std::span<const iovec> plain, Sink wire) override;
  void Close(proto::CloseReason reason, Sink wire) override;

  /// The first bytes, until they show whether there is a header.
  size_t held_bytes() const { return held_.size(); }

 private:
  std::optional<End> Pass(std::string_view bytes, Sink plain, Sink wire);

  const std::unique_ptr<Layer> next_;
  ProxyHost& host_;
  std::string held_;
  size_t skip_bytes_ = 0;  // of the header, that mean nothing here
  bool done_ = false;
};

}  // namespace martlet::transport
