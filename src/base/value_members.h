// The constructors, assignments and destructor of a large struct, defined once.
//
// Left implicit, each is some kilobytes of code, which the compiler generates again in every
// function and library that copies, moves or destroys the struct.
#pragma once

// NOLINTBEGIN(bugprone-macro-parentheses): the argument is a type

/// In the struct. Each field needs an initializer, because `Type()` no longer zeroes the others.
#define DECLARE_VALUE_MEMBERS(Type) \
  Type();                           \
  Type(const Type&);                \
  Type(Type&&) noexcept;            \
  Type& operator=(const Type&);     \
  Type& operator=(Type&&) noexcept; \
  ~Type()

/// In its source file.
#define DEFINE_VALUE_MEMBERS(Type)                  \
  Type::Type() = default;                           \
  Type::Type(const Type&) = default;                \
  Type::Type(Type&&) noexcept = default;            \
  Type& Type::operator=(const Type&) = default;     \
  Type& Type::operator=(Type&&) noexcept = default; \
  Type::~Type() = default

// NOLINTEND(bugprone-macro-parentheses)
