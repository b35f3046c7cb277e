#include "jetstream/move/held_requests.h"

#include <utility>

#include "jetstream/account.h"
#include "jetstream/consumer/pull_requests.h"
#include "jetstream/headers.h"
#include "jetstream/replication/requests/request_router.h"
#include "subject/cluster_scope.h"

namespace martlet::jetstream {
namespace {

constexpr uint64_t kHeldCheckMs = 100;

}  // namespace

void HeldRequests::Add(const Incoming& message, bool is_for_consumer) {
  if (bytes_ > kBytesMax) return (void)Refuse(message, is_for_consumer);
  held_.push_back(
      {CopyOf(stream_.account(), message), is_for_consumer, context_.timers.now() + kTimeoutMs});
  bytes_ += held_.back().request.bytes();
  if (!timer_.armed()) context_.timers.Arm(timer_, kHeldCheckMs);
}

bool HeldRequests::Refuse(const Incoming& message, bool is_for_consumer) {
  if (message.reply.empty() || (is_for_consumer && !message.subject.starts_with(kPullPrefix)))
    return false;
  if (is_for_consumer || message.subject.starts_with(kDirectPrefix)) {
    // A client pulls again only when it has been given back what it had asked for.
    PullRequest pull;
    const bool is_pull = is_for_consumer && ReadPullRequest(message.body, 0, pull).empty();
    context_.Send(message.account, message.reply,
                  "NATS/1.0 408 Request Timeout\r\n" + (is_pull ? pull.Rest() : "") + "\r\n", {});
    return true;
  }
  // Without acks its reply subject is for another subscriber.
  if (stream_.config().no_ack) return false;
  stream_.intake().RefuseDropped(message.reply);
  return true;
}

void HeldRequests::OnTimer() {
  std::erase_if(held_, [this](const Held& one) {
    if (context_.timers.now() < one.until ||
        !Refuse(ViewOf(stream_.account(), one.request), one.is_for_consumer))
      return false;
    bytes_ -= one.request.bytes();
    return true;
  });
  if (!held_.empty()) context_.timers.Arm(timer_, kHeldCheckMs);
}

void HeldRequests::PassToConsumer(const Incoming& message) {
  const bool is_pull = message.subject.starts_with(kPullPrefix);
  const std::string_view rest = message.subject.substr(
      (is_pull ? kPullPrefix : subject::AckSubject::kRoot).size() + stream_.name().size() + 1);
  if (Consumer* const consumer =
          stream_.consumers().Find(std::string(rest.substr(0, rest.find('.'))))) {
    consumer->Take(message);
  } else if (!message.reply.empty()) {
    context_.Send(message.account, message.reply, NoRespondersBlock(message.subject), {});
  }
}

void HeldRequests::Release() {
  bytes_ = 0;
  timer_.Disarm();
  for (const Held& one : std::exchange(held_, {})) {
    const Incoming message = ViewOf(stream_.account(), one.request);
    if (one.is_for_consumer) {
      PassToConsumer(message);
    } else if (message.subject.starts_with(kDirectPrefix)) {
      stream_.TakeDirectGet(message);
    } else {
      stream_.intake().OnLatePublish(message);
    }
  }
}

}  // namespace martlet::jetstream
