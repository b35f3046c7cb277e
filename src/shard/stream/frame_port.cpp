#include "shard/stream/frame_port.h"

#include <algorithm>
#include <cstring>
#include <utility>

#include "proto/raft_connection.h"

namespace martlet::shard {
namespace {

constexpr uint64_t kFullRouteMs = 20;
// In a long turn, routes begin to send before it ends.
constexpr size_t kUnpublishedBytesMax = size_t{256} << 10;
constexpr size_t kRunsMax = 1024;

}  // namespace

std::optional<FramePort::Stamp> FramePort::Stamp::Of(std::string_view stamped) {
  static_assert(sizeof(Stamp) == kStampBytes);
  if (stamped.size() < kStampBytes) return std::nullopt;
  Stamp stamp;
  std::memcpy(&stamp, stamped.data(), sizeof stamp);
  return stamp;
}

unsigned FramePort::StreamShardOf(std::string_view stamped) {
  return static_cast<unsigned>(Stamp::Of(stamped).value_or(Stamp{}).number >> kShardShift);
}

const FramePort::Path* FramePort::PathTo(uint64_t server) const {
  const auto path =
      std::ranges::find(paths_, server, [](const Path& one) { return one.route.store; });
  return path == paths_.end() ? nullptr : &*path;
}

std::optional<FramePort::Stamp> FramePort::LastStampTo(uint64_t server) const {
  const Path* const path = PathTo(server);
  if (path == nullptr || path->last_number == 0) return std::nullopt;
  return Stamp{stamp_.run, path->last_number};
}

void FramePort::SetRoutes(const std::vector<cluster::MemberRoute>& routes) {
  std::vector<Path> paths;
  for (const cluster::MemberRoute& route : routes) {
    const Path* const known = PathTo(route.store);
    paths.push_back(known != nullptr && known->route == route ? *known : Path{.route = route});
  }
  paths_ = std::move(paths);
}

std::vector<uint64_t> FramePort::Servers() const {
  std::vector<uint64_t> servers;
  servers.reserve(paths_.size());
  for (const Path& path : paths_) servers.push_back(path.route.store);
  return servers;
}

bool FramePort::Send(uint64_t server, std::string_view frame, uint64_t now_ms) {
  const auto path =
      std::ranges::find(paths_, server, [](const Path& one) { return one.route.store; });
  if (path == paths_.end() || now_ms < path->full_until_ms || frame.size() > kFrameBytesMax) {
    return false;
  }
  const Stamp stamp = NextStamp();
  if (!lanes_[path->route.shard].outbound.Push(path->route.link, stamp.bytes(), frame))
    return false;
  path->last_number = stamp.number;
  unpublished_bytes_ += kStampBytes + frame.size();
  if (unpublished_bytes_ >= kUnpublishedBytesMax) Publish();
  return true;
}

void FramePort::SendOffer(uint64_t server, std::string_view offer) {
  const Path* const path = PathTo(server);
  if (path != nullptr &&
      lanes_[path->route.shard].outbound.Push(path->route.link, stamp_.bytes(), offer))
    unpublished_bytes_ += offer.size();
}

void FramePort::Publish() {
  if (std::exchange(unpublished_bytes_, 0) == 0) return;
  for (unsigned shard = 0; shard < lanes_.size(); ++shard) {
    if (lanes_[shard].outbound.Publish()) wake_(shard);
  }
}

bool FramePort::HasWork() const {
  return std::ranges::any_of(lanes_, [](const FrameLanes& one) { return one.inbound.HasWork(); });
}

void FramePort::Receive(uint64_t now_ms, Sink take, Sink take_offer) {
  const auto on_frame = [&](uint64_t link, std::string_view bytes) {
    if (bytes.empty()) {
      for (Path& path : paths_) {
        if (path.route.link == link) path.full_until_ms = now_ms + kFullRouteMs;
      }
    }
    const std::string_view frame = bytes.substr(std::min(kStampBytes, bytes.size()));
    proto::RaftOffer::Is(frame) ? take_offer(frame) : Take(bytes, take);
  };
  for (FrameLanes& one : lanes_) one.inbound.Drain(on_frame);
}

void FramePort::Take(std::string_view stamped, Sink take) {
  const std::optional<Stamp> stamp = Stamp::Of(stamped);
  if (stamp && stamped.size() <= kStampBytes + kFrameBytesMax && IsInOrder(*stamp))
    take(stamped.substr(kStampBytes));
}

bool FramePort::HasTaken(const Stamp& stamp) const {
  const auto found = last_numbers_.find(stamp.run);
  return found != last_numbers_.end() && found->second >= stamp.number;
}

bool FramePort::IsInOrder(const Stamp& stamp) {
  if (last_numbers_.size() >= kRunsMax) last_numbers_.clear();
  uint64_t& last = last_numbers_[stamp.run];
  if (stamp.number <= last) return false;
  last = stamp.number;
  return true;
}

}  // namespace martlet::shard
