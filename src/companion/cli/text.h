// Small functions for text: durations, header lines, words of a command, subjects.
#pragma once

#include <chrono>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <absl/status/statusor.h>

namespace martlet::cli {

/// Parses "300ms", "1.5s", "1h30m", "2d": Go's durations, plus the days (d), weeks (w), months of
/// 30 days (M) and years of 365 days (y) of the `nats` command. Negative ones are errors.
absl::StatusOr<std::chrono::nanoseconds> ParseDuration(std::string_view text);

using Header = std::pair<std::string, std::string>;

/// Parses "Name: value" for -H, and checks that the name is valid in a header block.
absl::StatusOr<Header> ParseHeaderFlag(std::string_view text);

/// "Name: value".
std::string HeaderLine(const Header& header);

/// Returns the header block of an HPUB: version line, `headers`, empty line. Newlines in values
/// become blanks, as in nats.go. Returns an empty text if there are no headers.
std::string HeaderBlock(const std::vector<Header>& headers);

/// Parses a header block. An inline status ("NATS/1.0 503 No Responders") becomes the first
/// headers, "Status" and "Description", as in nats.go.
std::vector<Header> ParseHeaderBlock(std::string_view block);

/// Returns the value of the first header with this name, or an empty text.
std::string_view FindHeader(const std::vector<Header>& headers, std::string_view name);

/// Splits a command line into words as a shell does, with blanks, both kinds of quotes, and
/// backslashes.
absl::StatusOr<std::vector<std::string>> SplitCommand(std::string_view line);

/// Splits at commas and blanks, and drops empty parts.
std::vector<std::string> SplitList(std::string_view text);

/// Whether `text` is valid as a subject in a control line: not empty, no blanks, no control
/// characters.
bool IsPlainSubject(std::string_view text);

/// Whether a subject exists that both match. Either may contain wildcards.
bool SubjectsCollide(std::string_view a, std::string_view b);

}  // namespace martlet::cli
