// What the deciders of the control shard want done. Plain data.
#pragma once

#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "cluster/events.h"
#include "leaf/events.h"

namespace martlet::leaf {

/// Read a credentials file, on another thread. Answered with CredentialsRead.
struct ReadCredentials {
  cluster::DialId dial = 0;
  std::string path;
};
struct CredentialsRead {
  cluster::DialId dial = 0;
  std::string jwt;
  std::string seed;
  std::string error;  // empty: both are there
};

using Action = std::variant<ReadCredentials, cluster::Resolve, cluster::Connect, cluster::Abandon,
                            CloseLink, cluster::BarLeaders, cluster::LogLine>;
using Actions = std::vector<Action>;

inline void Say(base::LogLevel level, std::string text, Actions& out) {
  out.emplace_back(cluster::LogLine{.level = level, .link = 0, .text = std::move(text)});
}

}  // namespace martlet::leaf
