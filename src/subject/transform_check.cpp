#include "subject/transform_check.h"

#include <algorithm>
#include <cstdint>
#include <limits>
#include <optional>
#include <utility>
#include <vector>

#include "base/ascii.h"
#include "base/go_parse.h"
#include "subject/subject.h"
#include "subject/transform.h"

namespace martlet::subject {
namespace {

using Function = TransformStep::Function;

constexpr std::string_view kTooFew = "not enough arguments passed to the function";
constexpr std::string_view kTooMany = "too many arguments passed to the function";
constexpr std::string_view kBadArgument = "function argument is invalid or in the wrong format";
constexpr std::string_view kOutOfRange = "wildcard index out of range";
constexpr std::string_view kUnknown = "unknown function";
constexpr std::string_view kNotAvailable = "function is not available in this context";
constexpr std::string_view kBlanks = " \t\n\f\r";

std::string Wrong(std::string_view why, std::string_view token) {
  std::string out = "invalid mapping destination: " + std::string(why);
  if (!token.empty()) out += " in " + std::string(token);
  return out;
}

std::vector<std::string_view> Tokens(std::string_view subject) {
  std::vector<std::string_view> tokens;
  ForEachToken(subject, [&](std::string_view token) {
    tokens.push_back(token);
    return true;
  });
  return tokens;
}

bool IsMustache(std::string_view token) {
  return token.size() > 4 && token.starts_with("{{") && token.ends_with("}}");
}

struct Call {
  bool Is(std::string_view lower) const { return base::EqualNoCase(name, lower); }
  bool is_of_account() const {
    return Is("account-hash") || Is("account-hash-import") || Is("account-hash-leaf-remote");
  }

  std::string_view name;  // empty: the token is no call
  std::vector<std::string_view> arguments;
};

// `{{name(a, b)}}`, with blanks where the reference's patterns allow them.
Call ParseCall(std::string_view token) {
  if (!IsMustache(token)) return {};
  const std::string_view inner = base::Trim(token.substr(2, token.size() - 4), kBlanks);
  const size_t open = inner.find('(');
  if (open == inner.npos || !inner.ends_with(')')) return {};
  Call call = {.name = base::Trim(inner.substr(0, open), kBlanks), .arguments = {}};
  std::string_view rest = inner.substr(open + 1, inner.size() - open - 2);
  for (;;) {
    const size_t comma = rest.find(',');
    call.arguments.push_back(rest.substr(0, comma));
    if (comma == rest.npos) return call;
    rest.remove_prefix(std::min(rest.find_first_not_of(kBlanks, comma + 1), rest.size()));
  }
}

std::optional<Function> FunctionOf(const Call& call) {
  constexpr std::pair<std::string_view, Function> kNames[] = {
      {"wildcard", Function::kWildcard},
      {"partition", Function::kPartition},
      {"random", Function::kRandom},
      {"split", Function::kSplit},
      {"splitfromleft", Function::kSplitFromLeft},
      {"splitfromright", Function::kSplitFromRight},
      {"slicefromleft", Function::kSliceFromLeft},
      {"slicefromright", Function::kSliceFromRight},
      {"left", Function::kLeft},
      {"right", Function::kRight}};
  for (const auto& [name, function] : kNames) {
    if (call.Is(name)) return function;
  }
  return std::nullopt;
}

// One token of a destination, before its indexes are related to the source.
struct Parsed {
  bool AddIndex(std::string_view argument) {
    const std::optional<int64_t> index = base::ParseGoInt(base::Trim(argument, " "));
    if (index) indexes.push_back(*index);
    return index.has_value();
  }
  bool SetNumber(std::string_view argument) {
    const std::optional<int64_t> number = base::ParseGoInt(base::Trim(argument, " "));
    if (!number || *number > std::numeric_limits<int32_t>::max()) return false;
    step.number =
        static_cast<int32_t>(std::max<int64_t>(*number, std::numeric_limits<int32_t>::min()));
    return true;
  }

  TransformStep step;
  std::vector<int64_t> indexes;  // of wildcards, from 1
};

// Returns why the arguments do not fit the function; empty: they do.
std::string_view ParseArguments(const std::vector<std::string_view>& arguments, Parsed& out) {
  bool good = true;
  switch (out.step.function) {
    case Function::kWildcard:
      if (arguments.size() > 1) return kTooMany;
      if (arguments[0].empty()) return kTooFew;
      good = out.AddIndex(arguments[0]);
      break;
    case Function::kPartition:
      good = out.SetNumber(arguments[0]);
      for (size_t i = 1; i < arguments.size(); ++i) good &= out.AddIndex(arguments[i]);
      break;
    case Function::kRandom:
      if (arguments.size() > 1) return kTooFew;  // the reference's word
      good = out.SetNumber(arguments[0]);
      break;
    default:
      if (arguments.size() != 2) return arguments.size() < 2 ? kTooFew : kTooMany;
      good = out.AddIndex(arguments[0]);
      if (out.step.function == Function::kSplit) {
        out.step.text = arguments[1];
        good &= arguments[1].find(' ') == std::string_view::npos;
      } else {
        good &= out.SetNumber(arguments[1]);
      }
  }
  return good ? std::string_view() : kBadArgument;
}

// Returns the fault, or an empty text. Source: reference indexPlaceHolders.
std::string_view ParseToken(std::string_view token, Parsed& out) {
  if (token.starts_with('$')) {
    if (const std::optional<int64_t> index = base::ParseGoInt(token.substr(1))) {
      out.step.function = Function::kWildcard;
      out.indexes.push_back(*index);
      return {};
    }
  }
  if (!IsMustache(token)) {
    out.step.text = token;
    return {};
  }
  const Call call = ParseCall(token);
  const std::optional<Function> function = FunctionOf(call);
  if (!function) return call.is_of_account() ? kNotAvailable : kUnknown;
  out.step.function = *function;
  return ParseArguments(call.arguments, out);
}

// Returns the first fault, or an empty text. The steps before it are in `steps`.
std::string ParseTransform(std::string_view source, std::string_view destination, bool strict,
                           std::vector<TransformStep>& steps) {
  if (destination.empty()) return {};
  if (source.empty()) source = ">";
  const std::vector<std::string_view> from = Tokens(source);
  const std::vector<std::string_view> to = Tokens(destination);
  const bool has_tail = from.back() == ">";
  if (!IsValidFilter(source) || !IsValidFilter(destination) || std::ranges::count(to, "*") > 0 ||
      has_tail != (to.back() == ">")) {
    return "invalid subject";
  }
  std::vector<size_t> stars;
  for (size_t place = 0; place < from.size(); ++place) {
    if (from[place] == "*") stars.push_back(place);
  }
  size_t used = 0;
  for (const std::string_view token : to) {
    if (token == ">") {
      steps.push_back({.function = Function::kTail, .places = {from.size() - 1}});
      break;
    }
    Parsed parsed;
    if (const std::string_view why = ParseToken(token, parsed); !why.empty())
      return Wrong(why, token);
    const Function function = parsed.step.function;
    if (function == Function::kLiteral) {
      if (!steps.empty() && steps.back().function == function) {
        steps.back().text.append(".").append(token);
        continue;
      }
    } else if (stars.empty() && !has_tail) {
      if (function != Function::kRandom && function != Function::kPartition) {
        return Wrong(kOutOfRange, token);
      }
      parsed.indexes.clear();
    } else if (strict && function != Function::kWildcard) {
      return Wrong("the only mapping function allowed for import transforms is {{Wildcard()}}",
                   token);
    }
    for (const int64_t index : parsed.indexes) {
      if (std::cmp_greater(index, stars.size())) {
        return Wrong(kOutOfRange, std::string(token) + ": [" + std::to_string(index) + "]");
      }
      // As in the reference, an index below 1 stands for the first token of the subject.
      parsed.step.places.push_back(index < 1 ? 0 : stars[static_cast<size_t>(index - 1)]);
    }
    used += parsed.indexes.size();
    steps.push_back(std::move(parsed.step));
  }
  if (strict && used < stars.size())
    return Wrong("not using all of the token wildcard(s)", destination);
  return {};
}

}  // namespace

Transform::Transform(std::string source, const std::string& destination)
    : source_(source.empty() ? ">" : std::move(source)) {
  // A stream's stored configuration may be damaged. Its subjects then stay as they are.
  if (ParseTransform(source_, destination, false, steps_).empty()) return;
  steps_ = {{.function = Function::kTail, .places = {0}}};
}

std::string CheckTransform(std::string_view source, std::string_view destination, bool strict) {
  std::vector<TransformStep> unused;
  return ParseTransform(source, destination, strict, unused);
}

std::string CheckMapping(std::string_view source, std::string_view destination) {
  if (destination.empty()) return {};
  bool tail = false;
  for (const std::string_view token : Tokens(destination)) {
    if (token.empty() || tail) return Wrong("invalid transform", token);
    if (IsMustache(token)) {
      const Call call = ParseCall(token);
      if (!FunctionOf(call)) return Wrong(call.is_of_account() ? kNotAvailable : kUnknown, token);
    } else if (token == ">") {
      tail = true;
    } else if (token.find_first_of(kBlanks) != token.npos) {
      return Wrong("invalid transform", "");
    }
  }
  return CheckTransform(source, destination, false);
}

std::string ExpandPlaceholders(std::string& subject, std::string_view account_hash,
                               std::string_view exporter_hash, std::string_view remote_hash) {
  if (subject.find("{{") == subject.npos) return {};
  std::string out;
  for (const std::string_view token : Tokens(subject)) {
    std::string_view text = token;
    if (const Call call = ParseCall(token); call.is_of_account()) {
      if (call.arguments.size() > 1 || !base::Trim(call.arguments[0], kBlanks).empty()) {
        return Wrong(kTooMany, token);
      }
      text = call.Is("account-hash")          ? account_hash
             : call.Is("account-hash-import") ? exporter_hash
                                              : remote_hash;
      if (text.empty()) return Wrong(kNotAvailable, token);
    }
    out.append(text).append(".");
  }
  out.pop_back();
  subject = std::move(out);
  return {};
}

std::string WithPlaceholders(std::string_view subject) {
  std::string out;
  int next = 1;
  for (const std::string_view token : Tokens(subject)) {
    out.append(token == "*" ? "$" + std::to_string(next++) : std::string(token)).append(".");
  }
  out.pop_back();
  return out;
}

}  // namespace martlet::subject
