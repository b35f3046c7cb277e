#include <algorithm>

#include "auth/nkey.h"
#include "base/clock.h"
#include "companion/client/jetstream_answers.h"
#include "companion/load/contents.h"
#include "companion/load/stream_role.h"

namespace martlet::load {

StreamCheck::StreamCheck(const StreamBook& book, FaultBook& faults)
    : book_(book),
      faults_(faults),
      ledger_("readers", 0, static_cast<uint32_t>(book.clients.size()), faults),
      places_(book.clients.size()) {}

bool StreamCheck::Take(const Head& head, uint64_t sequence) {
  if (!ledger_.Take(head)) return false;
  places_[head.stream] += StreamBook::PlaceOf(head.sequence, sequence);
  return true;
}

void StreamCheck::Close() {
  for (uint32_t i = 0; i < places_.size(); ++i) {
    ledger_.Close(i, book_.clients[i].sent);
    if (places_[i] == book_.clients[i].places) continue;
    faults_.AddCorrupted("readers", "messages of client " + std::to_string(i) +
                                        " are not where they were acknowledged");
  }
}

StreamReader::StreamReader(WorkerContext& context, uint32_t index, StreamCheck& check)
    : StreamRole(context, index),
      check_(check),
      rising_("reader " + std::to_string(index), 0,
              static_cast<uint32_t>(context.run.book->clients.size()), context.faults),
      inbox_("_INBOX." + auth::NewNuid()),
      left_(ShareOf(plan(), index)) {}

void StreamReader::Prepare() { connection_.Subscribe(inbox_, {}, 1); }

void StreamReader::Request(uint64_t count, uint64_t now) {
  connection_.Publish(PullSubject(names_), inbox_, {}, "{\"batch\":" + std::to_string(count) + "}");
  state_.sent.Add(count);
  left_ -= count;
  requested_ += count;
  requested_ns_ = now;
}

int64_t StreamReader::Produce(uint64_t now) {
  const uint64_t start = context_.run.times.start;
  if (now < start) return static_cast<int64_t>(start - now);
  const auto depth = static_cast<uint64_t>(plan().depth);
  // As clients do: a consumer asks for more when half has come, a fetch is complete before the
  // next.
  const bool fetches = plan().scenario == Scenario::kStreamFetch;
  if (left_ > 0 && requested_ <= (fetches ? 0 : depth / 2)) {
    Request(std::min(depth - requested_, left_), now);
  }
  // The PONG says that the server has read all acknowledgments.
  if (left_ == 0 && requested_ == 0 && last_ping_ == 0) last_ping_ = connection_.Ping();
  return kWhenSomethingHappens;
}

void StreamReader::OnPong(client::Connection&, uint64_t number) {
  prepared_ = true;
  if (last_ping_ != 0 && number >= last_ping_) {
    state_.finished.store(true, std::memory_order_release);
  }
}

void StreamReader::OnInput(client::Connection& connection) {
  const uint64_t before = requested_;
  proto::Message message;
  while (connection.Next(message)) Take(message);
  if (before > 0 && requested_ == 0 && plan().scenario == Scenario::kStreamFetch) {
    context_.recorder.Record(requested_ns_, 0, base::MonotonicNanoseconds());
  }
}

void StreamReader::Take(const proto::Message& message) {
  const RunState& run = context_.run;
  const auto delivery = client::ReadDelivery(message.reply);
  if (!delivery) {
    return context_.run.Fail(absl::UnavailableError(
        "the consumer answers " +
        std::string(message.headers.substr(0, message.headers.find("\r\n")))));
  }
  if (requested_ > 0) --requested_;
  if (plan().acknowledge) connection_.Publish(message.reply, {}, {}, "+ACK");
  Head head;
  if (!run.contents.Read(message.payload, head) || message.headers != run.headers ||
      !names_.IsSubject(message.subject, head.stream, head.sequence)) {
    return context_.faults.AddCorrupted(
        "reader " + std::to_string(index_),
        "message at sequence " + std::to_string(delivery->sequence) + " is none that was sent");
  }
  if (!check_.Take(head, delivery->sequence)) return;
  rising_.Take(head);
  if (delivery->sequence <= last_sequence_) {
    context_.faults.Add(FaultBook::Kind::kReordered, "reader " + std::to_string(index_),
                        head.stream, head.sequence);
  }
  last_sequence_ = delivery->sequence;
  delivered_.Add();
}

}  // namespace martlet::load
