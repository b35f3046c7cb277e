#include "jetstream/stream/withheld_subjects.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "jetstream/headers.h"
#include "proto/stored_reads.h"
#include "subject/subject.h"

namespace martlet::jetstream {

std::optional<store::SubjectFilter> WithheldSubjects(std::string_view headers) {
  std::vector<std::string> filters;
  for (std::string_view rest = HeaderOf(headers, proto::kWithholdHeader); !rest.empty();) {
    const std::string_view filter = rest.substr(0, rest.find(' '));
    // A client can add to the header. What is no filter matches no subject.
    if (subject::IsValidFilter(filter)) filters.emplace_back(filter);
    rest.remove_prefix(std::min(filter.size() + 1, rest.size()));
  }
  if (filters.empty()) return std::nullopt;
  return store::SubjectFilter(std::move(filters));
}

ApiError MessageWithheld() {
  return {proto::kWithheldErrorNumber, std::string(proto::kWithheldError),
          proto::kWithheldErrorCode};
}

}  // namespace martlet::jetstream
