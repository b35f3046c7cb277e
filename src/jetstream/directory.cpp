#include "jetstream/directory.h"

#include <algorithm>
#include <utility>

#include "s2/crc32c.h"

namespace martlet::jetstream {

unsigned Directory::ShardOf(std::string_view account, std::string_view stream) const {
  if (shards_ == 1) return 0;
  // A checksum is linear, so names that differ in one digit would fall on few shards without this.
  constexpr uint64_t kMix = 0x9E3779B97F4A7C15;
  const uint64_t hash = s2::ExtendCrc32c(s2::ExtendCrc32c(0, account), stream) * kMix;
  return static_cast<unsigned>((hash >> 32U) * shards_ >> 32U);
}

StreamCatalog& Directory::CatalogOf(const std::string& account) {
  const std::lock_guard lock(mutex_);
  return catalogs_.try_emplace(account, account, mutex_, totals_, offline_).first->second;
}

bool Directory::HasStreamsOf(const std::string& account) {
  std::unique_lock lock(mutex_);
  const auto found = catalogs_.find(account);
  if (found == catalogs_.end()) return false;
  const StreamCatalog& catalog = found->second;
  lock.unlock();
  return catalog.HasStreams();
}

void Directory::set_cluster_catalogs(std::shared_ptr<ClusterCatalogs> catalogs) {
  const std::lock_guard lock(meta_mutex_);
  cluster_catalogs_ = std::move(catalogs);
}

std::string Directory::FailoverQueueOf(const std::string& account, std::string_view subject) const {
  const std::lock_guard lock(meta_mutex_);
  return cluster_catalogs_ != nullptr ? cluster_catalogs_->FailoverQueueOf(account, subject)
                                      : std::string();
}

void Directory::set_meta(std::string meta) {
  const std::lock_guard lock(meta_mutex_);
  meta_ = std::move(meta);
}

Statistics Directory::Count() const {
  const auto count = [](int64_t number) { return static_cast<uint64_t>(number); };
  Statistics all = {.usage = totals_.usage(),
                    .accounts = accounts,
                    .streams = count(totals_.streams),
                    .consumers = count(totals_.consumers + totals_.followed_consumers),
                    .messages = count(totals_.messages),
                    .requests = count(totals_.requests),
                    .errors = count(totals_.errors),
                    .offline = offline_.size()};
  all.bytes = count(all.usage.memory + all.usage.store);
  for (const OfShard& shard : of_shard_) {
    all.disk_error = std::max(all.disk_error, shard.disk_error.load());
  }
  const std::lock_guard lock(meta_mutex_);
  all.meta = meta_;
  all.replicated = count(totals_.replicated);
  return all;
}

size_t Directory::QueuedBytesExcept(unsigned shard) const {
  size_t bytes = 0;
  for (unsigned other = 0; other < shards_; ++other) {
    if (other != shard) bytes += of_shard_[other].queued_bytes.load(std::memory_order_relaxed);
  }
  return bytes;
}

bool Directory::Post(unsigned shard, Call call) {
  OfShard& to = of_shard_[shard];
  const std::lock_guard lock(to.mutex);
  to.calls.push_back(std::move(call));
  return to.waiting++ == 0;
}

std::vector<Directory::Call> Directory::TakeCalls(unsigned shard) {
  OfShard& own = of_shard_[shard];
  if (own.waiting == 0) return {};
  const std::lock_guard lock(own.mutex);
  own.waiting = 0;
  return std::exchange(own.calls, {});
}

std::vector<std::string> Directory::TakeIds(unsigned shard,
                                            const std::function<void(IdsByShard&)>& find) {
  std::call_once(*ids_found_, find, ids_);
  return std::exchange(ids_[shard], {});
}

void Directory::BeginRound() {
  for (unsigned shard = 0; shard < shards_; ++shard) {
    TakeCalls(shard);
    set_disk_error(shard, 0);
  }
  ids_found_.emplace();
  closed_logs_ = loaded_shards = 0;
  log_placement_.Reset();
  agreement_.BeginRound();
}

}  // namespace martlet::jetstream
