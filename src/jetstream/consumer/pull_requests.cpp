#include "jetstream/consumer/pull_requests.h"

#include <algorithm>
#include <utility>

#include "base/ascii.h"
#include "base/check.h"
#include "base/go_parse.h"
#include "base/simulator_hooks.h"
#include "jetstream/deadline.h"
#include "jetstream/fields.h"

namespace martlet::jetstream {
namespace {

struct RequestBody {
  using IsObject = void;
  int64_t expires = 0;
  int64_t batch = 0;
  int64_t max_bytes = 0;
  bool no_wait = false;
  int64_t heartbeat = 0;
  std::string group;
  int64_t min_pending = 0;
  int64_t min_ack_pending = 0;
  std::string id;
  int64_t priority = 0;

  template <class F, class Self>
  static void Fields(F& field, Self& self) {
    field("expires", self.expires);
    field("batch", self.batch);
    field("max_bytes", self.max_bytes);
    field("no_wait", self.no_wait);
    field("idle_heartbeat", self.heartbeat);
    field("group", self.group);
    field("min_pending", self.min_pending);
    field("min_ack_pending", self.min_ack_pending);
    field("id", self.id);
    field("priority", self.priority);
  }
};

}  // namespace

std::string PullRequest::Rest() const {
  return "Nats-Pending-Messages: " + std::to_string(messages) +
         "\r\nNats-Pending-Bytes: " + std::to_string(bytes) + "\r\n";
}

std::string ReadPullRequest(std::string_view text, int64_t now_ns, PullRequest& request) {
  text = base::Trim(text);
  if (!text.starts_with('{')) {
    if (const auto number = base::ParseGoInt(text)) request.messages = *number;
    return {};
  }
  RequestBody body;
  if (std::string wrong = ReadFields(text, {.strict = false}, body); !wrong.empty()) return wrong;
  if (body.heartbeat > 0) {
    if (body.heartbeat > body.expires / 2) return "heartbeat value too large";
    request.heartbeat_ns = body.heartbeat;
    request.next_heartbeat_ns = After(now_ns, body.heartbeat);
  }
  request.messages = body.batch;
  request.bytes = request.bytes_asked = body.max_bytes;
  request.no_wait = body.no_wait;
  if (body.expires != 0) request.expires_ns = After(now_ns, body.expires);
  request.is_object = true;
  request.group = std::move(body.group);
  request.pin = std::move(body.id);
  request.min_pending = body.min_pending;
  request.min_ack_pending = body.min_ack_pending;
  request.priority = body.priority;
  return {};
}

PullRequest PullRequest::Ended() const {
  if (has_ended) return *this;
  return {.reply = reply,
          .messages = After(messages, delivered),
          .bytes = std::max(bytes, bytes_asked),
          .expires_ns = expires_ns,
          .heartbeat_ns = heartbeat_ns,
          .id = id,
          .has_ended = true};
}

void PullRequests::Add(PullRequest request, bool is_recorded) {
  CHECK(!full());
  request.id = ++last_id_;
  has_changes_ |= records_;
  std::list<Waiting> one;
  one.push_back({std::move(request), is_recorded});
  Place(one);
}

void PullRequests::SetByPriority(bool by_priority) {
  by_priority_ = by_priority;
  if (!by_priority) return;
  requests_.sort(
      [](const Waiting& a, const Waiting& b) { return a.request.priority < b.request.priority; });
}

void PullRequests::Place(std::list<Waiting>& one) {
  auto before = requests_.end();
  if (by_priority_) {
    const int64_t priority = one.front().request.priority;
    before = std::find_if(requests_.begin(), requests_.end(),
                          [&](const Waiting& other) { return other.request.priority > priority; });
  }
  requests_.splice(before, one);
}

bool PullRequests::Serve() {
  PullRequest& request = front();
  SIMULATOR_CHECK(request.delivered == 0 || request.messages > 0);
  ++request.delivered;
  if (request.messages > 0) --request.messages;
  if (request.messages <= 0) {
    Pop();
    return true;
  }
  // A budget that is used up would read as no limit.
  SIMULATOR_CHECK(request.bytes_asked <= 0 ||
                  (request.bytes > 0 && request.bytes < request.bytes_asked));
  requests_.front().is_changed = true;
  has_changes_ |= records_;
  std::list<Waiting> served;
  served.splice(served.end(), requests_, requests_.begin());
  Place(served);
  return false;
}

// A client that wants heartbeats may send another request, which a kill could lose.
void PullRequests::OnEnded(const Waiting& one) {
  if (!records_ || (!one.is_recorded && one.request.heartbeat_ns == 0)) return;
  ended_.push_back(one.request.Ended());
  has_changes_ = true;
}

void PullRequests::RecordArrival(std::string_view reply) {
  if (!records_) return;
  ended_.push_back({.reply = std::string(reply), .has_ended = true});
  has_changes_ = true;
}

std::vector<PullRequest> PullRequests::TakeAll(bool records) {
  records_ = has_changes_ = records;
  for (Waiting& one : requests_) one = {std::move(one.request)};
  if (!records) ended_.clear();
  return TakeChanges();
}

void PullRequests::Replace(const std::vector<uint64_t>& ids, bool records) {
  records_ = records;
  has_changes_ = !ids.empty();
  for (const uint64_t id : ids) {
    ended_.push_back({.reply = {}, .id = id, .has_ended = true});
    last_id_ = std::max(last_id_, id);
  }
}

std::vector<PullRequest> PullRequests::TakeChanges() {
  SIMULATOR_CHECK(has_changes_ || !records_ ||
                  (ended_.empty() && std::ranges::none_of(requests_, &Waiting::is_changed)));
  if (!std::exchange(has_changes_, false)) return {};
  std::vector<PullRequest> changes = std::exchange(ended_, {});
  for (Waiting& one : requests_) {
    if (!std::exchange(one.is_changed, false)) continue;
    one.is_recorded = true;
    changes.push_back(one.request);
  }
  return changes;
}

void PullRequests::DropRecorded() {
  requests_.remove_if([](const Waiting& one) { return one.is_recorded; });
}

}  // namespace martlet::jetstream
