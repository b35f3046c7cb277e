#include "leaf/gateway_replies.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace martlet::leaf {
namespace {

size_t BytesOfReply(const GatewayReplies::Reply& reply) {
  constexpr size_t kFixedBytes = 256;  // with its filter in the index
  return kFixedBytes + reply.prefixed.size() + reply.sent.size() * sizeof(uint64_t);
}

}  // namespace

const GatewayReplies::Reply* GatewayReplies::Find(std::string_view plain) const {
  const auto found = by_plain_.find(plain);
  return found == by_plain_.end() ? nullptr : &*found->second;
}

void GatewayReplies::Add(std::string_view prefixed, bool is_announced, uint64_t now_ms) {
  const auto known = by_plain_.find(subject::WithoutGatewayPrefix(prefixed));
  Reply& reply = replies_.emplace_back(known != by_plain_.end() ? Take(known->second)
                                                                : Reply{{}, 0, is_announced});
  reply.prefixed = prefixed;
  reply.until_ms = now_ms + kKeptMs;
  by_plain_.emplace(reply.plain(), std::prev(replies_.end()));
  bytes_ += BytesOfReply(reply);
  if (!reply.is_announced) ++unannounced_;
}

void GatewayReplies::NoteAnnounced(std::string_view plain) {
  if (!std::exchange(by_plain_.find(plain)->second->is_announced, true)) --unannounced_;
}

void GatewayReplies::NoteSent(std::string_view plain, std::string_view payload) {
  std::vector<uint64_t>& sent = by_plain_.find(plain)->second->sent;
  if (sent.size() >= kSentMax) return;
  sent.push_back(base::TableHash(payload, 0));
  bytes_ += sizeof(uint64_t);
}

bool GatewayReplies::TakeEcho(std::string_view plain, std::string_view payload) {
  std::vector<uint64_t>& sent = by_plain_.find(plain)->second->sent;
  const auto found = std::ranges::find(sent, base::TableHash(payload, 0));
  if (found == sent.end()) return false;
  sent.erase(found);
  bytes_ -= sizeof(uint64_t);
  return true;
}

std::optional<GatewayReplies::Reply> GatewayReplies::TakeEnded(uint64_t now_ms) {
  if (empty() || (now_ms < replies_.front().until_ms && bytes_ <= kBytesMax)) return std::nullopt;
  return Take(replies_.begin());
}

GatewayReplies::Reply GatewayReplies::Take(Replies::iterator reply) {
  by_plain_.erase(reply->plain());
  bytes_ -= BytesOfReply(*reply);
  if (!reply->is_announced) --unannounced_;
  Reply taken = std::move(*reply);
  replies_.erase(reply);
  return taken;
}

}  // namespace martlet::leaf
