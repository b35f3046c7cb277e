// Layers on top of each other.
#pragma once

#include <array>
#include <cstddef>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "transport/layer.h"

namespace martlet::transport {

/// The first layer is on the side of the socket. A connection that this server opens adds the next
/// one whenever the last has become open, so only the innermost has tasks then.
class LayerStack final : public Layer {
 public:
  /// TLS to a proxy, its tunnel, TLS to the peer, and WebSocket.
  static constexpr size_t kLayersMax = 4;

  LayerStack() = default;
  /// Takes layers that are open already.
  explicit LayerStack(std::span<std::unique_ptr<Layer>> layers);
  /// For layers that wait for the peer.
  LayerStack(std::unique_ptr<Layer> outer, std::unique_ptr<Layer> inner);

  /// Adds a layer on the side of the session, and opens it. A layer's host may call this: the new
  /// one then gets the rest of the input.
  void Push(std::unique_ptr<Layer> layer, Sink wire);

  std::optional<End> Decode(std::string_view bytes, Sink plain, Sink wire) override;
  std::shared_ptr<Task> TakeTask() override;
  std::optional<End> Finish(Task& task, Sink plain, Sink wire) override;
  bool is_transparent() const override;
  bool is_open() const override { return AreOpen(count_); }
  void Encode(std::span<const iovec> plain, Sink wire) override;
  void Close(proto::CloseReason reason, Sink wire) override;
  handover::Features needs() const override;
  bool ShrinkForExport() override;
  void Export(handover::Writer& out) override;

 private:
  struct Stage {
    std::unique_ptr<Layer> layer;
    std::string output;  // that the stage before has not encoded yet
  };
  using Decoding = absl::FunctionRef<std::optional<End>(Sink plain, Sink wire)>;

  bool AreOpen(size_t count) const;
  /// Lets `decode` run for one stage, and passes what it decodes to those behind.
  std::optional<End> Inward(size_t stage, Decoding decode, Sink plain, Sink wire);
  void Collect(size_t stage, std::string_view output, Sink wire);
  /// Encodes all collected output, stage by stage.
  void Outward(Sink wire);

  std::array<Stage, kLayersMax> stages_;
  size_t count_ = 0;
  size_t in_task_ = 0;  // the stage whose task was taken last
};

}  // namespace martlet::transport
