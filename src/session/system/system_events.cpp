#include "session/system/system_events.h"

#include <algorithm>
#include <string>

#include "auth/nkey.h"
#include "base/clock.h"
#include "base/go_text.h"
#include "delivery/delivery.h"
#include "proto/event_source.h"
#include "session/client/client_session.h"

namespace martlet::session {
namespace {

// Times of sessions are those of the monotonic clock.
std::string TimeOf(uint64_t monotonic_ns) {
  const int64_t ago = static_cast<int64_t>(base::MonotonicNanoseconds() - monotonic_ns);
  return base::GoTime(base::UnixNanoseconds() - ago);
}

void BeginClient(const ClientSession& client, bool has_ended, json::Writer& json) {
  const ClientIdentity& identity = client.identity();
  json.BeginObject();
  json.Member("start", TimeOf(client.start_ns()));
  json.Member("host", std::string_view(identity.address().ip));
  json.Member("id", client.id());
  json.Member("acc", std::string_view(client.context().accounts[client.account()].name));
  const ClientIdentity::Words words = identity.words();
  const bool is_refused = words.user.empty() && client.login() != nullptr;
  json.OptionalMember("user", is_refused ? client.login()->claimed_user() : words.user);
  json.OptionalMember("name", words.name);
  json.OptionalMember("lang", words.lang);
  json.OptionalMember("ver", words.version);
  if (has_ended) {
    json.OptionalMember("rtt", client.round_trip_ns());
    json.Member("stop", base::GoTime(base::UnixNanoseconds()));
  }
  json.Member("kind", "Client");
  json.Member("client_type", identity.websocket() == nullptr ? "nats" : "websocket");
}

// `reason`: it has ended. Empty: it has begun.
void Tell(ClientSession& client, const std::string& subject, std::string_view reason) {
  ShardContext& context = client.context();
  const ServerSettings& settings = *context.settings;
  if (settings.options.system_account.empty()) return;
  const auto account = context.accounts.Find(settings.options.system_account);
  if (!account || context.cache.Match(*account, subject).empty()) return;
  std::string body;
  json::Writer json(body);
  json.BeginObject();
  json.Member("type", reason.empty() ? "io.nats.server.advisory.v1.client_connect"
                                     : "io.nats.server.advisory.v1.client_disconnect");
  json.Member("id", std::string_view(auth::NewNuid()));
  json.Member("timestamp", base::GoTime(base::UnixNanoseconds()));
  json.Key("server");
  proto::WriteEventSource(settings.options, settings.info, context.next_event_sequence++,
                          base::UnixNanoseconds(), json);
  json.Key("client");
  BeginClient(client, !reason.empty(), json);
  json.EndObject();
  if (!reason.empty()) {
    const Traffic& traffic = client.traffic();
    proto::WriteTraffic("sent", traffic.in_msgs, traffic.in_bytes, json);
    proto::WriteTraffic("received", traffic.out_msgs, traffic.out_bytes, json);
    json.Member("reason", reason);
  }
  json.EndObject();
  const std::string size = std::to_string(body.size());
  const size_t bytes = body.size();
  body += "\r\n";
  context.delivery->Publish({.account = *account,
                             .subject = subject,
                             .size_text = size,
                             .payload = std::string_view(body).substr(0, bytes)},
                            nullptr);
}

std::string OfAccount(const ClientSession& client, std::string_view what) {
  return "$SYS.ACCOUNT." + client.context().accounts[client.account()].name + "." +
         std::string(what);
}

void TellClientsChanged(ClientSession& client) {
  ShardContext& context = client.context();
  Account& account = context.accounts[client.account()];
  if (account.clients_changed.load()) return;
  const auto system = context.accounts.Find(context.settings->options.system_account);
  const auto is_wanted = [&](const std::string& subject) {
    return !context.cache.Match(*system, subject).empty();
  };
  if (system && std::ranges::any_of(ConnsSubjects(account.name), is_wanted) &&
      !account.clients_changed.exchange(true)) {
    context.outbox.SendPlain(context.outbox.interconnect().control(),
                             ClientsChangedRecord{.account = &account});
  }
}

}  // namespace

std::array<std::string, 2> ConnsSubjects(const std::string& account) {
  return {"$SYS.SERVER.ACCOUNT." + account + ".CONNS", "$SYS.ACCOUNT." + account + ".SERVER.CONNS"};
}

std::string DescribeForAudit(const ClientSession& client) {
  const proto::ServerInfo& info = client.context().settings->info;
  std::string text;
  json::Writer json(text);
  BeginClient(client, false, json);
  json.OptionalMember("rtt", client.round_trip_ns());
  json.Member("server", std::string_view(info.server_name));
  json.OptionalMember("cluster", info.cluster);
  json.EndObject();
  return text;
}

void TellConnect(ClientSession& client) {
  if (client.account() == subject::kGlobalAccount) return;
  Tell(client, OfAccount(client, "CONNECT"), {});
  TellClientsChanged(client);
}

void TellDisconnect(ClientSession& client, std::string_view reason) {
  if (client.account() == subject::kGlobalAccount) return;
  Tell(client, OfAccount(client, "DISCONNECT"), reason);
  TellClientsChanged(client);
}

void TellRefusal(ClientSession& client, std::string_view reason) {
  const std::string& id = client.context().settings->info.server_id;
  Tell(client, "$SYS.SERVER." + id + ".CLIENT.AUTH.ERR", reason);
}

}  // namespace martlet::session
