#include "jetstream/stream/direct_get.h"

#include <utility>

#include "jetstream/headers.h"
#include "jetstream/rfc3339.h"
#include "jetstream/stream/direct_answer.h"
#include "jetstream/stream/stream.h"
#include "jetstream/stream/withheld_subjects.h"

namespace martlet::jetstream {
namespace {

bool ExcludesItself(const GetRequest& request) {
  const bool last = !request.last_by_subject.empty();
  const bool next = !request.next_by_subject.empty();
  const bool time = !request.start_time.empty();
  const bool multi = !request.multi_last.empty();
  return (request.sequence > 0 && (last || time)) || (time && last) || (last && next) ||
         (last && (request.batch > 0 || multi)) || (next && multi) ||
         (request.up_to_sequence > 0 && !request.up_to_time.empty());
}

}  // namespace

DirectGet::DirectGet(Context& context, AccountId account)
    : context_(context), account_(account), subject_(std::string(kDirectPrefix) + context.name) {}

DirectGet::DirectGet(Context& context, AccountId account, const std::string& origin)
    : context_(context),
      account_(account),
      is_shared_(true),
      subject_(std::string(kDirectPrefix) + origin) {}

// In the group, a copy that has not arrived would take requests away from the one that serves.
bool DirectGet::Shares(const Context& context) {
  return context.settings.options.replica_reads && !context.awaits_move_tags;
}

EngineContext::Receiver DirectGet::ReceiverOf(Handler handler) {
  return {.handler = handler, .context = &context_, .is_shared = is_shared_};
}

std::string_view DirectGet::StreamIn(std::string_view subject) {
  subject.remove_prefix(kDirectPrefix.size());
  return subject.substr(0, subject.find('.'));
}

void DirectGet::Take(const Incoming& message) {
  message.subject.size() == subject_.size() ? OnRequest(message) : OnSubject(message);
}

bool DirectGet::IsForOtherCopy(const Incoming& message) const {
  return context_.stream != nullptr && !context_.stream->Admit(message);
}

void DirectGet::Status(std::string_view reply, std::string_view status) {
  context_.Send(account_, reply, StatusBlock(status), {}, /*may_precede_commit=*/true);
}

void DirectGet::OnRequest(const Incoming& message) {
  if (message.reply.empty() || IsForOtherCopy(message)) return;
  if (!HasApiLevel(message.headers)) return Status(message.reply, "412 Required Api Level");
  if (message.body.empty()) return Status(message.reply, "408 Empty Request");
  GetRequest request;
  if (!ReadFields(message.body, {.strict = false}, request).empty() ||
      CheckTimes({request.start_time, request.up_to_time})) {
    return Status(message.reply, "408 Malformed Request");
  }
  if (request.sequence == 0 && request.last_by_subject.empty() && request.next_by_subject.empty() &&
      request.multi_last.empty() && request.start_time.empty()) {
    return Status(message.reply, "408 Empty Request");
  }
  if (is_retired_ && (request.batch > 0 || !request.multi_last.empty())) return;
  if (ExcludesItself(request)) return Status(message.reply, "408 Bad Request");
  request.withheld = WithheldSubjects(message.headers);
  DirectAnswer::Start(context_, account_, origin_, std::move(request), message.reply);
}

void DirectGet::OnSubject(const Incoming& message) {
  if (message.reply.empty() || IsForOtherCopy(message)) return;
  if (!HasApiLevel(message.headers)) return Status(message.reply, "412 Required Api Level");
  GetRequest request;
  if (!message.body.empty() && !ReadFields(message.body, {.strict = false}, request).empty()) {
    return Status(message.reply, "408 Malformed Request");
  }
  if (request.sequence != 0 || !request.last_by_subject.empty() ||
      !request.next_by_subject.empty() || request.batch != 0 || !request.start_time.empty() ||
      !request.multi_last.empty() || request.up_to_sequence != 0 || !request.up_to_time.empty()) {
    return Status(message.reply, "408 Bad Request");
  }
  request.last_by_subject = std::string(message.subject.substr(subject_.size() + 1));
  request.withheld = WithheldSubjects(message.headers);
  DirectAnswer::Start(context_, account_, origin_, std::move(request), message.reply);
}

}  // namespace martlet::jetstream
