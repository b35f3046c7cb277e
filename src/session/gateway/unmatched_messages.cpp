#include "session/gateway/unmatched_messages.h"

#include <utility>

namespace martlet::session {

bool UnmatchedMessages::Has(std::string_view subject) const {
  return !empty() && subjects_.contains(absl::string_view(subject.data(), subject.size()));
}

bool UnmatchedMessages::Add(subject::AccountId account, const proto::RouteOp& op, uint64_t now_ns,
                            uint64_t sender) {
  const size_t bytes = op.subject.size() + op.reply.size() + op.queues.size() + op.payload.size();
  if (waiting_.size() == kCountMax || bytes_ + bytes > kBytesMax) return false;
  Keep({.account = account,
        .sender = sender,
        .end_ns = now_ns + kWaitNs,
        .header_bytes = op.header_bytes,
        .subject = std::string(op.subject),
        .reply = std::string(op.reply),
        .queues = std::string(op.queues),
        .origin = std::string(op.origin),
        .header_size = std::string(op.header_size_text),
        .size = std::string(op.size_text),
        .line = std::string(op.payload) + "\r\n"});
  return true;
}

void UnmatchedMessages::Release(uint64_t now_ns, IsWanted is_wanted, Publish publish) {
  subjects_.clear();
  bytes_ = 0;
  for (Waiting& one : std::exchange(waiting_, {})) {
    if (now_ns < one.end_ns && (Has(Awaited(one)) || !is_wanted(one.account, Awaited(one)))) {
      Keep(std::move(one));
      continue;
    }
    proto::RouteOp op;
    op.subject = one.subject;
    op.reply = one.reply;
    op.queues = one.queues;
    op.origin = one.origin;
    op.header_bytes = one.header_bytes;
    op.header_size_text = one.header_size;
    op.size_text = one.size;
    op.payload = {one.line.data(), one.line.size() - 2};
    publish(one.account, op, one.sender);
  }
}

void UnmatchedMessages::Keep(Waiting message) {
  subjects_.insert(Awaited(message));
  bytes_ += message.bytes();
  waiting_.push_back(std::move(message));
}

}  // namespace martlet::session
