#include "session/interest/inherited_interest.h"

#include <algorithm>

namespace martlet::session {

void InheritedInterest::Export(const Announcement& told, handover::Writer& out) {
  out.Text(told.subject);
  out.Text(told.queue);
  out.Number(told.weight);
}

// In two passes, because the keys point into `texts_`, which therefore must not move.
InheritedInterest::InheritedInterest(AccountId account, handover::Reader in) : account_(account) {
  size_t count = 0;
  size_t bytes = 0;
  for (handover::Reader sizes = in; sizes.more(); ++count) {
    bytes += sizes.Text().size();
    bytes += sizes.Text().size() + 1;
    sizes.Number();
  }
  texts_.reserve(bytes);
  weights_.reserve(count);
  while (in.more()) {
    const std::string_view subject = in.Text();
    const std::string_view queue = in.Text();
    const auto weight = in.As<uint32_t>();
    const size_t start = texts_.size();
    texts_ += subject;
    if (!queue.empty()) texts_.append(1, ' ').append(queue);
    if (subject.empty() || subject.find(' ') != std::string_view::npos || weight == 0 ||
        !weights_.emplace(std::string_view(texts_).substr(start), weight).second) {
      in.Fail("an announced filter is invalid");
    }
  }
}

uint32_t InheritedInterest::Take(std::string_view subject, std::string_view queue) {
  std::string both;
  if (!queue.empty()) both.append(subject).append(1, ' ').append(queue);
  const auto found = weights_.find(queue.empty() ? subject : std::string_view(both));
  if (found == weights_.end()) return 0;
  const uint32_t weight = found->second;
  weights_.erase(found);
  return weight;
}

void InheritedInterest::ForEach(absl::FunctionRef<void(const Announcement&)> each) const {
  for (const auto& [key, weight] : weights_) {
    const std::string_view subject = key.substr(0, key.find(' '));
    each({account_, subject, key.substr(std::min(key.size(), subject.size() + 1)), weight});
  }
}

}  // namespace martlet::session
