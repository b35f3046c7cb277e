// The stored subjects that the sender of a request may not see. Pure.
#pragma once

#include <optional>
#include <string_view>

#include "jetstream/api_error.h"
#include "store/subject_filter.h"

namespace martlet::jetstream {

/// From the request's proto::kWithholdHeader. Nothing: it may see all.
std::optional<store::SubjectFilter> WithheldSubjects(std::string_view headers);

ApiError MessageWithheld();

}  // namespace martlet::jetstream
