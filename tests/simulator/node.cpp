#include "node.h"

#include <csignal>
#include <vector>

#include <absl/strings/match.h>
#include <absl/strings/str_format.h>
#include <absl/strings/str_split.h>

#include "excuses.h"
#include "ops/upgrade_request.h"
#include "os/trace.h"

namespace martlet::simulator {
namespace {

constexpr const char* kConfigPath = "/server.conf";
constexpr Time kOperatorTimeout = 150 * kSecond;

}  // namespace

class Node::Console final : public File {
 public:
  explicit Console(Node& node) : node_(node) {}

  int64_t Write(std::string_view bytes) override {
    for (const char c : bytes)
      c == '\n' ? node_.OnLog(std::exchange(line_, {})) : line_.push_back(c);
    return std::ssize(bytes);
  }
  struct stat Stat() const override {
    return Inode().Stat();
  }

 private:
  Node& node_;
  std::string line_;
};

void Node::OnLog(const std::string& line) {
  Trace(host.name, line);
  if (absl::StrContains(line, "[FTL]") || absl::StrContains(line, "Failed to reload"))
    Fail("a server fails", host.name + " " + line);
  is_ready_ |= absl::StrContains(line, "Server is ready");
  if (absl::StrContains(line, "Outbound gateway connection to")) OnGateway(line);
  has_dropped_ids |= host.disk.is_full && absl::StrContains(line, "no room for the message ids");
  has_torn_commit |= absl::StrContains(line, "were being written in a crash") &&
                     !IsPresent(Cause::kDamagedBlock, &host);
  if (absl::StrContains(line, "it skips the sequences")) {
    const std::vector<std::string> words = absl::StrSplit(line, ' ');
    skipped_sequences.emplace_back(std::stoull(words.end()[-3]), std::stoull(words.back()));
  }
  const bool has_failed = absl::StrContains(line, "[ERR] Upgrade");
  if (absl::StrContains(line, "[ERR]") && !has_failed && !IsLogLineExcused(host, line))
    Fail("no fault explains an error", host.name + " " + line);
  if (has_failed || absl::StrContains(line, "Upgraded from")) upgrade_result_ = line;
  // An upgrade ends with a reload, and refuses another until then.
  if (has_failed || (!upgrade_result_.empty() && absl::StrContains(line, "Reloaded server")))
    Wake(&upgrade_result_);
}

// The line ends with: to "CLUSTER" (ID) registered
void Node::OnGateway(const std::string& line) {
  const std::vector<std::string> words = absl::StrSplit(line, ' ');
  const std::string& id = words.end()[-2];
  const std::string before = std::exchange(gateway_peers_[words.end()[-3]], id);
  if (!before.empty() && before != id) relinked_at = Now();
}

void Node::Start() {
  host.has_power = true;
  host.disk.Install(kProgramPath, "");
  host.disk.Install(kConfigPath, config);
  host.disk.Install(kBootIdPath, absl::StrFormat("%036d", boots_));
  is_ready_ = is_stopping_ = false;
  process_ = &Process::Add(host);
  const auto console = std::make_shared<Console>(*this);
  for (int fd = 0; fd < 3; ++fd) process_->OpenAs(fd, {console});
  process_->Execute({kProgramPath, "-c", kConfigPath}, {});
  StartThread(nullptr, [this, own = process_] {
    while (!own->exit_status) Wait(own);
    if (own == process_ && !is_stopping_) Fail("a server ends by itself", host.name);
  });
}

void Node::Stop(int signal) {
  if (is_gone) return;
  is_stopping_ = true;
  if (signal == SIGKILL) return process_->Exit(SIGKILL);
  process_->signals->Add(signal);
  Wait(process_, Now() + kOperatorTimeout);
  if (process_->exit_status != 0) Fail("a server does not stop cleanly", host.name);
}

void Node::CutPower() {
  if (!may_lose_power && !process_->exit_status) return Stop(SIGKILL);
  if (process_->exit_status != 0) power_cuts.push_back(Now());
  ++boots_;
  NoteCause(Cause::kPowerCut, host, kNever);  // each later start finds what it has torn
  host.has_power = false;
  Stop(SIGKILL);
  host.disk.CutPower();
}

void Node::Reload(const std::string& lines) {
  host.disk.Install(kConfigPath, config + lines);
  process_->signals->Add(SIGHUP);
}

std::string Node::Upgrade() {
  process_->signals->Add(ops::UpgradeSignal(),
                         ops::UpgradeRequest::Numbered(++upgrades_, false).id);
  if (!Wait(&upgrade_result_, Now() + kOperatorTimeout)) Fail("an upgrade does not end", host.name);
  return std::exchange(upgrade_result_, {});
}

}  // namespace martlet::simulator
