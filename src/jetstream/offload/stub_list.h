// Messages without their bodies. Pure.
#pragma once

#include <string>
#include <vector>

#include <absl/functional/function_ref.h>

#include "store/record.h"

namespace martlet::jetstream {

/// It owns their subjects and headers.
class StubList {
 public:
  void Add(const store::StoredMessage& message);
  bool empty() const { return bytes_.empty(); }
  /// Visits them until that returns false.
  bool ForEach(absl::FunctionRef<bool(const store::StoredMessage&)> visit) const;
  /// Valid until the next change.
  std::vector<store::StoredMessage> Views() const;

 private:
  std::string bytes_;
};

}  // namespace martlet::jetstream
