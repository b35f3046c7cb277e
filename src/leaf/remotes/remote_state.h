// What monitoring shows of a remote. Plain data.
#pragma once

#include <cstdint>
#include <string>

namespace martlet::leaf {

struct RemoteState {
  std::string account;
  std::string address;  // host:port of the last attempt, or else of the first one
  bool disabled = false;
  bool connected = false;
  uint64_t failed_attempts = 0;  // since it was configured
  uint64_t connects = 0;         // the same
  std::string error;             // of the last attempt; empty while it is connected
};

}  // namespace martlet::leaf
