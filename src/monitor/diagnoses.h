// The sentences about slow readers, the mesh and the server itself. Pure.
#pragma once

#include <vector>

#include "metrics/diagnosis.h"
#include "monitor/summary.h"

namespace martlet::monitor {

using Diagnoses = std::vector<metrics::Diagnosis>;

void DiagnoseReaders(const Summary& summary, int64_t now_ns, Diagnoses& out);
/// `software` is that of this server.
void DiagnoseMesh(const std::vector<PeerSum>& peers, const std::string& name,
                  const std::string& software, Diagnoses& out);
void DiagnoseServer(const ServerSnapshot& server, Diagnoses& out);

}  // namespace martlet::monitor
