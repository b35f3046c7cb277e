// For the programs of releases: checks all that an initializer of a public struct depends on.
#pragma once

#include <concepts>
#include <cstddef>
#include <cstdio>
#include <cstdlib>
#include <source_location>
#include <string>
#include <type_traits>

namespace field_checks {

inline void Expect(bool holds, const std::string& what,
                   std::source_location where = std::source_location::current()) {
  if (holds) return;
  std::fprintf(stderr, "%s:%u: failed: %s\n", where.file_name(), where.line(), what.c_str());
  std::_Exit(1);
}

template <class Type, class Block>
struct ExpectedField {
  Type Block::*member;
  Type initial;
  std::source_location where;
};

/// Compiles only if the member has exactly this type.
template <class Type, class Block>
ExpectedField<Type, Block> Field(Type Block::*member,
                                 const std::type_identity_t<Type>& initial = {},
                                 std::source_location where = std::source_location::current()) {
  return {member, initial, where};
}

/// Initializes a Type, and nothing that a Type converts to.
template <class Type>
struct Only {
  template <std::same_as<Type> Target>
  operator Target() const {  // NOLINT(google-explicit-constructor): initializers convert implicitly
    return {};
  }
};

/// The struct begins with these fields; others may follow. The initializer proves the type at each
/// position, which fixes its offset, and the offsets prove which name each position has.
template <class Block, class... Types>
void ExpectFields(const ExpectedField<Types, Block>&... fields) {
  static_assert(std::is_aggregate_v<Block>, "designated initializers need an aggregate");
  [[maybe_unused]] const Block by_position{Only<Types>()...};
  const Block block{};
  size_t offset = 0;
  const auto check = [&]<class Type>(const ExpectedField<Type, Block>& field) {
    const Type& value = block.*field.member;
    offset = (offset + alignof(Type) - 1) / alignof(Type) * alignof(Type);
    Expect(reinterpret_cast<const char*>(&value) == reinterpret_cast<const char*>(&block) + offset,
           "the position", field.where);
    offset += sizeof(Type);
    if constexpr (std::equality_comparable<Type>) {
      Expect(value == field.initial, "the default", field.where);
    } else {
      Expect(!value, "an empty callback", field.where);
    }
  };
  (check(fields), ...);
}

}  // namespace field_checks
