// What this server says about itself to other clusters.
#pragma once

#include <cstdint>
#include <string>

#include "gateway/core.h"
#include "handover/fields.h"

namespace martlet::gateway {

/// host:port
std::string OwnUrl(const Settings& settings);

class OwnInfo {
 public:
  explicit OwnInfo(Core& core) : core_(core) {}

  /// After a change of the settings or the neighbours. Registered links get a new INFO.
  void Update();
  /// Sends the INFO, unless the peer has this one.
  void Tell(Link& link);
  /// With the login that the link has.
  void SendConnect(const Link& link);

  void Export(handover::Writer& out) const;
  void Import(handover::Reader& in);

 private:
  std::string Line() const;

  Core& core_;
  std::string line_;
  uint64_t edition_ = 0;
};

}  // namespace martlet::gateway
