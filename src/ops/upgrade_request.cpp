#include "ops/upgrade_request.h"

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <csignal>
#include <random>
#include <thread>

#include "base/go_text.h"

namespace martlet::ops {
namespace {

constexpr char kUpgradeKey[] = "upgrade";
constexpr char kHeartbeatKey[] = "upgrade.heartbeats";
constexpr char kSucceeded = '+';
constexpr char kFailed = '-';

std::string KeyOfResult(uint32_t id) { return std::string(kUpgradeKey) + "." + std::to_string(id); }

absl::StatusOr<std::string> ReadResult(const std::string& text) {
  if (text.starts_with(kSucceeded)) return text.substr(1);
  return absl::FailedPreconditionError(text.empty() ? text : text.substr(1));
}

// The server may be writing its state, or be in the middle of an exec.
absl::StatusOr<PublishedState::Values> ReadSteadyState(const std::string& path) {
  constexpr int kAttempts = 100;
  for (int attempt = 1;; ++attempt) {
    absl::StatusOr<PublishedState::Values> state = PublishedState::Read(path);
    if (state.ok() || attempt == kAttempts) return state;
    std::this_thread::sleep_for(std::chrono::milliseconds(5));
  }
}

}  // namespace

std::optional<UpgradeRequest> UpgradeRequest::Of(uint32_t value) {
  return value > 1 ? std::optional(UpgradeRequest{value}) : std::nullopt;
}

// Not SIGRTMIN, whose value depends on the C library.
int UpgradeSignal() { return 50; }

void UpgradeResults::Add(UpgradeRequest request, const absl::StatusOr<std::string>& result) {
  results_.push_back({request.id, result.ok() ? kSucceeded + *result
                                              : kFailed + std::string(result.status().message())});
  if (results_.size() > kResultsMax) results_.pop_front();
}

std::optional<absl::StatusOr<std::string>> UpgradeResults::Find(UpgradeRequest request) const {
  const auto found = std::ranges::find(results_, request.id, &Result::id);
  if (found == results_.end()) return std::nullopt;
  return ReadResult(found->text);
}

void UpgradeResults::AddTo(PublishedState::Values& values) const {
  values.emplace(kUpgradeKey, std::to_string(handover::kFormat));
  values.emplace(kHeartbeatKey, std::to_string(heartbeats_));
  for (const Result& result : results_) values[KeyOfResult(result.id)] = result.text;
}

void UpgradeResults::Export(handover::Writer& out) const {
  const handover::Writer::Group all(out);
  for (const Result& result : results_) {
    out.Number(result.id);
    out.Text(result.text);
  }
}

void UpgradeResults::Import(handover::Reader& in) {
  for (handover::Reader all = in.Group(); all.more() && results_.size() < kResultsMax;)
    results_.push_back({all.As<uint32_t>(), std::string(all.Text())});
}

absl::StatusOr<std::string> RequestUpgrade(pid_t pid, bool is_dry_run,
                                           std::chrono::milliseconds timeout) {
  if (::kill(pid, 0) != 0) return absl::UnavailableError(base::GoErrno(errno));
  absl::StatusOr<std::string> path = PublishedState::Find(pid);
  if (!path.ok()) return path.status();
  absl::StatusOr<PublishedState::Values> state = ReadSteadyState(*path);
  if (!state.ok()) return state.status();
  if (!state->contains(kUpgradeKey))
    return absl::FailedPreconditionError(
        "the server is of a release without upgrades in place: restart it");

  std::random_device entropy;
  const uint32_t number = std::uniform_int_distribution<uint32_t>(1, INT32_MAX / 2)(entropy);
  const uint32_t id = UpgradeRequest::Numbered(number, is_dry_run).id;
  sigval value = {};
  value.sival_int = static_cast<int>(id);
  if (::sigqueue(pid, UpgradeSignal(), value) != 0)
    return absl::UnavailableError(base::GoErrno(errno));
  // Each step has a timeout in the server, which leaves one that is stopped or hangs.
  auto give_up_at = std::chrono::steady_clock::now() + timeout;
  std::string heartbeats = (*state)[kHeartbeatKey];
  while (std::chrono::steady_clock::now() < give_up_at) {
    std::this_thread::sleep_for(std::chrono::milliseconds(10));
    state = ReadSteadyState(*path);
    if (!state.ok()) return absl::UnavailableError("the server has ended: see its log");
    const std::string& text = (*state)[KeyOfResult(id)];
    if (!text.empty()) return ReadResult(text);
    if (heartbeats == (*state)[kHeartbeatKey]) continue;
    heartbeats = (*state)[kHeartbeatKey];
    give_up_at = std::chrono::steady_clock::now() + timeout;
  }
  return absl::DeadlineExceededError("the server has not answered for " +
                                     base::GoDuration(timeout) +
                                     ": see its log, and restart it if it hangs");
}

}  // namespace martlet::ops
