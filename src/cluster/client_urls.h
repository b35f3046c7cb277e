// Counts the addresses of other servers for announcements to clients.
#pragma once

#include <map>
#include <string>
#include <vector>

namespace martlet::cluster {

/// Removes an address when the last server that announced it has left. Source:
/// docs/internals/spec/cluster-behaviour.md section 8; reference refCountedUrlSet.
class ClientUrls {
 public:
  /// Both return whether the set has changed.
  bool Add(const std::vector<std::string>& urls);
  bool Remove(const std::vector<std::string>& urls);
  /// Returns the set after the addresses in `own`.
  std::vector<std::string> With(std::vector<std::string> own) const;

 private:
  std::map<std::string, int> counts_;
};

}  // namespace martlet::cluster
