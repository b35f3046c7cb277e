#include "jetstream/stream_intake.h"

#include <algorithm>

#include "jetstream/advisory.h"
#include "jetstream/counter.h"
#include "jetstream/headers.h"
#include "jetstream/stream.h"
#include "json/writer.h"

namespace martlet::jetstream {

StreamIntake::StreamIntake(Stream& stream, StreamWriter& writer)
    : stream_(stream), context_(stream.context()), config_(stream.config()), writer_(writer) {}

void StreamIntake::Configure() {
  std::erase_if(inlets_, [&](const auto& inlet) {
    return std::find(config_.subjects.begin(), config_.subjects.end(), inlet.first) ==
           config_.subjects.end();
  });
  for (const std::string& subject : config_.subjects) {
    std::unique_ptr<Inlet>& inlet = inlets_[subject];
    if (inlet != nullptr) continue;
    inlet = std::make_unique<Inlet>(context_, stream_.account_id(), subject,
                                    Handler::Bind<&StreamIntake::OnPublish>(this));
  }
}

void StreamIntake::OnPublish(const Incoming& message) {
  if (config_.allow_atomic && !message.headers.empty()) {
    const std::string_view batch = HeaderOf(message.headers, "Nats-Batch-Id");
    if (!batch.empty()) return OnBatch(batch, message);
  }
  std::string headers(message.headers);
  uint64_t sequence = 0;
  bool duplicate = false;
  const ApiError error = writer_.Store(headers, writer_.StoredSubject(message.subject),
                                       message.body, sequence, duplicate);
  std::string more = duplicate ? ",\"duplicate\": true" : "";
  store::StoredMessage stored;
  if (config_.allow_counter && !error && !duplicate && stream_.log().Read(sequence, stored)) {
    more = ",\"val\":\"" + TotalOf(stored.body) + "\"";
  }
  Acknowledge(message.reply, error, sequence, more);
}

void StreamIntake::OnBatch(std::string_view id, const Incoming& message) {
  AtomicBatches::Outcome outcome = batches_.Take(id, message, context_.now());
  if (!batch_timer_.armed()) OnBatchTimer();
  if (!outcome.abandoned.empty()) TellAbandoned(id, outcome.abandoned);
  if (!outcome.error && outcome.complete.empty()) {
    if (!message.reply.empty()) context_.Send(stream_.account_id(), message.reply, {}, {});
    return;
  }
  uint64_t last = 0;
  if (!outcome.error) outcome.error = writer_.StoreBatch(outcome.complete, last);
  std::string more;
  if (!outcome.error) {
    json::AppendQuoted(id, more);
    more = ",\"batch\":" + more + ",\"count\":" + std::to_string(outcome.complete.size());
  }
  Acknowledge(message.reply, outcome.error, last, more);
}

void StreamIntake::OnBatchTimer() {
  for (const std::string& id : batches_.Expire(context_.now())) {
    TellAbandoned(id, "timeout");
    context_.host.WantWork();
  }
  if (!batches_.empty()) context_.ArmAt(batch_timer_, context_.now() + kSecondNs);
}

void StreamIntake::TellAbandoned(std::string_view id, std::string_view reason) {
  Advise(context_, stream_.account_id(), "ADVISORY.STREAM.BATCH_ABANDONED." + stream_.name(),
         "advisory.v1.stream_batch_abandoned", [&](json::Writer& json) {
           json.Member("stream", std::string_view(stream_.name()));
           json.Member("batch", id);
           json.Member("reason", reason);
         });
}

void StreamIntake::Acknowledge(std::string_view reply, const ApiError& error, uint64_t sequence,
                               std::string_view more) {
  if (reply.empty() || config_.no_ack) return;
  std::string body;
  const std::string& domain = context_.settings.options.domain;
  if (error) {
    json::Writer json(body);
    json.BeginObject();
    WriteError(error, json);
    json.Member("stream", std::string_view(stream_.name()));
    json.Member("seq", 0);
    json.EndObject();
  } else {
    body = "{\"stream\":\"" + stream_.name() + "\"";
    if (!domain.empty()) body += ",\"domain\":\"" + domain + "\"";
    body += ",\"seq\":" + std::to_string(sequence);
    body.append(more).append("}");
  }
  context_.Send(stream_.account_id(), reply, {}, body);
}

}  // namespace martlet::jetstream
