#include "jetstream/stream/stream_loader.h"

#include <algorithm>
#include <memory>

#include "jetstream/account.h"
#include "jetstream/stream/stream_files.h"

namespace martlet::jetstream {

void StreamLoader::LoadAll() {
  StreamFiles::RemoveRemains(*context_.disk);
  Load({});
}

void StreamLoader::LoadClosed(const std::string& account) {
  if (const auto closed = closed_.extract(account)) {
    for (const std::string& id : closed.mapped()) Load(id);
  }
}

void StreamLoader::Load(const std::string& id, const std::string& known_reason) {
  const std::optional<OfflineStream> offline =
      id.empty() ? TryAll() : TryOne(id, !known_reason.empty());
  if (!offline) return;
  context_.offline.Add(*offline);
  if (offline->reason != known_reason) {
    context_.host.Report(base::LogLevel::kError,
                         offline->Describe() + "; it is offline and its files stay as they are");
  }
  if (!retry_timer_.armed()) context_.timers.Arm(retry_timer_, retry_ms_);
}

std::optional<OfflineStream> StreamLoader::TryAll() {
  const auto ids = StreamFiles::ListIds(*context_.disk);
  if (!ids) return OfflineStream{.reason = context_.disk->error(), .may_have_any_name = true};
  for (const std::string& id : *ids) Load(id);
  return std::nullopt;
}

std::optional<OfflineStream> StreamLoader::TryOne(const std::string& id, bool is_retry) {
  auto files = std::make_unique<StreamFiles>(*context_.disk, id);
  std::optional<StreamRecord> record = files->Load();
  const std::optional<StreamFiles::Stage> stage = files->ReadStage();
  if (stage == StreamFiles::Stage::kUnfinished) return std::nullopt;
  OfflineStream offline = {.id = id,
                           .reason = stage ? files->read_error() : context_.disk->error()};
  if (!record) {
    offline.may_have_any_name = !offline.reason.empty();
    if (offline.may_have_any_name) return offline;
    if (stage == StreamFiles::Stage::kBegun) return std::nullopt;
    offline.reason = "both copies of its configuration are damaged or missing";
    return offline;
  }

  offline.account = record->account;
  offline.name = record->config.name;
  offline.subjects = record->config.subjects;
  Account* const account = find_account_(offline.account);
  const OfflineStream* const other = context_.offline.Find(offline.account, offline.name);
  if (account == nullptr || account->Find(offline.name) != nullptr ||
      (other != nullptr && other->name == offline.name)) {
    context_.host.Report(
        base::LogLevel::kWarning,
        "Stream '" + offline.name + "' in streams/" + id + " belongs to account '" +
            offline.account + "', which has " +
            (account == nullptr ? "no JetStream now" : "another stream of that name") +
            "; it stays as it is");
    if (account == nullptr) AddClosed(offline.account, id);
    return std::nullopt;
  }
  if (!is_retry) {
    context_.host.Report(base::LogLevel::kInfo, "  Starting restore for stream '" +
                                                    offline.account + " > " + offline.name + "'");
  }
  if (offline.reason.empty())
    offline.reason = account->Restore(*std::move(record), std::move(files));
  if (offline.reason.empty()) return std::nullopt;
  return offline;
}

void StreamLoader::Retry() {
  constexpr uint64_t kRetryMaxMs = 30'000;
  // All other streams wait during an attempt, so attempts get a hundredth of the time at most.
  constexpr int64_t kPauseFactor = 100;
  constexpr int64_t kPauseMaxMs = 3'600'000;
  const int64_t began = context_.now();
  for (const OfflineStream& stream : context_.offline.All()) {
    context_.offline.Remove(stream);
    Load(stream.id, stream.reason);
  }
  context_.host.WantWork();
  if (context_.offline.size() == 0) {
    retry_ms_ = kFirstRetryMs;
    return;
  }
  retry_ms_ = std::min(2 * retry_ms_, kRetryMaxMs);
  const int64_t pause_ms =
      std::clamp<int64_t>((context_.now() - began) / kMillisecondNs * kPauseFactor, 0, kPauseMaxMs);
  context_.timers.Arm(retry_timer_, std::max(retry_ms_, static_cast<uint64_t>(pause_ms)));
}

}  // namespace martlet::jetstream
