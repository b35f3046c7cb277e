#include "auth/claim_fields.h"

namespace martlet::auth {

bool ClaimField::ReadAll(std::string_view text, absl::FunctionRef<void(ClaimField&)> visit) {
  bool is_good = true;
  const auto kind = json::ReadObject(text, [&](std::string_view name, const json::Value& value) {
    if (value.kind == json::Kind::kNull) return;
    ClaimField field(name, value);
    visit(field);
    is_good &= field.is_good_;
  });
  return kind.ok() && *kind == json::Kind::kObject && is_good;
}

void ClaimField::Take(std::string_view name, std::string& out, json::Kind kind) {
  if (!Is(name)) return;
  is_good_ &= value_.kind == kind;
  out = value_.text;
}

void ClaimField::Take(std::string_view name, int64_t& out) {
  if (!Is(name)) return;
  const auto number = value_.AsInt();
  is_good_ &= number.has_value();
  out = number.value_or(0);
}

void ClaimField::Take(std::string_view name, bool& out) {
  if (!Is(name)) return;
  is_good_ &= value_.kind == json::Kind::kBool;
  out = value_.boolean;
}

void ClaimField::Take(std::string_view name, std::vector<std::string>& out) {
  if (!Is(name)) return;
  if (value_.kind != json::Kind::kArray) return Refuse();
  out.clear();
  const auto kind = json::ReadArray(value_.text, [&](const json::Value& element) {
    is_good_ &= element.kind == json::Kind::kString;
    out.emplace_back(element.text);
  });
  is_good_ &= kind.ok();
}

void ClaimField::TakeObject(std::string_view name, absl::FunctionRef<void(ClaimField&)> visit) {
  if (Is(name)) is_good_ &= value_.kind == json::Kind::kObject && ReadAll(value_.text, visit);
}

}  // namespace martlet::auth
