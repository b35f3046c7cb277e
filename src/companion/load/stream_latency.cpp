#include "companion/load/stream_latency.h"

#include "auth/nkey.h"
#include "base/clock.h"
#include "companion/client/jetstream_answers.h"
#include "companion/load/contents.h"

namespace martlet::load {

StreamLatency::StreamLatency(WorkerContext& context, uint32_t index)
    : StreamRole(context, index),
      inbox_("_INBOX." + auth::NewNuid()),
      ledger_("reader", index, 1, context.faults),
      arrivals_(plan(), index),
      due_ns_(static_cast<size_t>(plan().depth)),
      body_(plan().size_bytes + Contents::kSlackBytes, '\0') {}

void StreamLatency::Prepare() {
  connection_.Subscribe(inbox_, {}, 1);
  connection_.Subscribe(ack_inbox_, {}, 2);
  Pull();
}

// Ahead, so that no message waits for a request.
void StreamLatency::Pull() {
  for (; requested_ <= plan().depth; requested_ += plan().depth)
    connection_.Publish(StreamReader::PullSubject(names_), inbox_, {},
                        std::to_string(plan().depth));
}

int64_t StreamLatency::Produce(uint64_t now) {
  const RunTimes& times = context_.run.times;
  for (;; next_ns_ = arrivals_.Next()) {
    const uint64_t due = times.start + static_cast<uint64_t>(next_ns_);
    if (state_.sent.Get() == ShareOf(plan(), index_) || due >= times.end || now >= times.give_up)
      break;
    if (now < due) return static_cast<int64_t>(due - now);
    if (state_.sent.Get() - delivered_.Get() >= due_ns_.size()) {
      context_.recorder.RecordHeldBack();
      return kWhenSomethingHappens;
    }
    Publish(due, now);
  }
  state_.finished.store(true, std::memory_order_release);
  return kWhenSomethingHappens;
}

void StreamLatency::Publish(uint64_t due, uint64_t now) {
  const uint64_t number = state_.sent.Get();
  context_.run.contents.Write({.stream = index_, .sequence = number}, body_.data());
  connection_.Publish(plan().subject, ack_inbox_, context_.run.headers,
                      {body_.data(), plan().size_bytes});
  due_ns_[number % due_ns_.size()] = due;
  context_.recorder.RecordDelay(due, now);
  state_.sent.Add();
}

void StreamLatency::OnInput(client::Connection& connection) {
  const uint64_t now = base::MonotonicNanoseconds();
  proto::Message message;
  while (connection.Next(message)) Take(message, now);
  Pull();
}

void StreamLatency::Take(const proto::Message& message, uint64_t now) {
  if (message.payload.empty()) {
    return context_.run.Fail(absl::UnavailableError(
        "the server answers " +
        std::string(message.headers.substr(0, message.headers.find("\r\n")))));
  }
  if (message.subject == ack_inbox_) {
    if (const auto ack = client::ReadPubAck(message.payload); !ack.ok())
      context_.run.Fail(ack.status());
    return;
  }
  --requested_;
  if (plan().acknowledge) connection_.Publish(message.reply, {}, {}, "+ACK");
  Head head;
  if (!context_.run.contents.Read(message.payload, head) || head.sequence >= state_.sent.Get())
    return context_.faults.AddCorrupted("reader", "a message is none that was sent");
  if (!ledger_.Take(head)) return;
  delivered_.Add();
  context_.recorder.Record(due_ns_[head.sequence % due_ns_.size()], 0, now);
}

}  // namespace martlet::load
