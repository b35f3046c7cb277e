// A model of the interest that servers announce to each other.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

namespace martlet::sim {

/// Account and subject, with the number of subscribers.
using Interest = std::map<std::pair<std::string, std::string>, int>;

/// The accounts of a connection, as in Register and Reassign.
struct Carried {
  std::string account;
  int64_t slot = 0;
  int64_t pool_size = 0;
  std::vector<std::string> without;

  bool Has(const std::string& name) const;
};

/// The interest that was announced and received on one connection.
class InterestOnLink {
 public:
  /// Returns all lines that announce `local` to the other side.
  std::vector<std::string> TellAll(const Interest& local, const Carried& carried);
  /// Returns the line for a change, or an empty text if it does not concern this connection.
  std::string Tell(const std::pair<std::string, std::string>& what, int count,
                   const Carried& carried);
  /// Processes RS+ or RS-. Returns false for other lines.
  bool Hear(const std::string& line, const Carried& carried);
  /// Drops the other side's interest in accounts that this connection no longer carries.
  void Forget(const Carried& carried);

  const Interest& heard() const { return heard_; }

 private:
  Interest told_;
  Interest heard_;
};

}  // namespace martlet::sim
