// The copies for importers whose streams do not answer, kept in a stream of the exporter.
//
// Source: docs/internals/mqtt.md, "Copies for importers".
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include <absl/container/flat_hash_map.h>

#include "base/timer_wheel.h"
#include "session/mqtt/api_client.h"
#include "session/mqtt/store_queue.h"

namespace martlet::session {

/// An importer must not hold up the publishers of another account for long, and what they have been
/// told is stored must outlast a restart. So they store late copies in their own account. Any shard
/// that learns of these passes them on, in order; their ids keep them from being stored twice.
///
/// Thread: its shard's.
/// Bound:  the exporter's storage; a batch in memory for each importer.
class ImportSpool {
 public:
  explicit ImportSpool(MqttAccount& exporter);
  ~ImportSpool();
  ImportSpool(const ImportSpool&) = delete;
  ImportSpool& operator=(const ImportSpool&) = delete;

  /// What stands for a copy in the stream. `writer` is the number of its queue.
  struct Entry {
    std::string subject, headers;
  };
  Entry EntryOf(const StoreQueue::Write& copy, uint64_t writer) const;
  /// An entry is in the stream.
  void OnStored(AccountId importer);

  /// Whether a new copy has to wait, because earlier ones are in the stream or may be.
  bool Delays(AccountId importer);
  /// Whether it should join those at once.
  bool TakesNewCopies(AccountId importer) const;
  /// Looks for entries that other shards or an earlier process have stored.
  void Scan();
  void OnAccountsChanged();

 private:
  class Drain;
  enum class Start : uint8_t { kUnread, kReading, kOver };

  std::string PrefixOfSide() const;
  std::string PrefixOf(AccountId importer) const;
  ApiRequest ReadRequest(const std::string& prefix, uint64_t from) const;
  void ScanFrom(uint64_t sequence);
  void OnScanned(const mqtt::ApiReply& reply);
  void EndStart();
  Drain& DrainOf(AccountId importer);

  MqttAccount& account_;
  Start start_ = Start::kUnread;
  uint64_t scanned_ = 0;  // all entries up to this sequence have a drain, or no importer
  bool scans_again_ = false;
  bool has_strays_ = false;  // entries that no import explains
  ApiClient::Pending scan_;
  absl::flat_hash_map<AccountId, std::unique_ptr<Drain>> drains_;
  base::Timer start_timer_ = base::Timer::Bind<&ImportSpool::EndStart>(this);
};

}  // namespace martlet::session
