#include <algorithm>
#include <charconv>

#include "auth/nkey.h"
#include "base/clock.h"
#include "companion/client/jetstream_answers.h"
#include "companion/load/contents.h"
#include "companion/load/stream_role.h"

namespace martlet::load {
namespace {

constexpr size_t kDigitsMax = 20;
// Enough for one send. Beyond it the rest of the window waits, so that large messages need no more
// memory than small ones.
constexpr size_t kOutBytesMax = size_t{256} << 10;

std::string SizesOf(const RunState& run) {
  std::string out = " ";
  if (!run.headers.empty()) out += std::to_string(run.headers.size()) + " ";
  return out + std::to_string(run.headers.size() + run.plan.size_bytes) + "\r\n" + run.headers;
}

std::string NameOfClient(uint32_t index) { return "client " + std::to_string(index); }

}  // namespace

StreamRequester::StreamRequester(WorkerContext& context, uint32_t index, const std::string& who)
    : StreamRole(context, index),
      who_(who),
      inbox_("_INBOX." + auth::NewNuid() + "."),
      ledger_(who, index, 1, context.faults),
      left_(ShareOf(plan(), index)),
      began_ns_(static_cast<size_t>(plan().depth)) {}

void StreamRequester::Prepare() { connection_.Subscribe(inbox_ + "*", {}, 1); }

int64_t StreamRequester::Produce(uint64_t now) {
  if (state_.finished.load(std::memory_order_relaxed)) return kWhenSomethingHappens;
  const RunTimes& times = context_.run.times;
  if (now < times.start) return static_cast<int64_t>(times.start - now);
  if (left_ == 0 || now >= times.end) {
    if (connection_.unsent_bytes() == 0) state_.finished.store(true, std::memory_order_release);
    return kWhenSomethingHappens;
  }
  const uint64_t away = state_.sent.Get() - delivered_.Get();
  const uint64_t room = std::min(began_ns_.size() - std::min(away, began_ns_.size()), left_);
  std::string inbox = inbox_;
  uint64_t count = 0;
  for (; count < room && connection_.unsent_bytes() < kOutBytesMax; ++count) {
    const uint64_t number = state_.sent.Get();
    char digits[kDigitsMax];
    inbox.resize(inbox_.size());
    inbox.append(digits, std::to_chars(digits, digits + kDigitsMax, number).ptr);
    Ask(number, inbox);
    began_ns_[number % began_ns_.size()] = now;
    state_.sent.Add();
  }
  if (left_ != UINT64_MAX) left_ -= count;
  if (count > 0) connection_.Written();
  return kWhenSomethingHappens;
}

void StreamRequester::OnInput(client::Connection& connection) {
  const uint64_t now = base::MonotonicNanoseconds();
  proto::Message message;
  while (connection.Next(message)) Take(message, now);
}

void StreamRequester::Take(const proto::Message& message, uint64_t now) {
  uint64_t number = 0;
  const std::string_view digits =
      message.subject.substr(std::min(inbox_.size(), message.subject.size()));
  const auto [rest, error] = std::from_chars(digits.data(), digits.data() + digits.size(), number);
  if (error != std::errc() || rest != digits.data() + digits.size() ||
      number >= state_.sent.Get()) {
    return context_.faults.AddCorrupted(who_, "an answer to a request that was not sent");
  }
  if (client::SaysNoResponders(message.headers, message.payload)) {
    return context_.run.Fail(absl::UnavailableError("no stream answers to " + names_.filter()));
  }
  const uint64_t sequence = Check(message, number);
  if (!ledger_.Take({.stream = index_, .sequence = number})) return;
  delivered_.Add();
  context_.recorder.Record(began_ns_[number % began_ns_.size()], 0, now);
  if (sequence == 0) return;
  if (sequence <= last_sequence_) {
    context_.faults.Add(FaultBook::Kind::kReordered,
                        who_ + ", sequence " + std::to_string(sequence) + " after " +
                            std::to_string(last_sequence_),
                        index_, number);
  }
  last_sequence_ = sequence;
}

// Publish.

StreamPublisher::StreamPublisher(WorkerContext& context, uint32_t index)
    : StreamRequester(context, index, "acknowledgments of " + NameOfClient(index)),
      sizes_(SizesOf(context.run)),
      plain_ack_("{\"stream\":\"" + names_.stream() + "\",\"seq\":") {}

void StreamPublisher::Ask(uint64_t number, std::string_view inbox) {
  const RunState& run = context_.run;
  client::OutBuffer& out = connection_.out();
  char* at = out.Reserve(names_.subject_bytes_max() + inbox.size() + sizes_.size() +
                         plan().size_bytes + Contents::kSlackBytes + 8);
  at = Copy(at, run.headers.empty() ? "PUB " : "HPUB ");
  at = names_.WriteSubject(index_, number, at);
  *at++ = ' ';
  at = Copy(Copy(at, inbox), sizes_);
  at = run.contents.Write({.stream = index_, .sequence = number}, at);
  out.Commit(Copy(at, "\r\n"));
  book().sent = number + 1;
}

uint64_t StreamPublisher::Check(const proto::Message& message, uint64_t number) {
  uint64_t sequence = 0;
  const std::string_view payload = message.payload;
  const char* const end = payload.data() + payload.size();
  // Most say nothing special, and reading them as JSON would be half of this client's work.
  const bool plain = payload.starts_with(plain_ack_);
  const auto [rest, error] =
      std::from_chars(payload.data() + (plain ? plain_ack_.size() : 0), end, sequence);
  if (!plain || error != std::errc() || rest + 1 != end || *rest != '}' || sequence == 0) {
    const auto ack = client::ReadPubAck(payload);
    if (absl::IsFailedPrecondition(ack.status())) {  // the server has refused the message
      context_.run.Fail(ack.status());
      return 0;
    }
    if (!ack.ok()) {
      context_.faults.AddCorrupted(
          who_, "message " + std::to_string(number) + ": " + std::string(ack.status().message()));
      return 0;
    }
    if (ack->stream != names_.stream() || ack->duplicate) {
      context_.faults.AddCorrupted(
          who_, "message " + std::to_string(number) +
                    (ack->duplicate ? " taken for a duplicate" : " stored in another stream"));
    }
    sequence = ack->sequence;
  }
  book().places += StreamBook::PlaceOf(number, sequence);
  return sequence;
}

// Get.

BucketReader::BucketReader(WorkerContext& context, uint32_t index)
    : StreamRequester(context, index, NameOfClient(index)),
      before_("PUB $JS.API.DIRECT.GET." + names_.stream() + ".") {}

void BucketReader::Ask(uint64_t number, std::string_view inbox) {
  client::OutBuffer& out = connection_.out();
  char* at = out.Reserve(before_.size() + names_.subject_bytes_max() + inbox.size() + 8);
  at = names_.WriteSubject(index_, number, Copy(at, before_));
  *at++ = ' ';
  out.Commit(Copy(Copy(at, inbox), " 0\r\n\r\n"));
}

uint64_t BucketReader::Check(const proto::Message& message, uint64_t number) {
  const auto refuse = [&](const std::string& why) {
    context_.faults.AddCorrupted(who_, "key " + std::to_string(number) + " " + why);
    return uint64_t{0};
  };
  if (message.payload.empty()) {
    context_.faults.Add(FaultBook::Kind::kLost, who_ + ", asked for it", index_, number);
    return 0;
  }
  Head head;
  if (!context_.run.contents.Read(message.payload, head) || head.stream != index_ ||
      head.sequence != number) {
    return refuse("has a value that was not put there");
  }
  const std::string_view subject = client::FindInHeaders(message.headers, "Nats-Subject");
  if (!names_.IsSubject(subject, index_, number)) return refuse("came as another one");
  const std::string_view digits = client::FindInHeaders(message.headers, "Nats-Sequence");
  uint64_t sequence = 0;
  std::from_chars(digits.data(), digits.data() + digits.size(), sequence);
  if (sequence == 0) return refuse("came without its sequence");
  places_ += StreamBook::PlaceOf(number, sequence);
  return sequence;
}

void BucketReader::CloseLedger() {
  StreamRequester::CloseLedger();
  if (state_.sent.Get() == book().sent && places_ != book().places) {
    context_.faults.AddCorrupted(who_, "keys at other sequences than were acknowledged");
  }
}

}  // namespace martlet::load
