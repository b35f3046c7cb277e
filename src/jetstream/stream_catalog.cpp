#include "jetstream/stream_catalog.h"

#include <algorithm>

#include "jetstream/deadline.h"
#include "subject/subject.h"

namespace martlet::jetstream {
namespace {

// Streams that are loaded pass no check, so their sum may have wrapped around.
bool CanReserve(int64_t wanted, int64_t reserved, int64_t limit) {
  return reserved >= 0 && reserved <= limit && wanted <= limit - reserved;
}

}  // namespace

int64_t StreamCatalog::ReservedBy(const StreamConfig* config) const {
  if (config == nullptr || config->max_bytes <= 0) return 0;
  if (scope_ == Scope::kServer) return config->max_bytes;
  const int64_t replicas = std::clamp<int64_t>(config->replicas, 1, 5);
  return config->max_bytes > INT64_MAX / replicas ? INT64_MAX : config->max_bytes * replicas;
}

void StreamCatalog::Add(Totals::Number Totals::*total, int64_t change) {
  if (change == 0) return;
  totals_.*total += change;
  server_.*total += change;
}

StreamCatalog::Listed StreamCatalog::Find(std::string_view name) const {
  const std::lock_guard lock(mutex_);
  const auto found = entries_.find(name);
  return found == entries_.end() ? Listed() : found->second.listed;
}

std::shared_ptr<const StreamConfig> StreamCatalog::FindTaken(std::string_view name) const {
  const std::lock_guard lock(mutex_);
  const auto found = entries_.find(name);
  if (found == entries_.end()) return nullptr;
  return found->second.listed.config ? found->second.listed.config : found->second.claimed;
}

std::vector<std::string> StreamCatalog::Names(std::string_view filter) const {
  const std::lock_guard lock(mutex_);
  std::vector<std::string> names;
  if (filter.empty()) {
    for (const auto& [name, entry] : entries_) {
      if (entry.listed.config != nullptr) names.push_back(name);
    }
    return names;
  }
  by_subject_.ForEachOverlapping(filter, [&](const StreamConfig* config) {
    if (entries_.at(config->name).listed.config.get() == config) names.push_back(config->name);
    return true;
  });
  std::sort(names.begin(), names.end());
  names.erase(std::unique(names.begin(), names.end()), names.end());
  return names;
}

std::vector<std::string> StreamCatalog::NamesSourcing(std::string_view origin) const {
  const std::lock_guard lock(mutex_);
  std::vector<std::string> names;
  for (const auto& [name, entry] : entries_) {
    if (entry.listed.config == nullptr) continue;
    const std::vector<StreamSource>& sources = entry.listed.config->sources;
    if (std::any_of(sources.begin(), sources.end(),
                    [&](const StreamSource& source) { return source.name == origin; })) {
      names.push_back(name);
    }
  }
  return names;
}

std::vector<std::string> StreamCatalog::NamesMirroring(const std::string& origin) const {
  const std::lock_guard lock(mutex_);
  std::vector<std::string> names;
  for (auto at = mirrors_.lower_bound({origin, {}}); at != mirrors_.end() && at->first == origin;
       ++at) {
    names.push_back(at->second);
  }
  return names;
}

ApiError StreamCatalog::CheckRoom(const StreamConfig& config, const Limits& limits) const {
  const std::lock_guard lock(mutex_);
  return CheckRoomLocked(config, limits);
}

// A stream without a limit reserves nothing, but needs a free byte.
ApiError StreamCatalog::CheckRoomLocked(const StreamConfig& config, const Limits& limits) const {
  const auto found = entries_.find(config.name);
  const StreamConfig* const before =
      found == entries_.end() ? nullptr : found->second.listed.config.get();
  const AccountLimits& own = limits.account;
  const TierTotals& tier = tiers_[TierOf(config.replicas)];
  const TierTotals& elsewhere =
      limits.is_tiered ? limits.elsewhere.tiers[TierOf(config.replicas)] : limits.elsewhere.all;
  const bool joins = before == nullptr ||
                     (limits.is_tiered && TierOf(before->replicas) != TierOf(config.replicas));
  if (joins && own.max_streams > 0 &&
      (limits.is_tiered ? tier.streams.load() : std::ssize(entries_)) +
              std::ssize(offline_.Of(account_)) + elsewhere.streams >=
          own.max_streams) {
    return {10027, "maximum number of streams reached"};
  }
  if (own.max_consumers > 0 && config.max_consumers > own.max_consumers) {
    return {10026, "maximum consumers limit reached"};
  }
  const int64_t wanted =
      std::max<int64_t>(ReservedBy(&config) - ReservedBy(before), before == nullptr ? 1 : 0);
  const int64_t wanted_here = std::max<int64_t>(ReservedHereBy(&config) - ReservedHereBy(before),
                                                before == nullptr ? 1 : 0);
  const int64_t kept = joins ? 0 : std::max<int64_t>(before->max_bytes, 0);
  const int64_t wanted_of_own =
      limits.is_tiered
          ? std::max<int64_t>(std::max<int64_t>(config.max_bytes, 0) - kept, joins ? 1 : 0)
          : wanted;
  // A stream may shrink, also after a limit was lowered.
  if (wanted_here == 0 && wanted_of_own == 0) return {};
  const bool memory = config.storage == Storage::kMemory;
  const auto reserved = memory ? &Totals::reserved_memory : &Totals::reserved_store;
  const int64_t own_max = memory ? own.max_memory_bytes : own.max_store_bytes;
  const int64_t all_max = memory ? limits.server.max_memory_bytes : limits.server.max_store_bytes;
  const Totals::Number& of_tier = memory ? tier.reserved_memory : tier.reserved_store;
  const int64_t own_reserved = After(limits.is_tiered ? of_tier : totals_.*reserved,
                                     memory ? elsewhere.reserved_memory : elsewhere.reserved_store);
  if ((own_max < 0 || CanReserve(wanted_of_own, own_reserved, own_max)) &&
      CanReserve(wanted_here, server_.*reserved, all_max)) {
    return {};
  }
  return memory ? ApiError{10028, "insufficient memory resources available", 500}
                : ApiError{10047, "insufficient storage resources available", 500};
}

bool StreamCatalog::Overlaps(const StreamConfig& config) const {
  const auto is_own = [&](const StreamConfig* other) { return other->name == config.name; };
  const std::vector<OfflineStream> offline = offline_.Of(account_);
  for (const std::string& subject : config.subjects) {
    if (!by_subject_.ForEachOverlapping(subject, is_own)) return true;
    for (const OfflineStream& other : offline) {
      for (const std::string& taken : other.subjects) {
        if (subject::Overlap(subject, taken)) return true;
      }
    }
  }
  return false;
}

template <class Edit>
void StreamCatalog::Change(const std::string& name, Edit edit) {
  Entry& entry = entries_[name];
  const bool was_listed = entry.listed.config != nullptr;
  Count(entry, -1);
  edit(entry);
  Count(entry, 1);
  Add(&Totals::streams, int64_t{entry.listed.config != nullptr} - int64_t{was_listed});
  if (entry.listed.config == nullptr && entry.claimed == nullptr) entries_.erase(name);
}

// Enters the subjects and the reservation of a stream, or withdraws them.
void StreamCatalog::Count(const Entry& entry, int64_t sign) {
  if (entry.listed.config != nullptr && entry.listed.config->replicas > 1)
    Add(&Totals::replicated, sign);
  if (entry.listed.config != nullptr && entry.listed.config->mirror &&
      !entry.listed.config->mirror->external) {
    const std::pair link(entry.listed.config->mirror->name, entry.listed.config->name);
    sign > 0 ? (void)mirrors_.insert(link) : (void)mirrors_.erase(link);
  }
  int64_t bytes = 0;
  int64_t single_bytes = 0;
  int64_t bytes_here = 0;
  bool memory = false;
  for (const StreamConfig* const config : {entry.listed.config.get(), entry.claimed.get()}) {
    if (config == nullptr) continue;
    bytes = std::max(bytes, ReservedBy(config));
    bytes_here = std::max(bytes_here, ReservedHereBy(config));
    single_bytes = std::max(single_bytes, config->max_bytes);
    memory = config->storage == Storage::kMemory;
    for (const std::string& subject : config->subjects) {
      sign > 0 ? by_subject_.Add(subject, config) : by_subject_.Remove(subject, config);
    }
  }
  const auto reserved = memory ? &Totals::reserved_memory : &Totals::reserved_store;
  totals_.*reserved += sign * bytes;
  server_.*reserved += sign * bytes_here;
  const StreamConfig* const latest = (entry.claimed ? entry.claimed : entry.listed.config).get();
  if (latest == nullptr) return;
  TierTotals& tier = tiers_[TierOf(latest->replicas)];
  tier.streams += sign;
  (memory ? tier.reserved_memory : tier.reserved_store) += sign * single_bytes;
}

ApiError StreamCatalog::Claim(const StreamConfig& config, const Limits& limits) {
  const std::lock_guard lock(mutex_);
  if (ApiError error = CheckRoomLocked(config, limits)) return error;
  if (Overlaps(config)) return {10065, "subjects overlap with an existing stream"};
  Change(config.name,
         [&](Entry& entry) { entry.claimed = std::make_shared<StreamConfig>(config); });
  return {};
}

bool StreamCatalog::HasStreams() const {
  const std::lock_guard lock(mutex_);
  return !entries_.empty() || replicas_ > 0;
}

void StreamCatalog::Hold(const std::string& name, const std::vector<std::string>& subjects) {
  const auto config = std::make_shared<StreamConfig>();
  config->name = name;
  config->subjects = subjects;
  const std::lock_guard lock(mutex_);
  Change(name, [&](Entry& entry) { entry.claimed = config; });
}

void StreamCatalog::DropClaim(const std::string& name) {
  const std::lock_guard lock(mutex_);
  Change(name, [](Entry& entry) { entry.claimed = nullptr; });
}

void StreamCatalog::List(const StreamConfig& config, int64_t created_ns) {
  const std::lock_guard lock(mutex_);
  Change(config.name, [&](Entry& entry) {
    entry = {{std::make_shared<StreamConfig>(config), created_ns}, nullptr};
  });
}

void StreamCatalog::Unlist(const std::string& name) {
  const std::lock_guard lock(mutex_);
  Change(name, [](Entry& entry) { entry = {}; });
}

void TierShare::Set(StreamCatalog& catalog, const StreamConfig& config, uint64_t bytes,
                    size_t consumers) {
  if (!is_for(config)) Withdraw();
  replicas_ = config.replicas;
  tier_ = &catalog.tier(TierOf(replicas_));
  const auto change = [](Totals::Number& total, int64_t& share, uint64_t now) {
    const auto counted = static_cast<int64_t>(now);
    if (counted != share) total += counted - std::exchange(share, counted);
  };
  config.storage == Storage::kMemory ? change(tier_->memory, memory_, bytes)
                                     : change(tier_->store, store_, bytes);
  change(tier_->consumers, consumers_, consumers);
}

void TierShare::Withdraw() {
  if (tier_ == nullptr) return;
  tier_->memory -= std::exchange(memory_, 0);
  tier_->store -= std::exchange(store_, 0);
  tier_->consumers -= std::exchange(consumers_, 0);
}

}  // namespace martlet::jetstream
