// Which requests ask, by the headers of a tracing system, to have their latency measured. Pure.
#pragma once

#include <string>
#include <string_view>

namespace martlet::session {

/// Returns those headers as a JSON object of lists. Empty: the block does not ask. Knows Jaeger,
/// both forms of B3, and W3C Trace Context.
std::string SampledHeaders(std::string_view block);

/// Whether the block has a header `traceparent` whose flags say "sampled".
bool HasSampledTraceParent(std::string_view block);

}  // namespace martlet::session
