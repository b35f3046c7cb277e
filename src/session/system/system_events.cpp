#include "session/system/system_events.h"

#include <algorithm>
#include <string>

#include "auth/nkey.h"
#include "base/clock.h"
#include "base/go_text.h"
#include "delivery/delivery.h"
#include "proto/event_source.h"
#include "session/client/client_session.h"
#include "session/system/linked_servers.h"

namespace martlet::session {
namespace {

// Times of sessions are those of the monotonic clock.
std::string TimeOf(uint64_t monotonic_ns) {
  const int64_t ago = static_cast<int64_t>(base::MonotonicNanoseconds() - monotonic_ns);
  return base::GoTime(base::UnixNanoseconds() - ago);
}

enum class Occasion : uint8_t { kConnect, kDisconnect, kRequest, kAudit };

void WriteClient(const ClientSession& client, AccountId account, Occasion occasion,
                 json::Writer& json) {
  const ClientIdentity& identity = client.identity();
  const ShardContext& context = client.context();
  const bool is_event = occasion == Occasion::kConnect || occasion == Occasion::kDisconnect;
  json.BeginObject();
  json.Member("start", TimeOf(client.start_ns()));
  json.Member("host", std::string_view(identity.address().ip));
  json.Member("id", client.id());
  json.Member("acc", std::string_view(context.accounts[account].name));
  const ClientIdentity::Words words = identity.words();
  const bool is_refused = words.user.empty() && client.login() != nullptr;
  json.OptionalMember("user", is_refused ? client.login()->claimed_user() : words.user);
  json.OptionalMember("name", words.name);
  json.OptionalMember("lang", words.lang);
  json.OptionalMember("ver", words.version);
  if (occasion != Occasion::kConnect) json.OptionalMember("rtt", client.round_trip_ns());
  if (!is_event) {
    json.Member("server", std::string_view(context.settings->info.server_name));
    json.OptionalMember("cluster", context.settings->info.cluster);
  }
  if (occasion == Occasion::kDisconnect) json.Member("stop", base::GoTime(base::UnixNanoseconds()));
  const JwtFacts facts = client.jwt_facts();
  if (occasion != Occasion::kAudit) json.OptionalMember("jwt", facts.jwt);
  json.OptionalMember("issuer_key", facts.issuer_key);
  // In events the reference means the account by this, and elsewhere the user.
  json.OptionalMember("name_tag", is_event ? NameTagOf(context, account) : facts.name);
  json.OptionalList("tags", facts.tags);
  json.Member("kind", client.is_leaf_link() ? "Leafnode" : "Client");
  if (!client.is_leaf_link()) json.Member("client_type", identity.type());
  if (is_event) json.OptionalMember("client_id", identity.mqtt_client());
  json.EndObject();
}

// Publishes in `account` about a client of `its_account`. `reason`: it has ended. Empty: it has
// begun.
void TellIn(AccountId account, ClientSession& client, AccountId its_account,
            const std::string& subject, std::string_view reason) {
  ShardContext& context = client.context();
  const ServerSettings& settings = *context.settings;
  if (context.cache.Match(account, subject).empty()) return;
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
  WriteClient(client, its_account, reason.empty() ? Occasion::kConnect : Occasion::kDisconnect,
              json);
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
  context.delivery->Publish({.account = account,
                             .subject = subject,
                             .size_text = size,
                             .payload = std::string_view(body).substr(0, bytes)},
                            nullptr);
}

void Tell(ClientSession& client, const std::string& subject, std::string_view reason) {
  const std::string& name = client.context().settings->options.system_account;
  if (name.empty()) return;
  const auto system = client.context().accounts.Find(name);
  if (system) TellIn(*system, client, client.account(), subject, reason);
}

std::string OfAccount(const ClientSession& client, std::string_view what) {
  return "$SYS.ACCOUNT." + client.context().accounts[client.account()].name + "." +
         std::string(what);
}

void TellClientsChanged(ClientSession& client) {
  if (client.account() == subject::kGlobalAccount) return;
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

std::string_view NameTagOf(const ShardContext& context, AccountId account) {
  const accounts::Version* const version = context.versions.Find(account);
  const bool has_tag =
      version != nullptr && version->claims() != nullptr && !version->claims()->name.empty();
  return has_tag ? version->claims()->name : context.accounts[account].name;
}

std::array<std::string, 2> ConnsSubjects(const std::string& account) {
  return {"$SYS.SERVER.ACCOUNT." + account + ".CONNS", "$SYS.ACCOUNT." + account + ".SERVER.CONNS"};
}

std::string DescribeClient(const ClientSession& client, bool detailed) {
  std::string text;
  json::Writer json(text);
  if (detailed) {
    WriteClient(client, client.account(), Occasion::kRequest, json);
    return text;
  }
  json.BeginObject();
  json.Member("acc", std::string_view(client.context().accounts[client.account()].name));
  json.OptionalMember("rtt", client.round_trip_ns());
  json.EndObject();
  return text;
}

std::string DescribeForAudit(const ClientSession& client) {
  std::string text;
  json::Writer json(text);
  WriteClient(client, client.account(), Occasion::kAudit, json);
  return text;
}

void TellConnect(ClientSession& client) {
  ShardContext& context = client.context();
  if (client.is_leaf_link() &&
      context.accounts[client.account()].name == context.settings->options.system_account) {
    TellOfNewcomer(context);
    context.on_system_link();
  }
  Tell(client, OfAccount(client, "CONNECT"), {});
  TellClientsChanged(client);
}

void TellDisconnect(ClientSession& client, std::string_view reason) {
  Tell(client, OfAccount(client, "DISCONNECT"), reason);
  TellClientsChanged(client);
}

void TellAccountOfRefusal(ClientSession& client, AccountId account, std::string_view reason) {
  TellIn(account, client, account, "$SYS.ACCOUNT.CLIENT.AUTH.ERR", reason);
}

void TellRefusal(ClientSession& client, std::string_view reason) {
  const std::string& id = client.context().settings->info.server_id;
  Tell(client, "$SYS.SERVER." + id + ".CLIENT.AUTH.ERR", reason);
}

}  // namespace martlet::session
