#include "companion/cli/bucket_claims.h"

#include <algorithm>
#include <map>
#include <set>
#include <string_view>

#include <absl/status/status.h>
#include <absl/strings/str_cat.h>

#include "companion/cli/configured_bucket.h"
#include "companion/cli/log.h"
#include "companion/report/number.h"
#include "jetstream/offload/listed_folder.h"

namespace martlet::cli {
namespace {

using ClaimsByFolder = std::map<std::string, std::set<std::string>>;

absl::StatusOr<ClaimsByFolder> ParseClaims(const std::vector<std::string>& claims) {
  const std::string middle = absl::StrCat("/", jetstream::kClaimPrefix);
  const auto is_id = [](std::string_view text) {
    return !text.empty() && text.find_first_not_of("0123456789abcdef") == text.npos;
  };
  ClaimsByFolder folders;
  for (const std::string& claim : claims) {
    const size_t at = claim.find(middle);
    if (at == claim.npos || !is_id(claim.substr(0, at)) ||
        !is_id(claim.substr(at + middle.size()))) {
      return absl::InvalidArgumentError(
          report::Printable(claim) +
          " is no claim: copy FOLDER/claim-ID from the server's message");
    }
    folders[claim.substr(0, at)].insert(claim.substr(at + 1));
  }
  return folders;
}

absl::Status CheckClaims(bucket::Bucket& bucket, const std::string& folder,
                         const std::set<std::string>& names) {
  std::vector<std::string> listed;
  if (absl::Status status = bucket.List(folder, jetstream::kClaimPrefix, listed); !status.ok())
    return status;
  for (const std::string& name : names) {
    if (std::ranges::count(listed, name) > 0) continue;
    return absl::NotFoundError(absl::StrCat(
        "the bucket has no ", folder, "/", name,
        ": it is removed already, or its copy of the store has run since and has replaced it"));
  }
  if (listed.size() > names.size()) return absl::OkStatus();
  return absl::FailedPreconditionError(
      "no claim would be left to protect the objects in " + folder +
      ": start the store that stays, and name only the claims that it reports");
}

}  // namespace

absl::StatusOr<int> RemoveClaims(const std::string& config_file,
                                 const std::vector<std::string>& claims) {
  const absl::StatusOr<ClaimsByFolder> folders = ParseClaims(claims);
  if (!folders.ok()) return folders.status();
  const absl::StatusOr<ConfiguredBucket> opened = OpenConfiguredBucket(config_file);
  if (!opened.ok()) return opened.status();
  for (const auto& [folder, names] : *folders) {
    if (absl::Status status = CheckClaims(*opened->bucket, folder, names); !status.ok())
      return status;
  }
  for (const std::string& claim : claims) {
    if (absl::Status status = opened->bucket->Delete(claim); !status.ok()) return status;
    Print("Removed " + claim + "\n");
  }
  Print("Within two minutes the server deletes the objects whose messages it has removed.\n");
  return 0;
}

}  // namespace martlet::cli
