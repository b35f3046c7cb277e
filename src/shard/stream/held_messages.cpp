#include "shard/stream/held_messages.h"

#include <string_view>
#include <utility>

#include "subject/reserved.h"

namespace martlet::shard {

void HeldMessages::Add(uint64_t subscription, const jetstream::Incoming& message,
                       const jetstream::Sender& sender) {
  const handover::Writer::Group one(added_);
  added_.Number(subscription);
  added_.Number(message.account);
  added_.Text(message.subject);
  added_.Text(message.reply);
  added_.Text(message.headers);
  added_.Text(message.body);
  added_.Number(sender.fence);
  added_.Flag(sender.is_follower);
  added_.Flag(sender.is_remote);
  added_.Flag(sender.asks_each_member);
  added_.Text(sender.trail);
}

std::string HeldMessages::Drain(const delivery::Accounts& accounts, Visit visit) {
  const std::string imported = std::exchange(imported_, {});
  const handover::Writer added = std::exchange(added_, {});
  std::string reason;
  for (const std::string* const bytes : {&imported, &added.bytes()}) {
    handover::Failure failure;
    for (handover::Reader all(*bytes, failure); all.more();) {
      all.Group().Isolate([&](handover::Reader& one) {
        const uint64_t subscription = one.Number();
        const jetstream::Incoming message = {.account = accounts.Read(one),
                                             .subject = one.Text(),
                                             .reply = one.Text(),
                                             .headers = one.Text(),
                                             .body = one.Text()};
        const jetstream::Sender sender = {.fence = one.Number(),
                                          .is_follower = one.Flag(),
                                          .is_remote = one.Flag(),
                                          .asks_each_member = one.Flag(),
                                          .trail = one.Text()};
        if (message.subject.empty()) one.Fail("a held message has no subject");
        if (one.ok()) visit(subscription, message, sender);
      });
    }
    if (reason.empty()) reason = failure.DescribeLosses();
  }
  return reason;
}

void HeldMessages::Export(handover::Writer& out) const {
  imported_.empty() ? out.Text(added_.bytes()) : out.Text(imported_ + added_.bytes());
}

}  // namespace martlet::shard
