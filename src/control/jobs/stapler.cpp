#include "control/jobs/stapler.h"

#include <algorithm>
#include <chrono>
#include <ctime>
#include <utility>

#include "base/go_text.h"

namespace martlet::control {
namespace {

constexpr int64_t kRetrySeconds = 120;
constexpr int64_t kUnknownSeconds = int64_t{24} * 3600;  // where the responder names no time

int64_t PauseFor(int64_t next_update) {
  if (next_update == 0) return kUnknownSeconds;
  const int64_t left = next_update - ::time(nullptr);
  return left <= 0 ? kRetrySeconds : std::max<int64_t>(left / 2, 1);
}

std::string When(int64_t next_update) {
  return "next update " + base::GoTime(next_update * 1'000'000'000) + ", checking again in " +
         base::GoDuration(std::chrono::seconds(PauseFor(next_update)));
}

}  // namespace

Stapler::Stapler(io::Loop& loop, base::TimerWheel& timers, base::Log& log,
                 std::function<void()> stop)
    : loop_(loop),
      timers_(timers),
      log_(log),
      stop_(std::move(stop)),
      worker_("ocsp", &Stapler::Fetch) {}

Stapler::Result Stapler::Fetch(const Certificate& certificate) {
  return {certificate, transport::Stapling::Fetch(*certificate.context, certificate.options)};
}

void Stapler::Watch(const session::ServerSettings& settings, bool have_staples) {
  certificates_.clear();
  timer_.Disarm();
  const StaplingOptions& options = settings.options.stapling;
  const session::Listeners& listeners = settings.listeners;
  for (const session::TlsPointer* context :
       {&listeners.tls, &listeners.websocket_tls, &listeners.mqtt_tls, &listeners.monitor_tls}) {
    if (*context == nullptr || !transport::Stapling::IsWanted(**context, options)) continue;
    const Certificate& one = certificates_.emplace_back(Certificate{*context, options});
    if (!have_staples) continue;
    const int64_t next_update = transport::Stapling::NextUpdate(**context);
    ArmFor(next_update);
    if (context == &listeners.monitor_tls) continue;  // it shows the same as clients are shown
    LOG_INFO(log_, "OCSP Stapling enabled for Client connections");
    LOG_INFO(log_, "Found OCSP status for Client certificate at '%s': good, %s", one.file().c_str(),
             When(next_update).c_str());
  }
  if (!have_staples && !certificates_.empty()) AskAgain();
}

void Stapler::ArmFor(int64_t next_update) {
  const uint64_t pause_ms = static_cast<uint64_t>(PauseFor(next_update)) * 1000;
  if (timer_.armed() && timer_.expires() <= timers_.now() + pause_ms) return;
  timer_.Disarm();
  timers_.Arm(timer_, pause_ms);
}

void Stapler::AskAgain() {
  if (closing_) return;
  if (!ready_.in_flight()) loop_.PollReadable(ready_, worker_.ready_fd());
  for (const Certificate& certificate : certificates_) worker_.Ask(certificate);
}

void Stapler::OnReady(const io::Completion& done) {
  for (const Result& result : worker_.TakeAnswers()) OnResult(result);
  if (!done.more && !closing_) loop_.PollReadable(ready_, worker_.ready_fd());
}

void Stapler::OnResult(const Result& result) {
  const Certificate& certificate = result.certificate;
  const bool used =
      std::any_of(certificates_.begin(), certificates_.end(),
                  [&](const Certificate& one) { return one.context == certificate.context; });
  if (!used || closing_) return;
  const std::string& file = certificate.file();
  const transport::Stapling::Answer& answer = result.answer;
  if (!answer.status.ok()) {
    LOG_ERROR(log_, "Bad OCSP status update for certificate '%s': %s, trying again in %s",
              file.c_str(), std::string(answer.status.message()).c_str(),
              base::GoDuration(std::chrono::seconds(kRetrySeconds)).c_str());
    return ArmFor(::time(nullptr));
  }
  if (answer.verdict == "good") {
    LOG_INFO(log_, "Received OCSP status for Client certificate '%s': good, %s", file.c_str(),
             When(answer.next_update).c_str());
    return ArmFor(answer.next_update);
  }
  LOG_ERROR(log_, "Received OCSP status for Client certificate '%s': %s", file.c_str(),
            answer.verdict.c_str());
  if (transport::Stapling::IsStrict(*certificate.context, certificate.options)) return stop_();
  ArmFor(answer.next_update);
}

void Stapler::Close() {
  closing_ = true;
  timer_.Disarm();
  if (ready_.in_flight()) loop_.Cancel(ready_);
}

}  // namespace martlet::control
