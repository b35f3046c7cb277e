#include "accounts/mapping.h"

#include <set>

#include "base/go_text.h"
#include "subject/reserved.h"
#include "subject/subject.h"
#include "subject/transform_check.h"

namespace martlet::accounts {

std::string Mapping::Check(const MappingOptions& options) {
  if (!subject::IsValidFilter(options.source) || subject::BreaksControlLine(options.source)) {
    return "invalid subject";
  }
  std::set<std::string_view> seen;
  std::map<std::string_view, int> weights;
  for (const MappingOptions::Destination& destination : options.destinations) {
    if (!seen.insert(destination.subject).second) {
      return "duplicate entry for " + base::GoQuote(destination.subject);
    }
    if (destination.weight < 0 || destination.weight > 100)
      return "individual weights need to be <= 100";
    if ((weights[destination.cluster] += destination.weight) > 100)
      return "total weight needs to be <= 100";
    if (destination.subject.empty()) return "invalid subject";
    std::string wrong = subject::CheckMapping(options.source, destination.subject);
    if (!wrong.empty()) return wrong;
  }
  return {};
}

Mapping::Mapping(const MappingOptions& options) {
  for (const MappingOptions::Destination& one : options.destinations) {
    std::vector<Destination>& list = by_cluster_[one.cluster];
    list.push_back({subject::Transform(options.source, one.subject), one.weight});
    // Whoever lists the source itself has said how much is to stay there.
    loses_remainder_ |= one.subject == options.source;
    is_random_ |= one.weight != 100 || list.back().transform.is_random();
  }
}

std::string_view Mapping::Apply(std::string_view subject, std::string_view cluster,
                                base::Random& random, std::string& buffer) const {
  auto list = by_cluster_.find(cluster);
  if (list == by_cluster_.end()) list = by_cluster_.find(std::string_view());
  if (list != by_cluster_.end()) {
    int draw = is_random_ ? static_cast<int>(random.Below(100)) : 0;
    for (const Destination& destination : list->second) {
      draw -= destination.weight;
      if (draw >= 0) continue;
      destination.transform.Write(subject, random, buffer);
      return buffer;
    }
  }
  return loses_remainder_ ? std::string_view() : subject;
}

}  // namespace martlet::accounts
