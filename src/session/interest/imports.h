// Keeps a shard's subscriptions in step with what their accounts import.
#pragma once

#include <vector>

#include "accounts/version.h"
#include "session/shard_context.h"

namespace martlet::session {

class Imports {
 public:
  explicit Imports(ShardContext& context) : context_(context) {}

  /// Puts the version into the context. Returns the one before, which lives until EndTurn().
  const accounts::Version* Apply(const accounts::Change& change) {
    return replaced_.emplace_back(context_.versions.Apply(change)).get();
  }
  void EndTurn() { replaced_.clear(); }
  /// When the shard ends.
  void Close() {}

 private:
  ShardContext& context_;
  std::vector<accounts::VersionPointer> replaced_;
};

}  // namespace martlet::session
