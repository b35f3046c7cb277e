// The due time and the subject of each message. They depend only on the seed, not on a clock.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "base/random.h"
#include "companion/load/plan.h"

namespace martlet::load {

/// The subjects of a plan, and the streams on them. A stream is the sequence of messages of one
/// publisher on one subject, numbered from 0.
///
///   all:    one set of subjects for all          ROOT, or ROOT.0, ROOT.1, ...
///   pairs:  a set for each publisher             ROOT.3,  or ROOT.3.0, ROOT.3.1, ...
class Streams {
 public:
  explicit Streams(const Plan& plan);

  uint32_t count() const { return publishers_ * subjects_; }
  uint32_t publisher_of(uint32_t stream) const {
    return subjects_ == 1 ? stream : stream / subjects_;
  }
  uint32_t first_of(uint32_t publisher) const { return publisher * subjects_; }
  uint32_t subjects() const { return subjects_; }

  /// Writes the subject of `stream` to `out` and returns its end. It has at most
  /// subject_bytes_max().
  char* WriteSubject(uint32_t stream, char* out) const;
  std::string SubjectOf(uint32_t stream) const;
  size_t subject_bytes_max() const { return root_.size() + size_t{2} * 11; }

  /// Returns the subscriptions needed to receive from `publisher` (pairs) or from all publishers
  /// (all).
  std::vector<std::string> FiltersFor(uint32_t publisher) const;

 private:
  std::string root_;
  uint32_t publishers_;
  uint32_t subjects_;
  bool pairs_;
  bool wildcard_;
};

/// The due times of one publisher's messages, in nanoseconds since the start of the run.
///
/// Fixed: the publishers take turns at equal distances. Poisson: each has independent exponential
/// gaps.
class Arrivals {
 public:
  Arrivals(const Plan& plan, uint32_t publisher);
  /// Returns the time of the next message. Each call advances.
  int64_t Next();

 private:
  bool poisson_;
  double gap_ns_;  // the mean gap of this publisher
  double next_ns_;
  base::Random random_;
};

/// The Zipf distribution of subjects: an alias table, which all publishers share.
class ZipfTable {
 public:
  ZipfTable(uint32_t count, double exponent);
  uint32_t Pick(base::Random& random) const;

 private:
  struct Cell {
    uint32_t threshold = 0;  // of 2^32: numbers below it select the cell itself, others the alias
    uint32_t alias = 0;
  };
  std::vector<Cell> cells_;
};

/// Selects the subject of each message of one publisher: an index from 0 to subjects - 1.
class SubjectPicker {
 public:
  SubjectPicker(const Plan& plan, uint32_t publisher, std::shared_ptr<const ZipfTable> zipf);
  uint32_t Next() {
    if (subjects_ == 1) return 0;
    if (order_ == SubjectOrder::kRotate) return next_ = next_ + 1 == subjects_ ? 0 : next_ + 1;
    return order_ == SubjectOrder::kUniform ? random_.Below(subjects_) : zipf_->Pick(random_);
  }

 private:
  uint32_t subjects_;
  SubjectOrder order_;
  uint32_t next_;
  std::shared_ptr<const ZipfTable> zipf_;
  base::Random random_;
};

/// Returns the table for a plan, or null if it needs none.
std::shared_ptr<const ZipfTable> MakeZipf(const Plan& plan);

/// Returns the first `count` messages of the plan as text, sorted by due time, or by publisher
/// without a rate. Each line has due time in ns, publisher, subject, sequence, payload bytes and a
/// hash of the payload. The same plan always gives the same text.
std::string DescribeSchedule(const Plan& plan, uint64_t count);

}  // namespace martlet::load
