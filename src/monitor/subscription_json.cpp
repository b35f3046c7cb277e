#include "monitor/subscription_json.h"

namespace martlet::monitor {

void WriteSubscription(const SubscriptionInfo& subscription, const AccountView* accounts,
                       json::Writer& json) {
  json.BeginObject();
  if (accounts != nullptr) {
    json.Member("account", subscription.account);
    json.Member("account_tag", accounts->TagOf(subscription.account));
  }
  json.Member("subject", subscription.subject);
  json.OptionalMember("qgroup", subscription.queue);
  json.Member("sid", subscription.sid);
  json.Member("msgs", subscription.msgs);
  json.OptionalMember("max", subscription.max);
  json.Member("cid", subscription.cid);
  json.EndObject();
}

}  // namespace martlet::monitor
