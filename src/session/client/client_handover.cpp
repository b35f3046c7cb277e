#include "session/client/client_handover.h"

#include <algorithm>
#include <array>
#include <span>
#include <string>
#include <string_view>

#include "session/client/client_session.h"
#include "session/leaf/leaf_handover.h"
#include "session/leaf/leaf_link.h"
#include "session/listener_table.h"
#include "session/mqtt/mqtt_client.h"
#include "subject/subject.h"
#include "subject/subject_index.h"

namespace martlet::session {
namespace {

// Of the next few subscriptions in the record. Returns their number.
size_t PrefetchFilters(const ClientSession& client, handover::Reader subscriptions) {
  std::array<std::string_view, subject::SubjectIndex::kPrefetchMax> filters;
  size_t count = 0;
  while (count < filters.size() && subscriptions.more())
    filters[count++] = subscriptions.Group().Text();
  client.context().index.Prefetch(client.account(), std::span(filters).first(count));
  return count;
}

}  // namespace

handover::Features ClientHandover::Needs(const ClientSession& client) {
  if (!client.linked() || client.closing()) return handover::kNotExportable;
  return !client.is_leaf_link() || client.leaf()->is_up() ? 0 : handover::kNotExportable;
}

void ClientHandover::Export(ClientSession& client, delivery::Outbound* wire,
                            handover::Writer& out) {
  const LeafLink* const link = client.leaf();
  {
    const handover::Writer::Group identity(out);
    out.Number(client.id());
    out.Text(client.identity_.peer().ip);
    out.Number(client.identity_.peer().port);
    out.Enum(client.identity_.listener());
    const leaf::Solicitation* const dialled = link == nullptr ? nullptr : link->solicitation();
    out.Flag(dialled != nullptr);
    if (dialled != nullptr) LeafHandover::ExportRemote(client.context(), *dialled, out);
  }
  const handover::Writer::Group group(out);
  ExportDetails(client, out);
  client.admission_.Export(client, out);
  client.input_.Export(out);
  if (link != nullptr && !client.context().exports_groups_apart)
    client.leaf()->traffic()->PutGroupsTogether();
  if (link != nullptr) client.PrepareOutput();
  client.ExportOutput(out, wire);
  ExportSubscriptions(client, out);
  if (link != nullptr) LeafHandover::Export(*link, out);
  if (client.mqtt() != nullptr) client.mqtt()->Export(out);
}

void ClientHandover::ExportSubscriptions(const ClientSession& client, handover::Writer& out) {
  const handover::Writer::Group subscriptions(out);
  // So that the cache misses overlap.
  for (const Subscription* const subscription : client.subscriptions_.set())
    __builtin_prefetch(subscription->filter);
  for (const Subscription* const subscription : client.subscriptions_.set()) {
    if (subscription->used_up()) continue;
    const handover::Writer::Group one(out);
    out.Text(subscription->filter->text());
    out.Text(subscription->filter->queue());
    out.Text(subscription->sid());
    out.Number(static_cast<uint64_t>(subscription->max));
    out.Number(static_cast<uint64_t>(subscription->delivered));
  }
}

void ClientHandover::ExportDetails(const ClientSession& client, handover::Writer& out) {
  const handover::Writer::Group group(out);
  const ClientIdentity& identity = client.identity_;
  const bool is_proxied = &identity.address() != &identity.peer();
  out.Flag(is_proxied);
  out.Text(is_proxied ? std::string_view(identity.address().ip) : std::string_view());
  out.Number(identity.address().port);
  const ClientIdentity::Words words = identity.words();
  for (const std::string_view word :
       {words.version, words.lang, words.name, words.label, words.user})
    out.Text(word);
  const ClientSession::Wishes& wishes = client.wishes();
  for (const bool flag :
       {wishes.verbose, wishes.pedantic, wishes.echo, wishes.headers, wishes.no_responders,
        client.informer_.shows_address_, client.informer_.first_pong_sent_}) {
    out.Flag(flag);
  }
  out.Number(wishes.protocol);
  out.Number(client.start_ns_);
  out.Number(client.last_input_ns_);
  client.pinger_.heartbeat_.Export(out);
  out.Number(client.context().timers.Left(client.pinger_.timer_));
  identity.ExportTransport(out);
}

ClientHandover::Identity ClientHandover::ImportIdentity(const ShardContext& context,
                                                        handover::Reader& in) {
  handover::Reader fields = in.Group();
  Identity identity;
  identity.id = fields.Number();
  identity.peer.ip = fields.Text();
  identity.peer.port = fields.As<uint16_t>();
  identity.listener = fields.Enum(ListenerId::kMqttWebsocket);
  if (fields.Flag()) identity.dialled = LeafHandover::ImportRemote(context, fields);
  if (identity.id == 0 || context.clients.contains(identity.id))
    fields.Fail("a client has an invalid number");
  if (identity.listener != ListenerId::kClients &&
      (identity.dialled || !IsServed(identity.listener, context.settings->options))) {
    fields.Fail("a client has an invalid listener");
  }
  return identity;
}

void ClientHandover::Import(ClientSession& client, handover::Reader& in) {
  ShardContext& context = client.context();
  context.clients.emplace(client.id(), &client);
  context.roster.PushBack(client);
  if (!client.is_leaf_link()) context.stats.connections.Add();
  if (client.identity().is_mqtt()) client.StartMqtt(false);

  handover::Reader fields = in.Group();
  ImportDetails(client, fields);
  client.admission_.Import(client, fields);
  client.input_.Import(fields);
  client.ImportOutput(fields);
  ImportSubscriptions(client, fields);
  if (client.is_leaf_link()) LeafHandover::Import(*client.leaf(), fields);
  if (client.mqtt() != nullptr) client.mqtt()->Import(fields);
}

void ClientHandover::ImportDetails(ClientSession& client, handover::Reader& in) {
  ShardContext& context = client.context();
  handover::Reader fields = in.Group();
  const bool is_proxied = fields.Flag();
  const Peer address = {std::string(fields.Text()), fields.As<uint16_t>()};
  if (is_proxied) client.identity_.Learn(address);
  client.identity_.Learn(ClientIdentity::Words{fields.Text(), fields.Text(), fields.Text(),
                                               fields.Text(), fields.Text()});
  ClientSession::Wishes& wishes = client.wishes_;
  for (bool* flag :
       {&wishes.verbose, &wishes.pedantic, &wishes.echo, &wishes.headers, &wishes.no_responders,
        &client.informer_.shows_address_, &client.informer_.first_pong_sent_}) {
    *flag = fields.Flag();
  }
  wishes.protocol = static_cast<uint8_t>(fields.Number(1));
  client.start_ns_ = std::min(fields.Number(), context.now_ns);
  client.last_input_ns_ = std::min(fields.Number(), context.now_ns);
  client.pinger_.heartbeat_.Import(fields);
  const uint64_t left_ms = fields.Number(INT64_MAX / 1'000'000);  // it was set in nanoseconds
  if (left_ms != 0) context.timers.Arm(client.pinger_.timer_, left_ms);
  client.identity_.ImportTransport(fields);
}

void ClientHandover::ImportSubscriptions(ClientSession& client, handover::Reader& in) {
  // Its user has no rights, and it is closed before its first input.
  const bool is_lost = client.login() != nullptr && client.login()->is_lost();
  handover::Reader all = in.Group();
  if (all.more() && client.is_leaf_link()) all.Fail("a link has a subscription");
  while (all.more() && !is_lost) {
    const size_t count = PrefetchFilters(client, all);
    client.subscriptions_.Reserve(count);
    for (size_t i = 0; i < count; ++i) {
      handover::Reader one = all.Group();
      const std::string_view filter = one.Text();
      const std::string_view queue = one.Text();
      const std::string_view sid = one.Text();
      const auto max = static_cast<int64_t>(one.Number(INT64_MAX / 2));
      const auto delivered = static_cast<int64_t>(one.Number(INT64_MAX / 2));
      if (!subject::IsValidFilter(filter) || sid.empty() || (max != 0 && delivered >= max) ||
          client.subscriptions_.Find(sid) != nullptr) {
        one.Fail("a client has an invalid subscription");
      }
      if (one.ok()) client.subscriptions_.Add(client, filter, queue, sid, max, delivered);
    }
  }
}

void ClientHandover::OnTakenOver(ClientSession& client) {
  if (client.mqtt() != nullptr) client.mqtt()->OnTakenOver();
  client.admission_.OnTakenOver(client);
}

}  // namespace martlet::session
