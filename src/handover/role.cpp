#include "handover/role.h"

#include <charconv>
#include <unistd.h>

namespace martlet::handover {
namespace {

constexpr std::string_view kRoleNames[] = {"check", "take", "back"};

// Takes a colon and the number behind it.
bool TakeDescriptor(std::string_view& text, int& fd) {
  if (!text.starts_with(':')) return false;
  const auto [end, error] = std::from_chars(text.data() + 1, text.data() + text.size(), fd);
  text.remove_prefix(static_cast<size_t>(end - text.data()));
  return error == std::errc() && fd > STDERR_FILENO;
}

}  // namespace

std::optional<Role> Role::Parse(std::string_view text) {
  for (const Kind kind : {Kind::kCheck, Kind::kTake, Kind::kBack}) {
    const std::string_view name = kRoleNames[static_cast<size_t>(kind)];
    if (!text.starts_with(name)) continue;
    text.remove_prefix(name.size());
    Role role = {.kind = kind};
    if (!TakeDescriptor(text, role.record) ||
        (kind != Kind::kCheck && !TakeDescriptor(text, role.binary)) ||
        (kind == Kind::kTake && !TakeDescriptor(text, role.previous))) {
      break;
    }
    if (kind != Kind::kBack) return text.empty() ? std::optional(role) : std::nullopt;
    if (!text.starts_with(':')) break;
    role.reason = text.substr(1);
    return role;
  }
  return std::nullopt;
}

std::string Role::Text() const {
  std::string text =
      std::string(kRoleNames[static_cast<size_t>(kind)]) + ":" + std::to_string(record);
  if (kind == Kind::kCheck) return text;
  return text + ":" + std::to_string(binary) + ":" +
         (kind == Kind::kTake ? std::to_string(previous) : reason);
}

std::vector<std::string> Role::Environment() const {
  const std::string prefix = std::string(kVariable) + "=";
  std::vector<std::string> variables = {prefix + Text()};
  for (char* const* one = environ; *one != nullptr; ++one) {
    if (!std::string_view(*one).starts_with(prefix)) variables.emplace_back(*one);
  }
  return variables;
}

}  // namespace martlet::handover
