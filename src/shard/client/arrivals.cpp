#include "shard/client/arrivals.h"

#include <sys/socket.h>
#include <utility>

#include "base/log.h"
#include "base/net_address.h"
#include "delivery/session.h"
#include "io/napi.h"

namespace martlet::shard {
namespace {

// Packets of a local peer are handled on whichever CPU it happens to run.
bool HasRemotePeer(int fd) {
  base::SocketAddress peer;
  return ::getpeername(fd, peer.get(), &peer.length) == 0 && !base::IsOnThisHost(fd, peer.host());
}

}  // namespace

std::optional<unsigned> Arrivals::PreferredShard(int fd) {
  if (steering_ == nullptr || !HasRemotePeer(fd)) return std::nullopt;
  return steering_->ShardFor(io::ArrivalOf(fd));
}

std::unique_ptr<Arrivals::Watch> Arrivals::NewWatch(int fd) {
  if ((steering_ == nullptr && !busy_polls_) || !HasRemotePeer(fd)) return nullptr;
  return std::make_unique<Watch>(*this, fd);
}

void Arrivals::ReportMissingQueue() {
  if (!busy_polls_ || std::exchange(said_missing_queue_, true)) return;
  LOG_WARN(context_.log,
           "Shard %u cannot busy-poll a connection (its interface has no NAPI queue), serving it "
           "without: use the host's network, or turn on GRO for a veth",
           shard_);
}

Arrivals::Watch::Watch(Arrivals& arrivals, int fd) : arrivals_(arrivals), fd_(fd) { Look(); }

Arrivals::Watch::~Watch() { SetElsewhere(false); }

void Arrivals::Watch::Look() {
  const io::Arrival arrival = io::ArrivalOf(fd_);
  has_queue_ = arrival.queue != 0;
  if (!has_queue_) arrivals_.ReportMissingQueue();
  if (arrivals_.steering_ != nullptr) {
    SetElsewhere(arrivals_.steering_->ShardFor(arrival) != arrivals_.shard_);
  }
  session::ShardContext& context = arrivals_.context_;
  const std::chrono::nanoseconds interval = context.settings->options.ping_interval;
  if (interval.count() > 0) context.timers.Arm(timer_, delivery::ToMs(interval));
}

void Arrivals::Watch::SetElsewhere(bool elsewhere) {
  if (std::exchange(elsewhere_, elsewhere) == elsewhere) return;
  arrivals_.steering_->AddElsewhere(elsewhere ? 1 : -1);
}

}  // namespace martlet::shard
