// Export and import of what streams and consumers know about connected clients. They are apart
// from their classes so that they are compiled as cold code.
#include "jetstream/upgrade/client_state.h"

#include <algorithm>
#include <utility>

#include "base/simulator_hooks.h"
#include "handover/fields.h"
#include "jetstream/consumer/consumer.h"
#include "jetstream/headers.h"
#include "jetstream/stream/stream.h"

namespace martlet::jetstream {
namespace {

// Times and sizes, with room for the sums that are made of them.
int64_t ReadAmount(handover::Reader& in) { return static_cast<int64_t>(in.Number(INT64_MAX / 2)); }

void WriteAmount(int64_t amount, handover::Writer& out) {
  out.Number(static_cast<uint64_t>(std::clamp<int64_t>(amount, 0, INT64_MAX / 2)));
}

// It will stand in a control line or a header.
std::string_view ReadWord(handover::Reader& in) {
  const std::string_view word = in.Text();
  if (handover::IsWord(word)) return word;
  in.Fail("a subject or id has white space");
  return {};
}

}  // namespace

// Consumers ---------------------------------------------------------------------------------------

void ExportConsumerClients(Stream& stream, handover::Writer& out) {
  const handover::Writer::Group all(out);
  for (const auto& [name, consumer] : stream.consumers()) {
    const handover::Writer::Group one(out);
    out.Text(name);
    consumer->HandOver(out);
  }
}

void ImportConsumerClients(handover::Reader& in, Stream& stream) {
  for (handover::Reader all = in.Group(); all.more();) {
    handover::Reader one = all.Group();
    Consumer* const consumer = stream.consumers().Find(one.Text());
    if (consumer == nullptr) continue;
    one.Isolate([&](handover::Reader& state) { consumer->Import(state); });
  }
}

void Consumer::HandOver(handover::Writer& out) {
  pull_.HandOver(out);
  push_.Export(out);
  pace_.Export(out);
}

void Consumer::Import(handover::Reader& in) {
  pull_.Import(in);
  push_.Import(in);
  pace_.Import(in);
  // The other replicas need the requests as they are now.
  if (pull_.requests().has_changes()) checkpoint_.Change(true);
  if (pull_.waiting() > 0) WantDelivery();
}

void PullRequest::Export(handover::Writer& out) const {
  const handover::Writer::Group own(out);
  out.Text(reply);
  for (const int64_t number : {messages, bytes, expires_ns, heartbeat_ns, next_heartbeat_ns,
                               min_pending, min_ack_pending, priority}) {
    out.Signed(number);
  }
  WriteAmount(delivered, out);
  out.Flag(no_wait);
  out.Flag(is_object);
  out.Text(group);
  out.Text(pin);
}

void PullRequest::Import(handover::Reader& in) {
  handover::Reader own = in.Group();
  reply = ReadWord(own);
  for (int64_t* const number : {&messages, &bytes, &expires_ns, &heartbeat_ns, &next_heartbeat_ns,
                                &min_pending, &min_ack_pending, &priority}) {
    *number = own.Signed();
  }
  delivered = ReadAmount(own);
  no_wait = own.Flag();
  is_object = own.Flag();
  group = own.Text();
  pin = own.Text();
  if (reply.empty() || (next_heartbeat_ns != 0 && heartbeat_ns <= 0)) own.Fail("a pull request");
}

void PullDelivery::HandOver(handover::Writer& out) {
  const handover::Writer::Group own(out);
  pin_.Export(out);
  const handover::Writer::Group all(out);
  requests_.RemoveIf([&](const PullRequest& request) {
    request.Export(out);
    return true;
  });
}

void PullDelivery::Import(handover::Reader& in) {
  handover::Reader own = in.Group();
  if (config_.is_push()) return;
  pin_.Import(own);
  for (handover::Reader all = own.Group(); all.more() && !requests_.full();) {
    PullRequest request;
    if (!all.IsolateNext([&](handover::Reader& one) { request.Import(one); })) continue;
    ExpectInterest(request);
    requests_.Add(std::move(request));
  }
}

void PinnedClient::Export(handover::Writer& out) const {
  const handover::Writer::Group own(out);
  out.Text(id_);
  WriteAmount(pinned_at_ns_, out);
}

// The client could not renew its pin meanwhile.
void PinnedClient::Import(handover::Reader& in) {
  handover::Reader own = in.Group();
  if (config_.priority_policy != PriorityPolicy::kPinnedClient) return;
  id_ = ReadWord(own);
  pinned_at_ns_ = ReadAmount(own);
  if (!id_.empty()) Renew();
}

void PushDelivery::Export(handover::Writer& out) const {
  const handover::Writer::Group own(out);
  WriteAmount(next_heartbeat_ns_, out);
  flow_.Export(out);
}

void PushDelivery::Import(handover::Reader& in) {
  handover::Reader own = in.Group();
  if (!config_.is_push()) return;
  next_heartbeat_ns_ = std::min(next_heartbeat_ns_, ReadAmount(own));
  if (config_.heartbeat_ns > 0) context_.ArmAt(heartbeat_timer_, next_heartbeat_ns_);
  if (config_.flow_control) flow_.Import(own, context_.timers.now());
}

void FlowWindow::Export(handover::Writer& out) const {
  const handover::Writer::Group own(out);
  out.Flag(is_paced_);
  WriteAmount(limit_bytes_, out);
  WriteAmount(sent_bytes_, out);
  WriteAmount(asked_bytes_, out);
  out.Text(request_);
}

void FlowWindow::Import(handover::Reader& in, uint64_t now_ms) {
  handover::Reader own = in.Group();
  // Links reconnect, so the request or its answer may be lost.
  if (own.Flag() || is_paced_) return;
  limit_bytes_ = std::clamp(ReadAmount(own), kLeastBytes, kMostBytes);
  sent_bytes_ = ReadAmount(own);
  asked_bytes_ = ReadAmount(own);
  request_ = ReadWord(own);
  asked_ms_ = now_ms;
}

void DeliveryPace::Export(handover::Writer& out) const {
  const handover::Writer::Group own(out);
  out.Number(replay_end_);
  WriteAmount(last_stored_ns_, out);
  WriteAmount(last_sent_ns_, out);
}

void DeliveryPace::Import(handover::Reader& in) {
  handover::Reader own = in.Group();
  replay_end_ = own.Number();
  last_stored_ns_ = ReadAmount(own);
  last_sent_ns_ = ReadAmount(own);
}

// Batches -----------------------------------------------------------------------------------------

void StreamIntake::Export(handover::Writer& out, size_t& bytes_left) const {
  const handover::Writer::Group own(out);
  atomic_batches_.Export(out, bytes_left);
  fast_batches_.Export(out);
}

// Their timeouts begin anew.
void StreamIntake::Import(handover::Reader& in) {
  handover::Reader own = in.Group();
  atomic_batches_.Import(own, context_.timers.now());
  fast_batches_.Import(own, context_.timers.now());
  ArmBatchTimer();
}

void AtomicBatches::Export(handover::Writer& out, size_t& bytes_left) const {
  const handover::Writer::Group all(out);
  open_.ForEach([&](const std::string& id, const Batch& batch) {
    if (batch.bytes > bytes_left) return;
    base::RareState("an open batch is handed over");
    bytes_left -= batch.bytes;
    const handover::Writer::Group one(out);
    out.Text(id);
    const handover::Writer::Group messages(out);
    for (const Message& message : batch.messages) {
      out.Text(message.subject);
      out.Text(message.headers);
      out.Text(message.body);
    }
  });
}

void AtomicBatches::Import(handover::Reader& in, uint64_t now_ms) {
  for (handover::Reader all = in.Group(); all.more();) {
    all.Group().Isolate([&](handover::Reader& one) {
      const std::string_view id = one.Text();
      Batch batch;
      for (handover::Reader messages = one.Group(); messages.more();) {
        Message& message = batch.messages.emplace_back();
        message.subject = ReadWord(messages);
        message.headers = messages.Text();
        message.body = messages.Text();
        if (message.subject.empty()) messages.Fail("a message of a batch has no subject");
        batch.bytes += message.subject.size() + message.headers.size() + message.body.size();
      }
      if (batch.messages.empty() || open_.Touch(id, now_ms) != nullptr) one.Fail("an atomic batch");
      Batch* const added = one.ok() ? open_.Add(id, now_ms) : nullptr;
      if (added == nullptr) return;
      bytes_ += batch.bytes;
      *added = std::move(batch);
    });
  }
}

void FastBatches::Export(handover::Writer& out) const {
  const handover::Writer::Group all(out);
  open_.ForEach([&](const std::string& id, const Batch& batch) {
    const handover::Writer::Group one(out);
    out.Text(id);
    for (const uint64_t number :
         {batch.received, batch.acked, batch.stream_sequence, batch.window, batch.window_max}) {
      out.Number(number);
    }
    out.Flag(batch.allows_gaps);
  });
}

void FastBatches::Import(handover::Reader& in, uint64_t now_ms) {
  for (handover::Reader all = in.Group(); all.more();) {
    all.Group().Isolate([&](handover::Reader& one) {
      const std::string_view id = one.Text();
      Batch batch;
      batch.received = one.Number(UINT64_MAX - 1);
      batch.acked = one.Number(batch.received);
      batch.stream_sequence = one.Number();
      batch.window = one.As<uint32_t>();
      batch.window_max = one.As<uint32_t>();
      batch.allows_gaps = one.Flag();
      if (batch.window == 0 || batch.window_max == 0 || open_.Touch(id, now_ms) != nullptr)
        one.Fail("a fast batch");
      Batch* const added = one.ok() ? open_.Add(id, now_ms) : nullptr;
      if (added == nullptr) return;
      *added = batch;
    });
  }
}

}  // namespace martlet::jetstream
