// The metrics of JetStream.
#pragma once

#include <string>

#include "jetstream/api/monitor_report.h"
#include "jetstream/context.h"

namespace martlet::jetstream {

/// In the text format of Prometheus. It suspends the calling turn.
std::string StreamMetrics(Context& asker, const ReportRequest& request);

}  // namespace martlet::jetstream
