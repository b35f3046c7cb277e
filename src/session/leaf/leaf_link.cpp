#include "session/leaf/leaf_link.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/go_text.h"
#include "leaf/domains.h"
#include "leaf/handshake/roles.h"
#include "session/account_lookup.h"
#include "session/client/client_refusals.h"
#include "session/client/client_session.h"
#include "session/leaf/leaf_handshake.h"
#include "session/leaf/leaf_records.h"
#include "session/login/remote_clients.h"
#include "session/system/barriers.h"
#include "session/system/system_events.h"

namespace martlet::session {

using base::LogLevel;

static_assert(leaf::kNameBytesMax <= delivery::kLeafOriginBytesMax);

namespace {

// The peer knows by the cluster's name which of its links lead to the same place, and hears the
// name only in the handshake. A leaf node needs that of its hub only where imports can return a
// message.
bool PeerNeedsClusterName(const LeafLink& link) {
  if (!link.is_up() || link.solicitation() != nullptr || link.traffic()->role().is_spoke)
    return true;
  const accounts::Version* const account =
      link.client().context().versions.Find(link.client().account());
  return account != nullptr &&
         !(account->options().imports.empty() && account->options().exports.empty());
}

}  // namespace

LeafLink::LeafLink(ClientSession& client)
    : client_(client), output_(client), handshake_(MakeAcceptedHandshake(*this)) {}

LeafLink::LeafLink(ClientSession& client, leaf::Solicitation solicitation, LeafOpener& opener)
    : client_(client),
      output_(client),
      solicitation_(std::make_unique<leaf::Solicitation>(std::move(solicitation))),
      handshake_(MakeDialledHandshake(*this, *solicitation_, opener)) {}

LeafLink::~LeafLink() = default;

void LeafLink::Start() {
  client_.SetWishes({.verbose = false, .pedantic = false, .echo = false});
  ConfigureCompression();
  if (solicitation_ == nullptr) return client_.Log(LogLevel::kInfo, "Leafnode connection created ");
  client_.login()->Bind(solicitation_->options->account);
  client_.Log(LogLevel::kInfo, "Leafnode connection created for account: " +
                                   client_.context().accounts[client_.account()].name + " (" +
                                   solicitation_->url.host + ") ");
}

void LeafLink::Greet() {
  if (solicitation_ != nullptr) return;  // the hub speaks first
  proto::LeafInfo info = InfoOfListener(client_);
  info.nonce = client_.login()->nonce();
  info.compression = compression_.Offer();
  Send(info);
}

void LeafLink::OnReady() {
  const proto::WebsocketClient* const websocket = client_.identity().websocket();
  if (websocket != nullptr && websocket->compresses) compression_.Forbid();
  if (!is_up() && !client_.closing()) handshake_->OnReady();
  if (is_up()) handshake_.reset();
}

void LeafLink::End() {
  ShardContext& context = client_.context();
  const std::string_view reason = Name(client_.close_reason());
  client_.Log(LogLevel::kInfo, "Leafnode connection closed: " + std::string(reason) +
                                   (peer_name_.empty() ? "" : " - Remote: " + peer_name_));
  seat_.Leave();
  awaited_pongs_.Clear([&](uint64_t barrier) { context.barriers->OnPong(barrier, false); });
  if (is_up() || solicitation_ != nullptr) {
    Tell(leaf::LinkClosed{.link = client_.id(),
                          .remote = solicitation_ == nullptr ? 0 : solicitation_->remote,
                          .refusal = refusal_,
                          .error = last_error_.empty() ? std::string(reason) : last_error_});
  }
  if (is_up()) {
    traffic_.reset();
    context.stats.leaves.Subtract();
    TellDisconnect(client_, reason);
  }
  if (proto::FlushesOutput(client_.close_reason())) output_.Flush(context.s2);
}

leaf::LinkUp LeafLink::Describe() const {
  const leaf::Role& role = traffic_->role();
  return {.link = client_.id(),
          .remote = solicitation_ == nullptr ? 0 : solicitation_->remote,
          .account = client_.context().accounts[role.account].name,
          .peer_name = role.peer_name,
          .peer_cluster = role.origin,
          .peer_account = role.peer_account,
          .is_spoke = role.is_spoke};
}

void LeafLink::Probe() {
  if (is_up()) client_.pinger().Probe();
}

void LeafLink::AskPong(uint64_t barrier) {
  awaited_pongs_.OnPingSent(barrier);
  output_.SendLine("PING\r\n");
}

// Operations -------------------------------------------------------------------------------------

void LeafLink::OnControl(const proto::RouteOp& op) {
  switch (op.kind) {
    case proto::RouteOpKind::kInfo:
      OnInfo(op.argument);
      break;
    case proto::RouteOpKind::kConnect:
      if (is_up()) return Refuse({.log = "Unexpected CONNECT on a leafnode connection"});
      handshake_->OnConnect(op.argument);
      break;
    case proto::RouteOpKind::kPong:
      return OnPong();
    default:
      return OnError(op.argument);
  }
  if (is_up()) handshake_.reset();
}

void LeafLink::OnInfo(std::string_view text) {
  client_.context().operation_steps += ShardContext::kLogSteps + text.size() / 16;
  absl::StatusOr<proto::LeafInfo> info = proto::ReadLeafInfo(text);
  if (!info.ok()) return Refuse({.log = std::string(info.status().message())});
  if (!is_up()) return handshake_->OnInfo(*std::move(info));
  if (const auto objection = leaf::CheckNames(*info)) return Refuse(*objection);
  if (solicitation_ == nullptr) return;  // only the side that listens has news
  TellUrls(*info);
  if (!leaf::ChangesPermissions(traffic_->role(), *solicitation_->options, *info)) return;
  client_.Log(LogLevel::kInfo, "The hub has changed the permissions of the link; reconnecting");
  client_.Close(CloseReason::kClientClosed);
}

void LeafLink::OnPong() {
  if (!is_up()) return;
  awaited_pongs_.OnPong(
      [this](uint64_t barrier) { client_.context().barriers->OnPong(barrier, true); });
  client_.pinger().OnPong(client_.context().now_ns);
  if (client_.round_trip_ns() == 0) return;
  compression_.OnRoundTrip(std::chrono::nanoseconds(client_.round_trip_ns()));
  ApplyLevel();
}

// Except after a loop, the peer closes the link if the error calls for that.
void LeafLink::OnError(std::string_view text) {
  constexpr size_t kLoggedBytesMax = 1024;
  text = text.substr(0, kLoggedBytesMax);
  client_.Log(LogLevel::kError, "Leafnode Error " + std::string(text));
  if (solicitation_ != nullptr) {
    const bool is_quoted = text.size() > 1 && text.starts_with('\'') && text.ends_with('\'');
    last_error_ = is_quoted ? text.substr(1, text.size() - 2) : text;
  }
  const leaf::Refusal refusal = leaf::RefusalIn(text);
  if (refusal == leaf::Refusal::kNone) return;
  refusal_ = refusal;
  if (refusal == leaf::Refusal::kLoop) {
    leaf::Objection loop = leaf::LoopObjection(client_.context().accounts[client_.account()].name);
    loop.error.clear();
    return Refuse(loop);
  }
  client_.Log(LogLevel::kError,
              refusal == leaf::Refusal::kSameCluster
                  ? "Leafnode connection dropped with same cluster name error. "
                    "Delaying attempt to reconnect for 30s"
                  : "Leafnode connection dropped due to minimum version requirement. "
                    "Delaying attempt to reconnect for 5s");
}

void LeafLink::Send(const proto::LeafInfo& info) { output_.SendLine(proto::LineOf(info)); }

void LeafLink::Refuse(const leaf::Objection& objection) {
  if (client_.closing()) return;
  if (objection.refusal != leaf::Refusal::kNone) refusal_ = objection.refusal;
  if (!objection.error.empty()) client_.SendError(objection.error);
  if (!objection.log.empty()) client_.Log(LogLevel::kError, objection.log);
  if (solicitation_ != nullptr && !objection.log.empty()) last_error_ = objection.log;
  client_.Close(objection.reason);
}

void LeafLink::CloseFor(leaf::CloseLink::Why why) {
  if (client_.closing()) return;
  switch (why) {
    case leaf::CloseLink::Why::kDuplicate:
      client_.Log(LogLevel::kWarning, "Replacing connection from same server");
      return Refuse({.error = std::string(Name(CloseReason::kDuplicateLeaf)),
                     .reason = CloseReason::kDuplicateLeaf});
    case leaf::CloseLink::Why::kLoop:
      return Refuse(leaf::LoopObjection(client_.context().accounts[client_.account()].name));
    case leaf::CloseLink::Why::kRemoved:
      return client_.Close(CloseReason::kClientClosed);
  }
}

void LeafLink::Tell(leaf::Event event) {
  ShardContext& context = client_.context();
  context.outbox.SendPlain(
      context.outbox.interconnect().control(),
      LeafEventRecord{.shard = context.shard, .event = new leaf::Event(std::move(event))});
}

void LeafLink::TellUrls(const proto::LeafInfo& info) {
  if (solicitation_->options->ignore_discovered) return;
  if (info.leafnode_urls.empty() && info.ws_connect_urls.empty()) return;
  Tell(leaf::UrlsCame{.remote = solicitation_->remote,
                      .urls = info.leafnode_urls,
                      .websocket_urls = info.ws_connect_urls});
  if (client_.context().outbox.deferred() != 0) client_.PauseForRings();
}

// Compression ------------------------------------------------------------------------------------

bool LeafLink::ConfigureCompression() {
  const LeafOptions& leaves = client_.context().settings->options.leafnodes;
  if (solicitation_ == nullptr) {
    return compression_.Configure(leaves.compression, leaves.rtt_thresholds);
  }
  const LeafRemoteOptions& dialled = *solicitation_->options;
  const auto found = std::ranges::find_if(leaves.remotes, [&](const LeafRemoteOptions& remote) {
    return remote.urls == dialled.urls && remote.account == dialled.account &&
           remote.credentials_file == dialled.credentials_file;
  });
  const LeafRemoteOptions& remote = found == leaves.remotes.end() ? dialled : *found;
  return compression_.Configure(remote.compression, remote.rtt_thresholds);
}

bool LeafLink::Negotiate(std::string_view peer_mode) {
  constexpr size_t kShownBytesMax = 64;
  const std::chrono::nanoseconds round_trip(client_.context().now_ns - client_.start_ns());
  if (compression_.Settle(peer_mode, round_trip)) return true;
  const std::string text =
      "unsupported compression mode " + base::GoQuote(peer_mode.substr(0, kShownBytesMax));
  Refuse({.error = text, .log = text});
  return false;
}

void LeafLink::BeginCompression() {
  ApplyLevel();
  if (frames_ == nullptr) input_.BeginCompression();
}

// Each flush is a stream of its own, so the level can change at any time.
void LeafLink::ApplyLevel() {
  if (!compression_.is_on()) return;
  const bool is_stored = compression_.mode() == cluster::CompressionMode::kS2Uncompressed;
  const s2::Level level = is_stored ? s2::Level::kUncompressed : s2::Level::kFast;
  frames_ != nullptr ? frames_->CompressFrames(level) : output_.Compress(level);
}

void LeafLink::OnSettings(const ServerSettings& before) {
  if (client_.closing()) return;
  if (before.options.cluster.port != 0 && before.info.cluster != client_.context().cluster_name &&
      PeerNeedsClusterName(*this)) {
    client_.Log(LogLevel::kInfo, "The name of the cluster has changed; reconnecting");
    return client_.Close(CloseReason::kClusterNameConflict);
  }
  if (!ConfigureCompression()) {
    client_.Log(LogLevel::kInfo, "Compression has been turned on or off; reconnecting");
    return client_.Close(CloseReason::kClientClosed);
  }
  ApplyLevel();
  if (!is_up() || solicitation_ != nullptr) return;
  const Listeners& now = client_.context().settings->listeners;
  const bool has_news = client_.identity().websocket() == nullptr
                            ? before.listeners.leaf_urls != now.leaf_urls
                            : before.listeners.websocket_urls != now.websocket_urls;
  if (has_news) Send(InfoOfListener(client_));
}

// The account and the user -----------------------------------------------------------------------

void LeafLink::OnLogin(ClientLogin::Answer answer) {
  using Answer = ClientLogin::Answer;
  if (client_.closing()) return;
  if (!is_up()) {
    handshake_->OnLogin(answer);
    if (is_up()) handshake_.reset();
    return;
  }
  if (answer == Answer::kLater) return client_.Pause(Wait::kControl);
  client_.GoOn(Wait::kControl);
  if (answer == Answer::kNo) {
    return ClientAdmission::CloseAsUnauthorized(client_, client_.login()->refusal());
  }
  const auto rules_of = [](const auth::User* user) {
    return user == nullptr ? PermissionRules() : user->options.permissions;
  };
  if (answer == Answer::kYes && rules_of(granted_.get()) == rules_of(client_.user())) {
    granted_ = client_.shared_user();
    return;
  }
  client_.Log(LogLevel::kInfo, "The account or the permissions of the link have changed");
  client_.Close(CloseReason::kClientClosed);
}

bool LeafLink::HasLookedUpAccount() {
  ShardContext& context = client_.context();
  const AccountId account = client_.account();
  const accounts::Version* const version = context.versions.Find(account);
  if (account == subject::kGlobalAccount || context.settings->options.access.operators.empty() ||
      (version != nullptr && !version->is_expired)) {
    return true;
  }
  client_.Pause(Wait::kControl);
  auto* const lookup = new AccountLookup{.account = context.accounts[account].name,
                                         .shard = context.shard,
                                         .client = client_.id(),
                                         .error = {}};
  context.outbox.SendPlain(context.outbox.interconnect().control(),
                           AccountLookupRecord{.lookup = lookup});
  return false;
}

void LeafLink::OnAccountLookedUp(const AccountLookup& lookup) {
  if (is_up()) return;
  if (!lookup.error.empty()) {
    client_.Log(LogLevel::kError, "Account JWT lookup error: " + lookup.error);
  }
  client_.GoOn(Wait::kControl);
  handshake_->OnAccountLookedUp();
  if (is_up()) handshake_.reset();
}

bool LeafLink::CheckAccount() {
  const ShardContext& context = client_.context();
  const accounts::Version* const version = context.versions.Find(client_.account());
  if (client_.account() == subject::kGlobalAccount) return true;
  const std::string name = base::GoQuote(context.accounts[client_.account()].name);
  if (version == nullptr) {
    Refuse({.log = "Unable to lookup account " + name + " for leafnode connection",
            .reason = CloseReason::kMissingAccount});
  } else if (version->is_expired) {
    Refuse({.error = "Account Authentication Expired",
            .log = "Account " + name + " has expired",
            .reason = CloseReason::kAuthenticationExpired});
  }
  return !client_.closing();
}

void LeafLink::OnAccountChanged() {
  if (!is_up()) return;  // the handshake checks at its end
  if (client_.closing() || !CheckAccount()) seat_.Leave();
}

bool LeafLink::TakeSeat() {
  ShardContext& context = client_.context();
  const AccountId account = client_.account();
  const accounts::Version* const version = context.versions.Find(account);
  int64_t room = version == nullptr ? -1 : version->options().max_leafnodes;
  if (context.remote_clients != nullptr) {
    room = context.remote_clients->RoomIn(account, SeatKind::kLink, room);
  }
  if (seat_.Take(context.accounts[account], SeatKind::kLink, client_.id(), room, context.now_ns))
    return true;
  ReportRefusal(client_, base::Refusal::kAccountConnections);
  ClientAdmission::CloseForFullAccount(client_);
  return false;
}

void LeafLink::SetPeer(std::string name, std::string id) {
  peer_name_ = std::move(name);
  peer_id_ = std::move(id);
}

void LeafLink::ComeUp(leaf::Role role, std::string_view peer_domain) {
  if (frames_ != nullptr) frames_->TrustFrames();
  ShardContext& context = client_.context();
  const Options& options = context.settings->options;
  role.account = client_.account();
  const std::string& account = context.accounts[role.account].name;
  leaf::DomainTerms terms =
      leaf::TermsOfDomains(options, {.account = account,
                                     .is_system_account = account == options.system_account,
                                     .peer_domain = peer_domain,
                                     .peer_name = role.peer_name,
                                     .peer_cluster = role.origin});
  for (const leaf::DomainTerms::Line& line : terms.log) {
    if (client_.Logs(line.level)) client_.Log(line.level, line.text);
  }
  role.denied = std::move(terms.denied);
  role.denied_out = std::move(terms.denied_out);
  granted_ = client_.shared_user();
  client_.SetWishes(
      {.verbose = false, .pedantic = false, .echo = false, .headers = role.takes_headers});
  traffic_ = std::make_unique<LeafTraffic>(client_, output_, std::move(role));
  Tell(Describe());
  traffic_->Start();
  context.stats.leaves.Add();
  client_.pinger().StartEarly();
  TellConnect(client_);
}

}  // namespace martlet::session
