// Brings the streams on disk into their accounts.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/timer_wheel.h"
#include "jetstream/context.h"
#include "jetstream/stream/offline_streams.h"

namespace martlet::jetstream {

class Account;

/// A stream is loaded completely or not at all. One that cannot be read goes to Context::offline
/// and is tried again. One whose account has no JetStream is closed until the account gets it.
///
/// Thread: that of the engine.
class StreamLoader {
 public:
  /// Returns null unless the account has JetStream.
  using FindAccount = std::function<Account*(std::string_view name)>;

  StreamLoader(Context& context, FindAccount find_account)
      : context_(context), find_account_(std::move(find_account)) {}

  /// Once, at the start. REQUIRES: there is a disk.
  void LoadAll();
  void AddClosed(const std::string& account, const std::string& id) {
    closed_[account].push_back(id);
  }
  /// The account has JetStream now.
  void LoadClosed(const std::string& account);
  bool has_unloaded() const { return !closed_.empty() || context_.offline.size() > 0; }

 private:
  static constexpr uint64_t kFirstRetryMs = 1000;

  /// An empty `id` stands for all streams. A failure for the `known_reason` is not logged again.
  void Load(const std::string& id, const std::string& known_reason = {});
  std::optional<OfflineStream> TryAll();
  std::optional<OfflineStream> TryOne(const std::string& id, bool is_retry);
  void Retry();

  Context& context_;
  const FindAccount find_account_;
  std::map<std::string, std::vector<std::string>> closed_;  // ids, by account
  uint64_t retry_ms_ = kFirstRetryMs;
  base::Timer retry_timer_ = base::Timer::Bind<&StreamLoader::Retry>(this);
};

}  // namespace martlet::jetstream
