// The parser of mappings between subjects: what is wrong with one. transform.h performs them.
#pragma once

#include <string>
#include <string_view>

namespace martlet::subject {

/// Returns the fault in a mapping from `source` to `destination`, in the reference's words, or an
/// empty text. Source: reference ValidateMapping.
std::string CheckMapping(std::string_view source, std::string_view destination);

/// The same for the transform alone. Strict transforms are reversible: they use each wildcard and
/// no other function. Source: reference NewSubjectTransformWithStrict.
std::string CheckTransform(std::string_view source, std::string_view destination, bool strict);

/// Converts "foo.*.*" to the destination "foo.$1.$2".
std::string WithPlaceholders(std::string_view subject);

/// Replaces the tokens `{{account-hash()}}`, `{{account-hash-import()}}` and
/// `{{account-hash-leaf-remote()}}` with the hashes of the account's name, of the exporter's, and
/// of that behind a link. An empty hash means that the function is not available. Returns the
/// fault, and then changes nothing. Source: reference expandSubjectPlaceholders.
std::string ExpandPlaceholders(std::string& subject, std::string_view account_hash,
                               std::string_view exporter_hash = {},
                               std::string_view remote_hash = {});

}  // namespace martlet::subject
