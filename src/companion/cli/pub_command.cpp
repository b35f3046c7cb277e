// `martlet pub`.
#include <CLI/CLI.hpp>
#include <cstdint>
#include <limits>
#include <memory>
#include <optional>
#include <string>

#include "base/clock.h"
#include "base/go_text.h"
#include "companion/cli/interrupt.h"
#include "companion/cli/log.h"
#include "companion/cli/message_source.h"
#include "companion/cli/requests.h"
#include "companion/cli/session.h"
#include "companion/cli/verbs.h"
#include "companion/client/jetstream_answers.h"
#include "companion/report/number.h"

namespace martlet::cli {
namespace {

// Up to here each message is flushed and told, as in `nats`; above, they go in bulk.
constexpr int64_t kToldMax = 20;
constexpr int64_t kBulk = 256;

struct PubFlags {
  MessageFlags message;
  std::string reply;
  std::chrono::nanoseconds sleep{0};
  bool quiet = false;
  bool jetstream = false;
};

/// Sends messages, and tells what became of them.
class Publisher {
 public:
  Publisher(Session& session, const PubFlags& flags) : session_(session), flags_(flags) {
    if (flags.jetstream) requests_.emplace(session);
  }

  absl::Status PublishAll(const MessageSource& source, int64_t count);

 private:
  absl::Status Publish(const Composed& message, bool flush, bool told);
  absl::Status Store(const Composed& message, bool told);
  std::string Places() const;

  Session& session_;
  const PubFlags& flags_;
  std::optional<Requests> requests_;  // only for JetStream
  client::PubAck first_;
  client::PubAck last_;
  uint64_t duplicates_ = 0;
};

absl::Status Publisher::Publish(const Composed& message, bool flush, bool told) {
  const std::string said = "Published " + std::to_string(message.body.size()) + " bytes to " +
                           base::GoQuote(message.subject);
  if (requests_) {
    if (told) Log(said);
    return Store(message, told);
  }
  absl::Status published =
      session_.Publish(message.subject, flags_.reply, message.headers, message.body);
  if (published.ok() && flush) published = session_.Flush();
  if (published.ok() && told) Log(said);
  return published;
}

absl::Status Publisher::Store(const Composed& message, bool told) {
  const auto reply = requests_->Ask(message.subject, message.headers, message.body);
  if (!reply.ok()) return reply.status();
  auto ack = client::ReadPubAck(reply->payload);
  if (!ack.ok()) return ack.status();
  if (told) {
    Log("Stored in Stream: " + report::Printable(ack->stream) +
        " Sequence: " + report::Decimal(static_cast<double>(ack->sequence), 0) +
        (ack->domain.empty() ? "" : " Domain: " + base::GoQuote(ack->domain)) +
        (ack->duplicate ? " Duplicate: true" : "") +
        (ack->counter.empty() ? "" : " Counter Value: " + report::Printable(ack->counter)));
  }
  if (ack->duplicate) ++duplicates_;
  if (first_.sequence == 0) first_ = *ack;
  last_ = *std::move(ack);
  return absl::OkStatus();
}

/// Where many messages are: ", stored in Stream: ORDERS Sequence: 1 to 10,000".
std::string Publisher::Places() const {
  if (!requests_) return {};
  const auto number = [](uint64_t n) { return report::Decimal(static_cast<double>(n), 0); };
  return ", stored in Stream: " + report::Printable(last_.stream) +
         " Sequence: " + number(first_.sequence) + " to " + number(last_.sequence) +
         (duplicates_ > 0 ? " Duplicates: " + number(duplicates_) : "");
}

absl::Status Publisher::PublishAll(const MessageSource& source, int64_t count) {
  const bool told = count <= kToldMax && !flags_.quiet;
  const bool slow = flags_.sleep.count() > 0;
  const uint64_t began_ns = base::MonotonicNanoseconds();
  for (int64_t i = 1; i <= count; ++i) {
    const bool flush = told || slow || i % kBulk == 0 || i == count;
    const absl::StatusOr<Composed> message = source.Compose(i);
    if (!message.ok()) return message.status();
    if (absl::Status one = Publish(*message, flush, told); !one.ok()) return one;
    if (slow && count > 1) session_.WaitUntil(DeadlineIn(flags_.sleep));
    if (Interrupted()) return absl::CancelledError("interrupted");
  }
  if (count > kToldMax && !flags_.quiet) {
    const std::chrono::nanoseconds took(base::MonotonicNanoseconds() - began_ns);
    Log("Published " + std::to_string(count) + " messages to " +
        base::GoQuote(flags_.message.subject) + " in " + base::GoDuration(took) + Places());
  }
  return absl::OkStatus();
}

absl::StatusOr<int> Publish(const PubFlags& flags, const ConnectionFlags& connection) {
  const auto session = Session::Open(connection, Session::WhenLost::kFail);
  if (!session.ok()) return session.status();
  const int64_t count =
      flags.message.count < 1 ? std::numeric_limits<int16_t>::max() : flags.message.count;
  MessageSource source(flags.message, flags.quiet);
  Publisher publisher(**session, flags);
  while (true) {
    const absl::StatusOr<bool> more = source.Advance(**session);
    if (!more.ok()) return more.status();
    if (!*more) return 0;
    if (absl::Status all = publisher.PublishAll(source, count); !all.ok()) return all;
  }
}

}  // namespace

void AddPubCommand(CLI::App& app, Program& program) {
  const auto flags = std::make_shared<PubFlags>();
  CLI::App* const verb = app.add_subcommand("pub", "Publish messages")->alias("publish");
  AddMessageFlags(*verb, flags->message);
  CLI::Option* const reply =
      verb->add_option("--reply", flags->reply, "Reply subject of the messages")
          ->type_name("SUBJECT");
  AddDuration(*verb, "--sleep", flags->sleep, "Pause between messages");
  verb->add_flag("-q,--quiet", flags->quiet, "Do not report what was published");
  verb->add_flag("-J,--jetstream", flags->jetstream,
                 "Publish to a stream, and wait until it has stored each message")
      ->excludes(reply);
  RefuseFlag(*verb, program, "--atomic", kNeedsJetStream);
  verb->footer(
      "Body, subject and headers may contain placeholders: {{Count}} is the number of the "
      "message;\n"
      "{{TimeStamp}}, {{Time}}, {{Unix}} and {{UnixNano}} are the time; {{ID}} is a unique id;\n"
      "{{Random 10 20}} is random text of 10 to 19 characters.\n\n"
      "  martlet pub orders.new --count 3 -H 'Kind: test' 'order {{Count}}'");
  verb->callback([&program, flags] {
    program.run = [&program, flags] { return Publish(*flags, program.connection); };
  });
}

}  // namespace martlet::cli
