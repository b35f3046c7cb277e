#include "monitor/subscriber_count.h"

#include <absl/strings/escaping.h>

#include "subject/subject.h"

namespace martlet::monitor {

SubscriberQuery ReadSubscriberQuery(Query& query) {
  SubscriberQuery read = {std::string(query.Text("acc")), std::string(query.Text("subject")), {}};
  const std::string_view queue = query.Text("queue");
  if (!absl::Base64Unescape({queue.data(), queue.size()}, &read.queue) || read.account.empty()) {
    query.Refuse("the request needs an account, and a queue must be in base64");
  }
  return read;
}

std::optional<unsigned> SubscriberInquiry::Next(Piece& piece) {
  if (shard_ == shards_ || !subject::IsValidFilter(query_.subject)) return std::nullopt;
  piece.kind = Piece::Kind::kSubscriptions;
  piece.first = first_;
  piece.cids.clear();
  piece.test = query_.subject;
  piece.account = query_.account;
  piece.skip = 0;
  piece.take = UINT64_MAX;
  return shard_;
}

void SubscriberInquiry::Take(Piece& piece) {
  const bool is_literal = !subject::HasWildcard(query_.subject);
  for (const SubscriptionInfo& one : piece.subscriptions) {
    count_ += (is_literal || subject::Covers(query_.subject, one.subject)) &&
              (query_.queue.empty() || one.queue == query_.queue);
  }
  first_ = piece.last;
  if (piece.last) ++shard_;
}

}  // namespace martlet::monitor
