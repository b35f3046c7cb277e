// What the previous binary has told the peers of one account.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include <absl/container/flat_hash_map.h>
#include <absl/functional/function_ref.h>

#include "base/hash.h"
#include "delivery/accounts.h"
#include "handover/fields.h"
#include "session/vocabulary.h"

namespace martlet::session {

/// A filter as peers are told of it. It borrows its texts.
struct Announcement {
  AccountId account = 0;
  std::string_view subject;
  std::string_view queue;
  uint32_t weight = 0;  // 0: nobody wants it any more
};

/// Announcements by their texts, until each has been matched with a filter of the index. Pure.
///
/// Memory: the texts and about 40 bytes for each.
class InheritedInterest {
 public:
  /// Reads all fields of `in`, which Export() has written.
  InheritedInterest(AccountId account, handover::Reader in);
  InheritedInterest(const InheritedInterest&) = delete;
  InheritedInterest& operator=(const InheritedInterest&) = delete;

  static void Export(const Announcement& told, handover::Writer& out);

  /// Removes a filter, and returns its weight; 0: it is not there.
  uint32_t Take(std::string_view subject, std::string_view queue);
  void ForEach(absl::FunctionRef<void(const Announcement&)> each) const;

 private:
  const AccountId account_;
  std::string texts_;
  // By the subject, followed by a blank and the queue group if there is one.
  absl::flat_hash_map<std::string_view, uint32_t, base::TextHash> weights_;
};

}  // namespace martlet::session
