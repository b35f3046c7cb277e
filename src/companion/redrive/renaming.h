// Undoes the subject transforms of a stream or of one of its sources. Pure.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "subject/transform.h"

namespace martlet::redrive {

/// The first transform that matches a subject applies. Other subjects stay as they are.
class Renaming {
 public:
  /// Both are as in a stream's configuration, and not trusted.
  void Add(std::string_view source, std::string_view destination);

  /// The subjects that become `renamed`; first that itself, if it is among them. It finds none
  /// through a transform that drops or cuts a token, or draws a random one.
  std::vector<std::string> Undo(const std::string& renamed) const;
  bool empty() const { return rules_.empty(); }

 private:
  struct Rule {
    std::string source;
    std::optional<subject::Transform> transform;  // nothing: its results are not known
  };

  bool Renames(const std::string& from, const std::string& to) const;

  std::vector<Rule> rules_;
};

}  // namespace martlet::redrive
