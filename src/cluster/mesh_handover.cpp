// Takes a mesh through an upgrade: the order of its parts in the record, and what is rebuilt.
#include <utility>

#include "cluster/exported_values.h"
#include "cluster/mesh_state.h"

namespace martlet::cluster {

void Mesh::State::Export(uint64_t now_ms, handover::Writer& out) const {
  const handover::Writer::Group group(out);
  out.Number(now_ms);
  core_.Export(out);
  name_.Export(out);
  accounts_.Export(out);
  urls_.Export(out);
  lost_.Export(out);
  missing_.Export(out);
  failures_.Export(out);
  audit_.Export(out);
  readiness_.Export(out);
  stream_host_.Export(out);
  core_.dialer().ExportAddresses(out);
  introductions_.Export(out);
}

void Mesh::State::Import(handover::Reader& in) {
  handover::Reader fields = in.Group();
  const TimeShift times(fields.Number(), core_.now_ms());
  core_.Import(fields, times);
  name_.Import(fields);
  accounts_.Import(fields, times);
  urls_.Import(fields);
  lost_.Import(fields, times);
  missing_.Import(fields);
  failures_.Import(fields, times);
  audit_.Import(fields);
  readiness_.Import(fields);
  stream_host_.Import(fields);
  core_.dialer().ImportAddresses(fields);
  introductions_.Import(fields, times);
}

void Mesh::State::Resume() {
  core_.dialer().Resume();
  for (const auto& [id, peer] : core_.peers().all()) {
    if (peer.known()) audit_.Resume(core_.links().at(peer.AnyLink()));
    repair_.Check(peer);
  }
  urls_.Resume();
  readiness_.Resume();
  stream_host_.Resume();
  OnTimer();
}

}  // namespace martlet::cluster
