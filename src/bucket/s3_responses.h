// What the responses of S3 mean. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <absl/status/status.h>

namespace martlet::bucket {

struct ListPage {
  std::vector<std::string> keys;  // and the common prefixes
  std::string next_token;         // empty: it is the last page
};

/// Of ListObjectsV2. Nothing: it is malformed or cut off, which must not pass for an empty list.
std::optional<ListPage> ParseListPage(std::string_view xml);

/// kUnavailable if AWS's standard retry mode would repeat the request. The text has the error's
/// code, message and request id, but never the `secret` that the request has carried.
absl::Status StatusOfResponse(int64_t http_status, std::string_view body,
                              const std::string& secret = {});

/// The text of the first element of that name, which has neither attributes nor children.
std::string FirstElement(std::string_view xml, const std::string& name);

}  // namespace martlet::bucket
