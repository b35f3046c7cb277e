#include "session/mqtt/mqtt_service.h"

#include <algorithm>
#include <utility>

#include "auth/nkey.h"
#include "mqtt/headers.h"
#include "mqtt/topic.h"
#include "session/client/client_session.h"
#include "session/mqtt/copy_interest.h"
#include "session/mqtt/copy_scope.h"
#include "session/mqtt/import_backlog.h"
#include "session/mqtt/import_spool.h"
#include "session/mqtt/mqtt_account.h"
#include "session/mqtt/mqtt_client.h"
#include "session/mqtt/mqtt_limits.h"
#include "session/mqtt/mqtt_session.h"
#include "session/mqtt/publication.h"
#include "session/mqtt/sweepers.h"

namespace martlet::session {

MqttService::MqttService(ShardContext& context)
    : context_(context),
      server_hash_(auth::ShortHash(context.settings->info.server_name)),
      process_hash_(server_hash_ + auth::ShortHash(context.settings->info.server_id)),
      origin_(process_hash_ + std::to_string(context.shard)) {
  context.mqtt = this;
  if (context.shard == 0) sweepers_ = std::make_unique<Sweepers>(*this);
  StartCopyInterest();
}

void MqttService::StartCopyInterest() {
  if (context_.shard == 0 && copy_interest_ == nullptr && HasLeafLinks(*context_.options))
    copy_interest_ = std::make_unique<CopyInterest>(context_, bus_);
}

MqttService::~MqttService() { context_.mqtt = nullptr; }

std::string MqttService::NewMessageId() {
  return std::string(mqtt::kQos2IdPrefix) + origin_ + "-" + std::to_string(NextNumber());
}

MqttAccount& MqttService::AccountOf(AccountId account) {
  std::unique_ptr<MqttAccount>& own = accounts_[account];
  if (own == nullptr) own = std::make_unique<MqttAccount>(*this, account);
  return *own;
}

MqttSession& MqttService::AddSession(AccountId account, uint64_t number, MqttClient* client,
                                     mqtt::SessionRecord record, bool resumes) {
  return *(sessions_[number] = std::make_unique<MqttSession>(AccountOf(account), number, client,
                                                             std::move(record), resumes));
}

void MqttService::Release(const MqttSession& session) {
  released_.push_back(session.number());
  if (!timer_.armed()) context_.timers.Arm(timer_, 1);
}

void MqttService::DeleteReleased() {
  for (const uint64_t number : std::exchange(released_, {})) sessions_.erase(number);
}

uint64_t MqttService::AddQueue(StoreQueue& queue, uint64_t number) {
  if (number == 0 || queues_.contains(number)) number = NextNumber();
  queues_[number] = &queue;
  return number;
}

StoreQueue* MqttService::FindQueue(uint64_t number) const {
  const auto found = queues_.find(number);
  return found == queues_.end() ? nullptr : found->second;
}

void MqttService::OnStreamsReady(AccountId account) {
  for (const auto& [number, queue] : queues_) {
    if (queue->account().id() == account) queue->Retry();
  }
}

ImportBacklog& MqttService::BacklogOf(AccountId importer) {
  std::unique_ptr<ImportBacklog>& own = backlogs_[importer];
  if (own == nullptr) own = std::make_unique<ImportBacklog>(AccountOf(importer));
  return *own;
}

ImportBacklog* MqttService::FindBacklog(AccountId importer) const {
  const auto found = backlogs_.find(importer);
  return found == backlogs_.end() || found->second->empty() ? nullptr : found->second.get();
}

void MqttService::OnBacklogEmpty(AccountId importer) {
  for (const auto& [number, queue] : queues_) queue->OnBacklogEmpty(importer);
}

ImportSpool& MqttService::SpoolOf(AccountId exporter) {
  std::unique_ptr<ImportSpool>& own = spools_[exporter];
  if (own == nullptr) own = std::make_unique<ImportSpool>(AccountOf(exporter));
  return *own;
}

void MqttService::OnSpoolRead(AccountId exporter) {
  for (const auto& [number, queue] : queues_) {
    if (queue->account().id() == exporter) queue->OnSpoolRead();
  }
}

void MqttService::OnNatsPublish(const Message& message, ClientSession& client) {
  for (uint32_t i = 0; i < message.count; ++i) {
    const std::string_view payload = message.payload_line(i).substr(0, message.payload.size());
    const std::string_view headers = payload.substr(0, message.header_bytes);
    if (headers.find("\nNmqtt-") == std::string_view::npos) continue;
    const mqtt::Marks marks = mqtt::ReadMarks(headers);
    if ((marks.qos == 0 && !marks.retain) || marks.is_from_stream) continue;
    if (mqtt::IsServerSubject(message.subject) || !subject::IsValidLiteral(message.subject) ||
        !mqtt_limits::FitsAsSubject(message.subject.size(), *context_.options)) {
      return;
    }
    StoreQueue& writes = AccountOf(message.account).own_writes();
    if (!HasRoomForCopies(writes)) continue;
    const std::string id = marks.qos == 2 ? NewMessageId() : std::string();
    StoreCopies({.subject = message.subject,
                 .headers = headers,
                 .body = payload.substr(message.header_bytes),
                 .qos = marks.qos,
                 .retain = marks.retain,
                 .message_id = id,
                 .user = RetainingUser(client)},
                writes);
    if (writes.is_full() && !writes.is_stalled()) client.Stall(2, false);
  }
}

void MqttService::OnAccountsChanged(const accounts::Changes& changes) {
  importers_.OnAccountsChanged();
  for (const accounts::Change& change : changes) {
    const auto found = accounts_.find(change.id);
    if (found != accounts_.end() && change.version != nullptr) found->second->Locate();
    if (copy_interest_ != nullptr) copy_interest_->Update(change.id);
  }
  for (const auto& [exporter, spool] : spools_) spool->OnAccountsChanged();
  if (sweepers_ != nullptr) sweepers_->OnAccountsChanged(changes);
}

bool MqttService::is_idle() const {
  return sessions_.empty() &&
         std::ranges::all_of(queues_, [](const auto& queue) { return queue.second->empty(); });
}

void MqttService::OnSettings(const Options& before) {
  StartCopyInterest();
  if (sweepers_ != nullptr &&
      before.mqtt.max_session_expiry != context_.options->mqtt.max_session_expiry) {
    sweepers_->Restart();
  }
}

void MqttService::Export(handover::Writer& out) const {
  const handover::Writer::Group group(out);
  out.Number(last_number_);
  {
    const handover::Writer::Group all(out);
    for (const auto& [id, account] : accounts_) {
      const handover::Writer::Group one(out);
      out.Number(id);
      account->streams().Export(out);
      account->responses().Export(out);
      account->own_writes().Export(out);
      if (const ImportBacklog* const backlog = FindBacklog(id)) backlog->Export(out);
    }
  }
  ExportSessions(out);
  const handover::Writer::Group all(out);
  for (const auto& [id, account] : accounts_) {
    if (account->streams().other_domain().empty()) continue;
    const handover::Writer::Group one(out);
    out.Number(id);
    out.Text(account->streams().other_domain());
  }
}

void MqttService::ExportSessions(handover::Writer& out) const {
  const handover::Writer::Group all(out);
  for (const auto& [number, session] : sessions_) {
    const handover::Writer::Group one(out);
    out.Number(number);
    out.Number(session->account().id());
    out.Text(mqtt::Encode(session->record(), /*whole=*/true));
    session->Export(out);
  }
}

void MqttService::Import(handover::Reader& in) {
  handover::Reader fields = in.Group();
  last_number_ = fields.Number(INT64_MAX);
  for (handover::Reader all = fields.Group(); all.more();) {
    all.Group().Isolate([&](handover::Reader& one) {
      MqttAccount& account = AccountOf(context_.accounts.Read(one));
      account.streams().Import(one);
      account.responses().Import(one);
      account.own_writes().Import(one);
      if (one.more()) BacklogOf(account.id()).Import(one);
    });
  }
  for (handover::Reader all = fields.Group(); all.more();)
    all.Group().Isolate([&](handover::Reader& one) { ImportSession(one); });
  for (handover::Reader all = fields.Group(); all.more();) {
    all.Group().Isolate([&](handover::Reader& one) {
      MqttAccount& account = AccountOf(context_.accounts.Read(one));
      account.streams().set_other_domain(one.Text());
    });
  }
}

void MqttService::ImportSession(handover::Reader& in) {
  const uint64_t number = in.Number();
  const AccountId account = context_.accounts.Read(in);
  std::optional<mqtt::SessionRecord> record = mqtt::DecodeSessionRecord(in.Text());
  if (!record || sessions_.contains(number)) return in.Fail("an MQTT session is invalid");
  MqttClient* client = nullptr;
  if (const auto found = context_.clients.find(number); found != context_.clients.end()) {
    const ClientSession& own = AsClient(*found->second);
    if (own.account() == account && own.mqtt() != nullptr && own.mqtt()->awaits_session())
      client = own.mqtt();
  }
  AddSession(account, number, client, *std::move(record), false).Import(in);
}

void MqttService::OnTakenOver() {
  for (const auto& [number, session] : sessions_) session->OnTakenOver();
}

}  // namespace martlet::session
