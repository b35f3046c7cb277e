// The streams of other clusters in a list.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "jetstream/api/api.h"

namespace martlet::jetstream {

/// It asks each cluster, and takes the names of one that does not answer from the directory. In the
/// scope `cluster` it adds nothing.
///
/// Thread: that of the first engine, in the turn of the request.
class RemoteStreams {
 public:
  explicit RemoteStreams(const ApiRequest& request) : request_(request) {}

  /// `names` stay sorted. False: the request is performed again, where it may wait.
  bool AddNames(const std::string& filter, std::vector<std::string>& names);
  bool Has(const std::string& name) const { return owners_.contains(name); }
  void Describe(const std::vector<std::string>& names,
                std::vector<std::optional<std::string>>& infos) const;

 private:
  void Postpone() const;

  const ApiRequest& request_;
  std::map<std::string, std::string> owners_;  // empty: it has not answered
};

}  // namespace martlet::jetstream
