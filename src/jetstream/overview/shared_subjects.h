// Finds the streams of other clusters that store the same subjects as this cluster's.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "jetstream/context.h"
#include "metrics/diagnosis.h"

namespace martlet::jetstream {

/// A gateway's interest does not say whether a stream or a client is behind it. So for each subject
/// of a stream that overlaps that interest, it asks the other cluster for the names of its streams.
/// It works only when a diagnosis is wanted. A question is repeated when the overlapping interest
/// changes, and else ever more rarely. Keys do not cross a gateway without a domain, so two buckets
/// with the same subjects get a milder diagnosis of their own.
///
/// Thread: that of the engine, in the monitor's turns.
/// Bound:  kSubjectsMax subjects, and kQuestionsMax questions in one call.
class SharedSubjects {
 public:
  /// Suspends the calling turn for two seconds at most.
  void Diagnose(Context& asker, std::vector<metrics::Diagnosis>& out);

 private:
  static constexpr size_t kSubjectsMax = 65536;
  static constexpr size_t kQuestionsMax = 256;
  static constexpr size_t kNamedMax = 8;  // of each kind of diagnosis

  struct Key {
    AccountId account = 0;
    std::string stream;
    std::string cluster;
    std::string subject;
    auto operator<=>(const Key&) const = default;
  };
  struct Finding {
    uint64_t interest = 0;  // the sum of the hashes of the filters that overlap
    uint64_t changed_ms = 0;
    uint64_t due_ms = 0;
    std::string theirs = {};  // the first of the streams there; empty: none
  };
  using Findings = std::map<Key, Finding>;
  using AccountNames = std::map<AccountId, std::string>;

  static Findings FindOverlaps(Context& asker);
  void Ask(Context& asker);
  void ReportSubjects(AccountNames& names, std::vector<metrics::Diagnosis>& out) const;
  void ReportBuckets(AccountNames& names, std::vector<metrics::Diagnosis>& out) const;

  Findings findings_;
};

}  // namespace martlet::jetstream
