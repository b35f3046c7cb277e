// A subject transform from a file, a JWT or a stream's configuration, and a subject for it.
//
// Input: source, destination and subject, one on each line.
// Held to be true: a transform that passes the check gives a subject without empty tokens, the same
// one each time unless it is random; placeholders are replaced completely or not at all.
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/check.h"
#include "input.h"
#include "subject/subject.h"
#include "subject/transform.h"
#include "subject/transform_check.h"

namespace martlet::subject {
namespace {

std::string TakeLine(std::string_view& text) {
  const size_t end = text.find('\n');
  std::string line(text.substr(0, end));
  text.remove_prefix(end == text.npos ? text.size() : end + 1);
  return line;
}

void CheckInput(std::string_view text) {
  const std::string source = TakeLine(text);
  const std::string written = TakeLine(text);
  const std::string subject = TakeLine(text);
  std::string destination = written;
  if (!ExpandPlaceholders(destination, "own", "other").empty()) CHECK(destination == written);

  const bool is_right = CheckTransform(source, destination, false).empty();
  CHECK(is_right || !CheckMapping(source, destination).empty());
  CHECK(is_right || !CheckTransform(source, destination, true).empty());
  if (destination.empty() || !HasNoEmptyToken(subject)) return;
  if (!source.empty() && !IsValidFilter(source)) return;

  const Transform transform(source, destination);
  base::Random random(1);
  const std::optional<std::string> result = transform.Apply(subject, random);
  if (!result) return;
  CHECK(HasNoEmptyToken(*result));
  CHECK(is_right || *result == subject);
  CHECK(transform.is_random() || transform.Apply(subject, random) == result);
}

}  // namespace
}  // namespace martlet::subject

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  martlet::subject::CheckInput(martlet::fuzz::Input(data, size).Rest());
  return 0;
}
