// The events that JetStream publishes.
#pragma once

#include <string>
#include <string_view>

#include "jetstream/context.h"
#include "json/writer.h"

namespace martlet::jetstream {

/// Publishes an object on `$JS.EVENT.<subject>`, if that has a subscriber. `write(json)` adds the
/// members after type, id and timestamp. `type` follows `io.nats.jetstream.`.
template <class Write>
void Advise(Context& context, AccountId account, std::string_view subject, std::string_view type,
            Write&& write);

/// Who has sent a request, as its server has noted it; empty: unknown.
std::string_view ClientOf(const Incoming& request);
/// The member `client`, with only the account if `client` is no JSON object.
void WriteClient(std::string_view account, std::string_view client, json::Writer& json);

/// The members with which all events begin.
void BeginAdvisory(Context& context, std::string_view type, json::Writer& json);
void EndAdvisory(Context& context, json::Writer& json);

template <class Write>
void Advise(Context& context, AccountId account, std::string_view subject, std::string_view type,
            Write&& write) {
  const std::string full = "$JS.EVENT." + std::string(subject);
  if (!context.interest.IsWanted(account, full, Audience::kAnybodyOrStream, {})) return;
  std::string body;
  json::Writer json(body);
  BeginAdvisory(context, type, json);
  write(json);
  EndAdvisory(context, json);
  context.outbox.Send(
      {.account = account, .subject = full, .body = body, .purpose = Purpose::kEvent});
}

}  // namespace martlet::jetstream
