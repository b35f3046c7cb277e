// Tells the operator of what connections are refused for a lasting reason.
#pragma once

#include <string_view>

#include "base/refusals.h"
#include "session/client/client_session.h"

namespace martlet::session {

[[gnu::cold]] void ReportRefusal(ShardContext& context, base::Refusal reason,
                                 std::string_view account = {});
/// The same with the client's account.
[[gnu::cold]] void ReportRefusal(const ClientSession& client, base::Refusal reason);
/// For a refusal that clients get both at `limit` and while memory is short.
[[gnu::cold]] void ReportLimitOrMemory(const ClientSession& client, base::Refusal limit);

}  // namespace martlet::session
