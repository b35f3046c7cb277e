#include "jetstream/move/move_target.h"

#include <algorithm>

#include "jetstream/account.h"
#include "jetstream/headers.h"
#include "jetstream/move/move_steps.h"
#include "jetstream/shared/wire.h"

namespace martlet::jetstream {

MoveTarget::MoveTarget(Stream& stream, StreamWriter& writer) : stream_(stream), writer_(writer) {
  pages_.emplace(context_, context_.settings.system_account.value(), MovePageSubject(move_.id),
                 Handler::Bind<&MoveTarget::OnPage>(this));
  context_.awaits_move_tags = true;
  context_.timers.Arm(timer_, 1);
}

bool MoveTarget::Follow(bool /*was_serving*/) {
  if (pages_ && !stream_.config().is_hidden()) {
    base::RareState("a stream arrives");
    pages_.reset();
    consumer_inlets_.clear();
    marks_.reset();
    context_.awaits_move_tags = false;
    context_.timers.Arm(timer_, 1);
  }
  return !stream_.config().is_leaving() && !stream_.config().replacement;
}

bool MoveTarget::Check(const Incoming& message) {
  if (pages_) {
    held_.Add(message, false);
    return false;
  }
  checks_publishes_ = false;
  switches_until_ = 0;
  held_.Release();
  return true;
}

void MoveTarget::OnForConsumer(const Incoming& message) { held_.Add(message, true); }

// The marks come first, so that no server sends a copy here without a tag.
void MoveTarget::Listen() {
  base::RareState("the target of a move listens");
  listens_ = true;
  marks_.emplace(stream_, subject::MoveRank::kSource);
  stream_.intake().Configure();
  stream_.OfferDirectGet();
  for (const std::string& filter : ConsumerFiltersOf(stream_.name())) {
    consumer_inlets_.emplace_back(context_, stream_.account_id(), filter,
                                  Handler::Bind<&MoveTarget::OnForConsumer>(this));
  }
}

void MoveTarget::OnTimer() {
  constexpr uint64_t kReportMs = 100;
  if (!pages_) return (void)Check({});
  if (constexpr uint64_t kCheckMs = 500; stream_.config().offloads() && !bucket_check_.Passes())
    return context_.timers.Arm(timer_, kCheckMs);
  if (result_ == MoveReport::Kind::kNone) return Pull();
  // The source's mark ends with its copy, which this report allows. By then no server may tag for
  // the source any more, and a message without a tag must be held, even if the arrival comes later.
  if (result_ == MoveReport::Kind::kComplete && marks_) {
    if (!marks_->AreKnown() && !held_.IsUrgent()) return context_.timers.Arm(timer_, 1);
    marks_.reset();
    context_.awaits_move_tags = false;
  }
  stream_.storage().Sync();
  if (!stream_.storage().failed()) ReportMove(stream_, result_);
  context_.timers.Arm(timer_, kReportMs);
}

// A repeated pull keeps its serial, or a slow link would never bring a page in time.
void MoveTarget::Pull() {
  constexpr uint64_t kFirstMs = 500;
  constexpr uint64_t kLongestMs = 4000;
  if (timeout_ms_ == 0) pulled_at_ = context_.timers.now();
  timeout_ms_ = std::clamp(2 * timeout_ms_, kFirstMs, kLongestMs);
  pull_.last_sequence = log_.state().last_sequence;
  pull_.is_listening = marks_ && marks_->AreKnown() && !lacks_room_;
  if (pull_.is_listening && switches_until_ == 0)
    switches_until_ = context_.timers.now() + kSwitchMs;
  SendToOtherCopy(stream_, MovePullSubject(move_.id), ToWire(pull_));
  context_.timers.Arm(timer_, timeout_ms_);
}

void MoveTarget::OnPage(const Incoming& message) {
  constexpr uint64_t kPromptMs = 400;
  constexpr uint64_t kPollMs = 5;
  constexpr uint64_t kRoomMs = 1000;
  const std::optional<MovePage> page = ReadMovePage(message.body);
  if (!page || page->serial != pull_.serial) return;
  ++pull_.serial;
  timeout_ms_ = 0;
  // All accounts share the link.
  pull_.bytes_max = std::clamp<uint64_t>(
      context_.timers.now() < pulled_at_ + kPromptMs ? 2 * pull_.bytes_max : pull_.bytes_max / 2,
      64 << 10, 4 << 20);
  const Outcome outcome = Take(*page);
  if (!listens_ &&
      (page->is_frozen || (outcome == Outcome::kTaken && page->up_to == page->last_sequence)))
    Listen();
  if (result_ == MoveReport::Kind::kComplete && marks_) {
    marks_->Remove();
    switches_until_ = context_.timers.now() + kSwitchMs;
  }
  if (outcome == Outcome::kDiverged) result_ = MoveReport::Kind::kDiverged;
  if (!std::exchange(lacks_room_, outcome == Outcome::kNoRoom) && lacks_room_)
    context_.host.Report(base::LogLevel::kWarning,
                         "JetStream cannot store stream '" + stream_.Label() +
                             "', so its move waits: a limit is reached, or the disk fails");
  context_.timers.Arm(timer_, lacks_room_                                        ? kRoomMs
                              : page->up_to == page->last_sequence && !page->end ? kPollMs
                                                                                 : 1);
}

bool MoveTarget::RemoveRange(uint64_t first, uint64_t end) {
  const store::SubjectFilter all;
  Slice slice(context_);
  for (uint64_t at = first; (at = log_.Next(all, at)) != 0 && at < end; --removals_left_) {
    if (removals_left_ == 0 || !stream_.Remove(at)) return false;
    slice.YieldIfUsed();
  }
  return true;
}

// Either side may have lost what it had not synced.
MoveTarget::Outcome MoveTarget::Compare(const MovePage& page) {
  uint64_t at = pull_.compared_to + 1;
  for (size_t i = 0; i < page.runs.size(); i += 2) {
    if (!RemoveRange(at, page.runs[i])) return Outcome::kAgain;
    for (at = page.runs[i]; at <= page.runs[i + 1]; ++at) {
      if (!log_.Has(at)) return Outcome::kDiverged;
    }
  }
  if (store::StoredMessage own; !page.runs.empty() && (!log_.ReadHead(page.sample.sequence, own) ||
                                                       own.time_ns != page.sample.time_ns))
    return log_.read_refused() ? Outcome::kNoRoom : Outcome::kDiverged;
  return RemoveRange(at, page.up_to + 1) ? Outcome::kTaken : Outcome::kAgain;
}

MoveTarget::Outcome MoveTarget::Take(const MovePage& page) {
  if (page.last_sequence < log_.state().last_sequence) return Outcome::kDiverged;
  if (std::exchange(pull_.session, page.session) != page.session) pull_.compared_to = 0;
  pull_.removals = page.removals;
  removals_left_ = 16 * kSliceSteps;
  for (const uint64_t removed : page.removed) {
    if (removed % 2 != 0 && log_.PrepareRemoval(removed / 2) != nullptr)
      stream_.Apply(op::Erase{removed / 2});
    if (!RemoveRange(removed / 2, removed / 2 + 1)) pull_.session = 0;
  }
  if (pull_.session == 0 || !RemoveRange(1, page.first_sequence)) return Outcome::kAgain;
  if (pull_.compared_to < pull_.last_sequence) {
    if (const Outcome outcome = Compare(page); outcome != Outcome::kTaken) return outcome;
  }
  Slice slice(context_);
  for (const MovedMessage& one : page.messages) {
    const store::StoredMessage message = {one.sequence, one.time_ns, one.subject, one.headers,
                                          one.body};
    if (!writer_.HasRoomFor(message, page.is_frozen)) return Outcome::kNoRoom;
    stream_.SkipTo(one.sequence - 1, one.time_ns);
    stream_.Apply(op::Append{message});
    if (const std::string_view id = HeaderOf(one.headers, "Nats-Msg-Id");
        !id.empty() && one.time_ns > context_.now() - stream_.config().duplicate_window_ns)
      stream_.RecallRemovedId(id, one.sequence, one.time_ns);
    if (one.is_removed && !stream_.Remove(one.sequence)) return Outcome::kDiverged;
    pull_.compared_to = one.sequence;
    context_.steps += StepsFor(one.body.size());
    slice.YieldIfUsed();
  }
  stream_.SkipTo(page.up_to,
                 page.up_to == page.last_sequence ? page.last_time_ns : log_.state().last_time_ns);
  pull_.compared_to = page.up_to;
  return page.end ? TakeEnd(*page.end) : Outcome::kTaken;
}

MoveTarget::Outcome MoveTarget::TakeEnd(const MoveEnd& end) {
  if (end.messages != log_.state().messages) return Outcome::kDiverged;
  for (const SourceRecord& one : end.sources) {
    if (one.places.size() >= 2)
      stream_.Apply(op::SourcePosition{
          one.key, one.identity, {one.places.end()[-2], one.places.back()}, true});
  }
  if (!stream_.consumers().Import(end.consumers)) return Outcome::kNoRoom;
  handover::Failure failure;
  handover::Reader batches(end.batches, failure);
  stream_.intake().Import(batches);
  base::RareState("the target of a move has all");
  result_ = MoveReport::Kind::kComplete;
  return Outcome::kTaken;
}

}  // namespace martlet::jetstream
