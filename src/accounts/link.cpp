#include "accounts/link.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/ascii.h"
#include "base/go_parse.h"
#include "subject/reserved.h"
#include "subject/subject.h"

namespace martlet::accounts {
namespace {

using TokenList = std::vector<std::string_view>;

TokenList SplitTokens(std::string_view text) {
  TokenList tokens;
  subject::ForEachToken(text, [&](std::string_view token) {
    tokens.push_back(token);
    return true;
  });
  return tokens;
}

void AppendToken(std::string_view token, std::string& out) {
  if (!out.empty()) out += '.';
  out += token;
}

// The n of `$n` and `{{wildcard(n)}}`; 0 for any other function; nothing for a plain token.
std::optional<int64_t> WildcardNumber(std::string_view token) {
  if (token.starts_with('$')) return base::ParseGoInt(token.substr(1));
  if (token.size() <= 4 || !token.starts_with("{{") || !token.ends_with("}}")) return std::nullopt;
  const std::string_view call = base::Trim(token.substr(2, token.size() - 4));
  const size_t open = call.find('(');
  if (open == call.npos || !call.ends_with(')')) return 0;
  const std::string_view name = base::Trim(call.substr(0, open));
  if (name != "wildcard" && name != "Wildcard") return 0;
  return base::ParseGoInt(base::Trim(call.substr(open + 1, call.size() - open - 2))).value_or(0);
}

bool IsUsableFilter(std::string_view filter) {
  return subject::IsValidFilter(filter) && !subject::BreaksControlLine(filter);
}

}  // namespace

absl::StatusOr<LinkPointer> Link::Make(const ImportOptions& import, Terms terms) {
  auto link = std::make_shared<Link>();
  link->import_ = import;
  link->terms_ = std::move(terms);
  link->local_ = import.to.empty() ? import.subject : import.to;
  link->renames_ = link->local_ != import.subject;
  const auto wrong = [] { return absl::InvalidArgumentError("invalid subject"); };
  if (!IsUsableFilter(import.subject) || !IsUsableFilter(link->local_)) return wrong();
  if (!link->renames_) return link;
  // Wildcards in `to` then have nothing to stand for, so a stream's messages show them as they are.
  if (!subject::HasWildcard(import.subject)) return link;

  // Each remote wildcard has exactly one local place, so that the renaming can be reversed.
  const TokenList remote = SplitTokens(import.subject);
  const TokenList to = SplitTokens(import.to);
  std::vector<size_t> places(static_cast<size_t>(std::ranges::count(remote, "*")));
  std::string local;
  std::string to_local;
  size_t used = 0;
  int64_t stars = 0;
  for (const std::string_view token : to) {
    const std::optional<int64_t> number = token == "*" ? ++stars : WildcardNumber(token);
    AppendToken(number ? "*" : token, local);
    AppendToken(number ? "$" + std::to_string(*number) : std::string(token), to_local);
    if (!number) continue;
    if (*number < 1 || static_cast<size_t>(*number) > places.size()) return wrong();
    if (std::exchange(places[static_cast<size_t>(*number) - 1], ++used) != 0) return wrong();
  }
  if (used != places.size() || (remote.back() == ">") != (to.back() == ">")) return wrong();
  std::string to_remote;
  size_t next = 0;
  for (const std::string_view token : remote) {
    if (WildcardNumber(token)) return wrong();  // a transform would not take it literally
    AppendToken(token == "*" ? "$" + std::to_string(places[next++]) : std::string(token),
                to_remote);
  }
  link->to_local_.emplace(import.subject, to_local);
  link->to_remote_.emplace(local, to_remote);
  link->local_ = std::move(local);
  return link;
}

std::string_view Link::Rename(const std::optional<subject::Transform>& transform,
                              std::string_view literal, std::string_view subject,
                              std::string& buffer) {
  if (!transform) return literal;
  base::Random unused(0);
  transform->Write(subject, unused, buffer);
  return buffer;
}

std::string Link::RemoteFilter(std::string_view filter) const {
  if (!subject::Overlap(filter, local_)) return {};
  const TokenList left = SplitTokens(filter);
  const TokenList right = SplitTokens(local_);
  std::string both;
  for (size_t i = 0; i < left.size(); ++i) {
    if (left[i] == ">" || right[i] == ">") {
      const TokenList& rest = left[i] == ">" ? right : left;
      for (; i < rest.size(); ++i) AppendToken(rest[i], both);
      break;
    }
    AppendToken(left[i] == "*" ? right[i] : left[i], both);
  }
  std::string buffer;
  return std::string(ToRemote(both, buffer));
}

}  // namespace martlet::accounts
