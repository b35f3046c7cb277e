#include "jetstream/api/direct_get.h"

#include <algorithm>
#include <utility>

#include "base/go_text.h"
#include "jetstream/api/message_finder.h"
#include "jetstream/headers.h"
#include "jetstream/rfc3339.h"
#include "jetstream/stream/stream.h"

namespace martlet::jetstream {
namespace {

constexpr std::string_view kReadFailed = "500 Cannot Read Message";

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
  context_.Send(account_, reply, StatusBlock(status), {});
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
  if (ExcludesItself(request)) return Status(message.reply, "408 Bad Request");
  if (!request.multi_last.empty()) return AnswerMulti(request, message.reply);
  request.batch > 0 ? AnswerBatch(request, message.reply) : Answer(request, message.reply);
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
  Answer(request, message.reply);
}

void DirectGet::Answer(const GetRequest& request, std::string_view reply) {
  MessageFinder finder(context_, origin_.get());
  store::StoredMessage message;
  const bool exists = finder.Find(request, message);
  if (finder.failed()) return Status(reply, kReadFailed);
  if (!exists) return Status(reply, "404 Message Not Found");
  Send(reply, message, request.no_headers, false, 0, 0);
}

void DirectGet::AnswerBatch(const GetRequest& request, std::string_view reply) {
  MessageFinder finder(context_, origin_.get());
  const store::SubjectFilter filter({request.next_by_subject});
  store::StoredMessage message;
  const bool has_any = finder.Next(filter, finder.StartOf(request), message);
  if (finder.failed()) return Status(reply, kReadFailed);
  if (!has_any) return Status(reply, "404 Message Not Found");
  uint64_t from = message.sequence;
  constexpr int64_t kAheadMax = 1024;
  uint64_t pending =
      finder.LookAhead(filter, from, static_cast<size_t>(std::min(request.batch, kAheadMax)));
  const int64_t bytes_max =
      request.max_bytes > 0 ? request.max_bytes : context_.settings.max_pending_bytes;
  int64_t bytes = 0;
  uint64_t last = 0;
  for (int64_t sent = 0; sent < request.batch && bytes < bytes_max; ++sent) {
    const bool exists = finder.Next(filter, from, message);
    if (finder.failed()) return Status(reply, kReadFailed);
    if (!exists) {
      pending = 0;
      break;
    }
    Send(reply, message, request.no_headers, true, --pending, last);
    last = message.sequence;
    from = last + 1;
    bytes += static_cast<int64_t>(message.subject.size() + message.payload().size());
  }
  EndBatch(reply, pending, last, 0);
}

void DirectGet::AnswerMulti(const GetRequest& request, std::string_view reply) {
  constexpr size_t kResultsMax = 1024;
  MessageFinder finder(context_, origin_.get());
  const store::MessageLog& log = finder.log();
  uint64_t up_to = request.up_to_sequence;
  if (!request.up_to_time.empty()) {
    up_to = log.FromTime(ParseTime(request.up_to_time).value_or(0));
    if (finder.failed()) return Status(reply, kReadFailed);
    if (up_to <= log.state().first_sequence) return Status(reply, "404 No Results");
    --up_to;
  }
  if (up_to == 0) up_to = log.state().last_sequence;
  // To a SubjectFilter, an empty subject would mean all.
  std::vector<std::string> subjects = request.multi_last;
  std::erase(subjects, "");
  if (subjects.empty()) return Status(reply, "404 No Results");
  std::vector<uint64_t> found =
      finder.LastOfEach(store::SubjectFilter(std::move(subjects)), up_to, kResultsMax + 1);
  if (finder.failed()) return Status(reply, kReadFailed);
  if (found.size() > kResultsMax) return Status(reply, "413 Too Many Results");
  if (found.empty()) return Status(reply, "404 No Results");
  std::erase_if(found, [&](uint64_t sequence) { return sequence < request.sequence; });
  const int64_t bytes_max =
      request.max_bytes > 0 ? request.max_bytes : context_.settings.max_pending_bytes;
  int64_t bytes = 0;
  int64_t sent = 0;
  uint64_t last = 0;
  uint64_t pending = found.size();
  store::StoredMessage message;
  for (const uint64_t sequence : found) {
    const bool exists = finder.At(sequence, message);
    if (finder.failed()) return Status(reply, kReadFailed);
    if (!exists) continue;
    Send(reply, message, request.no_headers, true, --pending, last);
    last = sequence;
    bytes += static_cast<int64_t>(message.subject.size() + message.payload().size());
    if (bytes >= bytes_max || (request.batch > 0 && ++sent >= request.batch)) break;
  }
  EndBatch(reply, pending, last, up_to);
}

void DirectGet::Send(std::string_view reply, const store::StoredMessage& message, bool no_headers,
                     bool is_batch, uint64_t pending, uint64_t previous) {
  std::string& headers = context_.text_buffer;
  headers.clear();
  if (!no_headers) {
    headers = message.headers;
    AddHeader(headers, "Nats-Stream", context_.name);
    AddHeader(headers, "Nats-Subject", message.subject);
    AddHeader(headers, "Nats-Sequence", message.sequence);
    AddHeader(headers, "Nats-Time-Stamp", base::GoTime(message.time_ns));
    if (is_batch) {
      AddHeader(headers, "Nats-Num-Pending", pending);
      AddHeader(headers, "Nats-Last-Sequence", previous);
    }
  }
  context_.Send(account_, reply, headers, message.body);
}

void DirectGet::EndBatch(std::string_view reply, uint64_t pending, uint64_t last, uint64_t up_to) {
  std::string headers = StatusBlock("204 EOB");
  AddHeader(headers, "Nats-Num-Pending", pending);
  AddHeader(headers, "Nats-Last-Sequence", last);
  if (up_to != 0) AddHeader(headers, "Nats-UpTo-Sequence", up_to);
  context_.Send(account_, reply, headers, {});
}

}  // namespace martlet::jetstream
