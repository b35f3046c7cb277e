// What a migration is to do with each stream.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "companion/migrate/admission.h"
#include "companion/migrate/migration.h"

namespace martlet::migrate {

/// Reads both sides, plans each stream, and prints the plan. It changes nothing on either side, so
/// it is all that a dry run needs.
///
/// Lifetime: it borrows its arguments.
class Planner {
 public:
  struct Item {
    StreamFacts stream;  // on the source
    StreamPlan plan;

    bool is_mirrored() const {
      return plan.action == Action::kCreateMirror || plan.action == Action::kContinueMirror;
    }
    bool moves() const { return is_mirrored() || plan.action == Action::kSnapshot; }
  };

  Planner(Api& source, Api& target, MigrationOptions& options)
      : source_(source), target_(target), options_(options) {}

  /// First. It fills in the `link_api` of the options.
  absl::Status FindLinkApi();
  absl::StatusOr<std::vector<StreamFacts>> SurveySource();
  /// Replaces the items.
  absl::Status Plan();
  /// Fails if a stream is refused.
  absl::Status ShowPlan();
  /// Returns whether the source was used after a promotion.
  bool ReportMoved();

  /// Sorted by name.
  const std::vector<Item>& items() const { return items_; }
  /// REQUIRES: there is one.
  Item& ItemOf(const std::string& name);
  /// Whether gateways join the two sides.
  bool crosses_gateway() const { return crosses_gateway_; }
  /// When Plan() last read the source.
  uint64_t surveyed_ns() const { return surveyed_ns_; }

 private:
  absl::Status CheckOtherStreams(const std::vector<std::string>& others);
  void CheckOrigins(const std::vector<std::string>& on_target);
  void CheckLimits(TargetAccount account, const std::vector<StreamFacts>& copies);
  absl::Status CheckServers(const std::vector<StreamFacts>& copies);
  /// One text for each stream. Nothing: the target cannot tell.
  absl::StatusOr<std::optional<std::vector<std::string>>> AskForRoom(
      const std::vector<jetstream::PlannedStream>& streams);
  void WarnOfReplicas();

  Api& source_;
  Api& target_;
  MigrationOptions& options_;
  std::vector<Item> items_;
  std::vector<std::string> leftovers_;
  JsonObject source_account_;
  bool crosses_gateway_ = false;
  bool has_checked_servers_ = true;
  bool has_shown_plan_ = false;
  uint64_t surveyed_ns_ = 0;
};

}  // namespace martlet::migrate
