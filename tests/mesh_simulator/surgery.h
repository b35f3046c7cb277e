// Disables the features of a mesh that the reference lacks, to show that they are needed.
#pragma once

#include "cluster/mesh_state.h"

namespace martlet::cluster {

class MeshSurgery {
 public:
  static void StopMending(Mesh& mesh) { mesh.state_->repair_.Stop(); }
  static void ForgetLostPeers(Mesh& mesh) {
    mesh.state_->lost_.Clear();
    mesh.state_->audit_.Stop();  // otherwise others would announce them again
  }
  static void LetAnybodyIn(Mesh& mesh) {
    MeshCore& core = mesh.state_->core();
    core.set_apart(false);
    for (auto& [id, link] : core.links().all()) link.sought.clear();
  }
};

}  // namespace martlet::cluster
