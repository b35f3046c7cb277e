#include "session/client/failover_hold.h"

#include "delivery/accounts.h"
#include "session/client/client_session.h"
#include "session/shard_context.h"

namespace martlet::session {
namespace {

constexpr uint64_t kHoldCheckMs = 2;

size_t HeldBytes(const Message& message) {
  return sizeof(OwnedMessage) + message.subject.size() + message.reply.size() +
         message.payload.size();
}

}  // namespace

void FailoverHold::OnRouteClosing() {
  context_.outbox.interconnect().failover_until_ns() = context_.now_ns + kHoldNs;
}

FailoverHold::Key FailoverHold::KeyOf(const Message& message, const ClientSession& client) const {
  return {client.id(), queue_of_(context_.accounts[message.account].name, message.subject)};
}

bool FailoverHold::Hold(const Message& run, ClientSession& client) {
  const uint64_t until_ns = context_.outbox.interconnect().failover_until_ns();
  if (context_.now_ns >= until_ns || queue_of_ == nullptr || bytes_ >= kBytesMax) return false;
  Key key = KeyOf(run, client);
  if (key.second.empty()) return false;
  Add(queues_.try_emplace(std::move(key), Queue{until_ns}).first->second, run, client);
  if (!timer_.armed()) context_.timers.Arm(timer_, kHoldCheckMs);
  return true;
}

bool FailoverHold::HoldBehindOthers(const Message& run, ClientSession& client) {
  const auto first = queues_.lower_bound({client.id(), {}});
  if (first == queues_.end() || first->first.first != client.id()) return false;
  const auto found = queues_.find(KeyOf(run, client));
  if (found == queues_.end()) return false;
  Add(found->second, run, client);
  return true;
}

void FailoverHold::Add(Queue& queue, const Message& run, ClientSession& client) {
  for (uint32_t i = 0; i < run.count; ++i) {
    if (bytes_ >= kBytesMax) {
      Refuse(run, client);
      continue;
    }
    const std::string_view payload = run.payload_line(i).substr(0, run.payload.size());
    queue.messages.emplace_back(run, payload.substr(0, run.header_bytes),
                                payload.substr(run.header_bytes));
    bytes_ += HeldBytes(run);
  }
}

void FailoverHold::Refuse(const Message& message, ClientSession& client) {
  context_.stats.unwanted.Add();
  context_.delivery->AnswerNoResponders(message, client);
}

bool FailoverHold::Release(uint64_t sender, Queue& queue) {
  for (; !queue.messages.empty(); queue.messages.pop_front()) {
    const Message message = queue.messages.front().view();
    const auto found = context_.clients.find(sender);
    ClientSession* const client =
        found != context_.clients.end() ? &AsClient(*found->second) : nullptr;
    if (client == nullptr || client->closing() || client->account() != message.account) {
      context_.stats.unwanted.Add();
    } else if (!context_.delivery->Publish(message, client)) {
      if (context_.now_ns < queue.until_ns) return false;
      Refuse(message, *client);
    }
    bytes_ -= HeldBytes(message);
  }
  return true;
}

void FailoverHold::Flush() {
  for (auto& [key, queue] : queues_) queue.until_ns = 0;
  OnTimer();
}

void FailoverHold::OnTimer() {
  for (auto at = queues_.begin(); at != queues_.end();)
    at = Release(at->first.first, at->second) ? queues_.erase(at) : std::next(at);
  if (!queues_.empty()) context_.timers.Arm(timer_, kHoldCheckMs);
}

}  // namespace martlet::session
