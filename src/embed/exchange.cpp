#include "embed/exchange.h"

#include <algorithm>
#include <cerrno>
#include <cstddef>
#include <fcntl.h>
#include <string>
#include <sys/eventfd.h>
#include <utility>

namespace martlet::embed {
namespace {

using State = Server::State;

constexpr size_t kFaultBytesMax = 512;

// A longer time, such as milliseconds::max(), would overflow the clock.
std::chrono::milliseconds Bounded(std::chrono::milliseconds timeout) {
  return std::clamp<std::chrono::milliseconds>(timeout, {}, std::chrono::years(100));
}

LogSeverity SeverityOf(base::LogLevel level) {
  switch (level) {
    case base::LogLevel::kTrace:
      return LogSeverity::kTrace;
    case base::LogLevel::kDebug:
      return LogSeverity::kDebug;
    case base::LogLevel::kInfo:
      return LogSeverity::kInfo;
    case base::LogLevel::kWarning:
      return LogSeverity::kWarning;
    case base::LogLevel::kError:
      return LogSeverity::kError;
    case base::LogLevel::kFatal:
      break;
  }
  return LogSeverity::kFatal;
}

}  // namespace

Exchange::Exchange(Embedding embedding)
    : listens_(embedding.listen), log_(std::move(embedding.log)) {
  failure_.message.reserve(kFaultBytesMax);  // OnFault() cannot allocate
}

Error Exchange::BeginStart() {
  const std::lock_guard lock(mutex_);
  if (state_ != State::kNew) return {Error::Code::kState, "a Server starts once: make a new one"};
  state_ = State::kStarting;
  return {};
}

Error Exchange::AwaitStart() {
  std::unique_lock lock(mutex_);
  changed_.wait(lock, [this] { return ports_ || ended(); });
  return failure_;
}

Error Exchange::AwaitReady(std::chrono::milliseconds timeout) {
  std::unique_lock lock(mutex_);
  if (!changed_.wait_for(lock, Bounded(timeout),
                         [this] { return state_ == State::kReady || ended(); })) {
    return {Error::Code::kTimeout, WrongState().message};
  }
  return ended() ? WrongState() : Error();
}

Error Exchange::AddClient(base::UniqueFd socket) {
  const std::lock_guard lock(mutex_);
  if (state_ != State::kReady) return WrongState();
  requests_.clients.push_back(std::move(socket));
  WakeServer();
  return {};
}

Error Exchange::Reload(std::optional<Options> options) {
  const std::lock_guard one_at_a_time(reload_mutex_);
  std::unique_lock lock(mutex_);
  if (state_ != State::kStarting && state_ != State::kReady) return WrongState();
  reload_options_ = std::move(options);
  reloading_ = Reloading::kRequested;
  requests_.reload = true;
  WakeServer();
  changed_.wait(lock, [this] { return reloading_ == Reloading::kNo || state_ > State::kReady; });
  if (reloading_ != Reloading::kNo) return WrongState();
  if (reload_outcome_.ok()) return {};
  return {Error::Code::kConfiguration, std::string(reload_outcome_.message())};
}

Error Exchange::Stop(std::chrono::milliseconds timeout) {
  std::unique_lock lock(mutex_);
  state_ = state_ == State::kNew ? State::kStopped : std::max(state_, State::kStopping);
  changed_.notify_all();
  requests_.stop = true;
  WakeServer();
  if (changed_.wait_for(lock, Bounded(timeout), [this] { return ended(); })) return failure_;
  return {Error::Code::kTimeout, "the server is still stopping: call Stop again to wait longer"};
}

void Exchange::CloseLog() {
  const std::lock_guard lock(log_mutex_);
  log_ = nullptr;
}

State Exchange::state() const {
  const std::lock_guard lock(mutex_);
  return state_;
}

BoundPorts Exchange::ports() const {
  const std::lock_guard lock(mutex_);
  return ports_.value_or(BoundPorts());
}

void Exchange::OnEnded(Error error) {
  const std::lock_guard lock(mutex_);
  if (error && !failure_) failure_ = std::move(error);
  state_ = failure_ ? State::kFailed : State::kStopped;
  requests_ = {};
  wake_.Reset();
  changed_.notify_all();
}

absl::StatusOr<base::UniqueFd> Exchange::WatchRequests() {
  const std::lock_guard lock(mutex_);
  // Readable from the start, because requests may be waiting already.
  wake_.Reset(::eventfd(1, EFD_CLOEXEC | EFD_NONBLOCK));
  base::UniqueFd copy(wake_ ? ::fcntl(wake_.get(), F_DUPFD_CLOEXEC, 0) : -1);
  if (!copy) return absl::ErrnoToStatus(errno, "cannot create an eventfd");
  return copy;
}

control::Embedder::Requests Exchange::TakeRequests() {
  const std::lock_guard lock(mutex_);
  eventfd_t count = 0;
  ::eventfd_read(wake_.get(), &count);
  return std::exchange(requests_, {});
}

void Exchange::OnStarted(const BoundPorts& ports) {
  const std::lock_guard lock(mutex_);
  ports_ = ports;
  changed_.notify_all();
}

void Exchange::OnFailure(std::string_view reason) {
  const std::lock_guard lock(mutex_);
  if (failure_) return;
  failure_.message = reason;
  failure_.code = Error::Code::kSystem;
}

std::optional<Options> Exchange::OnReloadBegins() {
  const std::lock_guard lock(mutex_);
  if (reloading_ != Reloading::kRequested) return std::nullopt;
  reloading_ = Reloading::kRunning;
  requests_.reload = false;  // this reload serves the request, whatever has caused it
  return std::exchange(reload_options_, std::nullopt);
}

void Exchange::OnReloadEnds(const absl::Status& outcome) {
  const std::lock_guard lock(mutex_);
  if (reloading_ != Reloading::kRunning) return;
  reloading_ = Reloading::kNo;
  reload_outcome_ = outcome;
  changed_.notify_all();
}

void Exchange::OnLog(const base::LogLine& line) {
  std::string_view text = line.text;
  if (text.ends_with('\n')) text.remove_suffix(1);
  const std::lock_guard lock(log_mutex_);
  try {
    if (log_) log_(SeverityOf(line.level), text);
  } catch (...) {  // NOLINT(bugprone-empty-catch)
    // A callback that throws loses its line, and the server continues.
  }
}

void Exchange::OnFault(std::string_view reason) {
  const std::lock_guard lock(mutex_);
  if (ended()) return;
  failure_.code = Error::Code::kFault;
  failure_.message = reason.substr(0, kFaultBytesMax);
  state_ = State::kFailed;
  requests_.clients.clear();
  requests_.stop = true;  // the threads that still run send their clients away
  WakeServer();
  changed_.notify_all();
}

void Exchange::Advance(State state) {
  const std::lock_guard lock(mutex_);
  state_ = std::max(state_, state);
  changed_.notify_all();
}

Error Exchange::WrongState() const {
  if (failure_) return failure_;
  if (state_ == State::kNew) return {Error::Code::kState, "the server has not been started"};
  if (state_ == State::kStarting) return {Error::Code::kState, "the server is not ready yet"};
  return {Error::Code::kState, ended() ? "the server has stopped" : "the server is stopping"};
}

void Exchange::WakeServer() const {
  if (wake_) ::eventfd_write(wake_.get(), 1);
}

}  // namespace martlet::embed
