#include "leaf/gateway_replies.h"

#include <iterator>
#include <utility>

namespace martlet::leaf {
namespace {

size_t BytesOfReply(const GatewayReplies::Reply& reply) {
  constexpr size_t kFixedBytes = 256;  // with its filter in the index
  return kFixedBytes + reply.prefixed.size();
}

}  // namespace

const GatewayReplies::Reply* GatewayReplies::Find(std::string_view plain) const {
  const auto found = by_plain_.find(plain);
  return found == by_plain_.end() ? nullptr : &*found->second;
}

void GatewayReplies::Add(std::string_view prefixed, uint64_t now_ms) {
  const auto known = by_plain_.find(subject::WithoutGatewayPrefix(prefixed));
  if (known != by_plain_.end()) Take(known->second);
  const Reply& reply = replies_.emplace_back(Reply{std::string(prefixed), now_ms + kKeptMs});
  by_plain_.emplace(reply.plain(), std::prev(replies_.end()));
  bytes_ += BytesOfReply(reply);
}

std::optional<GatewayReplies::Reply> GatewayReplies::TakeEnded(uint64_t now_ms) {
  if (empty() || (now_ms < replies_.front().until_ms && bytes_ <= kBytesMax)) return std::nullopt;
  return Take(replies_.begin());
}

GatewayReplies::Reply GatewayReplies::Take(Replies::iterator reply) {
  by_plain_.erase(reply->plain());
  bytes_ -= BytesOfReply(*reply);
  Reply taken = std::move(*reply);
  replies_.erase(reply);
  return taken;
}

}  // namespace martlet::leaf
