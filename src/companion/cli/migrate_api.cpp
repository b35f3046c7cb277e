#include "companion/cli/migrate_api.h"

#include <algorithm>
#include <ctime>
#include <numeric>

#include "base/clock.h"
#include "companion/cli/interrupt.h"

namespace martlet::cli {

absl::Status MigrateApi::Connect() {
  if (session_ != nullptr && session_->lost().ok()) return absl::OkStatus();
  const absl::Status replaced = ReplaceSession();
  return replaced.ok() ? session_->Flush() : replaced;
}

absl::Status MigrateApi::ReplaceSession() {
  auto session = inbox_.Connect(flags_);
  if (!session.ok()) return session.status();
  session_ = *std::move(session);
  exact_sid_ = 0;
  const int64_t max_payload = session_->connection().server().max_payload;
  max_payload_ = max_payload > 0 ? static_cast<uint64_t>(max_payload) : UINT64_MAX;
  return absl::OkStatus();
}

std::optional<Received> MigrateApi::NextAnswer(uint64_t deadline_ns) {
  while (std::optional<Received> message = session_->Next(deadline_ns)) {
    if (message->subject != listening_) return message;
    heard_.push_back(*std::move(message));
  }
  return std::nullopt;
}

absl::Status MigrateApi::WhySilent() {
  if (Interrupted()) return absl::CancelledError("interrupted");
  absl::Status flushed = session_->Flush();
  if (absl::IsPermissionDenied(flushed)) return flushed;
  if (flushed.ok()) return absl::UnavailableError("no answer");
  // Another server may be alive.
  ReplaceSession().IgnoreError();
  return absl::UnavailableError(flushed.message());
}

// Sends each of the `open` requests once. Returns why some have no answer.
absl::Status MigrateApi::AskSome(const std::vector<migrate::Request>& requests,
                                 const std::vector<size_t>& open, size_t window,
                                 std::vector<migrate::Answer>& answers) {
  if (absl::Status connected = Connect(); !connected.ok()) {
    return Interrupted() ? connected : absl::UnavailableError(connected.message());
  }
  const uint64_t first = inbox_.Reserve(open.size());
  std::vector<bool> is_answered(open.size());
  for (size_t sent = 0, answered = 0; answered < open.size();) {
    for (; sent < open.size() && sent - answered < window; ++sent) {
      const migrate::Request& request = requests[open[sent]];
      const absl::Status status = session_->Publish("$JS.API." + request.verb,
                                                    inbox_.Subject(first + sent), {}, request.body);
      if (!status.ok()) return status;
    }
    const std::optional<Received> reply = NextAnswer(DeadlineIn(flags_.timeout));
    if (!reply) return WhySilent();
    const uint64_t number = inbox_.NumberOf(*reply);
    // Late, or a second one from another leader.
    if (number < first || number - first >= sent || is_answered[number - first]) continue;
    is_answered[number - first] = true;
    ++answered;
    answers[open[number - first]] = IsNoResponders(*reply)
                                        ? migrate::Answer{NoJetStreamResponders()}
                                        : migrate::ReadAnswer(reply->payload);
  }
  return absl::OkStatus();
}

std::vector<migrate::Answer> MigrateApi::AskAll(const std::vector<migrate::Request>& requests,
                                                size_t window) {
  constexpr uint64_t kPauseNs = 250'000'000;
  const absl::Status unanswered = absl::UnavailableError("");
  std::vector<migrate::Answer> answers(requests.size());
  std::vector<size_t> open(requests.size());
  std::iota(open.begin(), open.end(), 0);
  uint64_t deadline_ns = DeadlineIn(wait_);
  while (!open.empty()) {
    for (const size_t i : open) answers[i] = {unanswered};
    const absl::Status why = AskSome(requests, open, window, answers);
    for (const size_t i : open) {
      if (answers[i].status == unanswered) answers[i].status = why;
    }
    if (std::erase_if(open, [&](size_t i) { return !absl::IsUnavailable(answers[i].status); }) >
        0) {
      deadline_ns = DeadlineIn(wait_);
    }
    if (open.empty() || base::MonotonicNanoseconds() >= deadline_ns || !Sleep(kPauseNs).ok()) break;
    // Large answers can make a server drop this client as slow.
    if (!session_->lost().ok()) window = std::max<size_t>(window / 4, 1);
  }
  for (size_t i = 0; i < answers.size(); ++i) {
    if (answers[i].status.ok()) continue;
    answers[i].status = migrate::Within(side_ + ": " + requests[i].verb, answers[i].status);
  }
  return answers;
}

absl::StatusOr<std::string> MigrateApi::AskOnce(const std::string& subject, std::string_view body) {
  const std::string inbox = inbox_.NewSubject();
  absl::Status status = session_->Publish(subject, inbox, {}, body);
  // The end of a restore waits for the replicas.
  const uint64_t deadline_ns = DeadlineIn(body.empty() ? wait_ : flags_.timeout);
  while (status.ok()) {
    std::optional<Received> reply = NextAnswer(deadline_ns);
    if (!reply) {
      status = WhySilent();
    } else if (reply->subject == inbox) {
      if (!IsNoResponders(*reply)) return std::move(reply->payload);
      status = NoJetStreamResponders();
    }
  }
  return migrate::Within(side_, status);
}

std::string MigrateApi::Listen(bool is_exact) {
  heard_.clear();
  session_->Unsubscribe(exact_sid_, 0);
  listening_ = inbox_.NewSubject() + (is_exact ? ".exact" : "");
  exact_sid_ = is_exact ? session_->Subscribe(listening_, "") : 0;
  return listening_;
}

absl::StatusOr<migrate::Api::Message> MigrateApi::Next(uint64_t wait_ns) {
  const uint64_t deadline_ns = base::MonotonicNanoseconds() + wait_ns;
  while (heard_.empty()) {
    std::optional<Received> message = session_->Next(deadline_ns);
    if (!message) {
      if (Interrupted()) return absl::CancelledError("interrupted");
      if (session_->lost().ok()) return absl::DeadlineExceededError(side_ + ": nothing arrives");
      return migrate::Within(side_, absl::UnavailableError(session_->lost().message()));
    }
    if (message->subject == listening_) heard_.push_back(*std::move(message));
  }
  Received first = std::move(heard_.front());
  heard_.pop_front();
  std::string status(FindHeader(first.headers, "Status"));
  if (!status.empty()) status.append(" ").append(FindHeader(first.headers, "Description"));
  return Message{std::move(first.reply), std::move(first.payload), std::move(status)};
}

absl::Status MigrateApi::Publish(const std::string& subject) {
  const absl::Status status = session_->Publish(subject, {}, {}, {});
  return migrate::Within(side_, status.ok() ? session_->Flush() : status);
}

absl::Status MigrateApi::Sleep(uint64_t ns) {
  const uint64_t deadline_ns = base::MonotonicNanoseconds() + ns;
  session_->WaitUntil(deadline_ns);
  // A session that is lost does not wait.
  while (!Interrupted() && base::MonotonicNanoseconds() < deadline_ns) {
    constexpr timespec kStep = {0, 10'000'000};
    ::nanosleep(&kStep, nullptr);
  }
  return Interrupted() ? absl::CancelledError("interrupted") : absl::OkStatus();
}

}  // namespace martlet::cli
