#include "session/system/jetstream_refusal.h"

#include <utility>

namespace martlet::session {

void JetStreamRefusal::Open(AccountId system_account) {
  for (const char* subject : {"$JS.API.INFO", "$JS.API.STREAM.>", "$JS.API.CONSUMER.>"}) {
    SubscribePrivately(system_account, subject);
  }
}

void JetStreamRefusal::OnMessage(const Subscription&, const Message& message,
                                 const delivery::Source& source) {
  if (source.origin != delivery::Origin::kClient || message.reply.empty()) return;
  requests_.insert(
      requests_.end(), message.count,
      Request{message.account, std::string(message.reply), message.subject == "$JS.API.INFO"});
  WantWork();
}

void JetStreamRefusal::Work() {
  for (const Request& request : std::exchange(requests_, {})) {
    std::string body = R"({"type":"io.nats.jetstream.api.v1.)";
    body += request.is_info ? "account_info" : "system";
    body += R"(_response","error":{"code":503,"err_code":10039,)"
            R"("description":"JetStream not enabled for account"}})";
    Respond(request.account, request.reply, {}, {}, body, /*trusted=*/false);
  }
}

}  // namespace martlet::session
