#include "transport/layer_import.h"

#include <utility>
#include <vector>

#include "transport/layer_stack.h"
#include "transport/tls_record_layer.h"
#include "transport/websocket_frames.h"

namespace martlet::transport {
namespace {

// Null: it is of no known kind.
std::unique_ptr<Layer> ImportLayer(handover::Reader& fields, s2::Writer& s2,
                                   ImportedLayers& imported) {
  switch (static_cast<Layer::Kind>(fields.As<uint8_t>())) {
    case Layer::Kind::kWebsocket: {
      std::unique_ptr<WebsocketFrames> frames = WebsocketFrames::Import(fields, s2);
      imported.websocket = frames.get();
      return frames;
    }
    case Layer::Kind::kTls:
      return std::make_unique<TlsRecordLayer>(TlsState::Import(fields));
  }
  return nullptr;
}

}  // namespace

ImportedLayers ImportLayers(handover::Reader& in, s2::Writer& s2) {
  ImportedLayers imported;
  std::vector<std::unique_ptr<Layer>> layers;
  while (in.more()) {
    handover::Reader fields = in.Group();
    layers.push_back(ImportLayer(fields, s2, imported));
    if (layers.back() == nullptr) in.Fail("a connection has an unknown layer");
    if (layers.size() > LayerStack::kLayersMax) in.Fail("a connection has too many layers");
  }
  if (!in.ok() || layers.empty()) return {};
  imported.layer =
      layers.size() == 1 ? std::move(layers.front()) : std::make_unique<LayerStack>(layers);
  return imported;
}

}  // namespace martlet::transport
