#include "session/system/user_info.h"

#include <algorithm>
#include <string>

#include "base/clock.h"
#include "delivery/delivery.h"
#include "json/writer.h"
#include "proto/event_source.h"
#include "session/client/client_session.h"
#include "session/system/link_requests.h"
#include "session/system/system_events.h"

namespace martlet::session {
namespace {

void WriteRules(std::string_view name, const SubjectRules& rules, json::Writer& writer) {
  writer.Key(name);
  writer.BeginObject();
  writer.OptionalList("allow", rules.allow);
  writer.OptionalList("deny", rules.deny);
  writer.EndObject();
}

void WritePermissions(const PermissionRules& rules, json::Writer& writer) {
  if (rules == PermissionRules()) return;
  writer.Key("permissions");
  writer.BeginObject();
  WriteRules("publish", rules.publish, writer);
  WriteRules("subscribe", rules.subscribe, writer);
  if (rules.replies) {
    writer.Key("responses");
    writer.BeginObject();
    writer.Member("max", rules.replies->messages_max);
    writer.Member("ttl", rules.replies->expires.count());
    writer.EndObject();
  }
  writer.EndObject();
}

}  // namespace

void AnswerUserInfo(const Message& request, ClientSession& client) {
  if (request.reply.empty()) return;
  const proto::ServerInfo& info = client.context().settings->info;
  std::string body;
  json::Writer writer(body);
  writer.BeginObject();
  writer.Key("server");
  proto::WriteEventSource(client.context().settings->options, info,
                          client.context().next_event_sequence++, base::UnixNanoseconds(), writer);
  writer.Key("data");
  writer.BeginObject();
  writer.Member("user", client.identity().words().user);
  const std::string_view account = client.context().accounts[client.account()].name;
  writer.Member("account", account);
  writer.Member("account_name", NameTagOf(client.context(), client.account()));
  const JwtFacts facts = client.jwt_facts();
  writer.OptionalMember("user_name", facts.name);
  if (const auth::User* user = client.user()) WritePermissions(user->options.permissions, writer);
  if (facts.expires != 0) {
    constexpr int64_t kSecondNs = 1'000'000'000;
    const int64_t end_ns = std::min(facts.expires, INT64_MAX / kSecondNs) * kSecondNs;
    writer.Member("expires", std::max<int64_t>(end_ns - base::UnixNanoseconds(), 1));
  }
  writer.EndObject();
  writer.EndObject();

  const std::string size = std::to_string(body.size());
  const size_t body_bytes = body.size();
  body += "\r\n";
  const Message answer = {.account = request.account,
                          .subject = request.reply,
                          .size_text = size,
                          .payload = std::string_view(body).substr(0, body_bytes)};
  client.context().delivery->Respond(answer, IsTrustedReply(request.reply, client));
}

}  // namespace martlet::session
