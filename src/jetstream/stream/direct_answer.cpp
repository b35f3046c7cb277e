#include "jetstream/stream/direct_answer.h"

#include <algorithm>
#include <cstddef>
#include <string>

#include "base/go_text.h"
#include "jetstream/group_member.h"
#include "jetstream/headers.h"
#include "jetstream/offload/stream_offload.h"
#include "jetstream/rfc3339.h"
#include "jetstream/stream/message_finder.h"
#include "proto/stored_reads.h"

namespace martlet::jetstream {
namespace {

constexpr std::string_view kReadFailed = "500 Cannot Read Message";

int64_t BytesToSend(const store::StoredMessage& message) {
  return std::ssize(message.headers) + std::ssize(message.body);
}

}  // namespace

struct DirectAnswer::LinkTurn {
  void OnDue() { is_due = true; }

  bool is_due = false;
  size_t unsent = 0;  // parts of the batch that the outbox holds or has dropped
  Timer timer = Timer::Bind<&LinkTurn::OnDue>(this);
  std::shared_ptr<LinkSender> sender;
};

class DirectAnswer::LinkWait final : public Task {
 public:
  LinkWait(DirectAnswer answer, const std::shared_ptr<const StreamConfig>& origin)
      : origin_(origin), reply_(answer.reply_), answer_(std::move(answer)) {
    answer_.reply_ = reply_;
    NoteUnsent();
  }

  Progress Continue() override {
    const Context& context = answer_.context_;
    const GroupMember* const member = context.member;
    const bool is_due = std::exchange(answer_.turn_->is_due, false);
    // A leader that has stepped down goes on as a follower, unless its log is being replaced.
    if (has_failed_ ||
        (context.stream == nullptr &&
         (member == nullptr || member->log() == nullptr || (is_due && member->is_busy())))) {
      answer_.Status(kReadFailed);
      return Progress::kDone;
    }
    if (!is_due) return Progress::kWaits;
    answer_.waits_since_ms_ = context.timers.now();
    if (answer_.Continue()) return Progress::kDone;
    if (answer_.awaits_link_) {
      NoteUnsent();
      return Progress::kWaits;
    }
    Wait(std::move(answer_), origin_);
    return Progress::kDone;
  }
  void Interrupt() override { has_failed_ = true; }
  void OnResigned() override { has_failed_ |= answer_.turn_->unsent > 0; }
  bool delays_upgrade() const override { return false; }

 private:
  void NoteUnsent() {
    if (std::exchange(noted_, answer_.sent_) == answer_.sent_) return;
    ++answer_.turn_->unsent;
    answer_.context_.outbox.Defer([turn = answer_.turn_] { --turn->unsent; });
  }

  const std::shared_ptr<const StreamConfig> origin_;
  const std::string reply_;
  DirectAnswer answer_;
  int64_t noted_ = 0;
  bool has_failed_ = false;
};

void DirectAnswer::Start(Context& context, AccountId account,
                         const std::shared_ptr<const StreamConfig>& origin, GetRequest request,
                         std::string_view reply) {
  DirectAnswer answer(context, account, origin.get(), std::move(request), reply);
  if (!answer.Continue()) Wait(std::move(answer), origin);
}

void DirectAnswer::Wait(DirectAnswer answer, const std::shared_ptr<const StreamConfig>& origin) {
  constexpr size_t kTasksMax = 4096;
  Context& context = answer.context_;
  if (answer.awaits_link_) {
    if (context.tasks.size() >= kTasksMax) return (void)answer.Status("429 Too Many Requests");
    return context.tasks.push_back(std::make_unique<LinkWait>(std::move(answer), origin));
  }
  StreamOffload& offload = *context.offload;
  std::string inbox(answer.reply_);
  offload.reader().Park([&offload, answer = std::move(answer), origin, inbox = std::move(inbox),
                         resignations = offload.resignations()]() mutable {
    answer.reply_ = inbox;
    const bool may_have_gap = answer.sent_ > 0 && offload.resignations() != resignations;
    if (!offload.has_log() || may_have_gap) return answer.Status(kReadFailed);
    if (answer.Continue()) return true;
    if (!answer.awaits_link_) return false;
    Wait(std::move(answer), origin);
    return true;
  });
}

bool DirectAnswer::AwaitsLink(int64_t bytes) {
  if (!context_.MayAwaitLink()) return false;
  if (turn_ == nullptr) turn_ = std::make_shared<LinkTurn>();
  return awaits_link_ = context_.AwaitsLink(turn_->sender, turn_->timer, account_, reply_, bytes);
}

bool DirectAnswer::Continue() {
  awaits_link_ = false;
  MessageFinder finder(context_, origin_);
  if (request_.multi_last.empty()) return is_batch() ? AnswerBatch(finder) : AnswerOne(finder);
  return found_.empty() ? BeginMulti(finder) : AnswerMulti(finder);
}

bool DirectAnswer::Status(std::string_view status) {
  context_.Send(account_, reply_, StatusBlock(status), {}, /*may_precede_commit=*/true);
  return true;
}

bool DirectAnswer::FailOrWait() {
  return (context_.offload == nullptr || !context_.offload->reader().MayPark(waits_since_ms_)) &&
         Status(kReadFailed);
}

bool DirectAnswer::is_full() const {
  return (request_.batch > 0 && sent_ >= request_.batch) ||
         bytes_ >=
             (request_.max_bytes > 0 ? request_.max_bytes : context_.settings.max_pending_bytes);
}

bool DirectAnswer::AnswerOne(MessageFinder& finder) {
  store::StoredMessage message;
  const bool exists = finder.Find(request_, message);
  if (finder.failed()) return FailOrWait();
  if (!exists) return Status("404 Message Not Found");
  (void)Send(message);
  return true;
}

bool DirectAnswer::AnswerBatch(MessageFinder& finder) {
  constexpr int64_t kAheadMax = 1024;
  const store::SubjectFilter filter({request_.next_by_subject});
  store::StoredMessage message;
  bool exists = finder.Next(filter, sent_ > 0 ? last_ + 1 : finder.StartOf(request_), message);
  if (finder.failed()) return FailOrWait();
  if (!exists && sent_ == 0) return Status("404 Message Not Found");
  uint64_t from = message.sequence;
  if (exists)
    pending_ =
        finder.LookAhead(filter, from, static_cast<size_t>(std::min(request_.batch, kAheadMax)));
  for (; exists && !is_full(); from = last_ + 1) {
    exists = finder.Next(filter, from, message);
    if (finder.failed()) return FailOrWait();
    if (exists && AwaitsLink(BytesToSend(message))) return false;
    if (exists && !Send(message)) return true;
  }
  if (!exists) pending_ = 0;
  return EndBatch();
}

bool DirectAnswer::BeginMulti(MessageFinder& finder) {
  constexpr size_t kResultsMax = 1024;
  const store::MessageLog& log = finder.log();
  up_to_ = request_.up_to_sequence;
  if (!request_.up_to_time.empty()) {
    up_to_ = log.FromTime(ParseTime(request_.up_to_time).value_or(0));
    if (finder.failed()) return Status(kReadFailed);
    if (up_to_ <= log.state().first_sequence) return Status("404 No Results");
    --up_to_;
  }
  if (up_to_ == 0) up_to_ = log.state().last_sequence;
  // To a SubjectFilter, an empty subject would mean all.
  std::vector<std::string> subjects = std::exchange(request_.multi_last, {""});
  std::erase(subjects, "");
  if (subjects.empty()) return Status("404 No Results");
  found_ = finder.LastOfEach(store::SubjectFilter(std::move(subjects)), up_to_, kResultsMax + 1);
  if (finder.failed()) return Status(kReadFailed);
  if (found_.size() > kResultsMax) return Status("413 Too Many Results");
  if (found_.empty()) return Status("404 No Results");
  std::erase_if(found_, [&](uint64_t sequence) { return sequence < request_.sequence; });
  std::ranges::reverse(found_);
  pending_ = found_.size();
  return AnswerMulti(finder);
}

// A message that is replaced during a wait would be missing from the result. So small answers do
// not wait, and large ones then fail.
bool DirectAnswer::AnswerMulti(MessageFinder& finder) {
  constexpr int64_t kAtOnceBytes = 256 << 10;
  for (store::StoredMessage message; !found_.empty() && !is_full(); found_.pop_back()) {
    const bool exists = finder.At(found_.back(), message);
    if (finder.failed()) return FailOrWait();
    if (!exists && turn_ != nullptr) return Status(kReadFailed);
    if (exists && bytes_ > kAtOnceBytes && AwaitsLink(BytesToSend(message))) return false;
    if (exists && !Send(message)) return true;
  }
  return EndBatch();
}

bool DirectAnswer::Send(const store::StoredMessage& message) {
  if (is_batch()) --pending_;
  if (request_.Withholds(message.subject)) {
    const std::string status = proto::WithheldStatus(is_batch() ? std::to_string(pending_) : "");
    context_.Send(account_, reply_, status, {}, /*may_precede_commit=*/true);
    return false;
  }
  std::string& headers = context_.text_buffer;
  headers.clear();
  if (!request_.no_headers) {
    headers = message.headers;
    AddHeader(headers, "Nats-Stream", context_.name);
    AddHeader(headers, "Nats-Subject", message.subject);
    AddHeader(headers, "Nats-Sequence", message.sequence);
    AddHeader(headers, "Nats-Time-Stamp", base::GoTime(message.time_ns));
    if (is_batch()) {
      AddHeader(headers, "Nats-Num-Pending", pending_);
      AddHeader(headers, "Nats-Last-Sequence", last_);
    }
  }
  ++sent_;
  last_ = message.sequence;
  bytes_ += static_cast<int64_t>(message.subject.size() + message.payload().size());
  waits_since_ms_ = context_.timers.now();
  context_.Send(account_, reply_, headers, message.body, /*may_precede_commit=*/true);
  return true;
}

bool DirectAnswer::EndBatch() {
  std::string headers = StatusBlock("204 EOB");
  AddHeader(headers, "Nats-Num-Pending", pending_);
  AddHeader(headers, "Nats-Last-Sequence", last_);
  if (up_to_ != 0) AddHeader(headers, "Nats-UpTo-Sequence", up_to_);
  context_.Send(account_, reply_, headers, {}, /*may_precede_commit=*/true);
  return true;
}

}  // namespace martlet::jetstream
