// The members of JSON objects, named once for reading and writing.
#pragma once

#include <charconv>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include "json/reader.h"
#include "json/writer.h"

namespace martlet::jetstream {

/// The words of an enumeration, in the order of its values: NamesOf(Storage()).
/// If there is also a DefaultOf(), an empty string stands for that value.
template <class T>
concept Named = std::is_enum_v<T> && requires(T value) {
  NamesOf(value);
};

/// An object with members: `template <class F, class Self> static void Fields(F& f, Self& self)`
/// calls `f(name, self.member)` for each, or `f.Optional` for one that is left out if it is empty.
template <class T>
concept HasFields = requires {
  typename T::IsObject;
};

/// How an object is read.
struct ReadingRules {
  bool strict = true;  // unknown members are errors
};

class FieldWriter {
 public:
  explicit FieldWriter(json::Writer& json) : json_(json) {}

  template <class T>
  void operator()(std::string_view name, const T& value) {
    json_.Key(name);
    Write(value);
  }
  template <class T>
  void Optional(std::string_view name, const T& value) {
    if constexpr (HasFields<T>) {
      (*this)(name, value);
    } else if constexpr (requires { value.has_value(); }) {
      if (value) (*this)(name, value);
    } else {
      if (!(value == T())) (*this)(name, value);
    }
  }

  template <class T>
  void Write(const T& value) {
    if constexpr (Named<T>) {
      json_.Value(NamesOf(value)[static_cast<size_t>(value)]);
    } else if constexpr (HasFields<T>) {
      json_.BeginObject();
      T::Fields(*this, value);
      json_.EndObject();
    } else if constexpr (std::same_as<T, std::string>) {
      json_.Value(std::string_view(value));
    } else if constexpr (std::integral<T>) {
      json_.Value(value);
    } else {
      WriteContainer(value);
    }
  }

 private:
  template <class T>
  void WriteContainer(const std::optional<T>& value) {
    Write(*value);
  }
  template <class T>
  void WriteContainer(const std::vector<T>& values) {
    json_.BeginArray();
    for (const T& value : values) Write(value);
    json_.EndArray();
  }
  void WriteContainer(const std::map<std::string, std::string>& values) {
    json_.BeginObject();
    for (const auto& [name, value] : values) json_.Member(name, std::string_view(value));
    json_.EndObject();
  }

  json::Writer& json_;
};

/// Reads an object into `out`. Returns the error, in the words of Go's encoding/json, or an empty
/// text. Members that are null or missing keep their values.
template <HasFields T>
std::string ReadFields(std::string_view text, const ReadingRules& rules, T& out);

class FieldReader {
 public:
  FieldReader(std::string_view name, const json::Value& value, const ReadingRules& rules)
      : name_(name), value_(value), rules_(rules) {}

  template <class T>
  void operator()(std::string_view name, T& out) {
    if (found_ || !json::NameMatches(name_, name)) return;
    found_ = true;
    if (value_.kind == json::Kind::kNull) return;
    if (!Read(value_, out) && wrong_.empty()) {
      wrong_ = "json: cannot unmarshal " + std::string(json::KindName(value_.kind)) +
               " into Go struct field " + std::string(name);
    }
  }
  template <class T>
  void Optional(std::string_view name, T& out) {
    (*this)(name, out);
  }

  bool found() const { return found_; }
  const std::string& wrong() const { return wrong_; }

 private:
  template <class T>
  bool Read(const json::Value& value, T& out) {
    if constexpr (Named<T>) {
      return ReadName(value, out);
    } else if constexpr (HasFields<T>) {
      if (value.kind != json::Kind::kObject) return false;
      wrong_ = ReadFields(value.text, rules_, out);
      return wrong_.empty();
    } else if constexpr (std::same_as<T, std::string>) {
      if (value.kind == json::Kind::kString) out = value.text;
      return value.kind == json::Kind::kString;
    } else if constexpr (std::same_as<T, bool>) {
      if (value.kind == json::Kind::kBool) out = value.boolean;
      return value.kind == json::Kind::kBool;
    } else if constexpr (std::integral<T>) {
      if (value.kind != json::Kind::kNumber) return false;
      const char* const end = value.text.data() + value.text.size();
      const auto result = std::from_chars(value.text.data(), end, out);
      return result.ec == std::errc() && result.ptr == end;
    } else {
      return ReadContainer(value, out);
    }
  }
  template <class T>
  bool ReadName(const json::Value& value, T& out) {
    if (value.kind != json::Kind::kString) return false;
    const auto& names = NamesOf(out);
    for (size_t i = 0; i < std::size(names); ++i) {
      if (names[i] != value.text) continue;
      out = static_cast<T>(i);
      return true;
    }
    if constexpr (requires { DefaultOf(out); }) {
      out = DefaultOf(out);
      if (value.text.empty()) return true;
    }
    wrong_ = "json: can not unmarshal \"" + std::string(value.text) + "\"";
    return false;
  }
  template <class T>
  bool ReadContainer(const json::Value& value, std::optional<T>& out) {
    return Read(value, out.emplace());
  }
  template <class T>
  bool ReadContainer(const json::Value& value, std::vector<T>& out) {
    if (value.kind != json::Kind::kArray) return false;
    out.clear();
    bool right = true;
    (void)json::ReadArray(value.text, [&](const json::Value& element) {
      T one{};
      if (element.kind != json::Kind::kNull) right = right && Read(element, one);
      out.push_back(std::move(one));
    });
    return right;
  }
  bool ReadContainer(const json::Value& value, std::map<std::string, std::string>& out) {
    if (value.kind != json::Kind::kObject) return false;
    bool right = true;
    (void)json::ReadObject(value.text, [&](std::string_view name, const json::Value& element) {
      right = right && element.kind == json::Kind::kString;
      if (right) out[std::string(name)] = element.text;
    });
    return right;
  }

  const std::string_view name_;
  const json::Value& value_;
  const ReadingRules& rules_;
  bool found_ = false;
  std::string wrong_;
};

template <HasFields T>
std::string ReadFields(std::string_view text, const ReadingRules& rules, T& out) {
  std::string wrong;
  const auto read = json::ReadObject(text, [&](std::string_view name, const json::Value& value) {
    if (!wrong.empty()) return;
    FieldReader reader(name, value, rules);
    T::Fields(reader, out);
    wrong = reader.wrong();
    if (!reader.found() && rules.strict)
      wrong = "json: unknown field \"" + std::string(name) + "\"";
  });
  if (!read.ok()) return std::string(read.status().message());
  if (*read != json::Kind::kObject && *read != json::Kind::kNull) {
    return "json: cannot unmarshal " + std::string(json::KindName(*read)) + " into Go value";
  }
  return wrong;
}

/// Appends the object as JSON.
template <HasFields T>
void WriteFields(const T& object, json::Writer& json) {
  FieldWriter(json).Write(object);
}

}  // namespace martlet::jetstream
