// The handshake of the side that dials.
#include <algorithm>
#include <optional>
#include <utility>

#include "base/go_text.h"
#include "leaf/handshake/greetings.h"
#include "leaf/handshake/roles.h"
#include "session/client/client_session.h"
#include "session/leaf/leaf_handshake.h"
#include "session/leaf/leaf_link.h"

namespace martlet::session {
namespace {

class DialledHandshake final : public LeafHandshake {
 public:
  DialledHandshake(LeafLink& link, leaf::Solicitation& solicitation, LeafOpener& opener)
      : link_(link), client_(link.client()), solicitation_(solicitation), opener_(opener) {}

  bool MayBeginWith(char) override {
    if (stage_ != Stage::kSecuring) return true;
    // Otherwise it would count as a part of what TLS protects.
    link_.Refuse({.log = "Data in clear has followed the INFO that begins TLS",
                  .reason = CloseReason::kTlsHandshakeFailure});
    return false;
  }

  void OnReady() override {
    if (stage_ == Stage::kSecuring) return Negotiate();
    if (stage_ == Stage::kOpening && link_.HasLookedUpAccount()) OnAccountLookedUp();
  }

  void OnAccountLookedUp() override {
    if (link_.CheckAccount()) Await(Stage::kGreeting);
  }

  void OnInfo(proto::LeafInfo info) override {
    std::optional<leaf::Objection> objection;
    if (stage_ <= Stage::kGreeting) objection = leaf::CheckPort(info);
    if (!objection) objection = leaf::CheckNames(info);
    if (objection) return link_.Refuse(*objection);
    if (stage_ == Stage::kAnswer) {
      link_.TellUrls(info);
      if (info.connect_info) Finish(info);
      return;
    }
    greeting_ = std::move(info);
    if (stage_ == Stage::kCompressedGreeting) return Connect();
    if (!NeedsTls()) return Negotiate();
    stage_ = Stage::kSecuring;
    timer_.Disarm();
    opener_.BeginTls();
  }

  void OnConnect(std::string_view) override {
    link_.Refuse({.log = "The server that was dialled has sent a CONNECT"});
  }
  void OnLogin(ClientLogin::Answer) override {}  // it has no login to judge

 private:
  // What it waits for.
  enum class Stage : uint8_t { kOpening, kGreeting, kSecuring, kCompressedGreeting, kAnswer };

  const LeafRemoteOptions& remote() const { return *solicitation_.options; }

  bool NeedsTls() const {
    const ClientIdentity& identity = client_.identity();
    if (identity.tls() != nullptr || identity.websocket() != nullptr) return false;
    return greeting_.tls_required || remote().tls.enabled || solicitation_.url.scheme == "tls";
  }

  void Await(Stage stage) {
    constexpr uint64_t kAnswerMs = 2000;
    stage_ = stage;
    const uint64_t info_ms = ToMs(remote().first_info_timeout);
    client_.context().timers.Arm(timer_,
                                 stage == Stage::kAnswer ? std::max(kAnswerMs, info_ms) : info_ms);
  }

  void Negotiate() {
    if (!link_.Negotiate(greeting_.compression)) return;
    if (!link_.negotiation().is_on()) return Connect();
    proto::LeafInfo info = leaf::InfoAbout(client_.context().settings->info, client_.id());
    info.compression = link_.negotiation().Announcement();
    link_.Send(info);
    link_.BeginCompression();
    Await(Stage::kCompressedGreeting);
  }

  void Connect() {
    const ShardContext& context = client_.context();
    const ServerSettings& settings = *context.settings;
    link_.SetPeer(greeting_.server_name.empty() ? greeting_.server_id : greeting_.server_name,
                  greeting_.server_id);
    link_.TellUrls(greeting_);
    if (!remote().credentials_file.empty() && client_.Logs(base::LogLevel::kDebug)) {
      client_.Log(base::LogLevel::kDebug, "Authenticating with credentials file " +
                                              base::GoQuote(remote().credentials_file));
    }
    const accounts::Version* const account = context.versions.Find(client_.account());
    const bool has_streams = client_.account() == subject::kGlobalAccount ||
                             (account != nullptr && account->options().jetstream.has_value());
    const absl::StatusOr<proto::LeafConnect> connect =
        leaf::ConnectOf({.server = settings.info,
                         .solicitation = solicitation_,
                         .cluster = settings.info.cluster.empty() ? settings.options.cluster.name
                                                                  : settings.info.cluster,
                         .account = context.accounts[client_.account()].name,
                         .has_jetstream = settings.options.jetstream.enabled && has_streams,
                         .compression = link_.compression()},
                        greeting_);
    std::string().swap(solicitation_.jwt);
    std::string().swap(solicitation_.seed);
    if (!connect.ok()) {
      return link_.Refuse({.log = std::string(connect.status().message()),
                           .reason = CloseReason::kAuthenticationFailure});
    }
    link_.output().SendLine(proto::LineOf(*connect));
    if (client_.Logs(base::LogLevel::kDebug)) {
      client_.Log(base::LogLevel::kDebug, "Remote leafnode connect msg sent");
    }
    if (!greeting_.info_on_connect) return Finish({});
    Await(Stage::kAnswer);
  }

  void Finish(const proto::LeafInfo& answer) {
    timer_.Disarm();
    proto::ConnectInfo peer;
    peer.name = link_.peer_name();
    peer.version = greeting_.version;
    client_.Identify(peer);
    if (!link_.CheckAccount() || !link_.TakeSeat()) return;
    const Options& options = client_.context().settings->options;
    link_.ComeUp(leaf::RoleOfDialled(options, remote(), greeting_, answer), greeting_.domain);
  }

  void OnTimeout() {
    if (client_.closing()) return;
    if (stage_ == Stage::kAnswer) {
      return link_.Refuse({.error = "Stale Leaf Node Connection - Closing",
                           .reason = CloseReason::kStaleConnection});
    }
    link_.Refuse({.log = "No INFO within first_info_timeout (" +
                         base::GoDuration(remote().first_info_timeout) + ")",
                  .reason = CloseReason::kReadError});
  }

  LeafLink& link_;
  ClientSession& client_;
  leaf::Solicitation& solicitation_;
  LeafOpener& opener_;
  Stage stage_ = Stage::kOpening;
  proto::LeafInfo greeting_;
  base::Timer timer_ = base::Timer::Bind<&DialledHandshake::OnTimeout>(this);
};

}  // namespace

std::unique_ptr<LeafHandshake> MakeDialledHandshake(LeafLink& link,
                                                    leaf::Solicitation& solicitation,
                                                    LeafOpener& opener) {
  return std::make_unique<DialledHandshake>(link, solicitation, opener);
}

}  // namespace martlet::session
