// The format of a subscription in /connz and /subsz.
#pragma once

#include "json/writer.h"
#include "monitor/snapshot.h"

namespace martlet::monitor {

/// Writes one object. Omits the account if `accounts` is null. Source: reference SubDetail.
void WriteSubscription(const SubscriptionInfo& subscription, const AccountView* accounts,
                       json::Writer& json);

}  // namespace martlet::monitor
