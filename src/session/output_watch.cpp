#include "session/output_watch.h"

#include <algorithm>
#include <array>
#include <cstdlib>
#include <span>

#include "session/client/client_session.h"
#include "session/leaf/leaf_link.h"
#include "session/route/route_session.h"

namespace martlet::session {
namespace {

// While its socket is full, the output of a link waits in front of the compression.
uint64_t BacklogOf(const ClientSession& client) {
  const LeafLink* const link = client.leaf();
  return link == nullptr ? client.outbound().pending_bytes() : link->pending_bytes();
}

}  // namespace

void OutputWatch::Look() {
  base::Counter& own = context_.backlog().bytes;
  const uint64_t held = context_.pool.used_bytes() + context_.outbox.shared_bytes_held();
  if (own.Get() != held) {
    own.Set(held);
    ReportRoughly(held);
  }
  if (context_.sends_in_flight != 0 && !timer_.armed()) context_.timers.Arm(timer_, kLookMs);
  const uint64_t now = context_.timers.now();
  if (looked_ms_ == now) return;
  looked_ms_ = now;

  context_.output_budget.Look(WaitingBytes());
  if (context_.output_budget.tight()) [[unlikely]] {
    CloseFurthest();
  } else if (tight_since_ms_ != 0) {
    Relax();
  }
}

// All shards together keep back less than an eighth of the budget.
void OutputWatch::ReportRoughly(uint64_t held) {
  const auto change = static_cast<int64_t>(held - reported_bytes_);
  const uint64_t step = context_.output_budget.bytes_max() / 8 / subject::kShardsMax;
  if (static_cast<uint64_t>(std::abs(change)) <= step) return;
  reported_bytes_ = held;
  context_.outbox.interconnect().rough_waiting_bytes().fetch_add(change, std::memory_order_relaxed);
}

// The exact sum takes a cache line from each shard, and matters only near the limit.
uint64_t OutputWatch::WaitingBytes() const {
  Interconnect& interconnect = context_.outbox.interconnect();
  const auto rough = static_cast<uint64_t>(
      std::max<int64_t>(interconnect.rough_waiting_bytes().load(std::memory_order_relaxed), 0));
  return rough < context_.output_budget.bytes_max() / 2 ? rough : interconnect.waiting_bytes();
}

void OutputWatch::CloseFurthest() {
  if (tight_since_ms_ == 0) tight_since_ms_ = looked_ms_;
  if (context_.slow_outputs != 0) return;
  ClientSession* const client = Furthest();
  context_.backlog().furthest.Set(client == nullptr ? 0 : BacklogOf(*client));
  // Shards that had no reason to look have one by then, and have told.
  if (!context_.output_budget.spent() || looked_ms_ - tight_since_ms_ < 2 * kLookMs) return;

  Interconnect& interconnect = context_.outbox.interconnect();
  std::array<uint64_t, subject::kShardsMax> behind_bytes;
  const unsigned shards = interconnect.shards();
  for (unsigned i = 0; i < shards; ++i) behind_bytes[i] = interconnect.backlog(i).furthest.Get();
  if (client == nullptr ||
      !OutputBudget::HasFurthest(context_.shard, std::span(behind_bytes).first(shards))) {
    return;
  }
  client->CloseForBudget();
}

/// Null: there is none, or it is not known yet.
ClientSession* OutputWatch::Furthest() {
  if (looked_ms_ >= next_walk_ms_) FindThoseBehind();
  for (; !behind_.empty(); behind_.pop_back()) {
    const auto found = context_.clients.find(behind_.back().client);
    if (found != context_.clients.end() && found->second->is_behind() &&
        !found->second->closing()) {
      return &AsClient(*found->second);
    }
  }
  return nullptr;
}

// A walk takes a small part of the time until the next one, however many clients there are; where
// they are many it finds some for all that time.
void OutputWatch::FindThoseBehind() {
  constexpr size_t kClientsInMs = 256;
  constexpr size_t kFound = 64;
  next_walk_ms_ = looked_ms_ + 1 + context_.clients.size() / kClientsInMs;
  behind_.clear();
  for (const auto& [id, client] : context_.clients) {
    if (client->is_behind()) behind_.push_back({BacklogOf(AsClient(*client)), id});
  }
  const auto further = [](const Behind& a, const Behind& b) { return a.bytes > b.bytes; };
  const size_t found = std::min(behind_.size(), kFound);
  std::partial_sort(behind_.begin(), behind_.begin() + static_cast<ptrdiff_t>(found), behind_.end(),
                    further);
  behind_.resize(found);
  std::reverse(behind_.begin(), behind_.end());
}

void OutputWatch::Relax() {
  tight_since_ms_ = 0;
  next_walk_ms_ = 0;
  behind_ = {};
  context_.backlog().furthest.Set(0);
  // They hold publishers for less now, and may have room for them.
  for (const auto& [key, route] : context_.routes) route->Touch();
}

}  // namespace martlet::session
