#include "control/peer/leaf_port.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <variant>

#include "base/go_text.h"
#include "base/leaf_remote.h"
#include "config/system_environment.h"
#include "leaf/remotes/credentials.h"
#include "shard/control_messages.h"

namespace martlet::control {
namespace {

// So that one silent name server or file system does not hold up all remotes.
constexpr size_t kThreadsForRemotes = 4;

leaf::CredentialsRead ReadCredentialsFile(const leaf::ReadCredentials& question) {
  const absl::StatusOr<std::string> text =
      config::SystemEnvironment().ReadFile(question.path, leaf::kCredentialsBytesMax);
  const std::string about = "LeafNode Remote Credentials file " + base::GoQuote(question.path);
  leaf::CredentialsRead read;
  if (text.ok()) {
    read = leaf::ParseCredentials(*text);
    if (!read.error.empty()) read.error = about + " " + read.error;
  } else if (absl::IsResourceExhausted(text.status())) {
    read.error = about + " is too large";
  } else {
    read.error = "Error reading " + about + ": " + std::string(text.status().message());
  }
  read.dial = question.dial;
  return read;
}

}  // namespace

LeafPort::LeafPort(shard::Shared& shared, io::Loop& loop, base::TimerWheel& timers,
                   delivery::ShardOutbox& outbox)
    : shared_(shared),
      loop_(loop),
      timers_(timers),
      outbox_(outbox),
      remotes_(loop.Now()),
      connector_(loop, timers, kThreadsForRemotes, ConnectorHandlers()),
      files_("credentials", ReadCredentialsFile, kThreadsForRemotes) {}

void LeafPort::Configure(const Options& options) {
  is_clustered_ = options.cluster.port != 0;
  remotes_.Configure(options, timers_.now(), actions_);
  PerformAll();
}

void LeafPort::OnEvent(const session::LeafEventRecord& record) {
  const std::unique_ptr<const leaf::Event> event(record.event);
  if (const auto* up = std::get_if<leaf::LinkUp>(event.get())) shards_[up->link] = record.shard;
  if (const auto* closed = std::get_if<leaf::LinkClosed>(event.get())) shards_.erase(closed->link);
  remotes_.OnEvent(*event, timers_.now(), actions_);
  PerformAll();
}

void LeafPort::Stop() {
  if (std::exchange(stopping_, true)) return;
  remotes_.Stop(actions_);
  PerformAll();
  connector_.Stop();
  if (files_read_.in_flight()) loop_.Cancel(files_read_);
}

bool LeafPort::closed() const { return !files_read_.in_flight() && connector_.closed(); }

void LeafPort::Reap() { connector_.Reap(); }

std::vector<monitor::RemoteState> LeafPort::States() const {
  std::vector<monitor::RemoteState> states;
  for (leaf::Remotes::State& state : remotes_.States(timers_.now())) {
    states.push_back({.account = base::LocalAccountOf(*state.options),
                      .urls = state.options->urls,
                      .is_connected = state.is_connected,
                      .down_ms = state.down_ms,
                      .error = std::move(state.error)});
  }
  return states;
}

Connector::Handlers LeafPort::ConnectorHandlers() {
  Connector::Handlers handlers;
  handlers.resolved = [this](const cluster::Resolved& answer) {
    remotes_.OnResolved(answer, timers_.now(), actions_);
    PerformAll();
  };
  handlers.connected = [this](const cluster::Connect& action, base::UniqueFd fd) {
    OnConnected(action, std::move(fd));
  };
  handlers.failed = [this](const cluster::DialFailed& failure) {
    remotes_.OnDialFailed(failure, timers_.now(), actions_);
    PerformAll();
  };
  return handlers;
}

void LeafPort::Read(leaf::ReadCredentials action) {
  if (!files_read_.in_flight()) loop_.PollReadable(files_read_, files_.ready_fd());
  files_.Ask(std::move(action));
}

void LeafPort::OnFilesRead(const io::Completion&) {
  if (stopping_) return;
  for (leaf::CredentialsRead& read : files_.TakeAnswers()) {
    remotes_.OnCredentials(std::move(read), timers_.now(), actions_);
  }
  PerformAll();
  if (!files_read_.in_flight()) loop_.PollReadable(files_read_, files_.ready_fd());
}

void LeafPort::OnConnected(const cluster::Connect& action, base::UniqueFd fd) {
  const leaf::LinkId link = shared_.placement.NextClientId();
  std::optional<leaf::Solicitation> solicitation = remotes_.OnDialed({action.dial, link});
  if (!solicitation) return;
  const unsigned shard = shards_[link] = shared_.placement.AdmitLink();
  outbox_.SendPlain(shard, session::AdoptLeafRecord{
                               .fd = fd.Release(),
                               .link = link,
                               .solicitation = new leaf::Solicitation(*std::move(solicitation))});
}

void LeafPort::OnTimer() {
  remotes_.OnTimer(timers_.now(), actions_);
  PerformAll();
}

void LeafPort::PerformAll() {
  // A dial that fails at once comes here again, with its own actions.
  for (leaf::Action& action : std::exchange(actions_, {})) Perform(action);
  const uint64_t due = remotes_.NextTimer();
  timer_.Disarm();
  if (due != UINT64_MAX) timers_.Arm(timer_, due - std::min(due, timers_.now()));
}

void LeafPort::Perform(leaf::Action& action) {
  if (auto* read = std::get_if<leaf::ReadCredentials>(&action)) return Read(std::move(*read));
  if (auto* name = std::get_if<cluster::Resolve>(&action))
    return connector_.Resolve(std::move(*name));
  if (auto* connect = std::get_if<cluster::Connect>(&action)) return connector_.Connect(*connect);
  if (auto* abandon = std::get_if<cluster::Abandon>(&action))
    return connector_.Abandon(abandon->dial);
  if (auto* bar = std::get_if<cluster::BarLeaders>(&action)) return TellStreams(*bar);
  if (auto* line = std::get_if<cluster::LogLine>(&action)) {
    if (shared_.log.enabled(line->level)) shared_.log.Write(line->level, line->text);
    return;
  }
  const leaf::CloseLink& close = std::get<leaf::CloseLink>(action);
  const auto shard = shards_.find(close.link);
  if (shard != shards_.end())
    outbox_.SendPlain(shard->second, session::CloseLeafRecord{.close = close});
}

// The stream shards are behind those with connections.
void LeafPort::TellStreams(const cluster::BarLeaders& action) {
  if (!is_clustered_ || stopping_) return;
  for (unsigned shard = shared_.placement.open_shards(); shard < shared_.interconnect.shards();
       ++shard) {
    outbox_.SendPlain(shard, shard::RouteActionRecord{.action = new cluster::Action(action)});
  }
}

}  // namespace martlet::control
