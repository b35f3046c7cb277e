// What /diagz says about other clusters. Pure.
#pragma once

#include <vector>

#include "json/writer.h"
#include "monitor/diagnoses.h"
#include "monitor/gatewayz.h"

namespace martlet::monitor {

void DiagnoseGateways(const std::vector<ClusterLinks>& clusters, const ServerSnapshot& server,
                      Diagnoses& out);
/// The member `gateways`.
void WriteClusterList(const std::vector<ClusterLinks>& clusters, const ServerSnapshot& server,
                      json::Writer& json);

}  // namespace martlet::monitor
