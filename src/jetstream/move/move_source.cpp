#include "jetstream/move/move_source.h"

#include <algorithm>

#include "jetstream/consumer/consumer.h"
#include "jetstream/headers.h"
#include "jetstream/move/move_steps.h"
#include "jetstream/offload/stream_offload.h"
#include "jetstream/shared/wire.h"

namespace martlet::jetstream {

MoveSource::MoveSource(Stream& stream, StreamWriter& writer)
    : stream_(stream),
      writer_(writer),
      pulls_(context_, context_.settings.system_account.value(), MovePullSubject(move_.id),
             Handler::Bind<&MoveSource::OnPull>(this)) {
  checks_publishes_ = stream.config().is_hidden();
  if (checks_publishes_) marks_.emplace(stream, subject::MoveRank::kTarget);
  stream.set_observer([this](const Operation& operation) { OnOperation(operation); });
}

bool MoveSource::Follow(bool was_serving) {
  const StreamConfig& config = stream_.config();
  if (!config.is_leaving() || config.move.value().id != move_.id) return false;
  if (was_serving && config.is_hidden()) {
    base::RareState("a move is decided");
    is_draining_ = listens_ = checks_publishes_ = true;
    switches_until_ = context_.timers.now() + kSwitchMs;
    marks_.emplace(stream_, subject::MoveRank::kTarget);
    (void)marks_->AreKnown();
    context_.timers.Arm(timer_, 1);
  }
  return true;
}

// It parks a turn after it has stopped listening, so that it stores all that was queued.
void MoveSource::OnTimer() {
  if (listens_) {
    context_.timers.Arm(timer_, 1);
    if (marks_.value().AreKnown()) listens_ = false;
    return;
  }
  base::RareState("the source of a move parks");
  is_draining_ = false;
  stream_.intake().Configure();
  stream_.OfferDirectGet();
  // Their clients ask again, and reach the target.
  for (const auto& [name, consumer] : stream_.consumers())
    consumer->Finish("408 Request Timeout", true);
  if (const std::optional<MovePull> pull = std::exchange(waiting_, std::nullopt)) Answer(*pull);
}

void MoveSource::OnOperation(const Operation& operation) {
  const auto note = [this](uint64_t sequence, bool is_erased) {
    if (sequence <= sent_up_to_) removed_.push_back(2 * sequence + (is_erased ? 1 : 0));
  };
  if (const auto* const remove = std::get_if<op::Remove>(&operation)) note(remove->sequence, false);
  if (const auto* const erase = std::get_if<op::Erase>(&operation)) note(erase->sequence, true);
  if (removed_.size() < kNotesMax) return;
  session_ = sent_up_to_ = 0;
  removed_.clear();
}

bool MoveSource::AddRuns(const MovePull& pull, MovePage& page) {
  constexpr size_t kComparedMax = 16 * kSliceSteps;
  std::vector<uint64_t> found;
  log_.Collect({}, pull.compared_to + 1, kComparedMax, found);
  page.up_to = std::min(pull.last_sequence,
                        found.size() == kComparedMax ? found.back() : page.last_sequence);
  for (const uint64_t sequence : found) {
    if (sequence > page.up_to) break;
    if (page.runs.empty() || page.runs.back() + 1 != sequence)
      page.runs.insert(page.runs.end(), 2, sequence);
    page.runs.back() = sequence;
  }
  store::StoredMessage last;
  if (!page.runs.empty() && !stream_.ReadHead(page.runs.back(), last)) return false;
  page.sample = {last.sequence, last.time_ns};
  return true;
}

bool MoveSource::AddMessages(const MovePull& pull, MovePage& page) {
  constexpr uint64_t kPageBytesMax = 4 << 20;
  const uint64_t bytes_max =
      std::min({pull.bytes_max, kPageBytesMax,
                static_cast<uint64_t>(context_.settings.max_pending_bytes) / 16});
  const store::SubjectFilter all;
  Slice slice(context_);
  uint64_t at = log_.Next(all, pull.last_sequence + 1);
  for (uint64_t bytes = 0; at != 0 && bytes <= bytes_max; at = log_.Next(all, at + 1)) {
    store::StoredMessage one;
    if (!stream_.Read(at, one)) {
      if (AwaitsBucket(context_)) break;
      return false;
    }
    page.messages.push_back({at, one.time_ns, std::string(one.subject), std::string(one.headers),
                             std::string(one.body)});
    bytes += log_.SizeOf(one.subject, one.headers, one.body);
    context_.steps += StepsFor(one.body.size());
    slice.YieldIfUsed();
  }
  page.up_to = at == 0 ? page.last_sequence : at - 1;
  AddRemovedIds(pull.last_sequence, bytes_max, page);
  return true;
}

// The replicas of the target learn ids only from messages. If there are many, the page ends
// earlier.
void MoveSource::AddRemovedIds(uint64_t after, uint64_t bytes_max, MovePage& page) {
  const auto add = [&](const RecentIds& ids) {
    uint64_t bytes = 0;
    ids.ForEachAfter(after, [&](const RecentIds::Id& id) {
      if (id.sequence > page.up_to) return false;
      if (log_.Has(id.sequence)) return true;
      if (bytes == 0) base::RareState("ids of removed messages go to another cluster");
      page.messages.push_back(
          {.sequence = id.sequence, .time_ns = id.time_ns, .subject = "_", .is_removed = true});
      AddHeader(page.messages.back().headers, "Nats-Msg-Id", id.text);
      bytes += sizeof(MovedMessage) + id.text.size();
      if (bytes > bytes_max) page.up_to = id.sequence;
      return true;
    });
  };
  if (context_.earlier_ids != nullptr) add(*context_.earlier_ids);
  add(writer_.ids());
  std::vector<MovedMessage>& all = page.messages;
  std::erase_if(all, [&](const MovedMessage& one) { return one.sequence > page.up_to; });
  std::ranges::sort(all, {}, &MovedMessage::sequence);
  all.erase(std::ranges::unique(all, {}, &MovedMessage::sequence).begin(), all.end());
}

MoveEnd MoveSource::MakeEnd() {
  MoveEnd end = {.messages = log_.state().messages,
                 .sources = stream_.storage().positions().Records()};
  for (const auto& [name, consumer] : stream_.consumers())
    end.consumers.push_back(consumer->Record());
  handover::Writer batches;
  size_t bytes_left = 4 << 20;
  stream_.intake().Export(batches, bytes_left);
  end.batches = batches.bytes();
  return end;
}

void MoveSource::OnPull(const Incoming& message) {
  const std::optional<MovePull> pull = ReadMovePull(message.body);
  if (pull) is_draining_ ? (void)(waiting_ = pull) : Answer(*pull);
}

void MoveSource::Answer(MovePull pull) {
  constexpr size_t kRemovalsMax = 8 * kSliceSteps;
  if (stream_.storage().failed()) return;
  if (session_ == 0) session_ = context_.random.Next() | 1U;
  if (pull.session != session_) {
    pull.compared_to = 0;
    pull.removals = removals_taken_;
  }
  if (pull.removals < removals_taken_ || pull.removals - removals_taken_ > removed_.size()) return;
  for (; removals_taken_ < pull.removals; ++removals_taken_) removed_.pop_front();
  const store::LogState state = log_.state();
  MovePage page = {pull.serial,         session_,           state.first_sequence,
                   state.last_sequence, state.last_time_ns, stream_.config().is_hidden()};
  page.removed.assign(removed_.begin(), removed_.begin() + static_cast<ptrdiff_t>(std::min(
                                                               removed_.size(), kRemovalsMax)));
  page.removals = removals_taken_ + page.removed.size();
  if (!(pull.compared_to < pull.last_sequence ? AddRuns(pull, page) : AddMessages(pull, page)))
    return;
  sent_up_to_ = std::max(sent_up_to_, page.up_to);
  if (page.up_to == page.last_sequence && page.removed.size() == removed_.size() &&
      stream_.jobs().empty()) {
    if (stream_.is_parked()) page.end = MakeEnd();
    if (!page.is_frozen && pull.is_listening) ReportMove(stream_, MoveReport::Kind::kCaughtUp);
  }
  SendToOtherCopy(stream_, MovePageSubject(move_.id), ToWire(page));
}

}  // namespace martlet::jetstream
