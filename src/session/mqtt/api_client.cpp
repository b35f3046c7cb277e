#include "session/mqtt/api_client.h"

#include <algorithm>
#include <utility>

#include "mqtt/write_order.h"
#include "session/mqtt/mqtt_account.h"
#include "session/mqtt/mqtt_limits.h"
#include "session/mqtt/mqtt_service.h"

namespace martlet::session {

ApiClient::Call::Call(ApiClient& client, Pending& owner, ApiRequest request, Done done)
    : client_(client), owner_(owner), request_(std::move(request)), done_(std::move(done)) {}

ApiClient::Call::~Call() {
  if (client_.in_flight_.erase(number_) > 0 && client_.waiting_.First() != nullptr &&
      !client_.room_timer_.armed()) {
    client_.account_.context().timers.Arm(client_.room_timer_, 1);
  }
}

void ApiClient::Send(Pending& pending, ApiRequest request, Done done) {
  pending = std::make_unique<Call>(*this, pending, std::move(request), std::move(done));
  Call& call = *pending;
  ShardContext& context = account_.context();
  call.deadline_ms_ =
      context.timers.now() + call.request_.delay_ms + mqtt_limits::ApiDeadlineMs(*context.options);
  call.request_.delay_ms > 0 ? Arm(call, call.request_.delay_ms) : Begin(call);
}

void ApiClient::Begin(Call& call) {
  constexpr uint64_t kLookMs = 1000;
  if (call.request_.kind == ApiRequest::Kind::kSetup) return Transmit(call);
  const bool is_refused = account_.streams().Require() == StreamSetup::State::kFailed;
  if (!call.linked()) waiting_.PushBack(call);
  Arm(call, is_refused ? 1 : kLookMs);
  SendWaiting();
}

void ApiClient::SendWaiting() {
  while (waiting_.First() != nullptr) {
    auto& call = static_cast<Call&>(*waiting_.First());
    const StreamSetup::State state = account_.streams().state();
    if (state == StreamSetup::State::kFailed ||
        (state == StreamSetup::State::kReady && call.request_.kind == ApiRequest::Kind::kWait)) {
      Arm(call, 1);
    } else if (state == StreamSetup::State::kReady && in_flight_.size() < kInFlightMax) {
      Transmit(call);
    } else {
      return;
    }
    call.Unlink();
  }
}

ApiClient::Call* ApiClient::Find(uint64_t number) const {
  const auto found = in_flight_.find(number);
  return found == in_flight_.end() ? nullptr : found->second;
}

std::string ApiClient::ReplySubjectOf(const Call& call) const {
  const ApiRequest& request = call.request_;
  std::string reply = account_.reply_prefix() +
                      (request.announces.empty() ? "R." : "SP." + request.announces + ".");
  if (request.order == nullptr) return reply + std::to_string(call.number_);
  reply.append("W.").append(std::to_string(request.order->first));
  const mqtt::WriteTag tag = {
      .number = call.number_,
      .distance = in_flight_.contains(call.previous_) ? call.number_ - call.previous_ : 0};
  tag.AppendTo(reply);
  return reply;
}

void ApiClient::Transmit(Call& call) {
  constexpr uint64_t kFirstTimeoutMs = 1000;
  if (call.number_ == 0) {
    call.number_ = account_.service().NextNumber();
    in_flight_.emplace(call.number_, &call);
    if (ApiOrder* const order = call.request_.order) {
      if (order->first == 0) order->first = call.number_;
      call.previous_ = std::exchange(order->last, call.number_);
      if (Call* const previous = Find(call.previous_)) previous->next_ = call.number_;
    }
  }
  call.is_early_ = false;
  const ApiRequest& request = call.request_;
  const std::string reply = ReplySubjectOf(call);
  if (!account_.bus().PublishOnce(account_.id(), request.subject, reply, request.headers,
                                  request.body)) {
    return BackOff(call);
  }
  Arm(call, std::min(kFirstTimeoutMs << std::min(call.timeouts_++, 8U),
                     mqtt_limits::ApiTimeoutMs(*account_.context().options)));
}

// With those behind it that were refused for its lack.
void ApiClient::Repeat(Call& call) {
  Transmit(call);
  for (Call* next = Find(call.next_); next != nullptr && next->is_early_; next = Find(next->next_))
    Transmit(*next);
}

void ApiClient::BackOff(Call& call) {
  constexpr unsigned kLongest = 6;  // 640 ms
  Arm(call, uint64_t{10} << std::min(call.refusals_++, kLongest));
  if (call.request_.kind != ApiRequest::Kind::kSetup && call.request_.repairs && !call.is_early_)
    account_.streams().Recheck();
}

void ApiClient::Arm(Call& call, uint64_t delay_ms) {
  base::TimerWheel& timers = account_.context().timers;
  timers.Arm(call.timer_,
             std::min(delay_ms, call.deadline_ms_ - std::min(call.deadline_ms_, timers.now())));
}

void ApiClient::OnTimer(Call& call) {
  if (std::exchange(call.request_.delay_ms, 0) > 0) return Begin(call);
  const StreamSetup& streams = account_.streams();
  if (call.request_.kind != ApiRequest::Kind::kSetup &&
      streams.state() == StreamSetup::State::kFailed) {
    return Finish(call, streams.failure());
  }
  if (call.request_.kind == ApiRequest::Kind::kWait &&
      streams.state() == StreamSetup::State::kReady)
    return Finish(call, {});
  if (account_.context().timers.now() >= call.deadline_ms_) {
    return Finish(call, {.error = mqtt::ApiError::kNoAnswer,
                         .description = "JetStream has not answered in time",
                         .is_temporary = true});
  }
  call.number_ != 0 ? Repeat(call) : Begin(call);
}

void ApiClient::OnReply(uint64_t number, const BusMessage& message) {
  if (number == 0)
    number = mqtt::WriteTag::Parse(message.subject).value_or(mqtt::WriteTag()).number;
  Call* const found = Find(number);
  if (found == nullptr) return;
  Call& call = *found;
  const mqtt::ApiReply reply = mqtt::ReadApiReply(message.headers, message.body);
  if (account_.IsOfOtherDomain(reply)) return;
  const ApiRequest::Kind kind = call.request_.kind;
  call.is_early_ = reply.description == mqtt::kWriteOutOfOrder;
  if (reply.is_temporary || call.is_early_ ||
      (reply.error == mqtt::ApiError::kStreamNotFound && kind != ApiRequest::Kind::kSetup)) {
    return BackOff(call);
  }
  if (kind == ApiRequest::Kind::kBatch && reply.status == 0 &&
      mqtt::ReadDirectReply(reply.headers).pending) {
    return Done(call.done_)(reply);  // a copy, because it may cancel the request
  }
  Finish(call, reply);
}

void ApiClient::Finish(Call& call, const mqtt::ApiReply& reply) {
  const Done done = std::move(call.done_);
  // After a failure, the owner first withdraws the later ones. The destructor arms the timer.
  const bool breaks_order = call.request_.order != nullptr && reply.is_temporary;
  call.owner_.reset();
  if (!breaks_order) SendWaiting();
  done(reply);
}

}  // namespace martlet::session
