// Refuses secrets, keys and allow lists that are given but empty.
#pragma once

#include <string>
#include <string_view>

#include <martlet/options.h>

#include "config/reading.h"

namespace martlet::config {

// The rest of the server takes an empty value for one that is not set, which admits everybody or
// allows everything. That is right for an omitted key, but an empty one is mostly a variable or a
// template that has failed. A text of blanks counts as empty. ReadBlock() checks each key of a file
// with RefuseIfEmpty().

/// Reports the accounts with `users: []`, if the file has no login at all.
/// REQUIRES: the whole file has been read.
void RefuseAccountsWithoutUsers(Reading& reading);

/// Returns what is wrong with the value of a flag, or an empty text. `name` is the flag's first.
std::string CheckEmptyFlag(std::string_view name, std::string_view value);
/// The same for the options of an embedding program, in which only a text of blanks and a part of a
/// URL can be told from a value that is not set.
std::string CheckEmptyOptions(const Options& options);

}  // namespace martlet::config
