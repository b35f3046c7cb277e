#include "shard/client/client_connection.h"

#include <chrono>
#include <cstddef>
#include <optional>
#include <string>

#include "base/clock.h"
#include "base/unix_socket.h"
#include "io/tcp_progress.h"
#include "session/leaf/leaf_link.h"
#include "session/listener_table.h"
#include "shard/shard.h"
#include "shard/socket_options.h"
#include "transport/layer_stack.h"
#include "transport/proxy_layer.h"
#include "transport/tls_layer.h"
#include "transport/websocket_layer.h"

namespace martlet::shard {
namespace {

using delivery::CloseReason;
using session::ListenerId;
using session::TlsPointer;

transport::WebsocketRules RulesOf(const WebsocketOptions& options) {
  return {.tls = options.tls.enabled,
          .compression = options.compression,
          .same_origin = options.same_origin,
          .allowed_origins = options.allowed_origins,
          .headers = options.headers,
          .user_cookie = options.user_cookie,
          .password_cookie = options.password_cookie,
          .token_cookie = options.token_cookie,
          .jwt_cookie = options.jwt_cookie};
}

}  // namespace

/// What happens on a connection before its client can speak its protocol: the header of a load
/// balancer, a TLS handshake, an HTTP request, and the time that each may take.
class ClientConnection::Opening final : public transport::TlsHost,
                                        public transport::WebsocketHost,
                                        public transport::ProxyHost,
                                        public session::FrameCompressor {
 public:
  explicit Opening(ClientConnection& connection) : connection_(connection) {}
  ~Opening() { timer_.Disarm(); }
  Opening(const Opening&) = delete;
  Opening& operator=(const Opening&) = delete;

  /// Of a listener without WebSocket that has TLS or the PROXY protocol.
  void Begin(const session::ListenerSettings& settings, bool over_limit) {
    const bool is_proxied = settings.proxy_protocol;
    const bool must = settings.tls != nullptr && settings.info.tls_required;
    // An MQTT client always speaks first, and gets no INFO.
    const bool first =
        settings.tls != nullptr && (is_mqtt() ? must : settings.tls->options().handshake_first);
    std::unique_ptr<transport::Layer> layer;
    if (settings.tls != nullptr)
      layer = MakeTls(settings.tls, {.first = first, .allows_plain = !must});
    if (is_proxied) {
      auto proxy = std::make_unique<transport::ProxyLayer>(std::move(layer), *this);
      proxy_ = proxy.get();
      layer = std::move(proxy);
    }
    connection_.SetLayer(std::move(layer));
    requires_tls_ = must;
    awaits_login_ = must || is_proxied;
    awaits_greeting_ = first && !over_limit && !is_mqtt();
    session().Start(over_limit, {.can_log_in = !awaits_login_,
                                 .gets_info = !awaits_greeting_,
                                 .shows_address = !is_proxied});
    if (session().closing()) return;
    if (falls_back_) {
      // Timers count from the start of the turn, which may lie before the client has connected.
      const std::chrono::nanoseconds turn(connection_.shard_.loop().Now() -
                                          session().context().now_ns);
      Arm(delivery::ToMs(settings.tls->options().first_fallback + turn));
    } else if (is_proxied) {
      Arm(kProxyMs);
    } else {
      Arm(tls_ms_);
    }
    if (must && !first && !is_proxied) MayShakeHands();
  }
  /// Of the WebSocket port. `tls` is null without TLS.
  std::unique_ptr<transport::Layer> AwaitUpgrade(TlsPointer tls, bool over_limit) {
    constexpr int64_t kUnlimitedBytes = 1 << 20;
    const Options& options = session().context().settings->options;
    const int64_t payload_max = options.max_payload_bytes;
    over_limit_ = over_limit;
    rules_ = RulesOf(options.websocket);
    rules_.serves_mqtt = session::IsServed(ListenerId::kMqttWebsocket, options);
    const auto timeout = options.websocket.handshake_timeout;
    if (timeout.count() > 0) Arm(delivery::ToMs(timeout));
    auto websocket = std::make_unique<transport::WebsocketLayer>(
        *this, static_cast<size_t>(payload_max < 0 ? kUnlimitedBytes : payload_max));
    websocket_ = websocket.get();
    requires_tls_ = tls != nullptr;
    if (tls == nullptr) return websocket;
    return std::make_unique<transport::LayerStack>(
        std::make_unique<transport::TlsLayer>(
            std::move(tls), transport::TlsLayer::Terms{.first = true, .answers_http = true}, *this),
        std::move(websocket));
  }

  // Of the PROXY protocol.
  void OnProxied(std::optional<transport::ProxiedAddress> source) override {
    proxy_ = nullptr;
    falls_back_ = false;  // the header was a sign of life
    std::optional<session::Peer> address;
    if (source) address = {std::move(source->ip), source->port};
    session().SetAddress(std::move(address));
    if (tls_ == nullptr) {
      timer_.Disarm();
      return LetLogIn();
    }
    Arm(tls_ms_);
    if (!allows_plain_) return;
    LetLogIn();
  }
  void OnProxyError(std::string_view why) override {
    session().context().log.Write(
        base::LogLevel::kWarning,
        "Error reading PROXY protocol header from " + PeerText() + ": " + std::string(why));
  }

  // Of TLS.
  bool OnHandshake() override {
    if (tls_ == nullptr) return true;
    if (!MayShakeHands()) return false;
    if (session().Logs(base::LogLevel::kDebug)) {
      session().Log(base::LogLevel::kDebug, is_link() ? "Starting TLS leafnode server handshake"
                                                      : "Starting TLS client connection handshake");
    }
    return true;
  }
  void OnSecured(proto::TlsFacts tls) override {
    if (is_mqtt()) tls.first = false;  // that means: before the INFO
    session().SetTls(std::move(tls));
    if (tls_ == nullptr) return;  // the session has not begun
    timer_.Disarm();
    Greet();
    LetLogIn();
  }

  // Of the WebSocket port.
  const transport::WebsocketRules& rules() const override { return rules_; }
  int64_t unix_seconds() const override { return base::UnixNanoseconds() / 1'000'000'000; }
  void OnOpen(proto::WebsocketClient client) override {
    timer_.Disarm();
    frames_ = &websocket_->frames();
    rules_ = {};  // a connection may stay for weeks
    session().SetWebsocket(std::move(client));
    session().Start(over_limit_);
    // A reload since the TLS handshake has not seen this session, which begins only now.
    const proto::TlsFacts* const tls = session().identity().tls();
    const TlsOptions& options = session().context().settings->options.websocket.tls;
    if (session().closing() || tls == nullptr || tls->IsPinned(options.pinned_certs)) return;
    connection_.LogEnd({.error = "TLS handshake error: certificate not pinned"});
    session().Close(CloseReason::kTlsHandshakeFailure);
  }
  void OnRefused(std::string_view why) override {
    LogError(PeerText() + " - websocket handshake error: " + std::string(why));
  }
  void OnCookiesIgnored(std::string_view why) override {
    session().context().log.Write(
        base::LogLevel::kWarning,
        PeerText() + " - websocket login cookies ignored: " + std::string(why));
  }
  bool OnLeafNode() override {
    if (!session::IsServed(ListenerId::kLeafWebsocket, session().context().settings->options)) {
      LogError("Not configured to accept leaf node connections");
      return false;
    }
    over_limit_ = false;
    connection_.shard_.admission().TurnIntoLink();
    connection_.BecomeLink(ListenerId::kLeafWebsocket);
    session().leaf()->SetFrameCompressor(*this);
    return true;
  }
  void OnMqtt() override { connection_.BecomeMqtt(ListenerId::kMqttWebsocket); }
  void CompressFrames(s2::Level level) override {
    connection_.Encode();
    frames_->Compress(level, session().context().s2);
  }
  void TrustFrames() override { frames_->Trust(); }
  /// For a link over WebSocket that was handed over.
  void ResumeLink(transport::WebsocketFrames& frames) {
    frames_ = &frames;
    session().leaf()->SetFrameCompressor(*this);
  }

  /// The least that the connection will need when its handshakes are over.
  handover::Features least_needs() const {
    const bool has_tls = connection_.session_.identity().tls() != nullptr || requires_tls_;
    return (has_tls ? handover::kTls : 0) | (websocket_ != nullptr ? handover::kWebsocket : 0);
  }
  bool lacks_tls() const {
    return requires_tls_ && connection_.session_.identity().tls() == nullptr;
  }
  std::string PeerText() const { return connection_.session_.identity().PeerText(); }
  void LogError(const std::string& line) {
    session().context().log.Write(base::LogLevel::kError, line);
  }

 private:
  static constexpr uint64_t kProxyMs = 5000;  // for the first bytes, and again for the rest

  session::ClientSession& session() { return connection_.session_; }
  bool is_link() { return session().leaf() != nullptr; }
  bool is_mqtt() { return session().identity().is_mqtt(); }
  void Arm(uint64_t ms) { session().context().timers.Arm(timer_, ms); }

  std::unique_ptr<transport::Layer> MakeTls(TlsPointer context,
                                            const transport::TlsLayer::Terms& terms) {
    const TlsOptions& options = context->options();
    tls_ms_ = delivery::ToMs(options.timeout);
    falls_back_ = terms.first && options.first_fallback.count() > 0 && !is_mqtt();
    allows_plain_ = terms.allows_plain;
    auto layer = std::make_unique<transport::TlsLayer>(std::move(context), terms, *this);
    tls_ = layer.get();
    return layer;
  }

  /// Each NATS client counts once: see connection_rate_limit.
  bool MayShakeHands() {
    if (is_link() || is_mqtt() || std::exchange(counted_, true)) return true;
    if (connection_.shard_.admission().AdmitHandshake()) return true;
    session().CloseForThrottling();
    return false;
  }
  void Greet() {
    if (std::exchange(awaits_greeting_, false)) session().Greet();
  }
  void LetLogIn() {
    if (std::exchange(awaits_login_, false)) session().OnReady();
  }

  void OnTimeout() {
    if (std::exchange(falls_back_, false)) {
      Arm(proxy_ == nullptr ? tls_ms_ : kProxyMs);
      // A delayed shard may not have read the hello yet, and a plain INFO would end its handshake.
      if (!tls_->is_waiting() || io::ReceivedBytes(connection_.descriptor()) > 0) return;
      tls_->EndWaiting();
      return Greet();
    }
    if (proxy_ != nullptr) return OnProxyTimeout();
    if (tls_ == nullptr) {  // the WebSocket port
      if (lacks_tls()) LogTlsTimeout();
      return session().Close(CloseReason::kReadError);
    }
    const auto plain = [this](std::string_view bytes) { session().OnBytes(bytes, nullptr); };
    if (tls_->OnTimeout(plain)) return;
    LogTlsTimeout();
    session().Close(CloseReason::kTlsHandshakeFailure);
  }
  void LogTlsTimeout() {
    connection_.LogEnd({.error = "TLS handshake error: read tcp ->" + PeerText() + ": i/o timeout",
                        .level = base::LogLevel::kDebug});
  }

  void OnProxyTimeout() {
    if (proxy_->held_bytes() > 0 && !std::exchange(has_begun_, true)) return Arm(kProxyMs);
    OnProxyError("failed to read protocol version: " +
                 (has_begun_ ? "read tcp ->" + PeerText() + ": i/o timeout" : "EOF"));
    session().Close(CloseReason::kProtocolViolation);
  }

  ClientConnection& connection_;
  transport::ProxyLayer* proxy_ = nullptr;  // until its header has come
  transport::TlsLayer* tls_ = nullptr;      // of the ordinary port
  transport::WebsocketLayer* websocket_ = nullptr;
  transport::WebsocketFrames* frames_ = nullptr;  // once it is open
  uint64_t tls_ms_ = 0;
  bool allows_plain_ = false;
  bool requires_tls_ = false;
  bool falls_back_ = false;  // the timer ends the wait for a client that begins with TLS
  bool awaits_greeting_ = false;
  bool awaits_login_ = false;
  bool counted_ = false;
  bool has_begun_ = false;  // the first bytes of a header came in time
  bool over_limit_ = false;
  transport::WebsocketRules rules_;
  base::Timer timer_ = base::Timer::Bind<&Opening::OnTimeout>(this);
};

ClientConnection::ClientConnection(Shard& shard, base::UniqueFd fd, uint64_t client_id,
                                   session::Peer peer, session::ListenerId listener)
    : Connection(shard, std::move(fd), session_),
      session_(shard.context(), *this, client_id, std::move(peer), listener) {}
ClientConnection::~ClientConnection() = default;

void ClientConnection::SetUnixPeer() {
  SetUnixSocket();
  if (const auto process = base::PeerProcessOf(descriptor())) session_.SetProcess(*process);
}

void ClientConnection::BecomeLink(ListenerId listener) {
  FitForLink(descriptor(), session_.context().settings->options);
  session_.AcceptLeaf(listener);
}

void ClientConnection::BecomeMqtt(ListenerId listener) {
  ExpectUnreadInput();
  session_.AcceptMqtt(listener);
}

void ClientConnection::Start(bool over_limit) {
  using Protocol = session::ListenerRow::Protocol;
  const session::ListenerSettings& settings = session_.listener();
  const ListenerId listener = session_.identity().listener();
  const Protocol protocol = session::RowOf(listener).protocol;
  if (protocol == Protocol::kLeaf) BecomeLink(listener);
  if (protocol == Protocol::kMqtt) BecomeMqtt(listener);
  if (protocol == Protocol::kNatsOverWebsocket) {  // the session begins after the HTTP request
    opening_ = std::make_unique<Opening>(*this);
    SetLayer(opening_->AwaitUpgrade(settings.tls, over_limit));
  } else if (settings.tls != nullptr || settings.proxy_protocol) {
    opening_ = std::make_unique<Opening>(*this);
    opening_->Begin(settings, over_limit);
  } else {
    session_.Start(over_limit);
  }
  Open();
}

bool ClientConnection::is_undecided() const {
  return MayStayLater(session_.start_ns(), opening_ == nullptr ? 0 : opening_->least_needs());
}

void ClientConnection::Export(handover::Writer& out) {
  session::ClientHandover::Export(session_, plain_wire(), out);
  ExportLayers(out);
}

void ClientConnection::Import(handover::Reader& in) {
  const ListenerId listener = session_.identity().listener();
  if (listener == ListenerId::kLeaves || listener == ListenerId::kLeafWebsocket) {
    shard_.admission().TurnIntoLink();
    session_.AcceptLeaf(listener);
  }
  if (session::IsMqtt(listener)) BecomeMqtt(listener);
  session::ClientHandover::Import(session_, in);
  transport::WebsocketFrames* const frames = ImportLayers(in);
  if (frames != nullptr && session_.is_leaf_link()) {
    opening_ = std::make_unique<Opening>(*this);
    opening_->ResumeLink(*frames);
  }
  OpenHandedOver();
}

void ClientConnection::LeaveBooks() {
  if (session_.identity().is_mqtt() && !session_.identity().mqtt_client().empty() &&
      session_.close_reason() == CloseReason::kProtocolViolation) {
    LingerLonger();
  }
  const bool is_link = session_.leaf() != nullptr;
  // Such as a leaf node that has waited in vain for an INFO, because only the hub has TLS first.
  if (is_link && opening_ != nullptr && opening_->lacks_tls() &&
      session_.close_reason() == CloseReason::kClientClosed) {
    LogEnd({.error = "TLS handshake error: EOF"});
  }
  opening_.reset();
  if (session_.linked()) shard_.RecordClosed(session_);  // else it has not begun
  session_.Detach();
  shard_.admission().Leave(is_link);
}

void ClientConnection::LogEnd(const transport::Layer::End& end) {
  constexpr std::string_view kTls = "TLS handshake error: ";
  std::string text = end.error;
  if (session_.linked()) {
    if (session_.leaf() != nullptr && text.starts_with(kTls))
      text.insert(std::string_view("TLS ").size(), "leafnode ");
    return Connection::LogEnd({.error = std::move(text), .level = end.level});
  }
  if (text.starts_with(kTls)) text.insert(kTls.size() - 2, " from " + opening_->PeerText());
  opening_->LogError("websocket: " + text);
}

}  // namespace martlet::shard
