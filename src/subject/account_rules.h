// The mappings and service imports of one account, as a match sees them. Pure.
#pragma once

#include <cstdint>

#include "subject/filter_tree.h"

namespace martlet::subject {

/// The values are places in lists that the owner keeps. Never changes once it is shared.
struct AccountRules {
  FilterTree<uint32_t> mappings;  // the lowest matching one counts
  FilterTree<uint32_t> imports;
};

}  // namespace martlet::subject
