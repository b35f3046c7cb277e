// The form in which exec and posix_spawn take arguments and variables.
#pragma once

#include <string>
#include <vector>

namespace martlet::base {

/// A pointer to each text, and a null.
inline std::vector<char*> PointersTo(std::vector<std::string>& texts) {
  std::vector<char*> pointers;
  pointers.reserve(texts.size() + 1);
  for (std::string& text : texts) pointers.push_back(text.data());
  pointers.push_back(nullptr);
  return pointers;
}

}  // namespace martlet::base
