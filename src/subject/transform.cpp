#include "subject/transform.h"

#include <algorithm>
#include <array>
#include <charconv>

#include "subject/subject.h"

namespace martlet::subject {
namespace {

// Finds tokens by their place, and reads the subject only as far as it is asked.
class TokenFinder {
 public:
  explicit TokenFinder(std::string_view subject) : subject_(subject) { starts_[0] = 0; }

  /// The token at `place` and all after it.
  std::string_view From(size_t place) {
    size_t at = std::min(place, known_ - 1);
    size_t start = starts_[at];
    while (at < place) {
      const size_t dot = subject_.find('.', start);
      if (dot == subject_.npos) return {};
      start = dot + 1;
      if (++at < starts_.size()) starts_[known_++] = start;
    }
    return subject_.substr(start);
  }
  std::string_view At(size_t place) {
    const std::string_view rest = From(place);
    return rest.substr(0, rest.find('.'));
  }

 private:
  const std::string_view subject_;
  std::array<size_t, 32> starts_;
  size_t known_ = 1;
};

// FNV-1a, as Go's fnv.New32a.
constexpr uint32_t kFnvStart = 2166136261U;
uint32_t AddToFnv(uint32_t hash, std::string_view text) {
  for (const char c : text) hash = (hash ^ static_cast<uint8_t>(c)) * 16777619U;
  return hash;
}

void AppendBucket(uint32_t bucket, std::string& out) {
  std::array<char, 10> digits;
  const char* const end = std::to_chars(digits.data(), digits.data() + digits.size(), bucket).ptr;
  out.append(digits.data(), static_cast<size_t>(end - digits.data()));
}

// The first piece has `first` bytes, and the others at most `size`.
void AppendSlices(std::string_view token, size_t first, size_t size, std::string& out) {
  out += token.substr(0, first);
  for (size_t at = first; at < token.size(); at += size) {
    out += '.';
    out += token.substr(at, size);
  }
}

// Without a separator, each UTF-8 character is a piece. A token of separators alone stays whole.
void AppendSplit(std::string_view token, std::string_view separator, std::string& out) {
  const size_t begin = out.size();
  for (size_t at = 0; at < token.size();) {
    size_t end = at + 1;
    if (!separator.empty()) {
      end = std::min(token.find(separator, at), token.size());
    } else if (static_cast<uint8_t>(token[at]) >= 0xc0) {
      while (end < token.size() && (static_cast<uint8_t>(token[end]) & 0xc0) == 0x80) ++end;
    }
    if (end > at && out.size() > begin) out += '.';
    out += token.substr(at, end - at);
    at = end + separator.size();
  }
  if (out.size() == begin) out += token;
}

// For the functions that count bytes. They leave alone what is too short for them.
void AppendCut(const TransformStep& step, std::string_view token, std::string& out) {
  using enum TransformStep::Function;
  const auto size = static_cast<size_t>(step.number);
  if (step.number <= 0 || size >= token.size()) {
    out += token;
  } else if (step.function == kLeft) {
    out += token.substr(0, size);
  } else if (step.function == kRight) {
    out += token.substr(token.size() - size);
  } else if (step.function == kSplitFromLeft) {
    AppendSlices(token, size, token.size(), out);
  } else if (step.function == kSplitFromRight) {
    AppendSlices(token, token.size() - size, size, out);
  } else {
    const size_t odd = step.function == kSliceFromRight ? token.size() % size : 0;
    AppendSlices(token, odd != 0 ? odd : size, size, out);
  }
}

}  // namespace

std::optional<std::string> Transform::Apply(std::string_view subject, base::Random& random) const {
  if (!Matches(source_, subject)) return std::nullopt;
  std::string out;
  Write(subject, random, out);
  return out;
}

bool Transform::is_random() const {
  return std::ranges::count(steps_, TransformStep::Function::kRandom, &TransformStep::function) > 0;
}

void Transform::Write(std::string_view subject, base::Random& random, std::string& out) const {
  using enum TransformStep::Function;
  TokenFinder tokens(subject);
  out.clear();
  for (const TransformStep& step : steps_) {
    if (&step != steps_.data()) out += '.';
    // Negative numbers count as in the reference's conversions.
    const auto buckets = static_cast<uint32_t>(step.number);
    switch (step.function) {
      case kLiteral:
        out += step.text;
        break;
      case kWildcard:
        out += tokens.At(step.places[0]);
        break;
      case kTail:
        out += tokens.From(step.places[0]);
        break;
      case kPartition: {
        uint32_t hash = step.places.empty() ? AddToFnv(kFnvStart, subject) : kFnvStart;
        for (const size_t place : step.places) hash = AddToFnv(hash, tokens.At(place));
        AppendBucket(buckets == 0 ? 0 : hash % buckets, out);
        break;
      }
      case kRandom:
        AppendBucket(buckets == 0 ? 0 : random.Below(step.number < 0 ? 0 - buckets : buckets), out);
        break;
      case kSplit:
        AppendSplit(tokens.At(step.places[0]), step.text, out);
        break;
      case kSplitFromLeft:
      case kSplitFromRight:
      case kSliceFromLeft:
      case kSliceFromRight:
      case kLeft:
      case kRight:
        AppendCut(step, tokens.At(step.places[0]), out);
        break;
    }
  }
}

}  // namespace martlet::subject
