// What responders have said about the certificates of peers.
#pragma once

#include <cstddef>
#include <cstdint>
#include <list>
#include <map>
#include <mutex>
#include <optional>
#include <string>

namespace martlet::transport {

/// What a responder has said about one certificate. Times are in seconds since 1970.
struct OcspStatus {
  enum class Kind : uint8_t { kGood, kRevoked, kUnknown };
  Kind kind = Kind::kUnknown;
  int64_t this_update = 0;
  int64_t next_update = 0;  // 0: the responder does not say

  const char* name() const {
    return kind == Kind::kGood ? "good" : kind == Kind::kRevoked ? "revoked" : "unknown";
  }
};

/// Keeps verified statuses in memory. The caller judges whether one is still current.
///
/// Thread: any.
/// Bound:  `entries_max` revocations, and as many others, so that good certificates never displace
///         a revocation. The entry that was stored first is dropped first.
class OcspCache {
 public:
  static constexpr size_t kEntriesMax = 32768;

  explicit OcspCache(bool preserves_revoked, size_t entries_max = kEntriesMax)
      : preserves_revoked_(preserves_revoked), entries_max_(entries_max) {}

  std::optional<OcspStatus> Find(const std::string& key) const;
  void Put(const std::string& key, const OcspStatus& status);
  /// Forgets the entry, unless it is a revocation that is to be preserved.
  void Expire(const std::string& key);

  bool preserves_revoked() const { return preserves_revoked_; }

 private:
  using Order = std::list<const std::string*>;  // keys of entries_, oldest first
  struct Entry {
    OcspStatus status;
    Order::iterator place;
  };
  using Entries = std::map<std::string, Entry>;

  Order& OrderOf(const OcspStatus& status) {
    return status.kind == OcspStatus::Kind::kRevoked ? revoked_ : others_;
  }
  void Erase(Entries::iterator entry);

  const bool preserves_revoked_;
  const size_t entries_max_;
  mutable std::mutex mutex_;
  Entries entries_;
  Order revoked_;
  Order others_;
};

}  // namespace martlet::transport
