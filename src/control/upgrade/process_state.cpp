#include "control/upgrade/process_state.h"

#include <algorithm>
#include <string_view>

#include "subject/filter.h"

namespace martlet::control {
namespace {

auth::Nkey ImportSeed(auth::NkeyKind kind, handover::Reader& in) {
  auth::Nkey seed = {.kind = kind, .bytes = {}};
  const std::string_view bytes = in.Text();
  if (bytes.size() != seed.bytes.size()) in.Fail("a key of the server has the wrong size");
  if (in.ok()) std::copy(bytes.begin(), bytes.end(), seed.bytes.begin());
  return seed;
}

void ExportListeners(const session::PerListener<ProcessState::Listener>& listeners,
                     handover::Writer& out) {
  const handover::Writer::Group all(out);
  for (const ProcessState::Listener& listener : listeners.values) {
    const handover::Writer::Group one(out);
    out.Descriptor(listener.fd);
    out.Text(listener.file.path);
    out.Number(listener.file.device);
    out.Number(listener.file.inode);
  }
}

}  // namespace

void ProcessState::Export(handover::Writer& out) const {
  const handover::Writer::Group group(out);
  for (const auth::Nkey* seed : {&identity.seed, &identity.curve_seed})
    out.Text({reinterpret_cast<const char*>(seed->bytes.data()), seed->bytes.size()});
  out.Text(identity.id);
  out.Text(identity.xkey);
  out.Text(cluster_name);
  out.Flag(is_name_dynamic);
  out.Number(first_start_ns);
  out.Number(next_client_id);
  out.Number(open_shards);
  out.Number(shards);
  for (const int fd : {monitor, cluster, store_lock, published_state, pid_file}) out.Descriptor(fd);
  out.Text(pid_path);
  ExportListeners(listeners, out);
  out.Number(filters);
  out.Descriptor(gateway);
}

ProcessState ProcessState::Import(handover::Reader& in) {
  handover::Reader fields = in.Group();
  ProcessState state;
  state.identity.seed = ImportSeed(auth::NkeyKind::kServer, fields);
  state.identity.curve_seed = ImportSeed(auth::NkeyKind::kCurve, fields);
  state.identity.id = fields.Text();
  state.identity.xkey = fields.Text();
  state.cluster_name = fields.Text();
  state.is_name_dynamic = fields.Flag();
  state.first_start_ns = fields.Number();
  state.next_client_id = fields.Number(INT64_MAX);
  state.open_shards = static_cast<unsigned>(fields.Number(subject::kShardsMax));
  state.shards = static_cast<unsigned>(fields.Number(subject::kShardsMax));
  if (state.open_shards == 0 || state.shards < state.open_shards)
    fields.Fail("there are no shards");
  for (int* fd :
       {&state.monitor, &state.cluster, &state.store_lock, &state.published_state, &state.pid_file})
    *fd = fields.Descriptor();
  state.pid_path = fields.Text();
  handover::Reader all = fields.Group();
  for (Listener& listener : state.listeners.values) {
    handover::Reader one = all.Group();
    listener = {one.Descriptor(), {std::string(one.Text()), one.Number(), one.Number()}};
  }
  while (all.more()) {
    if (all.Group().Descriptor() >= 0)
      all.Fail("it has a listener that this version does not know");
  }
  // Only a hint for the size of the index, which must not ask for gigabytes.
  state.filters = std::min(fields.Number(), uint64_t{1} << 24U);
  state.gateway = fields.Descriptor();
  return state;
}

}  // namespace martlet::control
