#include "transport/tls_layer.h"

#include <utility>

#include "transport/ocsp_peer_check.h"
#include "transport/tls_record_layer.h"

namespace martlet::transport {
namespace {

constexpr char kHandshakeRecord = 0x16;

Layer::End Failed(const std::string& why, base::LogLevel level = base::LogLevel::kError) {
  return {.reason = proto::CloseReason::kTlsHandshakeFailure,
          .error = "TLS handshake error: " + why,
          .level = level};
}

Layer::End EndAfterHandshake(const TlsChannel::End& end) {
  if (end.kind != TlsChannel::End::Kind::kClosed) return {.error = "read error: " + end.error};
  return {.reason = proto::CloseReason::kClientClosed, .error = {}};
}

}  // namespace

// A part of the handshake: what the other side has sent, and the answer. The last one is run again
// for each OCSP responder that must be asked.
class TlsLayer::Step final : public Layer::Task, public std::enable_shared_from_this<Step> {
 public:
  Step(std::shared_ptr<TlsChannel> channel, std::string input)
      : channel_(std::move(channel)), input_(std::move(input)) {}

  void Run() override {
    has_run = true;
    ocsp == nullptr ? Shake() : ocsp->Ask(*load);
    if (ocsp != nullptr) notices = ocsp->TakeNotices();
  }
  std::string_view awaited() const override {
    return ocsp == nullptr ? std::string_view() : ocsp->responder();
  }

  std::string plain;  // came with the end of the handshake
  std::string wire;
  std::optional<TlsChannel::End> end;
  bool is_open = false;
  proto::TlsFacts facts;
  std::unique_ptr<OcspPeerCheck> ocsp;  // null: none
  bool has_run = false;

 private:
  void Shake() {
    const auto append = [this](std::string_view bytes) { wire += bytes; };
    if (input_.empty()) return channel_->Begin(append);
    end = channel_->Read(
        input_, [this](std::string_view bytes) { plain += bytes; }, append);
    is_open = channel_->is_open();
    if (!is_open) return;
    facts = channel_->Facts();
    ocsp = channel_->NewOcspCheck();
  }

  const std::shared_ptr<TlsChannel> channel_;
  const std::string input_;  // empty: this side begins
};

std::optional<Layer::End> TlsLayer::Decode(std::string_view bytes, Sink plain, Sink wire) {
  switch (state_) {
    case State::kGreeting:
    case State::kWaiting:
      return Begin(bytes, plain, wire);
    case State::kHandshake:
      held_ += bytes;
      NextStep();
      return std::nullopt;
    case State::kOpen:
      return Read(bytes, plain, wire);
    case State::kPlain:
      plain(bytes);
      return std::nullopt;
    case State::kDialing:
      break;
  }
  return std::nullopt;
}

// The first bytes tell whether they are TLS.
std::optional<Layer::End> TlsLayer::Begin(std::string_view bytes, Sink plain, Sink wire) {
  held_ += bytes;
  const bool may_be_plain = terms_.allows_plain && state_ == State::kGreeting;
  if (may_be_plain && held_.size() < kDecisionBytes) return std::nullopt;
  if (held_.front() != kHandshakeRecord) {
    const std::string first = std::exchange(held_, {});
    if (!may_be_plain) {
      state_ = State::kHandshake;  // so that nothing is sent any more
      if (terms_.answers_http && first.front() >= 'A' && first.front() <= 'Z') {
        wire("HTTP/1.0 400 Bad Request\r\n\r\nClient sent an HTTP request to an HTTPS server.\n");
        return Failed("client sent an HTTP request to an HTTPS server");
      }
      return Failed("tls: first record does not look like a TLS handshake", base::LogLevel::kDebug);
    }
    state_ = State::kPlain;
    plain(first);
    return std::nullopt;
  }
  came_first_ = state_ == State::kWaiting;
  state_ = State::kHandshake;
  if (!host_.OnHandshake()) {
    state_ = State::kPlain;
    return std::nullopt;
  }
  channel_ = std::make_shared<TlsChannel>(context_);
  NextStep();
  return std::nullopt;
}

void TlsLayer::Open(Sink) {
  if (state_ != State::kDialing) return;
  state_ = State::kHandshake;
  host_.OnHandshake();
  channel_ = std::make_shared<TlsChannel>(context_, hosts_);
  in_step_ = true;
  task_ = std::make_shared<Step>(channel_, std::string());
}

void TlsLayer::NextStep() {
  if (in_step_ || held_.empty() || channel_ == nullptr) return;
  in_step_ = true;
  task_ = std::make_shared<Step>(channel_, std::exchange(held_, {}));
}

std::optional<Layer::End> TlsLayer::Finish(Task& task, Sink plain, Sink wire) {
  auto& step = static_cast<Step&>(task);
  // Until the verdict, the peer gets no end of the handshake, and the session none of its input.
  if (!step.awaited().empty()) {
    if (!std::exchange(step.has_run, false)) return Failed("too many handshakes wait for OCSP");
    task_ = step.shared_from_this();
    return std::nullopt;
  }
  if (step.ocsp != nullptr && !step.ocsp->admits()) {
    return Failed(hosts_.empty() ? "client not OCSP valid" : "server not OCSP valid");
  }
  in_step_ = false;
  if (!step.wire.empty()) wire(step.wire);
  if (!step.is_open) {
    if (step.end) return Failed(step.end->error);
    NextStep();
    return std::nullopt;
  }
  state_ = State::kOpen;
  NoteExportable();
  step.facts.first = came_first_;
  host_.OnSecured(std::move(step.facts));
  if (!step.plain.empty()) plain(step.plain);
  if (step.end) return EndAfterHandshake(*step.end);
  const std::string rest = std::exchange(held_, {});
  return rest.empty() ? std::nullopt : Read(rest, plain, wire);
}

std::optional<Layer::End> TlsLayer::Read(std::string_view bytes, Sink plain, Sink wire) {
  std::optional<End> end;
  if (records_ != nullptr) {
    end = records_->Decode(bytes, plain, wire);
  } else if (const auto ended = channel_->Read(bytes, plain, wire)) {
    end = EndAfterHandshake(*ended);
  }
  NoteExportable();
  return end;
}

void TlsLayer::NoteExportable() {
  is_exportable_ =
      records_ != nullptr ? records_->needs() == handover::kTls : channel_->is_exportable();
}

void TlsLayer::Encode(std::span<const iovec> plain, Sink wire) {
  if (state_ == State::kOpen) {
    records_ != nullptr ? records_->Encode(plain, wire) : channel_->Write(plain, wire);
    return NoteExportable();
  }
  for (const iovec& part : plain) {
    wire(std::string_view(static_cast<const char*>(part.iov_base), part.iov_len));
  }
}

void TlsLayer::Close(proto::CloseReason reason, Sink wire) {
  if (state_ != State::kOpen) return;
  records_ != nullptr ? records_->Close(reason, wire) : channel_->Close(wire);
  is_exportable_ = false;
}

handover::Features TlsLayer::needs() const {
  if (state_ == State::kPlain) return 0;
  return is_exportable_ ? handover::kTls : handover::kNotExportable;
}

bool TlsLayer::ShrinkForExport() {
  if (state_ != State::kOpen || records_ != nullptr) return false;
  records_ = std::make_unique<TlsRecordLayer>(std::exchange(channel_, nullptr)->TakeState());
  return true;
}

void TlsLayer::Export(handover::Writer& out) {
  if (state_ != State::kOpen) return;
  records_ != nullptr ? records_->Export(out) : channel_->TakeState().Export(out);
  is_exportable_ = false;
}

bool TlsLayer::OnTimeout(Sink plain) {
  if (state_ == State::kOpen || state_ == State::kPlain) return true;
  if (!terms_.allows_plain || state_ != State::kGreeting) return false;
  state_ = State::kPlain;
  const std::string first = std::exchange(held_, {});
  if (!first.empty()) plain(first);
  return true;
}

}  // namespace martlet::transport
