// Messages for JetStream that wait while an upgrade replaces the engine. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

#include <absl/functional/function_ref.h>

#include "delivery/accounts.h"
#include "handover/fields.h"
#include "jetstream/host.h"
#include "jetstream/incoming.h"

namespace martlet::shard {

/// Keeps them as fields of the hand-over record, so that the pause of an upgrade has only bytes to
/// copy.
///
/// Bound: the caller's; see bytes().
class HeldMessages {
 public:
  using Visit = absl::FunctionRef<void(uint64_t subscription, const jetstream::Incoming& message,
                                       const jetstream::Sender& sender)>;

  /// The connection of the sender is not kept.
  void Add(uint64_t subscription, const jetstream::Incoming& message,
           const jetstream::Sender& sender);
  size_t bytes() const { return imported_.size() + added_.bytes().size(); }
  /// Visits and removes all, in order. Returns why some could not be read, or an empty text.
  std::string Drain(const delivery::Accounts& accounts, Visit visit);

  void Export(handover::Writer& out) const;
  /// REQUIRES: it is empty.
  void Import(handover::Reader& in) { imported_ = in.Text(); }

 private:
  std::string imported_;
  handover::Writer added_;
};

}  // namespace martlet::shard
