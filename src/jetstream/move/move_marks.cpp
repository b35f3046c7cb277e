#include "jetstream/move/move_marks.h"

#include <algorithm>

#include "subject/subject.h"

namespace martlet::jetstream {

std::vector<std::string> ConsumerFiltersOf(const std::string& stream) {
  return {std::string(kPullPrefix) + stream + ".*", "$JS.ACK." + stream + ".*.*.*.*.*.*"};
}

MoveMarks::MoveMarks(const Stream& stream, subject::MoveRank rank)
    : context_(stream.context()), account_(stream.account_id()) {
  const StreamConfig& config = stream.config();
  const uint64_t moves = config.is_leaving() ? config.moves() + 1 : config.moves() - 1;
  const std::string group = subject::MoveGroupOf(
      rank,
      subject::MoveTagOf(context_.account_name, config.name, config.move.value().cluster, moves));
  std::vector<std::string> filters = ConsumerFiltersOf(config.name);
  filters.insert(filters.end(), config.subjects.begin(), config.subjects.end());
  if (config.allow_direct) {
    for (const char* const rest : {"", ".>"})
      filters.push_back(std::string(kDirectPrefix) + config.name + rest);
  }
  for (const std::string& filter : filters) {
    if (IsFilterSubject(filter)) marks_.push_back(context_.host.Mark(account_, filter, group));
  }
}

void MoveMarks::Remove() {
  marks_.clear();
  answered_at_.reset();
}

bool MoveMarks::AreKnown() {
  const uint64_t now = context_.engine.timers.now();
  if (answered_at_ == nullptr) {
    ends_at_ = now + kTimeoutMs;
    route_fence_ = context_.host.FenceRoutes();
  } else if (now >= ends_at_) {
    return true;
  } else if (*answered_at_ == 0) {
    return false;
  } else if (*answered_at_ < asked_at_ + Host::kClustersTimeoutMs) {
    return context_.host.HasPassed(route_fence_);
  }
  asked_at_ = now;
  answered_at_ = std::make_shared<uint64_t>(0);
  context_.host.AwaitClusters(account_, [at = answered_at_, &timers = context_.engine.timers] {
    *at = std::max<uint64_t>(timers.now(), 1);
  });
  return false;
}

}  // namespace martlet::jetstream
