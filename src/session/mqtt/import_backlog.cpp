#include "session/mqtt/import_backlog.h"

#include <string>
#include <utility>

#include "base/go_text.h"
#include "mqtt/headers.h"
#include "session/mqtt/mqtt_account.h"
#include "session/mqtt/mqtt_service.h"

namespace martlet::session {
namespace {

size_t MemoryOfCopy(const StoreQueue::Write& copy) {
  return sizeof(copy) + copy.subject.size() + copy.headers.size() + copy.body.size();
}

}  // namespace

ImportBacklog::ImportBacklog(MqttAccount& importer)
    : account_(importer), writes_(importer, this, /*is_backlog=*/true) {}

ImportBacklog::~ImportBacklog() {
  if (empty()) return;
  account_.Log(base::LogLevel::kWarning,
               "Imported MQTT messages for account " + base::GoQuote(account_.name()) +
                   " are dropped: the server ends before its stream has answered");
}

void ImportBacklog::Add(const StoreQueue::Write& copy) {
  ShardContext& context = account_.context();
  if (waiting_bytes_ >= kBytesMax || context.outbox.interconnect().memory().is_short()) {
    context.stats.mqtt_store_failures.Add();
    return account_.LogRarely("Imported MQTT messages for account " +
                              base::GoQuote(account_.name()) +
                              " are dropped: too many wait for its stream");
  }
  if (empty()) {
    is_draining_ = false;
    account_.Log(base::LogLevel::kWarning, "Imported MQTT messages for account " +
                                               base::GoQuote(account_.name()) +
                                               " wait in memory: its stream does not answer");
  }
  std::string headers = copy.headers;
  // It may be repeated many times.
  if (mqtt::LastHeader(headers, "Nats-Msg-Id").empty())
    mqtt::AddHeader("Nats-Msg-Id", account_.service().NewMessageId(), headers);
  Push({.subject = copy.subject, .headers = std::move(headers), .body = copy.body});
  Fill();
}

void ImportBacklog::Push(StoreQueue::Write copy) {
  copy.kind = StoreQueue::Kind::kImported;
  copy.account = account_.id();
  waiting_bytes_ += MemoryOfCopy(copy);
  waiting_.push_back(std::move(copy));
}

void ImportBacklog::Fill() {
  for (; !waiting_.empty() && !writes_.is_full(); waiting_.pop_front()) {
    waiting_bytes_ -= MemoryOfCopy(waiting_.front());
    writes_.Add(std::move(waiting_.front()));
  }
}

void ImportBacklog::OnStoreProgress() {
  constexpr uint64_t kDeadlineMs = 3'600'000;
  Fill();
  is_draining_ = writes_.waited_ms() == 0;
  if (is_draining_) lookup_.reset();
  if (empty()) return account_.service().OnBacklogEmpty(account_.id());
  if (writes_.waited_ms() >= kDeadlineMs) return Drop("its stream has not answered for an hour");
  if (is_draining_ || lookup_ != nullptr) return;
  account_.api().Send(lookup_,
                      {.subject = account_.ApiSubject("STREAM.INFO", mqtt::kMessageStream),
                       .kind = ApiRequest::Kind::kSetup},
                      [this](const mqtt::ApiReply& reply) {
                        if (reply.error == mqtt::ApiError::kStreamNotFound) Drop(reply.description);
                      });
}

void ImportBacklog::Drop(std::string_view why) {
  account_.service().importers().OnSilent(account_.id());
  account_.context().stats.mqtt_store_failures.Add(waiting_.size());
  waiting_.clear();
  waiting_bytes_ = 0;
  writes_.FailAll(why);
}

void ImportBacklog::Export(handover::Writer& out) const {
  writes_.Export(out);
  const handover::Writer::Group all(out);
  for (const StoreQueue::Write& copy : waiting_) {
    const handover::Writer::Group one(out);
    for (const std::string* text : {&copy.subject, &copy.headers, &copy.body}) out.Text(*text);
  }
}

void ImportBacklog::Import(handover::Reader& in) {
  writes_.Import(in);
  for (handover::Reader all = in.Group(); all.more();) {
    handover::Reader one = all.Group();
    StoreQueue::Write copy = {.subject = std::string(one.Text()),
                              .headers = std::string(one.Text()),
                              .body = std::string(one.Text())};
    if (copy.subject.empty() || !handover::IsWord(copy.subject))
      return one.Fail("an MQTT write has an invalid subject");
    Push(std::move(copy));
  }
}

}  // namespace martlet::session
