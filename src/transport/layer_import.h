// Restores the layers of a connection after an upgrade.
#pragma once

#include <memory>

#include "handover/fields.h"
#include "s2/writer.h"
#include "transport/layer.h"

namespace martlet::transport {

class WebsocketFrames;

struct ImportedLayers {
  std::unique_ptr<Layer> layer;          // open; null: there is none
  WebsocketFrames* websocket = nullptr;  // part of `layer`; null: it is no WebSocket
};

/// Reads the rest of `in`, as Layer::Export() has written it. It encodes nothing. `s2` outlives the
/// layers. After a failure of `in` they must not be used.
ImportedLayers ImportLayers(handover::Reader& in, s2::Writer& s2);

}  // namespace martlet::transport
