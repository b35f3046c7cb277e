// The names that keep the queue groups of different accounts apart. Pure.
//
// An importer's members stand in the exporter's account, so there a group's name is followed by the
// importing accounts on the way to its members. With `/` for the separator:
//
//   workers/      the account's own members; the filters of this server's clients omit the `/`
//   workers/A/    those of the importer A
//   workers/A/Y/  those of Y, which imports from A behind a leaf link
//   workers       any of these, on a server that does not tell them apart
//   workers/A     the same behind a leaf link of A
//
// The first three are *exact*. The others *cover* all names that continue them.
#pragma once

#include <string>
#include <string_view>

namespace martlet::subject {

/// It sorts before all that a client may use, so the names that one covers follow it directly.
inline constexpr char kGroupSeparator = '\x01';

/// Whether a client may choose it.
constexpr bool IsChoosableGroup(std::string_view name) {
  return !name.contains(kGroupSeparator) && !name.contains('\0');
}

/// The name that the members have chosen. Never empty, unless `name` is.
constexpr std::string_view ChosenGroup(std::string_view name) {
  return name.substr(0, name.find(kGroupSeparator, 1));
}

constexpr bool IsExactGroup(std::string_view name) {
  return name.size() > 1 && name.back() == kGroupSeparator;
}

/// REQUIRES: `wide` is not exact.
constexpr bool CoversGroup(std::string_view wide, std::string_view name) {
  return name.starts_with(wide) &&
         (name.size() == wide.size() || name[wide.size()] == kGroupSeparator);
}

/// An exact name as the filters of this server's clients have it.
constexpr std::string_view LocalGroup(std::string_view name) {
  const std::string_view chosen = ChosenGroup(name);
  return name.size() == chosen.size() + 1 ? chosen : name;
}

/// False for no group, and for those with which servers ask for a mark: their names never change.
bool IsGroupOfAccount(std::string_view name);

/// The opposite of LocalGroup().
std::string ExactGroup(std::string_view local);

/// What a group of `importer` is called in an account from which that imports. `name` is exact or
/// covers others. The account appears as a hash, which is short and does not show its name.
std::string ImportedGroup(std::string_view name, std::string_view importer);

/// The opposite, for each name in a list with blanks. The result may lie in `buffer`.
std::string_view GroupsInImporter(std::string_view names, std::string& buffer);

}  // namespace martlet::subject
