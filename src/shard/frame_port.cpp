#include "shard/frame_port.h"

#include <algorithm>
#include <cstring>
#include <utility>

namespace martlet::shard {
namespace {

constexpr uint64_t kFullRouteMs = 20;
// In a long turn, routes begin to send before it ends.
constexpr size_t kUnpublishedBytesMax = size_t{256} << 10;
constexpr size_t kRunsMax = 1024;

}  // namespace

unsigned FramePort::StreamShardOf(std::string_view stamped) {
  Stamp stamp = {};
  if (stamped.size() >= sizeof stamp) std::memcpy(&stamp, stamped.data(), sizeof stamp);
  return static_cast<unsigned>(stamp.number >> kShardShift);
}

void FramePort::SetRoutes(const std::vector<cluster::MemberRoute>& routes) {
  paths_.clear();
  for (const cluster::MemberRoute& route : routes) paths_.push_back({.route = route});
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
  ++stamp_.number;
  const std::string_view stamp(reinterpret_cast<const char*>(&stamp_), sizeof stamp_);
  if (!lanes_[path->route.shard].outbound.Push(path->route.link, stamp, frame)) return false;
  unpublished_bytes_ += stamp.size() + frame.size();
  if (unpublished_bytes_ >= kUnpublishedBytesMax) Publish();
  return true;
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

void FramePort::Receive(uint64_t now_ms, absl::FunctionRef<void(std::string_view frame)> take) {
  const auto on_frame = [&](uint64_t link, std::string_view bytes) {
    if (bytes.empty()) {
      for (Path& path : paths_) {
        if (path.route.link == link) path.full_until_ms = now_ms + kFullRouteMs;
      }
    }
    Stamp stamp;
    if (bytes.size() < sizeof stamp || bytes.size() > sizeof stamp + kFrameBytesMax) return;
    std::memcpy(&stamp, bytes.data(), sizeof stamp);
    if (IsInOrder(stamp)) take(bytes.substr(sizeof stamp));
  };
  for (FrameLanes& one : lanes_) one.inbound.Drain(on_frame);
}

bool FramePort::IsInOrder(const Stamp& stamp) {
  if (last_numbers_.size() >= kRunsMax) last_numbers_.clear();
  uint64_t& last = last_numbers_[stamp.run];
  if (stamp.number <= last) return false;
  last = stamp.number;
  return true;
}

}  // namespace martlet::shard
