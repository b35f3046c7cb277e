// The table of flags, with their descriptions and setters.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <variant>

#include <martlet/options.h>

#include "ops/flag_value.h"

namespace martlet::ops {

enum class Group : uint8_t {
  kServer,
  kLogging,
  kJetStream,
  kAuthorization,
  kTls,
  kCluster,
  kProfiling,
  kEngine,
  kCommon,
};
/// The heading of a group in the usage text.
std::string_view TitleOf(Group group);

/// The values of all flags parsed so far.
struct Parsed {
  Options options;
  std::string config_file;
  bool check_config = false;
  std::string test_reload;
  std::string signal;
  bool has_user_flag = false;  // -user, -pass
  bool has_token_flag = false;
  std::optional<bool> tls;   // -tls
  bool implies_tls = false;  // another flag has set a part of TLS
  // -DV, -DVV and -VV. Each overrides the ones before it, and -D and -V, in any order on the
  // command line.
  std::optional<bool> debug_and_trace;
  std::optional<bool> debug_and_verbose_trace;
  std::optional<bool> verbose_trace;
  bool version = false;
  bool help = false;
  bool help_tls = false;
  std::optional<std::string> cluster_url;  // -cluster, -cluster_listen
  std::optional<std::string> routes;
  bool unsupported = false;  // the flag requests a missing feature
};

/// A setter returns a complaint about a value of the right type.
using SetBool = void (*)(Parsed&, bool);
using SetInt = Complaint (*)(Parsed&, int64_t);
using SetText = Complaint (*)(Parsed&, std::string_view);

struct Flag {
  std::array<std::string_view, 3> names;
  Group group;
  std::string_view synopsis;  // left column of the usage text
  std::string_view help;      // right column
  std::variant<SetBool, SetInt, SetText> set;
  bool value_is_optional = false;  // as for a boolean: without "=", the value is "true"

  bool is_bool() const { return value_is_optional || std::holds_alternative<SetBool>(set); }
};

/// In the order of the reference's usage text, except for Martlet's own group. Valid as long as the
/// program runs.
std::span<const Flag> Flags();
/// Returns the flag with this name (without dashes), or null.
const Flag* FindFlag(std::string_view name);

/// Sets the flag to `text`. The caller reports the complaint, if any.
Complaint SetFlag(const Flag& flag, std::string_view text, Parsed& parsed);

}  // namespace martlet::ops
