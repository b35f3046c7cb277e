#include "subject/signposts.h"

#include <iterator>

namespace martlet::subject {
namespace {

constexpr uint32_t kOneOf = 4;  // filters at the end of a long walk

}  // namespace

Filter* Signposts::Nearest(uint32_t key, const Filter::Order& order) const {
  const auto behind = posts_.lower_bound(Key{key, order});
  if (behind == posts_.begin()) return nullptr;
  Filter* const nearest = *std::prev(behind);
  return nearest->key == key ? nearest : nullptr;
}

void Signposts::Consider(Filter& filter) {
  if (random_.Below(kOneOf) == 0) posts_.insert(&filter);
}

void Signposts::Erase(const Filter& filter) {
  // Another filter may be remembered at this place: one of another subject with the same key.
  const auto found = posts_.find(Order::KeyOf(&filter));
  if (found != posts_.end() && *found == &filter) posts_.erase(found);
}

}  // namespace martlet::subject
