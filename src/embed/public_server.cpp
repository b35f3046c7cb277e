// martlet::Server: runs a server::Server on a thread of its own.
#include <array>
#include <cerrno>
#include <chrono>
#include <csignal>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <sys/socket.h>
#include <system_error>
#include <thread>
#include <utility>
#include <variant>

#include <martlet/server.h>

#include "base/cpus.h"
#include "base/go_text.h"
#include "embed/exchange.h"
#include "embed/given_options.h"
#include "server/server.h"

namespace martlet {
namespace {

using Preparation = std::function<absl::StatusOr<server::Start>()>;

/// Blocks signals in the calling thread while it lives. A thread that starts meanwhile inherits the
/// mask, so it never takes a signal of the program, and its own SIGPIPE or SIGXFSZ has no effect.
class BlockedSignals {
 public:
  BlockedSignals() {
    sigset_t blocked;
    ::sigfillset(&blocked);
    // The program's crash handlers and system call filters must keep working.
    for (const int fault : {SIGSEGV, SIGBUS, SIGFPE, SIGILL, SIGSYS, SIGTRAP}) {
      ::sigdelset(&blocked, fault);
    }
    ::pthread_sigmask(SIG_BLOCK, &blocked, &before_);
  }
  ~BlockedSignals() { ::pthread_sigmask(SIG_SETMASK, &before_, nullptr); }
  BlockedSignals(const BlockedSignals&) = delete;
  BlockedSignals& operator=(const BlockedSignals&) = delete;

 private:
  sigset_t before_{};
};

Error Refusal(const absl::Status& status) {
  return {Error::Code::kConfiguration, std::string(status.message())};
}

absl::StatusOr<server::Start> PrepareFile(const std::string& path) {
  if (path.empty()) return absl::InvalidArgumentError("the path of the configuration is empty");
  config::SystemEnvironment environment;
  auto prepared = server::Prepare(std::array<std::string_view, 2>{"-c", path}, environment);
  if (auto* start = std::get_if<server::Start>(&prepared)) return std::move(*start);
  constexpr std::string_view kProgram = "nats-server: ";
  std::string_view text = std::get<ops::ExitNow>(prepared).err;
  if (text.starts_with(kProgram)) text.remove_prefix(kProgram.size());
  while (text.ends_with('\n')) text.remove_suffix(1);
  return absl::InvalidArgumentError(std::string(text));
}

Error Serve(const Preparation& prepare, embed::Exchange& exchange) {
  base::NameThisThread("martlet");
  absl::StatusOr<server::Start> start = prepare();
  if (!start.ok()) return Refusal(start.status());
  const ClusterOptions& cluster = start->options.cluster;
  if (!exchange.listens() && cluster.port != 0 && !cluster.no_advertise) {
    return {Error::Code::kConfiguration,
            "a server without a client port has no address to advertise: set cluster.no_advertise"};
  }
  if (server::Server(*std::move(start), program_invocation_name, &exchange).Run() == 0) return {};
  return {Error::Code::kSystem, "cannot listen for clients: the log has the reason"};
}

}  // namespace

struct Server::Parts {
  Error Launch(const Preparation& prepare) {
    if (Error error = exchange->BeginStart()) return error;
    try {
      const BlockedSignals blocked;
      thread = std::thread(base::AsGuest(
          [prepare, shared = exchange] { shared->OnEnded(Serve(prepare, *shared)); }, exchange));
    } catch (const std::system_error& error) {
      exchange->OnEnded(
          {Error::Code::kSystem, "cannot start a thread: " + base::GoErrno(error.code().value())});
    }
    return exchange->AwaitStart();
  }

  std::shared_ptr<embed::Exchange> exchange;
  std::thread thread;  // the control shard
};

Server::Server(Embedding embedding) : parts_(std::make_unique<Parts>()) {
  parts_->exchange = std::make_shared<embed::Exchange>(std::move(embedding));
}

Server::~Server() {
  if (!parts_->thread.joinable()) return;
  const bool halted = Stop(std::chrono::milliseconds::max()).code == Error::Code::kFault;
  parts_->exchange->CloseLog();
  halted ? parts_->thread.detach() : parts_->thread.join();
}

Error Server::Start(const Options& options) {
  return parts_->Launch([options]() -> absl::StatusOr<server::Start> {
    absl::StatusOr<Options> accepted = embed::AcceptOptions(options);
    if (!accepted.ok()) return accepted.status();
    return server::Start{.options = *std::move(accepted)};
  });
}

Error Server::StartFromFile(const std::string& path) {
  return parts_->Launch([path] { return PrepareFile(path); });
}

Error Server::WaitUntilReady(std::chrono::milliseconds timeout) {
  return parts_->exchange->AwaitReady(timeout);
}

Error Server::Connect(int& fd) {
  fd = -1;
  std::array<int, 2> ends{};
  if (::socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends.data()) != 0) {
    return {Error::Code::kSystem, "cannot create a socket pair: " + base::GoErrno(errno)};
  }
  base::UniqueFd callers(ends[0]);
  if (Error error = parts_->exchange->AddClient(base::UniqueFd(ends[1]))) return error;
  fd = callers.Release();
  return {};
}

Error Server::Reload() { return parts_->exchange->Reload(std::nullopt); }

Error Server::Reload(const Options& options) {
  absl::StatusOr<Options> accepted = embed::AcceptOptions(options, true);
  if (!accepted.ok()) return Refusal(accepted.status());
  return parts_->exchange->Reload(*std::move(accepted));
}

Error Server::Stop(std::chrono::milliseconds timeout) { return parts_->exchange->Stop(timeout); }

Server::State Server::state() const { return parts_->exchange->state(); }

BoundPorts Server::ports() const { return parts_->exchange->ports(); }

}  // namespace martlet
