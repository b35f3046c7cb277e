#include "control/resolver_start.h"

#include <utility>

#include "base/clock.h"
#include "resolver/preload.h"

namespace martlet::control {

absl::Status LoadAccounts(const Options& options, accounts::Catalog& catalog, base::Log& log) {
  const int64_t now = base::UnixNanoseconds() / 1'000'000'000;
  for (const auto& [account, token] : options.resolver.preload) {
    auto jwt = resolver::DecodePreloaded(account, token, options.access.operators, now);
    if (!jwt.ok()) return jwt.status();
    if (!jwt->ok()) {
      log.Write(base::LogLevel::kWarning, jwt->error);
    } else if (jwt->not_before <= now) {
      if (absl::Status put = catalog.Put(std::move(jwt->definition)); !put.ok()) return put;
    }
  }
  return absl::OkStatus();
}

}  // namespace martlet::control
