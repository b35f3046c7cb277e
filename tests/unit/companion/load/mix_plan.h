// The plan that the tests of the production mix start from.
#pragma once

#include "companion/load/mix_layout.h"

namespace martlet::load {

inline Plan MixPlan(uint32_t subjects) {
  Plan plan;
  MakeMix(plan);
  plan.subjects = subjects;
  return plan;
}

}  // namespace martlet::load
