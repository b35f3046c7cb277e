// Parses the command line into options, or into a reason to exit.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include <martlet/options.h>

namespace martlet::ops {

struct Parsed;

/// The process must print this and exit: for help, version, or a mistake.
struct ExitNow {
  std::string out;  // for standard output
  std::string err;  // for standard error
  int code = 0;
};

/// The parsed arguments. Flags take precedence over the configuration file, also when it is read
/// again, so they are stored as they were given.
class Invocation {
 public:
  std::string config_file;    // -c; empty: none
  bool check_config = false;  // -t
  std::string test_reload;    // --test_reload; empty: none
  std::string signal;         // -sl; empty: none
  // Flags that request a missing feature, as typed.
  std::vector<std::string> unsupported;

  /// Returns `options` with the flags applied to them. Empty and zero mean the default.
  Options Over(Options options) const;
  /// Returns the reason why the flags contradict `options`, or an empty text.
  std::string Problem(const Options& options) const;
  /// Only the flags.
  Options options() const { return Over({}); }
  /// The flags as words of a command line, each followed by a NUL. This contains secrets.
  std::string Words() const;
  /// The first name and the value of each flag that was given.
  std::vector<std::pair<std::string_view, std::string_view>> Values() const;

 private:
  friend class FlagReader;
  struct Given {
    size_t flag;  // its index in the table
    std::string value;
  };
  Parsed SetOver(Options options) const;

  std::vector<Given> given_;
};

using CommandLine = std::variant<Invocation, ExitNow>;

/// Parses the arguments after the name of the program. Pure: it prints nothing and does not exit.
///
/// The rules are those of Go's flag package and of the reference's main
/// (docs/internals/spec/config-and-cli.md section 1). -x and --x are the same flag, with `-flag
/// value` or
/// `-flag=value`. Booleans take a value only with '='. The last occurrence counts. Parsing stops at
/// "--" or at the first other word; only `help` and `version` have a meaning there.
///
/// Errors:     an unknown flag or an invalid value is reported on standard error in the reference's
///             words, with exit code 1. The reference prints its usage and exits with 0, which
///             scripts mistake for success.
CommandLine ParseCommandLine(std::span<const std::string_view> arguments);

/// A row in the table of flags, for generated documents and completions.
struct FlagInfo {
  std::vector<std::string_view> names;  // without dashes
  std::string_view group;               // as in the usage text
  std::string_view help;
  bool takes_value = true;
};
std::vector<FlagInfo> AllFlags();

/// Returns the error "nats-server: why" in the reference's format, with exit code 1.
ExitNow Refuse(const std::string& why);

/// The output of -help, -help_tls and -version.
std::string UsageText();
std::string TlsHelpText();
std::string VersionText();

}  // namespace martlet::ops
