#include "jetstream/engine_context.h"

#include <cstdlib>
#include <utility>

#include "jetstream/consumer/consumer.h"
#include "jetstream/sources/external_origin.h"
#include "jetstream/strands.h"

namespace martlet::jetstream {

EngineContext::EngineContext(Host& its_host, base::TimerWheel& its_timers, store::Disk* its_disk,
                             uint64_t seed, Settings its_settings, Directory& its_directory,
                             unsigned its_shard)
    : host(its_host),
      disk(its_disk),
      timers(its_timers),
      directory(its_directory),
      shard(its_shard),
      random(seed),
      settings(std::move(its_settings)),
      cache(its_timers, settings.cache_bytes / directory.shards()) {
  if (disk != nullptr) journal.emplace(*disk, random.Next(), settings.journal_file_bytes, shard);
}

void EngineContext::Post(unsigned to, Directory::Call call) {
  if (directory.Post(to, std::move(call))) to == shard ? host.WantWork() : host.WakeShard(to);
}

void EngineContext::PostTo(const std::string& account, const std::string& stream,
                           std::function<void(Strand&)> call) {
  Post(directory.ShardOf(account, stream),
       [account, stream, call = std::move(call)](EngineContext& owner) mutable {
         owner.strands->Of(account, stream).Post(std::move(call));
       });
}

void EngineContext::OnInterestChanged(AccountId account, std::string_view filter) {
  if (const auto origins = external_origins.find(account); origins != external_origins.end()) {
    origins->second.ForEachOverlapping(filter, [](ExternalOrigin* origin) {
      origin->OnInterestChanged();
      return true;
    });
  }
  const auto found = push_consumers.find(account);
  if (found == push_consumers.end()) return;
  found->second.ForEachOverlapping(filter, [&](Consumer* consumer) {
    consumer->WantInterestCheck();
    return true;
  });
}

void EngineContext::Await(uint64_t timeout_ms, absl::FunctionRef<bool()> is_done) {
  base::Timer timer = base::Timer::Bind<&base::FiberQueue::WakeAll>(&awaiting);
  timers.Arm(timer, timeout_ms);
  while (timer.armed() && !closes && !is_done()) awaiting.Wait();
}

bool EngineContext::HasDiskRoom(uint64_t bytes) {
  constexpr uint64_t kReservedBytes = uint64_t{16} << 20U;
  constexpr int64_t kCheckedEveryNs = 100'000'000;
  unchecked_bytes_ += bytes;
  if (disk != nullptr && (unchecked_bytes_ > kReservedBytes / 16 / directory.shards() ||
                          std::abs(now() - room_checked_ns_) > kCheckedEveryNs)) {
    unchecked_bytes_ = 0;
    room_checked_ns_ = now();
    has_room_ = disk->FreeBytes() > kReservedBytes + bytes;
  }
  return has_room_;
}

}  // namespace martlet::jetstream
