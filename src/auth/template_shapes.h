// Whether a dotted value puts a permission among the subjects of another user. Pure.
#pragma once

#include <cstddef>
#include <string_view>

namespace martlet::auth {

/// A *shape* is an entry of a template with `*` for each token of each value, as in `u.*.*.>` or
/// `_INBOX_*`. So it stands for the entries of all users whose values have that many tokens.
///
/// Returns whether some subject matches both `filter` and such an entry. It does not count if the
/// shape's `>` also covers the token `value_at` of the filter, at which its dotted value begins:
/// the template then shares these subjects whatever the value is.
bool ReachesShape(std::string_view filter, size_t value_at, std::string_view shape);

}  // namespace martlet::auth
