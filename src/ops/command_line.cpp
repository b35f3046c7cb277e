#include "ops/command_line.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/go_text.h"
#include "base/nearest_word.h"
#include "base/text.h"
#include "ops/cluster_flags.h"
#include "ops/flags.h"

namespace martlet::ops {
namespace {

// What is wrong with the flags of the cluster, which stand over what the file says of it.
std::string FinishCluster(const Parsed& parsed, ClusterOptions& cluster) {
  if (parsed.cluster_url && parsed.cluster_url->empty()) {
    cluster.port = 0;
  } else if (parsed.cluster_url) {
    if (std::string wrong = ApplyClusterUrl(*parsed.cluster_url, cluster); !wrong.empty()) {
      return wrong;
    }
  }
  if (!parsed.routes) return {};
  if (!parsed.routes->empty() && cluster.port == 0) {
    return "solicited routes require cluster capabilities, e.g. --cluster";
  }
  return ApplyRoutes(*parsed.routes, cluster);
}

void FinishAccess(const Parsed& parsed, AccessOptions& access) {
  // -auth replaces the single user of the file.
  if (parsed.has_token_flag && !parsed.has_user_flag) {
    access.user.clear();
    access.password.clear();
  }
  if (!access.user.empty() || !access.token.empty()) access.global_is_open = false;
}

// What the reference does after its flags are read: empty and zero mean the default.
Options Finish(const Parsed& parsed) {
  const Options defaults;
  Options options = parsed.options;
  FinishCluster(parsed, options.cluster);
  if (options.cluster.name.empty()) options.cluster.name = options.gateway.name;
  FinishAccess(parsed, options.access);
  options.tls.enabled = parsed.tls.value_or(options.tls.enabled || parsed.implies_tls);
  // Where there is a pool, the system account has a route of its own.
  std::vector<std::string>& pinned = options.cluster.pinned_accounts;
  const std::string& system = options.system_account;
  if (options.cluster.pool_size >= 1 && !system.empty() &&
      std::find(pinned.begin(), pinned.end(), system) == pinned.end()) {
    pinned.push_back(system);
  }
  for (const std::optional<bool>& both : {parsed.debug_and_trace, parsed.debug_and_verbose_trace}) {
    if (both) options.debug = options.trace = *both;
  }
  if (parsed.verbose_trace) options.trace = *parsed.verbose_trace;
  if (options.host.empty()) options.host = defaults.host;
  if (options.port == 0) options.port = defaults.port;
  return options;
}

}  // namespace

Parsed Invocation::SetOver(Options options) const {
  Parsed parsed;
  parsed.options = std::move(options);
  for (const Given& given : given_) SetFlag(Flags()[given.flag], given.value, parsed);
  return parsed;
}

Options Invocation::Over(Options options) const { return Finish(SetOver(std::move(options))); }

std::string Invocation::Words() const {
  std::string words;
  for (const auto& [name, value] : Values())
    words.append("-").append(name).append("=").append(value) += '\0';
  return words;
}

std::vector<std::pair<std::string_view, std::string_view>> Invocation::Values() const {
  std::vector<std::pair<std::string_view, std::string_view>> values;
  values.reserve(given_.size());
  for (const Given& given : given_) values.emplace_back(Flags()[given.flag].names[0], given.value);
  return values;
}

std::string Invocation::Problem(const Options& options) const {
  Parsed parsed = SetOver(options);
  if (parsed.implies_tls && parsed.tls == false && parsed.options.tls.verify) {
    return "client certificates cannot be verified with --tls=false";
  }
  return FinishCluster(parsed, parsed.options.cluster);
}

/// Walks the arguments by the rules of Go's FlagSet.Parse.
class FlagReader {
 public:
  explicit FlagReader(std::span<const std::string_view> arguments) : rest_(arguments) {}

  /// False after the last flag, and at a mistake, which error() then tells.
  bool Next();

  const Parsed& parsed() const { return parsed_; }
  Invocation TakeInvocation();
  const std::string& error() const { return error_; }
  /// The flag that nobody knows, where that is the mistake.
  std::string_view unknown() const { return unknown_; }
  std::span<const std::string_view> rest() const { return rest_; }

 private:
  bool Fail(std::string error, std::string_view unknown = {}) {
    error_ = std::move(error);
    unknown_ = unknown;
    return false;
  }
  bool Apply(const Flag& flag, std::string_view name, std::string_view value);

  std::span<const std::string_view> rest_;
  Parsed parsed_;
  Invocation invocation_;
  std::string error_;
  std::string_view unknown_;
};

bool FlagReader::Next() {
  if (rest_.empty() || rest_[0].size() < 2 || rest_[0][0] != '-') return false;
  const std::string_view word = rest_[0];
  if (word == "--") {
    rest_ = rest_.subspan(1);
    return false;
  }
  std::string_view name = word.substr(word[1] == '-' ? 2 : 1);
  if (name[0] == '-' || name[0] == '=') return Fail("bad flag syntax: " + std::string(word));
  rest_ = rest_.subspan(1);

  std::optional<std::string_view> value;
  if (const size_t equals = name.find('='); equals != name.npos) {
    value = name.substr(equals + 1);
    name = name.substr(0, equals);
  }
  const Flag* flag = FindFlag(name);
  if (flag == nullptr) return Fail("flag provided but not defined: -" + std::string(name), name);
  if (!value && flag->is_bool()) value = "true";
  if (!value) {
    if (rest_.empty()) return Fail("flag needs an argument: -" + std::string(name));
    value = rest_[0];
    rest_ = rest_.subspan(1);
  }
  return Apply(*flag, name, *value);
}

bool FlagReader::Apply(const Flag& flag, std::string_view name, std::string_view value) {
  parsed_.unsupported = false;
  if (Complaint complaint = SetFlag(flag, value, parsed_)) {
    return Fail((flag.is_bool() ? "invalid boolean value " : "invalid value ") +
                base::GoQuote(value) + (flag.is_bool() ? " for -" : " for flag -") +
                std::string(name) + ": " + complaint);
  }
  // The last one of a flag counts.
  std::erase_if(invocation_.unsupported,
                [&flag](const std::string& before) { return FindFlag(before) == &flag; });
  if (parsed_.unsupported) invocation_.unsupported.emplace_back(name);
  invocation_.given_.push_back({static_cast<size_t>(&flag - Flags().data()), std::string(value)});
  return true;
}

Invocation FlagReader::TakeInvocation() {
  invocation_.config_file = parsed_.config_file;
  invocation_.check_config = parsed_.check_config;
  invocation_.test_reload = parsed_.test_reload;
  invocation_.signal = parsed_.signal;
  return std::move(invocation_);
}

ExitNow Refuse(const std::string& why) { return {.err = "nats-server: " + why + "\n", .code = 1}; }

namespace {

// The mistake, and below it a way out. `unknown`: the name of a flag that there is not.
ExitNow Mistake(const std::string& error, std::string_view unknown) {
  std::string word(unknown);
  std::replace(word.begin(), word.end(), '-', '_');
  std::vector<std::string_view> names;
  for (const Flag& flag : Flags()) {
    for (const std::string_view name : flag.names) {
      if (name.size() > 2) names.push_back(name);
    }
  }
  const std::string_view nearest = base::NearestWord(word, names);
  const std::string hint =
      nearest.empty() ? "--help shows all flags" : "did you mean --" + std::string(nearest) + "?";
  return {.err = error + "\n    " + hint + "\n", .code = 1};
}

// `help` and `version` in any case, as words.
ExitNow FollowWord(std::string_view word) {
  const std::string lower = base::Lower(word);
  if (lower == "version") return {.out = VersionText()};
  if (lower == "help") return {.out = UsageText()};
  return Refuse("unrecognized command: " + base::GoQuote(word));
}

}  // namespace

CommandLine ParseCommandLine(std::span<const std::string_view> arguments) {
  FlagReader reader(arguments);
  while (reader.Next()) {
  }
  if (!reader.error().empty()) return Mistake(reader.error(), reader.unknown());

  const Parsed& parsed = reader.parsed();
  if (parsed.version) return ExitNow{.out = VersionText()};
  if (parsed.help) return ExitNow{.out = UsageText()};
  if (parsed.help_tls) return ExitNow{.out = TlsHelpText()};
  if (!reader.rest().empty()) return FollowWord(reader.rest()[0]);
  return reader.TakeInvocation();
}

}  // namespace martlet::ops
