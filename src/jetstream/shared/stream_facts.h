// What other clusters need to know of a stream's configuration. Pure.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "jetstream/stream/stream_config.h"

namespace martlet::jetstream {

/// Enough to count it against its account's limits, to find cycles, and to check and run a mirror.
struct StreamFacts {
  using IsObject = void;
  /// A stream of the same JetStream that it mirrors, or has as a source.
  struct Origin {
    using IsObject = void;
    std::string name;
    std::string filter;

    template <class F, class Self>
    static void Fields(F& field, Self& self) {
      field("name", self.name);
      field("filter", self.filter);
    }
    friend bool operator==(const Origin&, const Origin&) = default;
  };

  int64_t replicas = 1;
  bool is_in_memory = false;
  int64_t max_bytes = 0;
  int32_t max_message_bytes = 0;
  int64_t max_age_ns = 0;
  bool allow_message_ttl = false;
  bool allow_direct = false;
  std::vector<Origin> origins = {};

  /// As far as it is known.
  StreamConfig ToConfig(std::string name, std::vector<std::string> subjects) const {
    StreamConfig config;
    config.name = std::move(name);
    config.subjects = std::move(subjects);
    config.max_message_bytes = max_message_bytes;
    config.max_age_ns = max_age_ns;
    config.allow_message_ttl = allow_message_ttl;
    config.allow_direct = allow_direct;
    for (const Origin& origin : origins) {
      StreamSource& source = config.sources.emplace_back();
      source.name = origin.name;
      source.filter = origin.filter;
    }
    return config;
  }

  template <class F, class Self>
  static void Fields(F& field, Self& self) {
    field("replicas", self.replicas);
    field("is_in_memory", self.is_in_memory);
    field("max_bytes", self.max_bytes);
    field("max_msg_size", self.max_message_bytes);
    field("max_age", self.max_age_ns);
    field("allow_msg_ttl", self.allow_message_ttl);
    field("allow_direct", self.allow_direct);
    field("origins", self.origins);
  }
  friend bool operator==(const StreamFacts&, const StreamFacts&) = default;
};

}  // namespace martlet::jetstream
