#include "companion/redrive/renaming.h"

#include <algorithm>

#include <absl/strings/str_join.h>
#include <absl/strings/str_split.h>

#include "subject/subject.h"
#include "subject/transform_check.h"

namespace martlet::redrive {
namespace {

// Sends a marker for each wildcard through the transform, and reads `renamed` where it comes out.
// Empty: one is lost.
std::string GuessOriginal(const std::string& source, const subject::Transform& transform,
                          const std::string& renamed) {
  const std::vector<std::string> pattern = absl::StrSplit(source, '.');
  std::vector<std::string> tokens = pattern;
  for (size_t i = 0; i < tokens.size(); ++i) {
    if (tokens[i] == "*" || tokens[i] == ">") tokens[i] = "\x01" + std::to_string(i);
  }
  base::Random unused(0);
  const std::string marked = transform.Apply(absl::StrJoin(tokens, "."), unused).value_or("");
  const std::vector<std::string> places = absl::StrSplit(marked, '.');
  const std::vector<std::string> values = absl::StrSplit(renamed, '.');
  if (values.size() < places.size()) return {};
  for (size_t i = 0; i < tokens.size(); ++i) {
    if (tokens[i] == pattern[i]) continue;
    const auto place = std::ranges::find(places, tokens[i]);
    if (place == places.end()) return {};
    const auto value = values.begin() + (place - places.begin());
    tokens[i] = pattern[i] == ">" ? absl::StrJoin(value, values.end(), ".") : *value;
  }
  return absl::StrJoin(tokens, ".");
}

}  // namespace

void Renaming::Add(std::string_view source, std::string_view destination) {
  if (destination.empty()) return;
  Rule& rule = rules_.emplace_back(Rule{std::string(source.empty() ? ">" : source), std::nullopt});
  if (!subject::CheckTransform(rule.source, destination, false).empty()) return;
  if (rule.transform.emplace(rule.source, std::string(destination)).is_random())
    rule.transform.reset();
}

bool Renaming::Renames(const std::string& from, const std::string& to) const {
  base::Random unused(0);
  for (const Rule& rule : rules_) {
    if (subject::Matches(rule.source, from))
      return rule.transform && rule.transform->Apply(from, unused) == to;
  }
  return from == to;
}

std::vector<std::string> Renaming::Undo(const std::string& renamed) const {
  std::vector<std::string> originals;
  const auto add = [&](const std::string& guess) {
    if (!guess.empty() && Renames(guess, renamed) && std::ranges::count(originals, guess) == 0)
      originals.push_back(guess);
  };
  add(renamed);
  for (const Rule& rule : rules_) {
    if (rule.transform) add(GuessOriginal(rule.source, *rule.transform, renamed));
  }
  return originals;
}

}  // namespace martlet::redrive
