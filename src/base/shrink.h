// Returns the unused memory of a vector.
#pragma once

#include <iterator>
#include <vector>

namespace martlet::base {

/// libstdc++'s own shrink_to_fit() does nothing in code that is compiled without exceptions.
template <class T>
void ShrinkToFit(std::vector<T>& items) {
  if (items.capacity() == items.size()) return;
  items =
      std::vector<T>(std::make_move_iterator(items.begin()), std::make_move_iterator(items.end()));
}

}  // namespace martlet::base
