// A commit of the journal for which its log does not wait.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "store/disk.h"
#include "store/journal.h"

namespace martlet::store {

/// A copy of some appends to a log's files. It refers to no log, so that one may change, or be
/// deleted, while another fiber takes the copy through the journal.
///
/// Thread: that of the journal.
class BackgroundCommit {
 public:
  /// `urgent`: see Journal::Add().
  void Add(std::string path, uint64_t offset, std::string_view bytes, bool urgent) {
    appends_.push_back({std::move(path), offset, std::string(bytes), urgent});
  }
  /// Waits until the appends are durable, and leaves them in the journal's late writes. False: the
  /// disk says why. REQUIRES: nobody writes or replaces their files meanwhile.
  bool Run(Journal& journal, Disk& disk) const;

 private:
  struct Append {
    std::string path;
    uint64_t offset = 0;
    std::string bytes;
    bool urgent = false;
  };

  std::vector<Append> appends_;
};

}  // namespace martlet::store
