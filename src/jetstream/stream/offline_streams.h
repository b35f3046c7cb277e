// The streams that are on disk but could not be loaded.
#pragma once

#include <atomic>
#include <cstddef>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include "jetstream/api_error.h"
#include "jetstream/stream/left_journals.h"

namespace martlet::jetstream {

struct OfflineStream {
  std::string id;       // of its directory; empty: the list of all streams cannot be read
  std::string account;  // empty if no file tells, like the next two
  std::string name;
  std::vector<std::string> subjects;
  std::string reason;
  bool may_have_any_name = false;  // the name is unknown, but a later attempt can find it
  bool is_replica = false;         // it is loaded, but not healthy

  /// Its name, or else its directory.
  std::string Label() const { return name.empty() ? "streams/" + id : name; }
  /// For the log and /healthz.
  std::string Describe() const;
};

/// Keeps the names and subjects of offline streams taken. A new stream in the place of one would
/// hand out its sequences again.
///
/// Thread: any.
class OfflineStreams {
 public:
  size_t size() const { return size_; }
  /// Replaces the one with the same id.
  void Set(const OfflineStream& stream);
  void Remove(const std::string& id);
  bool Has(const std::string& id) const;

  std::vector<OfflineStream> All() const;
  /// In the order of their names. An empty `account` selects those that are not identified.
  std::vector<OfflineStream> Of(const std::string& account) const;
  /// The one with this name, or else one that may have it.
  std::optional<OfflineStream> Find(const std::string& account, std::string_view name) const;
  /// The error for a request about a name that Find() finds; else none.
  ApiError Check(const std::string& account, std::string_view name) const;
  /// They keep streams offline.
  LeftJournals& journals() { return journals_; }

 private:
  using Key = std::tuple<std::string, std::string, std::string>;
  void RemoveLocked(const std::string& id);

  mutable std::mutex mutex_;
  std::map<Key, OfflineStream> streams_;
  std::map<std::string, Key> keys_;  // by id
  std::atomic<size_t> size_{0};
  LeftJournals journals_;
};

}  // namespace martlet::jetstream
