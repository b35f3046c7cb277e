// Decides who may import what from one account. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>
#include <utility>
#include <vector>

#include <absl/status/statusor.h>

#include "accounts/version.h"

namespace martlet::accounts {

/// An account's exports, indexed so that a question does not cost their number.
///
/// Lifetime: the definition outlives it.
/// Source:   reference checkStreamExportApproved, checkActivation.
class Offer {
 public:
  explicit Offer(const Definition& exporter);

  /// The export that allows the import at this place, or why none does. `now` is in Unix seconds.
  absl::StatusOr<const ExportOptions*> Approve(const Definition& importer, size_t place,
                                               int64_t now) const;

  /// Whether importers would be judged the same.
  static bool IsSame(const Definition& a, const Definition& b);

 private:
  static constexpr uint32_t kNone = UINT32_MAX;

  uint32_t Find(const ImportOptions& import) const;

  const Definition& exporter_;
  subject::FilterTree<uint32_t> places_;
  std::vector<std::pair<uint32_t, std::string_view>> named_;  // who may import which, sorted
};

}  // namespace martlet::accounts
