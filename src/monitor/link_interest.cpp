#include "monitor/link_interest.h"

#include <utility>

namespace martlet::monitor {

void LinkInterest::Want(ConnectionInfo& connection) {
  if (connection.link && connection.stop_ns == 0 && connection.subscriptions > 0)
    by_key_[connection.link->key] = &connection;
}

void LinkInterest::Prepare(bool first, const std::string& account, const std::string& test,
                           Piece& piece) {
  piece.kind = Piece::Kind::kLinkInterest;
  piece.first = first;
  piece.account = account;
  piece.test = test;
}

void LinkInterest::Take(Piece& piece) {
  for (InterestInfo& one : piece.interest) {
    const auto found = by_key_.find(one.key);
    // A link of another account may have got the key in the meantime.
    if (found == by_key_.end() || found->second->account != one.account) continue;
    std::string sid = one.queue.empty() ? one.subject : one.subject + " " + one.queue;
    found->second->subscription_list.push_back({.subject = std::move(one.subject),
                                                .queue = std::move(one.queue),
                                                .sid = std::move(sid),
                                                .cid = found->second->cid,
                                                .account = one.account});
  }
}

}  // namespace martlet::monitor
