#include "resolver/claim_object.h"

#include <utility>

#include "base/go_text.h"

namespace martlet::resolver {

using json::Kind;

ClaimObject::ClaimObject(std::string_view text, std::string& fault) : fault_(fault) {
  if (text.empty()) return;
  const auto kind = json::ReadObject(text, [this](std::string_view name, const json::Value& value) {
    items_.push_back({std::string(name), value.kind, value.boolean, std::string(value.text)});
  });
  if (!kind.ok() || *kind != Kind::kObject) Fail("invalid JSON object");
}

void ClaimObject::Fail(std::string_view why) const {
  if (fault_.empty()) fault_ = why;
}

const ClaimObject::Item* ClaimObject::Find(std::string_view name) const {
  for (auto item = items_.rbegin(); item != items_.rend(); ++item) {
    if (item->kind != Kind::kNull && json::NameMatches(item->name, name)) return &*item;
  }
  return nullptr;
}

bool ClaimObject::Is(const Item* item, Kind kind) const {
  if (item == nullptr || item->kind == Kind::kNull) return false;
  if (item->kind == kind) return true;
  Fail("expected " + std::string(json::KindName(kind)) + " but found " +
       std::string(json::KindName(item->kind)) +
       (item->name.empty() ? "" : " in " + base::GoQuote(item->name)));
  return false;
}

std::string ClaimObject::TextOf(std::string_view name, Kind kind) const {
  const Item* const item = Find(name);
  return Is(item, kind) ? item->text : std::string();
}

int64_t ClaimObject::Number(std::string_view name) const { return NumberOf(Find(name)); }

int64_t ClaimObject::NumberOf(const Item* item) const {
  if (!Is(item, Kind::kNumber)) return 0;
  const auto number = json::Value{.kind = Kind::kNumber, .text = item->text}.AsInt();
  if (!number) Fail("expected an integer in " + base::GoQuote(item->name));
  return number.value_or(0);
}

bool ClaimObject::Flag(std::string_view name) const {
  const Item* const item = Find(name);
  return Is(item, Kind::kBool) && item->boolean;
}

std::vector<ClaimObject::Item> ClaimObject::ListOf(const Item* item) const {
  std::vector<Item> list;
  if (!Is(item, Kind::kArray)) return list;
  const auto kind = json::ReadArray(item->text, [&](const json::Value& value) {
    list.push_back({{}, value.kind, value.boolean, std::string(value.text)});
  });
  if (!kind.ok()) Fail("invalid JSON array");
  return list;
}

ClaimObject ClaimObject::ObjectOf(const Item& item) const {
  return {Is(&item, Kind::kObject) ? std::string_view(item.text) : std::string_view(), fault_};
}

std::vector<std::string> ClaimObject::Texts(std::string_view name) const {
  std::vector<std::string> texts;
  for (Item& item : List(name)) {
    texts.push_back(Is(&item, Kind::kString) ? std::move(item.text) : std::string());
  }
  return texts;
}

}  // namespace martlet::resolver
