// The options of a request to the system account. Any user can send those about its own account.
//
// Input: the JSON.
// Held to be true: a request about an account is refused or stays within that account, and one for
// an upgrade is refused or can be written again.
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "base/check.h"
#include "monitor/endpoints.h"
#include "monitor/system_requests.h"
#include "ops/upgrade_command.h"

namespace martlet::monitor {
namespace {

Wish Read(std::string_view subject, std::string_view options) {
  Query query = Query::OfJson(options);
  (void)Concerns(Options(), proto::ServerInfo(), query);
  return ReadSystemRequest(TargetOf(subject), query).value();
}

void Check(std::string_view options) {
  for (const std::string what :
       {"ROUTEZ", "HEALTHZ", "RAFTZ", "KICK", "JSZ", "SUBSZ", "DIAGZ", "NSUBS"}) {
    (void)Read("$SYS.REQ.SERVER.ID." + what, options);
  }
  const Wish connz = Read("$SYS.REQ.ACCOUNT.A.CONNZ", options);
  CHECK(std::holds_alternative<http::Response>(connz) ||
        std::get<ConnzQuery>(connz).account == "A");
  const Wish statz = Read("$SYS.REQ.ACCOUNT.A.STATZ", options);
  CHECK(std::holds_alternative<http::Response>(statz) ||
        std::get<AccstatzQuery>(statz).accounts == std::vector<std::string>{"A"});
  if (const auto command = ops::UpgradeCommand::Read(options); command.ok())
    CHECK(ops::UpgradeCommand::Read(command->Write()) == command);
}

}  // namespace
}  // namespace martlet::monitor

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  martlet::monitor::Check({reinterpret_cast<const char*>(data), size});
  return 0;
}
