// Takes what one can log in with out of texts that people read and pass on. Pure.
#pragma once

#include <string>
#include <string_view>

namespace martlet::base {

inline constexpr std::string_view kRedacted = "[REDACTED]";

/// Hides the secrets that their form gives away, wherever they stand in `text`: JWTs, even if they
/// are cut off, the seeds of nkeys, and the password or token in a URL. A JWT goes as a whole,
/// because the claims of an auth callout request contain the client's password.
std::string WithoutSecrets(std::string_view text);

/// For a text that is meant as one URL, valid or not: puts `mark` in place of everything between
/// the scheme, if there is one, and the last '@'.
std::string WithoutUserInfo(std::string url, std::string_view mark = kRedacted);

/// The part of a peer's malformed input that an error may quote. It ends where the JSON of a
/// misplaced CONNECT, the query of an HTTP request or the fields of a binary protocol would begin.
std::string_view QuotablePart(std::string_view input);

}  // namespace martlet::base
