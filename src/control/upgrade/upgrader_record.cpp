// What the control shard writes into the hand-over record, and reads back in the next binary.
// server/successor.cpp and server/server.cpp read the parts in the order of Execute().
#include <chrono>
#include <csignal>
#include <cstdlib>
#include <unistd.h>
#include <utility>

#include <martlet/version.h>

#include "control/control_shard.h"
#include "control/upgrade/process_state.h"
#include "control/upgrade/upgrader.h"
#include "handover/record_file.h"
#include "handover/rollback.h"

namespace martlet::control {

void Upgrader::Execute(const std::vector<handover::Writer>& shards) {
  // A log that takes nothing must not lengthen the pause.
  constexpr std::chrono::milliseconds kLogTimeout{20};
  handover::Writer out;
  ExportStart(out);
  ExportProcess(out);
  control_.shared_.interconnect.accounts().Export(out);
  control_.resolver_->Export(out);
  ExportControl(out);
  handover::KeepOpen(out.descriptors());
  std::vector<const handover::Writer*> parts = {&out};
  for (const handover::Writer& shard : shards) parts.push_back(&shard);
  base::Log& log = control_.shared_.log;
  LOG_DEBUG(log, "Upgrade: handing over");
  log.Flush(kLogTimeout);
  if (signal_ != 0) ::kill(::getpid(), signal_);  // it is blocked, and stays pending
  control_.notifier_.ExtendTimeouts(std::chrono::seconds(handover::kSilenceSeconds));
  GiveUp(next_->Execute(parts));
}

void Upgrader::GiveUp(const absl::Status& why) const {
  base::Log& log = control_.shared_.log;
  LOG_FATAL(log, "Upgrade failed, and the server cannot go on: %s",
            std::string(why.message()).c_str());
  log.Flush();
  std::_Exit(1);
}

void Upgrader::ExportStart(handover::Writer& out) const {
  program_.Export(out);
  config::Export(files_, out);
}

void Upgrader::ExportProcess(handover::Writer& out) const {
  const shard::Shared& shared = control_.shared_;
  const ops::PidFile& pid_file = control_.reload_effects_.pid_file();
  ProcessState state = {.identity = shared.identity,
                        .cluster_name = control_.settings().info.cluster,
                        .first_start_ns = shared.first_start_ns,
                        .next_client_id = shared.placement.next_client_id(),
                        .open_shards = shared.placement.open_shards(),
                        .shards = shared.interconnect.shards(),
                        .filters = shared.index.filters(),
                        .store_lock = store_lock_,
                        .published_state = control_.published_.descriptor(),
                        .pid_file = pid_file.descriptor(),
                        .pid_path = pid_file.path()};
  for (size_t i = 0; i < session::kListenerCount; ++i) {
    const ListenerSocket& socket = control_.sockets_.listeners.values[i];
    state.listeners.values[i] = {socket.fd.get(), socket.file.place()};
  }
  if (control_.monitor_ != nullptr) state.monitor = control_.monitor_->listen_fd();
  if (control_.cluster_ != nullptr) {
    state.cluster = control_.cluster_->listen_fd();
    state.is_name_dynamic = control_.cluster_->settings().name_dynamic;
  }
  if (control_.gateways_ != nullptr) state.gateway = control_.gateways_->listen_fd();
  state.Export(out);
}

void Upgrader::ExportControl(handover::Writer& out) const {
  const handover::Writer::Group group(out);
  out.Number(request_.id);
  out.Text(kVersion);
  out.Text(DescribeStaying());
  out.Number(frozen_ns_);
  results_.Export(out);
  control_.system_desk_->Export(out);
  control_.leaves_->Export(out);
  control_.rollout_.Export(out);
  {
    const handover::Writer::Group cluster(out);
    if (control_.cluster_ != nullptr) control_.cluster_->Export(out);
  }
  if (control_.gateways_ != nullptr) control_.gateways_->Export(out);
}

void Upgrader::Import(handover::Reader& in, std::string failure) {
  handover::Reader fields = in.Group();
  phase_ = Phase::kFinishing;
  failure_ = std::move(failure);
  request_.id = fields.As<uint32_t>();
  other_version_ = fields.Text();
  report_ = fields.Text();
  frozen_ns_ = fields.Number();
  results_.Import(fields);
  control_.system_desk_->Import(fields);
  control_.leaves_->Import(fields, control_.options());
  control_.rollout_.Import(fields);
  handover::Reader cluster = fields.Group();
  if (control_.cluster_start_.fd) {
    control_.MakeCluster();
    control_.cluster_->Import(cluster);
  }
  if (!control_.sockets_.gateway) return;
  control_.MakeGateways();
  control_.gateways_->Import(fields);
}

// A shard that runs first must announce its clients' interest to the others from its first turn
// on. Otherwise a request could reach a peer before the interest in its reply.
void Upgrader::OnShardImported(unsigned shard, const shard::ShardHandover::Imported& imported) {
  delivery::Interconnect& shards = control_.shared_.interconnect;
  const uint64_t bit = uint64_t{1} << shard;
  // The latch of the commit orders these.
  if (imported.has_routes) shards.interest_listeners().fetch_or(bit, std::memory_order_relaxed);
  if (!imported.links.empty()) shards.leaf_listeners().fetch_or(bit, std::memory_order_relaxed);
  for (const leaf::LinkUp& link : imported.links) control_.leaves_->Keep(link, shard);
}

}  // namespace martlet::control
