#include "transport/ocsp_cache.h"

namespace martlet::transport {

std::optional<OcspStatus> OcspCache::Find(const std::string& key) const {
  const std::lock_guard lock(mutex_);
  const auto found = entries_.find(key);
  if (found == entries_.end()) return std::nullopt;
  return found->second.status;
}

void OcspCache::Put(const std::string& key, const OcspStatus& status) {
  const std::lock_guard lock(mutex_);
  if (const auto before = entries_.find(key); before != entries_.end()) {
    // Responses can overtake each other, and an old one can be replayed.
    const OcspStatus& known = before->second.status;
    if (known.kind == OcspStatus::Kind::kRevoked && status.this_update < known.this_update) return;
    Erase(before);
  }
  Order& order = OrderOf(status);
  const auto entry = entries_.emplace(key, Entry{status, {}}).first;
  entry->second.place = order.insert(order.end(), &entry->first);
  if (order.size() > entries_max_) Erase(entries_.find(*order.front()));
}

void OcspCache::Expire(const std::string& key) {
  const std::lock_guard lock(mutex_);
  const auto found = entries_.find(key);
  if (found == entries_.end()) return;
  if (!preserves_revoked_ || found->second.status.kind != OcspStatus::Kind::kRevoked) Erase(found);
}

void OcspCache::Erase(Entries::iterator entry) {
  OrderOf(entry->second.status).erase(entry->second.place);
  entries_.erase(entry);
}

}  // namespace martlet::transport
