// The members of JSON objects, named once for reading and writing.
#pragma once

#include <concepts>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include <absl/functional/function_ref.h>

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
    } else if constexpr (requires { value.empty(); }) {
      if (!value.empty()) (*this)(name, value);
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
  void WriteContainer(const std::map<std::string, std::string>& values);

  json::Writer& json_;
};

/// Reads one member of an object into the field that has its name. Only what depends on the type
/// of a field is a template, because some hundred types share the rest.
class FieldReader {
 public:
  using Fields = absl::FunctionRef<void(FieldReader&)>;

  /// See ReadFields().
  static std::string ReadObject(std::string_view text, const ReadingRules& rules, Fields fields);

  template <class T>
  void operator()(std::string_view name, T& out) {
    if (HasValueFor(name) && !Read(value_, out)) RefuseKind(name);
  }
  template <class T>
  void Optional(std::string_view name, T& out) {
    (*this)(name, out);
  }

 private:
  FieldReader(std::string_view name, const json::Value& value, const ReadingRules& rules,
              std::string& wrong)
      : name_(name), value_(value), rules_(rules), wrong_(wrong) {}

  bool HasValueFor(std::string_view field);
  void RefuseKind(std::string_view field);
  bool ReadNested(const json::Value& value, Fields fields);
  /// Returns the position of the value among `names`.
  std::optional<size_t> ReadName(const json::Value& value, std::span<const std::string_view> names);

  static bool Read(const json::Value& value, std::string& out);
  static bool Read(const json::Value& value, bool& out);
  static bool Read(const json::Value& value, int64_t& out);
  static bool Read(const json::Value& value, uint64_t& out);
  static bool Read(const json::Value& value, std::map<std::string, std::string>& out);
  template <std::integral T>
  static bool Read(const json::Value& value, T& out) {
    std::conditional_t<std::is_signed_v<T>, int64_t, uint64_t> wide = 0;
    if (!Read(value, wide) || !std::in_range<T>(wide)) return false;
    out = static_cast<T>(wide);
    return true;
  }
  template <Named T>
  bool Read(const json::Value& value, T& out) {
    if constexpr (requires { DefaultOf(out); }) {
      if (value.kind == json::Kind::kString && value.text.empty()) {
        out = DefaultOf(out);
        return true;
      }
    }
    const std::optional<size_t> position = ReadName(value, NamesOf(out));
    if (position) out = static_cast<T>(*position);
    return position.has_value();
  }
  template <HasFields T>
  bool Read(const json::Value& value, T& out) {
    return ReadNested(value, [&](FieldReader& member) { T::Fields(member, out); });
  }
  template <class T>
  bool Read(const json::Value& value, std::optional<T>& out) {
    return Read(value, out.emplace());
  }
  template <class T>
  bool Read(const json::Value& value, std::vector<T>& out) {
    if (value.kind != json::Kind::kArray) return false;
    out.clear();
    return ReadElements(value, [&](const json::Value& element) {
      T& one = out.emplace_back();
      return element.kind == json::Kind::kNull || Read(element, one);
    });
  }
  static bool ReadElements(const json::Value& array,
                           absl::FunctionRef<bool(const json::Value&)> read);

  const std::string_view name_;
  const json::Value& value_;
  const ReadingRules& rules_;
  std::string& wrong_;
  bool found_ = false;
};

/// Reads an object into `out`. Returns the error, in the words of Go's encoding/json, or an empty
/// text. Members that are null or missing keep their values.
template <HasFields T>
std::string ReadFields(std::string_view text, const ReadingRules& rules, T& out) {
  return FieldReader::ReadObject(text, rules, [&](FieldReader& member) { T::Fields(member, out); });
}

/// Appends the object as JSON.
template <HasFields T>
void WriteFields(const T& object, json::Writer& json) {
  FieldWriter(json).Write(object);
}

}  // namespace martlet::jetstream
