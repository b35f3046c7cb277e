#include "subject/transform.h"

#include <algorithm>
#include <cctype>
#include <utility>

#include "base/ascii.h"
#include "base/go_parse.h"
#include "subject/subject.h"

namespace martlet::subject {
namespace {

std::vector<std::string_view> TokensOf(std::string_view subject) {
  std::vector<std::string_view> tokens;
  ForEachToken(subject, [&](std::string_view token) {
    tokens.push_back(token);
    return true;
  });
  return tokens;
}

// FNV-1a, as Go's fnv.New32a.
uint32_t Fnv(std::string_view text) {
  uint32_t hash = 2166136261U;
  for (const char c : text) hash = (hash ^ static_cast<uint8_t>(c)) * 16777619U;
  return hash;
}

std::string Joined(std::string_view text, const std::vector<size_t>& cuts) {
  std::string out;
  size_t from = 0;
  for (const size_t cut : cuts) {
    out.append(text.substr(from, cut - from)).append(".");
    from = cut;
  }
  return out.append(text.substr(from));
}

// What stands between the separators, without empty pieces at the ends.
std::string Split(std::string_view text, const std::string& separator) {
  std::string out;
  for (;;) {
    const size_t end = text.find(separator);
    const std::string_view piece = text.substr(0, end);
    if (!piece.empty()) out.append(out.empty() ? "" : ".").append(piece);
    if (end == text.npos || separator.empty()) return out;
    text.remove_prefix(end + separator.size());
  }
}

}  // namespace

Transform::Transform(std::string source, const std::string& destination)
    : source_(source.empty() ? ">" : std::move(source)) {
  std::vector<size_t> places;
  const std::vector<std::string_view> from = TokensOf(source_);
  for (size_t i = 0; i < from.size(); ++i) {
    if (from[i] == "*") places.push_back(i);
  }
  source_tokens_ = from.size();
  for (const std::string_view token : TokensOf(destination)) {
    if (token == ">") {
      has_tail_ = true;
    } else {
      parts_.push_back(ReadPart(token, places));
    }
  }
}

Transform::Part Transform::ReadPart(std::string_view token, const std::vector<size_t>& places) {
  Part part{.text = std::string(token)};
  const auto add = [&](std::string_view index) {
    const auto number = base::ParseGoInt(base::Trim(index, " "));
    if (number && *number >= 1 && static_cast<size_t>(*number) <= places.size()) {
      part.wildcards.push_back(places[static_cast<size_t>(*number) - 1]);
    }
  };
  if (token.size() > 1 && token[0] == '$' && base::ParseGoInt(token.substr(1))) {
    part.function = "wildcard";
    add(token.substr(1));
    return part;
  }
  if (!token.starts_with("{{") || !token.ends_with("}}")) return part;
  const std::string_view call = base::Trim(token.substr(2, token.size() - 4));
  const size_t open = call.find('(');
  if (open == call.npos) return part;
  for (const char c : base::Trim(call.substr(0, open))) {
    part.function += static_cast<char>(std::tolower(static_cast<unsigned char>(c)));
  }
  std::vector<std::string_view> arguments;
  for (std::string_view rest = call.substr(open + 1, call.size() - open - 2);;) {
    const size_t comma = rest.find(',');
    arguments.push_back(base::Trim(rest.substr(0, comma), " "));
    if (comma == rest.npos) break;
    rest.remove_prefix(comma + 1);
  }
  const bool number_first = part.function == "partition" || part.function == "random";
  if (number_first) {
    part.number = base::ParseGoInt(arguments[0]).value_or(0);
    for (size_t i = 1; i < arguments.size(); ++i) add(arguments[i]);
    return part;
  }
  add(arguments[0]);
  if (arguments.size() > 1) {
    part.separator = arguments[1];
    part.number = base::ParseGoInt(arguments[1]).value_or(0);
  }
  return part;
}

std::string Transform::TextOf(const Part& part, const Tokens& tokens, std::string_view subject,
                              base::Random& random) {
  const std::string& function = part.function;
  if (function.empty()) return part.text;
  const auto buckets = static_cast<uint32_t>(std::max<int64_t>(part.number, 0));
  if (function == "random") {
    return std::to_string(buckets == 0 ? 0 : random.Below(buckets));
  }
  if (function == "partition") {
    std::string key;
    for (const size_t place : part.wildcards) key += tokens[place];
    if (part.wildcards.empty()) key = subject;
    return std::to_string(buckets == 0 ? 0 : Fnv(key) % buckets);
  }
  if (part.wildcards.empty()) return {};
  const std::string_view text = tokens[part.wildcards.front()];
  if (function == "wildcard") return std::string(text);
  if (function == "split") return Split(text, part.separator);
  // The others leave alone what is too short for them.
  if (part.number <= 0 || static_cast<size_t>(part.number) >= text.size()) return std::string(text);
  const auto size = static_cast<size_t>(part.number);
  const bool from_right = function.ends_with("right");
  if (function == "left" || function == "right") {
    return std::string(from_right ? text.substr(text.size() - size) : text.substr(0, size));
  }
  if (function.starts_with("split")) return Joined(text, {from_right ? text.size() - size : size});
  std::vector<size_t> cuts;
  const size_t first = from_right && text.size() % size != 0 ? text.size() % size : size;
  for (size_t cut = first; cut < text.size(); cut += size) cuts.push_back(cut);
  return Joined(text, cuts);
}

std::optional<std::string> Transform::Apply(std::string_view subject, base::Random& random) const {
  if (!Matches(source_, subject)) return std::nullopt;
  std::string out;
  Write(subject, random, out);
  return out;
}

bool Transform::is_random() const {
  return std::ranges::any_of(parts_, [](const Part& part) { return part.function == "random"; });
}

void Transform::Write(std::string_view subject, base::Random& random, std::string& out) const {
  const Tokens tokens = TokensOf(subject);
  out.clear();
  const auto add = [&](std::string_view token) {
    out.append(out.empty() ? "" : ".").append(token);
  };
  for (const Part& part : parts_) add(TextOf(part, tokens, subject, random));
  if (has_tail_) {
    for (size_t i = source_tokens_ - 1; i < tokens.size(); ++i) add(tokens[i]);
  }
}

}  // namespace martlet::subject
