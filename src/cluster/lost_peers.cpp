#include "cluster/lost_peers.h"

#include <algorithm>
#include <optional>

namespace martlet::cluster {
namespace {

constexpr uint64_t kDelayMinMs = 1000;
constexpr uint64_t kDelayMaxMs = 30'000;
constexpr uint64_t kKeptMs = uint64_t{24} * 3'600'000;
constexpr uint32_t kJitterMs = 100;
constexpr int kQuickTries = 60;

}  // namespace

void LostPeers::Add(const std::string& id, const base::Url& url, bool known, uint64_t delay_ms) {
  if (id.empty() || (peers_.size() >= kMax && !peers_.contains(id))) return;
  const auto [at, fresh] = peers_.try_emplace(id);
  if (!fresh) return;
  at->second.url = url;
  at->second.quick_tries = known ? kQuickTries : 0;
  at->second.forget_at_ms = core_.now_ms() + kKeptMs;
  SetTimer(id, delay_ms);
}

void LostPeers::SetTimer(const std::string& id, uint64_t delay_ms) {
  due_.Set(id, core_.now_ms() + delay_ms + core_.random().Below(kJitterMs));
}

bool LostPeers::Remove(const std::string& id) {
  due_.Clear(id);
  return peers_.erase(id) > 0;
}

void LostPeers::Clear() {
  peers_.clear();
  due_.ClearAll();
}

bool LostPeers::OnUp(const Link& link) {
  const bool was_lost = Remove(link.peer_id);
  if (!Remove(link.sought) && !was_lost) return false;
  for (auto& [id, entry] : peers_) {
    entry.delay_ms = kDelayMinMs;
    SetTimer(id, 0);
  }
  return was_lost;
}

void LostPeers::OnTimer() {
  while (const std::optional<std::string> id = due_.TakeDue(core_.now_ms())) {
    Entry& entry = peers_.at(*id);
    if (entry.forget_at_ms <= core_.now_ms()) {
      Remove(*id);
      continue;
    }
    SetTimer(*id, entry.delay_ms);
    if (entry.quick_tries > 0) {
      --entry.quick_tries;
    } else {
      entry.delay_ms = std::min(entry.delay_ms * 2, kDelayMaxMs);
    }
    core_.Dial(SeekAgain(entry.url, *id), 0);
  }
}

void LostPeers::Export(handover::Writer& out) const {
  const handover::Writer::Group group(out);
  for (const auto& [id, entry] : peers_) {
    const handover::Writer::Group one(out);
    out.Text(id);
    ExportUrl(entry.url, out);
    out.Number(entry.delay_ms);
    out.Number(static_cast<uint64_t>(entry.quick_tries));
    out.Number(entry.forget_at_ms);
    out.Number(due_.at(id));
  }
}

void LostPeers::Import(handover::Reader& in, const TimeShift& times) {
  for (handover::Reader peers = in.Group(); peers.more();) {
    handover::Reader fields = peers.Group();
    const std::string id(fields.Text());
    peers_[id] = {.url = ImportUrl(fields),
                  .delay_ms = std::clamp(fields.Number(), kDelayMinMs, kDelayMaxMs),
                  .quick_tries = static_cast<int>(std::min<uint64_t>(fields.Number(), kQuickTries)),
                  .forget_at_ms = times.Read(fields)};
    due_.Set(id, times.Read(fields));
  }
}

}  // namespace martlet::cluster
