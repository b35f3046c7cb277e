// The `martlet.` keys in the metadata of a consumer. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "jetstream/consumer/consumer_config.h"
#include "jetstream/consumer/key_table.h"

namespace martlet::jetstream {

inline constexpr const char* kOrderByKey = "martlet.order_by";
inline constexpr const char* kOrderWindowKey = "martlet.order_window";
inline constexpr const char* kDeadLetterKey = "martlet.dead_letter";

/// What makes the key of a message: a header, some tokens of the subject, or else all of it.
struct KeyRule {
  std::string header;
  std::vector<size_t> tokens;  // from 1, rising

  bool reads_headers() const { return !header.empty(); }
  /// Empty: the message has no key. It may be a view of any argument.
  std::string_view TextOf(std::string_view subject, std::string_view headers,
                          std::string& buffer) const;
  friend bool operator==(const KeyRule&, const KeyRule&) = default;
};

/// kNoKey for an empty text. The results are stored, so they must never change.
KeyHash HashOfKey(std::string_view text);

/// Source: docs/work-queues.md.
struct QueueSettings {
  static constexpr size_t kDefaultWindow = 100'000;
  /// All held messages are in one Raft entry after a change of leader, at up to ten bytes each.
  static constexpr size_t kWindowMax = 1'000'000;

  std::optional<KeyRule> order;
  size_t window = kDefaultWindow;
  bool copies_exhausted = false;
  bool copies_terminated = false;

  bool has_dead_letters() const { return copies_exhausted || copies_terminated; }
  /// The key of a feature that these have and `before` lacks; empty: there is none.
  std::string_view AddedTo(const QueueSettings& before) const;
  friend bool operator==(const QueueSettings&, const QueueSettings&) = default;
};

/// Returns what is wrong with the three keys, or an empty text. It ignores all others.
std::string ReadQueueSettings(const ConsumerConfig& config, QueueSettings& settings);

}  // namespace martlet::jetstream
