// The permission checks that a message must pass to reach a subscription. Pure.
#pragma once

#include <cstdint>
#include <string_view>

#include "auth/permissions.h"
#include "delivery/message.h"

namespace martlet::delivery {

/// Decided when a subscription begins and at a reload, so that most messages need no check.
enum class ReceiveChecks : uint8_t {
  kNone,
  kStoredSubject,  // of a consumer's messages, which can arrive on any subject
  kBothSubjects,   // the filter also matches subjects that are not permitted
};

/// `permissions` is null for a client that may do everything.
inline ReceiveChecks ChecksFor(const auth::Permissions* permissions, std::string_view filter,
                               std::string_view queue) {
  if (permissions == nullptr) return ReceiveChecks::kNone;
  if (permissions->NeedsFilter(filter, queue)) return ReceiveChecks::kBothSubjects;
  return permissions->has_subscribe_deny() ? ReceiveChecks::kStoredSubject : ReceiveChecks::kNone;
}

inline bool NeedsCheck(ReceiveChecks checks, const Message& message) {
  return checks != ReceiveChecks::kNone &&
         (checks == ReceiveChecks::kBothSubjects || !message.shown_subject.empty());
}

inline bool MayReceive(const auth::Permissions& permissions, const Message& message,
                       std::string_view queue) {
  return permissions.MayReceive(message.subject, queue) &&
         (message.shown_subject.empty() ||
          !permissions.DeniesReceive(message.shown_subject, queue));
}

}  // namespace martlet::delivery
