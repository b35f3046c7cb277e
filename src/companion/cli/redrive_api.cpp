#include "companion/cli/redrive_api.h"

#include <algorithm>
#include <optional>
#include <thread>

#include "base/clock.h"
#include "base/go_text.h"
#include "companion/cli/interrupt.h"

namespace martlet::cli {

void RedriveApi::Exchange::Settle(size_t index, redrive::Answer answer) {
  if (IsOpen(index)) answers[index] = std::move(answer);
  if (is_awaited[index]) --awaited;
  is_awaited[index] = false;
}

absl::Status RedriveApi::Connect() {
  if (session_ != nullptr) return absl::OkStatus();
  auto session = inbox_.Connect(flags_);
  if (!session.ok()) return session.status();
  if (absl::Status subscribed = (*session)->Flush(); !subscribed.ok()) return subscribed;
  session_ = *std::move(session);
  max_payload_ = session_->connection().server().max_payload;
  domain_ = session_->connection().server().domain;
  return absl::OkStatus();
}

// The session would not wait any more, but messages that are under way need their copies deleted.
bool RedriveApi::IsInterrupted() {
  if (!Interrupted()) return is_interrupted_;
  ClearInterrupt();
  return is_interrupted_ = true;
}

std::vector<redrive::Answer> RedriveApi::AskAll(const std::vector<redrive::Request>& requests) {
  const size_t count = requests.size();
  Exchange exchange = {requests, inbox_.Reserve(count),
                       std::vector<redrive::Answer>(count, {absl::UnavailableError("no answer")}),
                       std::vector<bool>(count)};
  if (std::ranges::any_of(requests, &redrive::Request::is_message)) {
    first_message_ = exchange.first_number;
    further_.assign(count, {});
  }
  uint64_t progress_ns = base::MonotonicNanoseconds();
  for (size_t open = count, window = count; open > 0;) {
    const absl::Status failure = Attempt(exchange, window);
    const size_t before = std::exchange(open, 0);
    for (size_t i = 0; i < count; ++i) {
      if (!exchange.IsOpen(i)) continue;
      ++open;
      if (!failure.ok()) exchange.answers[i].status = absl::UnavailableError(failure.message());
    }
    const uint64_t now_ns = base::MonotonicNanoseconds();
    if (open < before) progress_ns = now_ns;
    const std::chrono::nanoseconds silence(now_ns - progress_ns);
    if (!std::ranges::all_of(requests, &redrive::Request::is_repeatable)) break;
    if (open == 0 || silence >= (IsInterrupted() ? flags_.timeout : wait_)) break;
    // Large answers can make a server drop this client as slow.
    if (session_ == nullptr) window = std::max<size_t>(window / 4, 1);
    std::this_thread::sleep_for(std::chrono::milliseconds(100));
  }
  return std::move(exchange.answers);
}

// Sends each open request at most once. Returns why it has ended before all had a reply.
absl::Status RedriveApi::Attempt(Exchange& exchange, size_t window) {
  if (absl::Status connected = Connect(); !connected.ok()) return connected;
  exchange.is_awaited.assign(exchange.requests.size(), false);
  exchange.awaited = 0;
  for (size_t i = 0; i < exchange.requests.size(); ++i) {
    if (!exchange.IsOpen(i)) continue;
    const redrive::Request& request = exchange.requests[i];
    const std::string reply = inbox_.Subject(exchange.first_number + i);
    const absl::Status sent =
        session_->PublishBlock(request.subject, reply, request.headers, request.body);
    if (!sent.ok()) {
      exchange.Settle(i, {sent});
      continue;
    }
    exchange.is_awaited[i] = true;
    if (++exchange.awaited < window) continue;
    if (absl::Status answered = Await(exchange); !answered.ok()) return answered;
    // Later messages must not overtake one that has to be repeated.
    if (exchange.IsOpen(i)) return absl::OkStatus();
  }
  return Await(exchange);
}

absl::Status RedriveApi::Await(Exchange& exchange) {
  // A refused subject gets no reply, but an error before the PONG.
  absl::Status flushed = session_->Flush();
  while (absl::IsCancelled(flushed) && IsInterrupted()) flushed = session_->Flush();
  for (const std::string& error : session_->TakeErrors()) {
    for (size_t i = 0; i < exchange.requests.size(); ++i) {
      const std::string& subject = exchange.requests[i].subject;
      if (!exchange.is_awaited[i] ||
          !error.starts_with("Permissions Violation for Publish to " + base::GoQuote(subject))) {
        continue;
      }
      exchange.Settle(i, {absl::PermissionDeniedError("this user may not publish to " + subject)});
    }
  }
  const bool is_alive = flushed.ok() || absl::IsPermissionDenied(flushed);
  // Replies that came before the end of a connection still count.
  uint64_t deadline_ns = is_alive ? DeadlineIn(flags_.timeout) : 0;
  while (exchange.awaited > 0) {
    if (const std::optional<Received> reply = session_->Next(deadline_ns)) {
      const size_t before = exchange.awaited;
      Take(*reply, exchange);
      if (is_alive && exchange.awaited < before) deadline_ns = DeadlineIn(flags_.timeout);
    } else if (!Interrupted() || !IsInterrupted()) {
      break;
    }
  }
  if (is_alive && session_->lost().ok()) {
    return exchange.awaited == 0 ? absl::OkStatus() : absl::UnavailableError("no answer");
  }
  // Another server may be alive.
  const std::unique_ptr<Session> ended = std::move(session_);
  return is_alive ? ended->lost() : flushed;
}

void RedriveApi::Take(const Received& reply, Exchange& exchange) {
  constexpr size_t kFurtherMax = 16;
  const uint64_t number = inbox_.NumberOf(reply);
  const uint64_t index = number - exchange.first_number;
  const bool is_present = index < exchange.requests.size();  // else of an earlier exchange
  if (const uint64_t message = number - first_message_;
      message < further_.size() && !(is_present && exchange.IsOpen(index))) {
    std::optional<redrive::Answer> answer = redrive::ReadAnswer(reply.payload);
    if (answer && !absl::IsUnavailable(answer->status) && further_[message].size() < kFurtherMax)
      further_[message].push_back(*std::move(answer));
  }
  if (!is_present) return;
  if (IsNoResponders(reply)) {
    exchange.Settle(index, {NoJetStreamResponders()});
  } else if (std::optional<redrive::Answer> answer = redrive::ReadAnswer(reply.payload)) {
    exchange.Settle(index, *std::move(answer));
  }
}

}  // namespace martlet::cli
