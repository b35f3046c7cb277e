#include "companion/doctor/config_checks.h"

#include <filesystem>
#include <string>

namespace martlet::doctor {
namespace {

using host::State;

host::Finding FindLogin(const Options& options) {
  const AccessOptions& access = options.access;
  const bool has_login = !access.user.empty() || !access.token.empty() ||
                         !access.operators.empty() || access.auth_callout.has_value() ||
                         (!access.users.empty() && !access.global_is_open);
  const bool needs_certificate = options.tls.enabled && options.tls.verify &&
                                 !options.tls.verify_optional && !options.allow_non_tls;
  if ((has_login && access.no_auth_user.empty()) || needs_certificate)
    return {State::kGood, "clients must log in"};
  const bool is_local =
      options.host.starts_with("127.") || options.host == "::1" || options.host == "localhost";
  return {is_local ? State::kNote : State::kWarn,
          "whoever reaches " + options.host + " needs no login",
          {},
          {access.no_auth_user.empty() ? "add users, also outside the system account"
                                       : "remove no_auth_user"}};
}

host::Finding FindStoreDirectory(const Options& options) {
  if (!options.jetstream.enabled) return {State::kSkipped, "JetStream is off"};
  const std::string& given = options.jetstream.store_dir;
  std::error_code error;
  const std::string path = (std::filesystem::absolute(given, error) / "").lexically_normal();
  bool is_temporary = given.empty();
  for (const char* const place : {"/tmp/", "/var/tmp/", "/dev/shm/", "/run/"})
    is_temporary |= path.starts_with(place);
  if (!is_temporary) return {State::kGood, given};
  return {State::kWarn,
          given.empty() ? "no store_dir: the default is a temporary directory"
                        : given + " is a temporary directory",
          {},
          {"set jetstream.store_dir, and move the streams there while the server is stopped"}};
}

host::Finding FindServerName(const Options& options) {
  if (!options.jetstream.enabled || options.cluster.port == 0)
    return {State::kSkipped, "no cluster with JetStream"};
  if (!options.server_name.empty()) return {State::kGood, options.server_name};
  return {State::kWarn, "no server_name", {}, {"give each server its own lasting server_name"}};
}

}  // namespace

std::vector<Result> CheckConfiguration(const Options& options) {
  static constexpr Check kLogin = {
      "config.login", nullptr, 0, "a login for clients", "anybody can read and publish", {}};
  static constexpr Check kStore = {"config.store",
                                   nullptr,
                                   0,
                                   "a lasting store_dir",
                                   "a reboot or a clean-up deletes the streams",
                                   {}};
  static constexpr Check kName = {
      "config.name", nullptr, 0, "a server_name", "the cluster cannot replicate streams", {}};
  return {{&kLogin, FindLogin(options)},
          {&kStore, FindStoreDirectory(options)},
          {&kName, FindServerName(options)}};
}

}  // namespace martlet::doctor
