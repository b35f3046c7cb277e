// Finds out whether the link carries more than the mirrors.
#pragma once

#include <absl/status/status.h>

#include "companion/migrate/api.h"

namespace martlet::migrate {

/// Publishes on each side to an inbox of the other. OK if nothing arrives; an error also if a
/// server refuses the probe.
///
/// Over such a link, a publish would be stored and acknowledged by a stream and by its promoted
/// copy, and an acknowledgement would reach the consumers of both.
absl::Status CheckLinkIsNarrow(Api& source, Api& target);

}  // namespace martlet::migrate
