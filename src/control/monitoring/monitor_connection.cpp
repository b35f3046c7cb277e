#include "control/monitoring/monitor_connection.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <span>
#include <sys/socket.h>
#include <utility>

#include "base/check.h"
#include "base/clock.h"
#include "control/monitoring/monitor_port.h"

namespace martlet::control {

MonitorConnection::MonitorConnection(MonitorPort& port, base::UniqueFd fd, session::TlsPointer tls)
    : port_(port), fd_(std::move(fd)) {
  if (tls == nullptr) return;
  tls_ = std::make_unique<transport::TlsLayer>(
      std::move(tls), transport::TlsLayer::Terms{.first = true, .answers_http = true}, *this);
}

// The parts of a handshake are small, and the socket has nothing else to send yet.
bool MonitorConnection::SendNow(std::string_view bytes) {
  const iovec part = {const_cast<char*>(bytes.data()), bytes.size()};
  return bytes.empty() ||
         port_.loop().TrySend(fd_.get(), {&part, 1}) == static_cast<ssize_t>(bytes.size());
}

// False: the connection has ended.
bool MonitorConnection::Decode(std::string_view bytes) {
  std::string wire;
  const auto push = [this](std::string_view plain) { parser_.Push(plain); };
  const auto append = [&wire](std::string_view encoded) { wire += encoded; };
  auto end = tls_->Decode(bytes, push, append);
  while (const auto task = end ? nullptr : tls_->TakeTask()) {
    task->Run();  // those who watch are few
    end = tls_->Finish(*task, push, append);
  }
  const bool sent = SendNow(wire);
  // After a close_notify, the requests before it are still answered.
  if (end && end->reason == proto::CloseReason::kClientClosed) input_ended_ = true;
  if (sent && (!end || input_ended_)) return true;
  if (end && !end->error.empty()) port_.LogTlsError(fd_.get(), end->error);
  keeps_alive_ = false;
  tls_.reset();
  state_ == State::kReading ? Linger() : Shut();
  return false;
}

void MonitorConnection::Start() { BeginReading(); }

void MonitorConnection::Refuse(const http::Error& error) {
  state_ = State::kWorking;
  keeps_alive_ = false;
  Send(http::AnswerTo(error), {});
}

void MonitorConnection::BeginReading() {
  state_ = State::kReading;
  reads_since_ms_ = port_.timers().now();
  in_request_ = false;
  port_.timers().Arm(timer_, kIdleMs);
  Read();
}

void MonitorConnection::Read() {
  switch (parser_.Next(request_)) {
    case http::Parser::Result::kRequest:
      state_ = State::kWorking;
      timer_.Disarm();
      keeps_alive_ = request_.keep_alive;
      return port_.inquiries().Ask(*this, request_);
    case http::Parser::Result::kNeedMore:
      return WaitForMore();
    case http::Parser::Result::kError:
      return Refuse(parser_.error());
  }
}

void MonitorConnection::WaitForMore() {
  if (input_ended_) {
    if (tls_ != nullptr)
      tls_->Close(proto::CloseReason::kClientClosed,
                  [this](std::string_view last) { SendNow(last); });
    return Shut();
  }
  // From its first byte on: whoever sends the head byte by byte gets no more time for it.
  if (parser_.in_request() && !std::exchange(in_request_, true)) {
    port_.timers().Arm(timer_, kHeadMs);
  }
  if (!receive_.in_flight()) port_.loop().Receive(receive_, fd_.get());
}

void MonitorConnection::OnReceive(const io::Completion& done) {
  if (done.result > 0) {
    if (state_ == State::kLingering || state_ == State::kShut || input_ended_) return;
    if (tls_ == nullptr) {
      parser_.Push(done.data);
    } else if (!Decode(done.data)) {
      return;
    }
    if (state_ == State::kReading) {
      Read();
    } else if (parser_.held_bytes() > kInputBytesMax) {
      port_.loop().Cancel(receive_);
    }
    return;
  }
  if (done.result == 0) input_ended_ = true;
  const bool broken = done.result < 0 && done.result != -ECANCELED;
  if (state_ == State::kShut) return FinishIfAnswered();
  if (broken) return Shut();
  if (state_ == State::kReading) return Read();
  if (state_ != State::kLingering) return;
  if (input_ended_) return Shut();
  port_.loop().Receive(receive_, fd_.get());  // it was cancelled just before the answer had gone
}

void MonitorConnection::Respond(http::Response response) {
  DCHECK(state_ == State::kWorking);
  std::string head = http::HeadOf(response, request_, base::UnixNanoseconds() / 1'000'000'000);
  if (!http::SendsBody(request_)) response.body.clear();
  Send(std::move(head), std::move(response.body));
}

void MonitorConnection::Send(std::string head, std::string body) {
  if (tls_ != nullptr) {
    const iovec parts[] = {{head.data(), head.size()}, {body.data(), body.size()}};
    std::string encoded;
    const auto append = [&encoded](std::string_view bytes) { encoded += bytes; };
    tls_->Encode(std::span(parts).first(body.empty() ? 1 : 2), append);
    if (!keeps_alive_) tls_->Close(proto::CloseReason::kServerShutdown, append);
    head = std::move(encoded);
    body.clear();
  }
  head_ = std::move(head);
  body_ = std::move(body);
  sent_bytes_ = 0;
  state_ = State::kSending;
  port_.inquiries().AnswerBegins(head_.size() + body_.size());
  SendMore();
}

void MonitorConnection::SendMore() {
  std::array<iovec, 2> parts;
  size_t count = 0;
  size_t skip = sent_bytes_;
  for (std::string* text : {&head_, &body_}) {
    const size_t skipped = std::min(skip, text->size());
    skip -= skipped;
    if (skipped == text->size()) continue;
    parts[count++] = {text->data() + skipped, std::min(text->size() - skipped, kPartBytesMax)};
    if (parts[count - 1].iov_len == kPartBytesMax) break;
  }
  port_.timers().Arm(timer_, kSendMs);
  port_.loop().Send(send_, fd_.get(), std::span(parts).first(count));
}

void MonitorConnection::OnSend(const io::Completion& done) {
  if (state_ == State::kShut) return FinishIfAnswered();
  if (done.result <= 0) return Shut();
  sent_bytes_ += static_cast<size_t>(done.result);
  if (sent_bytes_ < head_.size() + body_.size()) return SendMore();
  OnSent();
}

void MonitorConnection::OnSent() {
  port_.inquiries().AnswerEnds(head_.size() + body_.size());
  head_ = {};
  body_ = {};
  sent_bytes_ = 0;
  if (!keeps_alive_) return Linger();
  BeginReading();
}

// Closing with input unread would reset the connection, and could take the answer with it.
void MonitorConnection::Linger() {
  if (input_ended_) return Shut();
  state_ = State::kLingering;
  ::shutdown(fd_.get(), SHUT_WR);
  port_.timers().Arm(timer_, kLingerMs);
  if (!receive_.in_flight()) port_.loop().Receive(receive_, fd_.get());
}

void MonitorConnection::Shut() {
  if (state_ == State::kShut) return;
  if (state_ == State::kSending) port_.inquiries().AnswerEnds(head_.size() + body_.size());
  state_ = State::kShut;
  timer_.Disarm();
  ::shutdown(fd_.get(), SHUT_RDWR);
  if (receive_.in_flight()) port_.loop().Cancel(receive_);
  port_.inquiries().Forget(*this);
  FinishIfAnswered();
}

void MonitorConnection::FinishIfAnswered() {
  if (gone_ || receive_.in_flight() || send_.in_flight()) return;
  gone_ = true;
  port_.ReapLater(*this);
}

}  // namespace martlet::control
