// A machine, and its ways to the others.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <string>

#include "os/file_system.h"

namespace martlet::simulator {

class Socket;

/// One direction between two hosts.
struct Link {
  Time delay = 50 * kMicrosecond;
  Time jitter = 200 * kMicrosecond;  // each connection has its own, so they overtake each other
  int64_t bytes_per_second = 1'000'000'000;  // of each connection
  int cuts = 0;
  Time retransmission = 0;  // how long a segment is late that is lost now and then
};

struct Host {
  /// It lasts as long as the run.
  static Host& Add(const std::string& name) {
    const auto ip = static_cast<uint32_t>(kFirstIp + All().size());
    return All().emplace_back(Host{.name = name, .ip = ip});
  }
  static Host* Find(uint32_t ip) {
    return ip - kFirstIp < All().size() ? &All()[ip - kFirstIp] : nullptr;
  }
  static std::deque<Host>& All() {
    static std::deque<Host> hosts;
    return hosts;
  }

  std::string Address() const { return "192.0.2." + std::to_string(ip & 0xFFU); }
  Link& LinkTo(const Host& other) { return links[other.ip]; }

  static constexpr uint32_t kFirstIp = 0xC0000201;  // RFC 5737 reserves these

  std::string name;
  uint32_t ip;
  bool has_power = true;
  Time wall_clock_offset = 0;
  FileSystem disk;
  std::map<uint32_t, Link> links;
  std::map<uint16_t, Socket*> listeners;
  uint16_t next_port = 30000;
};

}  // namespace martlet::simulator
