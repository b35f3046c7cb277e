// A simulated server replaces its mesh with one that is imported from it.
#include <utility>

#include "handover/fields.h"
#include "node.h"

namespace martlet::sim {

void Node::BeginUpgrade(Routes routes, uint64_t lasts_ms) {
  if (!up_ || upgrading_) return;
  Trace(routes == Routes::kStay ? "is upgraded" : "is upgraded without its routes");
  upgrading_ = true;
  Actions actions;
  mesh_->Suspend(Clock(), actions);
  Settle(actions);
  std::vector<LinkId> closing;
  for (const auto& [link, end] : ends_) {
    if (!end.registered || routes == Routes::kClose) closing.push_back(link);
  }
  for (const LinkId link : closing) EndLink(link, proto::CloseReason::kServerShutdown, true);
  world_.time.In(lasts_ms, [this, meshes = meshes_] {
    if (meshes == meshes_) FinishUpgrade();
  });
}

void Node::FinishUpgrade() {
  if (!std::exchange(upgrading_, false)) return;
  handover::Writer record;
  mesh_->Export(Clock(), record);
  clock_ahead_ms_ = world_.random.Below(100'000);  // the next process has a clock of its own
  armed_ms_ = UINT64_MAX;
  ++meshes_;
  mesh_ = std::make_unique<cluster::Mesh>(settings_, world_.random.Next());
  handover::Failure failure;
  handover::Reader reader(record.bytes(), failure);
  mesh_->Import(Clock(), reader);
  if (!reader.ok()) return world_.fail(failure.reason);
  Trace("resumes");
  Actions actions;
  mesh_->Resume(Clock(), actions);
  Settle(actions);
  for (const cluster::Accepted& accepted : std::exchange(backlog_, {})) {
    End* const end = Find(accepted.link);
    if (end == nullptr) continue;
    end->stalled = false;
    Give(accepted);
    Pump(accepted.link);
  }
}

}  // namespace martlet::sim
