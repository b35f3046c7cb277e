// The records of a TLS peer that has the keys, on a connection that was carried through an upgrade.
//
// Input: one byte of cuts (fuzz::Cuts), one for the role, the suite and the limits, then steps. A
// step is a byte for its kind, one for a length, and so many bytes: those of a record before its
// encryption, or of the stream itself. With 0xFF as the second byte, the rest is the state in a
// hand-over record.
//
// Held to be true, whatever comes: a layer that gets the stream whole, and one that gets it in
// pieces with an upgrade after each, pass on and send the same; the peer can decrypt all that they
// send, so each record has the next nonce; a state that was imported can be used and exported.
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "../support/tls_forger.h"
#include "base/check.h"
#include "input.h"
#include "transport/tls_record_layer.h"

namespace martlet::transport {
namespace {

struct Run {
  explicit Run(const TlsState& state) : layer(std::make_unique<TlsRecordLayer>(state)) {}

  void Feed(std::string_view bytes) {
    if (has_ended) return;
    const auto end = layer->Decode(
        bytes, [this](std::string_view text) { plain += text; },
        [this](std::string_view record) { wire += record; });
    has_ended = end.has_value();
    if (end) error = end->error;
  }
  void Write(std::string text) {
    const iovec part = {text.data(), text.size()};
    layer->Encode({&part, 1}, [this](std::string_view record) { wire += record; });
  }
  void Upgrade() {
    if (!has_ended && layer->needs() == handover::kTls)
      layer = std::make_unique<TlsRecordLayer>(ExportedState(*layer));
  }

  std::unique_ptr<TlsRecordLayer> layer;
  std::string plain;
  std::string wire;
  std::string error;
  bool has_ended = false;
};

TlsState StateOf(unsigned terms) {
  TlsState state;
  state.suite = static_cast<TlsState::Suite>(0x1301 + (terms & 3U) % 3);
  state.is_server = (terms & 4U) != 0;
  if ((terms & 8U) != 0) state.content_bytes_max = 512;
  if ((terms & 16U) != 0) state.send.sequence = TlsRecordLayer::kRecordsPerKeyMax - 3;
  state.send.secret.fill(1);
  state.receive.secret.fill(2);
  return state;
}

void UseImported(std::string_view record) {
  handover::Failure failure;
  handover::Reader fields(record, failure);
  const TlsState state = TlsState::Import(fields);
  if (!fields.ok()) return;
  Run run(state);
  run.Write(std::string(1000, 'x'));
  run.Feed(TlsForger(Mirrored(state)).Seal("\1\x16"));
  run.Upgrade();
}

void Converse(fuzz::Input& input, fuzz::Cuts cuts, const TlsState& state) {
  TlsForger forger(Mirrored(state));
  Run whole(state);
  Run cut(state);
  std::string written;
  while (!input.empty() && !whole.has_ended) {
    const unsigned kind = input.Byte() % 6U;
    std::string bytes(input.Take(input.Byte()));
    if (kind == 0) {
      written += bytes;
      whole.Write(bytes);
      cut.Write(bytes);
      continue;
    }
    if (kind == 1) bytes.insert(0, state.content_bytes_max - 8, 'x');
    if (kind == 2) bytes.append(TlsState::kContentBytesMax - 8, '\0');
    if (kind != 3) bytes = forger.Seal(bytes);
    if (kind == 4) forger.UpdateKey();
    whole.Feed(bytes);
    for (std::string_view rest = bytes; !rest.empty();) {
      const std::string_view piece = rest.substr(0, cuts.Next() * (1 + rest.size() / 256));
      rest.remove_prefix(piece.size());
      cut.Feed(piece);
      cut.Upgrade();
    }
  }
  CHECK(whole.plain == cut.plain && whole.wire == cut.wire && whole.error == cut.error &&
        whole.has_ended == cut.has_ended);
  Run peer(Mirrored(state));
  peer.Feed(whole.wire);
  CHECK(peer.plain == written);
  CHECK(peer.has_ended == whole.error.starts_with("read error: local error"));
  CHECK(!peer.has_ended || peer.error.starts_with("read error: remote error"));
}

}  // namespace
}  // namespace martlet::transport

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace martlet;
  fuzz::Input input(data, size);
  const fuzz::Cuts cuts(input.Byte());
  const uint8_t terms = input.Byte();
  terms == 0xFF ? transport::UseImported(input.Rest())
                : transport::Converse(input, cuts, transport::StateOf(terms));
  return 0;
}
