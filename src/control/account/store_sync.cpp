#include "control/account/store_sync.h"

#include <algorithm>
#include <chrono>
#include <utility>

namespace martlet::control {
namespace {

constexpr uint64_t kFirstSyncPauseMs = 10;
constexpr uint64_t kAnswerGapMs = 1000;
constexpr char kFirstInboxToken[] = "first-pack";
constexpr char kEndOfWaitingServer[] = "?";

uint64_t SyncIntervalMs(const ResolverOptions& options) {
  const int64_t given = std::chrono::ceil<std::chrono::milliseconds>(options.interval).count();
  return given > 0 ? static_cast<uint64_t>(given) : 60'000;
}

}  // namespace

StoreSync::StoreSync(StoreThread& store, AccountLookups& accounts, ResolverSender& sender,
                     base::TimerWheel& timers, base::Log& log, const ResolverOptions& options,
                     const std::string& inbox)
    : store_(store),
      accounts_(accounts),
      sender_(sender),
      timers_(timers),
      log_(log),
      is_cache_(options.kind == ResolverOptions::Kind::kCache),
      interval_ms_(SyncIntervalMs(options)),
      inbox_(inbox + "pack"),
      first_inbox_(inbox + kFirstInboxToken),
      pause_ms_(interval_ms_) {
  if (!is_cache_) timers_.Arm(ask_timer_, pause_ms_);
}

void StoreSync::Close() {
  ask_timer_.Disarm();
  pack_timer_.Disarm();
  begin_timer_.Disarm();
  hold_timer_.Disarm();
}

void StoreSync::HoldLogins() {
  first_.emplace();
  accounts_.HoldLogins();
  // The timers do not know yet how long the start has taken.
  timers_.Arm(begin_timer_, 1);
}

void StoreSync::OnBeginTimer() { timers_.Arm(hold_timer_, resolver::FirstExchange::kQuietMs); }

void StoreSync::OnHoldTimer() {
  using resolver::FirstExchange;
  if (!first_ || first_->is_late()) {
    LOG_WARN(log_, "DirResolver - The first sync is not complete, admitting JWT logins anyway");
    return Release();
  }
  timers_.Arm(hold_timer_, FirstExchange::kLongestMs - FirstExchange::kQuietMs);
  first_->OnQuietOver();
  ReleaseIfOver();
}

void StoreSync::ReleaseIfOver() {
  if (!first_ || !first_->is_over()) return;
  first_.reset();
  // After the jobs that merge the answers. The timer stays, for a disk that hangs.
  store_.Run(0, [this](resolver::Store&, resolver::News&) { return [this] { Release(); }; });
}

void StoreSync::Release() {
  first_.reset();
  begin_timer_.Disarm();
  hold_timer_.Disarm();
  accounts_.ReleaseLogins();
}

void StoreSync::OnGap() {
  if (first_) first_->OnGap();
  Hurry();
}

void StoreSync::Hurry() {
  if (first_) first_->OnExpected();
  cache_rounds_ = 3;
  pause_ms_ = kFirstSyncPauseMs;
  if (ask_timer_.armed() && ask_timer_.expires() <= timers_.now() + pause_ms_) return;
  timers_.Arm(ask_timer_, pause_ms_);
}

void StoreSync::Ask() {
  if (timers_.now() < busy_until_ms_ || store_.is_full()) {
    return timers_.Arm(ask_timer_, std::min(pause_ms_, kAnswerGapMs));
  }
  pause_ms_ = std::min(2 * pause_ms_, interval_ms_);
  timers_.Arm(ask_timer_, pause_ms_);
  // After the jobs that merge the last answer.
  busy_until_ms_ = UINT64_MAX;
  store_.Run(0, [this](resolver::Store& store, resolver::News&) {
    return [this, hash = store.Hash(SecondsNow())] {
      busy_until_ms_ = 0;
      if (first_) first_->OnExpected();
      sender_.Send(std::string(shard::kClaimsPackSubject), hash, first_ ? first_inbox_ : inbox_);
    };
  });
}

bool StoreSync::IsNeeded(std::string_view line) {
  if (!is_cache_) return true;
  const size_t start = line.starts_with('-') ? 1 : 0;
  const size_t bar = line.find('|');
  if (bar == line.npos) return false;
  const auth::AccountClaims* const claims = accounts_.ClaimsOf(line.substr(start, bar - start));
  return claims != nullptr && claims->jwt != line.substr(bar + 1);
}

void StoreSync::OnAnswer(const shard::ResolverMessage& answer) {
  if (answer.is_unheard) {
    if (first_) first_->OnUnheard();
    return;
  }
  const bool sender_waits = answer.body == kEndOfWaitingServer;
  const bool ends = answer.body.empty() || sender_waits;
  if (busy_until_ms_ != UINT64_MAX) busy_until_ms_ = ends ? 0 : timers_.now() + kAnswerGapMs;
  if (ends && first_) {
    Merge();  // which may find a gap
    first_->OnEnd(sender_waits);
  }
  if (sender_waits) return;
  if (ends && is_cache_) {
    // The hash of a cache never matches, so each round brings all JWTs.
    pause_ms_ = std::max(pause_ms_, 2 * kAnswerGapMs);
    --cache_rounds_ > 0 ? timers_.Arm(ask_timer_, pause_ms_) : ask_timer_.Disarm();
  }
  for (std::string_view rest = answer.body; !rest.empty();) {
    const std::string_view line = rest.substr(0, rest.find('\n'));
    rest.remove_prefix(std::min(line.size() + 1, rest.size()));
    if (IsNeeded(line)) answers_.append(line).push_back('\n');
  }
}

void StoreSync::MergeAnswers() {
  Merge();
  ReleaseIfOver();
}

void StoreSync::Merge() {
  std::string lines = std::exchange(answers_, {});
  if (lines.empty()) return;
  if (store_.is_full()) return OnGap();
  const size_t bytes = lines.size();
  store_.Run(bytes, [pack = std::move(lines)](resolver::Store& store, resolver::News& news) {
    store.Merge(pack, SecondsNow(), news);
    return StoreThread::Then();
  });
}

void StoreSync::OnRequest(const shard::ResolverMessage& request) {
  if (request.reply.empty()) return;
  if (packs_ >= kPacksMax) {
    LOG_ERROR(log_, "DirResolver - Pack request error: too many requests");
    return;
  }
  ++packs_;
  const Pack pack = {
      .reply = request.reply,
      .is_for_server = !request.body.empty(),  // tools send no hash
      .tells_of_wait = accounts_.holds_logins() && request.reply.ends_with(kFirstInboxToken)};
  store_.Run(request.body.size(),
             [this, pack, hash = request.body](resolver::Store& store, resolver::News&) {
               return [this, pack, is_same = store.Hash(SecondsNow()) == hash] {
                 if (!is_same) return Continue(pack);
                 --packs_;
                 SendEnd(pack);
               };
             });
}

// A server that was away must also learn that an account has expired meanwhile.
void StoreSync::Continue(Pack pack) {
  constexpr size_t kPieceBytes = size_t{128} << 10U;
  constexpr uint64_t kPiecePauseMs = 2;
  store_.Run(0, [this, next = std::move(pack)](resolver::Store& store, resolver::News&) mutable {
    auto piece = store.Pack(next.cursor, kPieceBytes, next.is_for_server, SecondsNow());
    return [this, next, lines = std::move(piece)]() mutable {
      if (!lines.ok()) {
        --packs_;
        // Without the empty message, nobody takes the answer for complete.
        LOG_ERROR(log_, "DirResolver - Pack request error: %s",
                  std::string(lines.status().message()).c_str());
      } else if (lines->empty()) {
        --packs_;
        SendEnd(next);
      } else {
        shard::ResolverBatch batch;
        for (std::string& line : *lines)
          batch.messages.push_back({next.reply, {}, std::move(line)});
        sender_.Send(std::move(batch));
        paused_.push_back(next);
        if (!pack_timer_.armed()) timers_.Arm(pack_timer_, kPiecePauseMs);
      }
    };
  });
}

void StoreSync::SendEnd(const Pack& pack) {
  sender_.Send(pack.reply, pack.tells_of_wait ? kEndOfWaitingServer : "");
}

void StoreSync::OnPackTimer() {
  for (Pack& pack : std::exchange(paused_, {})) Continue(std::move(pack));
}

}  // namespace martlet::control
