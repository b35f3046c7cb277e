#include "jetstream/consumer/pull_delivery.h"

#include <algorithm>
#include <chrono>
#include <limits>
#include <utility>
#include <vector>

#include "base/go_text.h"
#include "base/simulator_hooks.h"
#include "jetstream/headers.h"
#include "jetstream/stream/stream.h"

namespace martlet::jetstream {

PullDelivery::PullDelivery(ConsumerContext& consumer, const ConsumerCursor& cursor,
                           const AckState& acks)
    : consumer_(consumer),
      context_(consumer.context()),
      config_(consumer.config()),
      cursor_(cursor),
      acks_(acks),
      requests_(static_cast<size_t>(std::max<int64_t>(config_.max_waiting, 1)),
                config_.priority_policy == PriorityPolicy::kPrioritized),
      pin_(consumer) {}

void PullDelivery::OnUpdate() {
  if (config_.priority_policy != PriorityPolicy::kPinnedClient) pin_.Forget();
  RestoreOrder();
}

void PullDelivery::OnNext(const Incoming& message) {
  if (message.reply.empty() || consumer_.stream().is_parked()) return;
  if (config_.is_push()) return consumer_.SendStatus(message.reply, "409 Consumer is push based");
  if (!HasApiLevel(message.headers))
    return consumer_.SendStatus(message.reply, "412 Required Api Level");
  AddRequest(message.reply, message.body);
}

bool PullDelivery::Refuses(const PullRequest& request, std::string& status) {
  const auto refuse = [&](std::string why) {
    status = std::move(why);
    return true;
  };
  if (config_.max_batch > 0 && request.messages > config_.max_batch) {
    return refuse("409 Exceeded MaxRequestBatch of " + std::to_string(config_.max_batch));
  }
  if (config_.max_expires_ns > 0 && request.expires_ns != 0 &&
      request.expires_ns > After(context_.now(), config_.max_expires_ns)) {
    return refuse("409 Exceeded MaxRequestExpires of " +
                  base::GoDuration(std::chrono::nanoseconds(config_.max_expires_ns)));
  }
  if (config_.max_request_bytes > 0 && request.bytes > config_.max_request_bytes) {
    return refuse("409 Exceeded MaxRequestMaxBytes of " +
                  std::to_string(config_.max_request_bytes));
  }
  if (!request.is_object) return false;
  const PriorityPolicy policy = config_.priority_policy;
  const std::string bad = "400 Bad Request - ";
  if ((request.min_pending != 0 || request.min_ack_pending != 0) &&
      policy != PriorityPolicy::kOverflow) {
    return refuse(bad + "Not a Overflow Priority consumer");
  }
  if (!request.pin.empty() && policy != PriorityPolicy::kPinnedClient) {
    return refuse(bad + "Not a Pinned Client Priority consumer");
  }
  if (request.priority < 0 || request.priority > 9) {
    return refuse(bad + "Priority must be between 0 and 9");
  }
  if (policy == PriorityPolicy::kNone) return false;
  if (request.group.empty()) return refuse(bad + "Priority Group missing");
  const std::vector<std::string>& groups = config_.priority_groups;
  if (std::find(groups.begin(), groups.end(), request.group) == groups.end()) {
    return refuse(bad + "Invalid Priority Group");
  }
  if (!pin_.id().empty() && !request.pin.empty() && request.pin != pin_.id()) {
    return refuse("423 Nats-Pin-Id mismatch");
  }
  return false;
}

void PullDelivery::AddRequest(std::string_view reply, std::string_view text) {
  if (config_.is_push()) return consumer_.SendStatus(reply, "409 Consumer is push based");
  PullRequest request{.reply = std::string(reply)};
  if (const std::string wrong = ReadPullRequest(text, context_.now(), request); !wrong.empty()) {
    return consumer_.SendStatus(reply, "400 Bad Request - " + wrong);
  }
  Admit(std::move(request));
}

void PullDelivery::Admit(PullRequest request) {
  FollowClock();
  const std::string_view reply = request.reply;
  if (IsCounted(request)) {
    requests_.RecordArrival(reply);
    consumer_.WantDelivery();  // also after a refusal, or no entry would take the record
  }
  std::string status;
  if (Refuses(request, status)) return consumer_.SendStatus(reply, status);
  if (pin_.Matches(request)) pin_.Renew();
  if (inherited_ != nullptr) inherited_->Remove(reply);
  consumer_.Touch();
  if (requests_.full()) CheckRequests(false);
  if (request.no_wait) {
    const uint64_t there = cursor_.undelivered() + acks_.again() + acks_.ready();
    if (there == 0 && request.expires_ns == 0)
      return consumer_.SendStatus(reply, "404 No Messages");
    if (there > 0) {
      CheckRequests(false);
      int64_t wanted = 0;
      // The list has no other way to look at all of it.
      requests_.RemoveIf([&](const PullRequest& other) {
        wanted += std::clamp<int64_t>(other.messages, 0, std::numeric_limits<int32_t>::max());
        return false;
      });
      if (static_cast<int64_t>(there) < wanted)
        return consumer_.SendStatus(reply, "408 Requests Pending");
    }
  }
  if (requests_.full()) {
    // Whoever waits for heartbeats notices by himself, and does not ask again at once.
    if (request.heartbeat_ns == 0) consumer_.SendStatus(reply, "409 Exceeded MaxWaiting");
    return;
  }
  requests_.Add(std::move(request));
  consumer_.WantDelivery();
}

bool PullDelivery::HasInterest(const PullRequest& request) const {
  return context_.interest.IsWanted(consumer_.stream().account_id(), request.reply,
                                    Audience::kAnybody, {});
}

// The previous leader's word can overtake the client's subscription, which comes on another route.
// Only a fence on the routes shows that the client has gone.
void PullDelivery::ExpectInterest(const PullRequest& request) {
  constexpr uint64_t kTimeoutMs = 3000;  // a frozen server passes no fence
  if (interest_fence_ != 0 || HasInterest(request)) return;
  interest_fence_ = context_.host.FenceRoutes();
  interest_until_ = context_.timers.now() + kTimeoutMs;
}

void PullDelivery::RestoreOrder() {
  requests_.SetByPriority(config_.priority_policy == PriorityPolicy::kPrioritized);
}

bool PullDelivery::AwaitsInterest(const PullRequest& request) const {
  return interest_fence_ != 0 && !HasInterest(request);
}

// Whether the first request may have messages of a pinned client.
bool PullDelivery::ServesPin(PullRequest& request, bool& cycles, bool& assigned) {
  if (config_.priority_policy != PriorityPolicy::kPinnedClient) return true;
  if (pin_.id().empty() && request.pin.empty()) {
    pin_.Pin(request);
    assigned = true;
    return true;
  }
  if (pin_.Matches(request)) return true;
  if (request.pin.empty()) {
    cycles = true;
    return false;
  }
  SendStatusWithRest(request, "423 Nats-Wrong-Pin-Id");
  requests_.Pop();
  return false;
}

// Source: reference nextWaiting.
const PullRequest* PullDelivery::NextRequest(int64_t bytes) {
  // Some requests were passed over.
  if (std::exchange(awaits_link_, false) || interest_fence_ != 0) RestoreOrder();
  size_t cycled = 0;
  while (!requests_.empty() && cycled < requests_.size()) {
    PullRequest& request = requests_.front();
    if (AwaitsInterest(request)) {
      requests_.Cycle();
      ++cycled;
      continue;
    }
    if (request.expires_ns != 0 && request.expires_ns <= context_.now()) {
      TimeOut(request);
      requests_.Pop();
      continue;
    }
    bool cycles = false;
    bool assigned = false;
    if (!ServesPin(request, cycles, assigned)) {
      if (cycles) {
        requests_.Cycle();
        ++cycled;
      }
      continue;
    }
    const bool has_minimum = request.min_pending > 0 || request.min_ack_pending > 0;
    const auto undelivered = static_cast<int64_t>(cursor_.undelivered() + acks_.held());
    const auto pending = static_cast<int64_t>(acks_.pending().size());
    if (config_.priority_policy == PriorityPolicy::kOverflow && has_minimum &&
        !(request.min_pending > 0 && request.min_pending <= undelivered) &&
        !(request.min_ack_pending > 0 && request.min_ack_pending <= pending)) {
      requests_.Cycle();
      ++cycled;
      continue;
    }
    if (consumer_.AwaitsLink(request.reply, bytes)) [[unlikely]] {
      awaits_link_ = true;
      requests_.Cycle();
      ++cycled;
      continue;
    }
    if (request.bytes > 0) {
      if (bytes > request.bytes) {
        SendStatusWithRest(request, "409 Message Size Exceeds MaxBytes");
        if (assigned) pin_.Forget();
        requests_.Pop();
        continue;
      }
      request.bytes -= bytes;
      if (request.bytes == 0) request.messages = 1;
    }
    if (request.reply == context_.served_reply || HasInterest(request)) return &request;
    if (assigned) pin_.Forget();
    requests_.Pop();
  }
  return nullptr;
}

std::string PullDelivery::Serve() {
  PullRequest& request = requests_.front();
  SIMULATOR_CHECK(config_.priority_policy != PriorityPolicy::kPinnedClient ||
                  pin_.Matches(request));
  std::string completed;
  if (request.heartbeat_ns > 0) {
    request.next_heartbeat_ns = After(context_.now(), request.heartbeat_ns);
  }
  if (request.messages <= 1 && request.bytes > 0) {
    PullRequest last = request;
    last.messages = 0;
    completed = "NATS/1.0 409 Batch Completed\r\n" + last.Rest() + "\r\n";
  }
  requests_.Serve();
  return completed;
}

// Source: reference processWaiting.
void PullDelivery::CheckRequests(bool at_end) {
  FollowClock();
  const int64_t now = context_.now();
  const bool is_at_ack_limit =
      config_.max_ack_pending > 0 && !acks_.has_again() &&
      std::cmp_greater_equal(acks_.pending().size(), config_.max_ack_pending);
  constexpr int64_t kInterestPollNs = 10 * kMillisecondNs;
  const bool had_fence = interest_fence_ != 0;
  if (had_fence && (requests_.empty() || context_.host.HasPassed(interest_fence_) ||
                    context_.timers.now() >= interest_until_)) {
    interest_fence_ = 0;
    RestoreOrder();
  }
  int64_t due = had_fence ? now + kInterestPollNs : std::numeric_limits<int64_t>::max();
  requests_.RemoveIf([&](PullRequest& request) {
    if (AwaitsInterest(request)) return false;
    const bool expired = request.expires_ns != 0 && request.expires_ns <= now;
    if (expired) {
      TimeOut(request);
      return true;
    }
    // Its client may hold back the acks until the request ends.
    const bool is_stuck =
        is_at_ack_limit && request.next_heartbeat_ns != 0 && request.next_heartbeat_ns <= now;
    if ((at_end || is_stuck) && request.no_wait &&
        (request.expires_ns == 0 || request.delivered > 0)) {
      consumer_.SendStatus(request.reply, "404 No Messages");
      return true;
    }
    if (!HasInterest(request)) return true;
    if (request.next_heartbeat_ns != 0) {
      if (request.next_heartbeat_ns <= now) {
        consumer_.SendHeartbeat(request.reply, acks_.delivered(), {});
        request.next_heartbeat_ns = After(now, request.heartbeat_ns);
      }
      due = std::min(due, request.next_heartbeat_ns);
    }
    if (request.expires_ns != 0) due = std::min(due, request.expires_ns);
    return false;
  });
  if (inherited_ != nullptr) inherited_->empty() ? inherited_.reset() : inherited_->CheckSoon();
  if (due == std::numeric_limits<int64_t>::max()) return request_timer_.Disarm();
  context_.ArmAt(request_timer_, due);
}

void PullDelivery::Inherit(const std::vector<PullRequest>& recorded) {
  if (recorded.empty() || config_.is_push()) return;
  // Deliveries without acks leave before they are recorded, so the batch may be used up.
  const bool is_count_unknown = config_.ack_policy == AckPolicy::kNone && cursor_.undelivered() > 0;
  inherited_ = std::make_unique<InheritedInboxes>(consumer_, requests_);
  for (PullRequest request : recorded) {
    if (request.reply.empty() || !handover::IsWord(request.reply)) continue;
    inherited_->Add(request, true);
    if (request.heartbeat_ns > 0) request.next_heartbeat_ns = context_.now();
    if (request.has_ended) continue;
    if (is_count_unknown || requests_.full()) {
      TimeOut(request);
    } else {
      ExpectInterest(request);
      requests_.Add(std::move(request), true);
    }
  }
  consumer_.WantDelivery();
}

// A delivery with acks leaves only after its entry, so a request that no entry has got none.
bool PullDelivery::IsCounted(const PullRequest& request) const {
  return request.is_single() && config_.ack_policy != AckPolicy::kNone;
}

void PullDelivery::OnOverheard(std::string_view reply, std::string_view text, int64_t sent_ns,
                               bool is_unrecorded) {
  constexpr int64_t kNoWaitNs = 5 * kSecondNs;  // for which its client may await the answer
  PullRequest request{.reply = std::string(reply)};
  if (config_.is_push() || !ReadPullRequest(text, sent_ns, request).empty()) return;
  if (is_unrecorded && IsCounted(request) && request.expires_ns > context_.now())
    return Admit(std::move(request));
  if (request.no_wait && request.expires_ns == 0) request.expires_ns = After(sent_ns, kNoWaitNs);
  if (inherited_ == nullptr) inherited_ = std::make_unique<InheritedInboxes>(consumer_, requests_);
  inherited_->Add(request, false);
  inherited_->CheckSoon();
}

// The client was there until now, and needs a moment to send its next request.
void PullDelivery::TimeOut(const PullRequest& request) {
  SendStatusWithRest(request, "408 Request Timeout");
  consumer_.Touch();
}

void PullDelivery::FollowClock() {
  const int64_t step_ns = clock_.TakeStepBack(context_.now(), context_.timers.now());
  if (step_ns == 0) return;
  requests_.RemoveIf([&](PullRequest& request) {
    for (int64_t* const deadline : {&request.expires_ns, &request.next_heartbeat_ns}) {
      if (*deadline > step_ns) *deadline -= step_ns;
    }
    return false;
  });
}

// Only a delivery can tell whether a request with `no_wait` has got all that there is.
void PullDelivery::OnRequestTimer() {
  CheckRequests(false);
  consumer_.WantDelivery();
}

void PullDelivery::FailWithoutWait() {
  requests_.RemoveIf([&](const PullRequest& request) {
    if (!request.no_wait || request.expires_ns != 0) return false;
    SendStatusWithRest(request, "500 Message Cannot Be Read");
    return true;
  });
}

void PullDelivery::Finish(std::string_view status, bool with_rest) {
  requests_.RemoveIf([&](const PullRequest& request) {
    with_rest ? SendStatusWithRest(request, status) : consumer_.SendStatus(request.reply, status);
    return true;
  });
}

void PullDelivery::SendStatusWithRest(const PullRequest& request, std::string_view status) {
  const std::string headers = "NATS/1.0 " + std::string(status) + "\r\n" + request.Rest() + "\r\n";
  consumer_.SendHeaders(request.reply, headers);
}

}  // namespace martlet::jetstream
