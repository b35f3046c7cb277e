#include "subject/group_name.h"

#include <algorithm>
#include <cstdint>

#include "base/hash.h"
#include "subject/match_result.h"
#include "subject/move_mark.h"

namespace martlet::subject {

bool IsGroupOfAccount(std::string_view name) {
  return !name.empty() && name != " " && !name.starts_with(kTransferGroup) &&
         !name.starts_with(kMoveGroup);
}

std::string ExactGroup(std::string_view local) {
  std::string name(local);
  if (IsGroupOfAccount(local) && !IsExactGroup(local)) name += kGroupSeparator;
  return name;
}

// Servers of all releases must agree on the result.
std::string ImportedGroup(std::string_view name, std::string_view importer) {
  if (!IsGroupOfAccount(name)) return std::string(name);
  const std::string_view chosen = ChosenGroup(name);
  std::string imported(chosen);
  imported += kGroupSeparator;
  uint64_t hash = base::HashBytes(importer, 0);
  for (int i = 0; i < 11; ++i, hash /= 64) imported += static_cast<char>('0' + hash % 64);
  return imported.append(name.substr(chosen.size()));
}

std::string_view GroupsInImporter(std::string_view names, std::string& buffer) {
  if (!names.contains(kGroupSeparator)) return names;
  buffer.clear();
  while (!names.empty()) {
    const std::string_view name = names.substr(0, names.find(' '));
    names.remove_prefix(std::min(names.size(), name.size() + 1));
    const std::string_view chosen = ChosenGroup(name);
    const size_t rest = std::min(name.size(), name.find(kGroupSeparator, chosen.size() + 1));
    buffer.append(chosen).append(name.substr(rest));
    if (!names.empty()) buffer += ' ';
  }
  return buffer;
}

}  // namespace martlet::subject
