// `martlet cluster upgrade`.
#include <CLI/CLI.hpp>
#include <algorithm>
#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "base/go_text.h"
#include "companion/cli/inbox.h"
#include "companion/cli/interrupt.h"
#include "companion/cli/log.h"
#include "companion/cli/session.h"
#include "companion/cli/verbs.h"
#include "companion/report/number.h"
#include "companion/rollout/rollout.h"

namespace martlet::cli {
namespace {

class SystemConnection final : public rollout::Api {
 public:
  explicit SystemConnection(const ConnectionFlags& flags) : flags_(flags) {}

  absl::Status Connect() {
    if (session_ != nullptr && session_->lost().ok()) return absl::OkStatus();
    inbox_ = Inbox();  // no request outlives its connection
    auto session = inbox_.Connect(flags_);
    if (!session.ok()) return session.status();
    session_ = *std::move(session);
    return absl::OkStatus();
  }

  absl::StatusOr<std::string> ServerId() override {
    if (const absl::Status status = Connect(); !status.ok()) return Temporary(status);
    return session_->connection().server().server_id;
  }

  absl::StatusOr<Answers> Exchange(const std::vector<rollout::Request>& requests,
                                   std::chrono::nanoseconds timeout) override {
    if (const absl::Status status = Connect(); !status.ok()) return Temporary(status);
    std::vector<std::string> replies;
    for (const rollout::Request& request : requests) {
      replies.push_back(request.has_reply ? inbox_.NewSubject() : "");
      absl::Status sent = session_->Publish(request.subject, replies.back(), {}, request.body);
      if (!sent.ok()) return sent;
    }
    Answers answers(requests.size());
    const uint64_t deadline_ns = DeadlineIn(timeout);
    while (std::optional<Received> reply = session_->Next(deadline_ns)) {
      const auto at =
          static_cast<size_t>(std::ranges::find(replies, reply->subject) - replies.begin());
      if (at == replies.size()) continue;  // too late for a request before
      if (FindHeader(reply->headers, "Status") != "503") answers[at] = std::move(reply->payload);
      if (at + 1 < replies.size()) continue;
      if (absl::Status status = Flush(); !status.ok()) return status;
      if (!answers.back()) return absl::UnavailableError("no responders");
      return answers;
    }
    if (absl::Status status = Flush(); !status.ok()) return status;
    return absl::UnavailableError("no answer within " + base::GoDuration(timeout));
  }

  absl::Status Sleep(std::chrono::nanoseconds time) override {
    if (session_ != nullptr && session_->lost().ok()) {
      session_->WaitUntil(DeadlineIn(time));
    } else if (!Interrupted()) {
      std::this_thread::sleep_for(time);
    }
    return Interrupted() ? absl::CancelledError("interrupted") : absl::OkStatus();
  }

  void ClearInterrupt() override { cli::ClearInterrupt(); }

 private:
  static absl::Status Temporary(const absl::Status& status) {
    return Interrupted() ? absl::CancelledError("interrupted")
                         : absl::UnavailableError(status.message());
  }

  // Tells a refused subject, and a connection that is of no more use, from a silent member.
  absl::Status Flush() {
    absl::Status status = session_->Flush();
    if (status.ok() || absl::IsPermissionDenied(status)) return status;
    if (!Interrupted()) session_.reset();
    return Temporary(status);
  }

  const ConnectionFlags& flags_;
  std::unique_ptr<Session> session_;
  Inbox inbox_;
};

absl::StatusOr<int> RunClusterUpgrade(rollout::RolloutOptions options,
                                      const ConnectionFlags& flags) {
  options.timeout = flags.timeout;
  options.print = PrintStep;
  options.progress = [](const std::string& line) { Log(report::Printable(line)); };
  SystemConnection connection(flags);
  absl::Status status = connection.Connect();
  if (status.ok()) status = rollout::UpgradeCluster(connection, options);
  if (!status.ok()) return status;
  return 0;
}

}  // namespace

void AddClusterCommand(CLI::App& app, Program& program) {
  const auto options = std::make_shared<rollout::RolloutOptions>();
  CLI::App* const cluster = app.add_subcommand("cluster", "Upgrade the servers of a cluster");
  cluster->require_subcommand(1);
  CLI::App* const upgrade = cluster->add_subcommand(
      "upgrade", "Upgrade all members in place, to the binaries installed on their hosts");
  upgrade->fallthrough();
  upgrade->add_flag("--dry-run", options->is_dry_run, "Check all members, and change nothing");
  upgrade->add_flag("--force", options->is_forced,
                    "Also upgrade members that run their installed binary already");
  upgrade->add_option("--skip", options->skipped, "Leave this member out; can be repeated")
      ->type_name("NAME");
  AddDuration(*upgrade, "--wait", options->wait,
              "How long to wait until a member can stop, answers again, or is healthy (3m)");
  upgrade->footer(
      "It needs a user of the system account. After a failure or an interrupt, run it again.\n\n"
      "  martlet cluster upgrade -s tls://nats.example.com --creds sys.creds");
  upgrade->callback([&program, options] {
    program.run = [&program, options] { return RunClusterUpgrade(*options, program.connection); };
  });
}

}  // namespace martlet::cli
