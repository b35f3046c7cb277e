// The streams of an account on one shard.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "jetstream/api_error.h"
#include "jetstream/backup/stream_draft.h"
#include "jetstream/context.h"
#include "jetstream/stream/stream.h"
#include "jetstream/stream/stream_config.h"
#include "jetstream/stream_catalog.h"

namespace martlet::jetstream {

/// Creates, updates and deletes streams. Each function that takes a context runs in the turn of the
/// stream's name.
///
/// Ownership:  the engine's, for as long as that lives, so a task may keep a reference.
/// Thread:     that of the engine.
class Account {
 public:
  using Streams = std::map<std::string, std::unique_ptr<Stream>, std::less<>>;

  Account(EngineContext& engine, AccountId id, std::string name);

  EngineContext& engine() const { return engine_; }
  AccountId id() const { return id_; }
  const std::string& name() const { return name_; }
  const AccountLimits& limits() const { return limits_; }
  /// Knows the streams of all shards.
  StreamCatalog& catalog() const { return catalog_; }
  /// The same, or in a cluster the streams of all servers. Only its totals differ from catalog()'s
  /// in meaning: they are reservations, not usage.
  StreamCatalog& listing() const;
  /// Only those of this shard.
  const Streams& streams() const { return streams_; }
  Stream* Find(std::string_view name) const;
  /// An error if that stream is offline, or may be.
  ApiError CheckOnline(std::string_view name) const;

  /// Whether it has JetStream. It begins without.
  bool enabled() const { return enabled_; }
  /// Lower limits remove nothing; they refuse what comes.
  void Enable(const AccountLimits& limits) {
    enabled_ = true;
    limits_ = limits;
  }
  /// The caller unloads its streams.
  void Disable() { enabled_ = false; }

  /// Fills in defaults, and returns the first fault.
  ApiError Complete(bool pedantic, StreamConfig& config) const;
  /// The same for a stream that is to be created.
  ApiError CheckNew(bool pedantic, StreamConfig& config) const;
  /// Whether its subjects are free, and the account's limits allow it, among all streams of a
  /// cluster.
  ApiError CheckRoomInCluster(const StreamConfig& config) const;
  /// `config` is as it was sent. If there is such a stream already, it is returned.
  ApiError Create(Context& context, StreamConfig config, bool pedantic, Stream*& stream);
  ApiError Update(StreamConfig config, bool pedantic, Stream*& stream);
  /// Also deletes an offline stream.
  ApiError Delete(std::string_view name);
  /// Fills in defaults, and returns why no stream may be restored with this configuration.
  ApiError CheckRestore(StreamConfig& config) const;
  /// The draft becomes a stream.
  ApiError Adopt(Context& context, StreamDraft& draft, int64_t created_ns, Stream*& stream);
  /// Adds a stream from an earlier run. Its name must not be in use. Returns why it cannot be
  /// loaded, or an empty text.
  std::string Restore(Context& context, StreamRecord record, std::unique_ptr<StreamFiles> files);
  /// Runs the stream of a replica that has become the leader. If it returns an error, the caller
  /// must Unload() it.
  std::string Lead(Context& context, StreamRecord record, std::shared_ptr<store::MessageLog> log);
  /// The stream is stored with its present configuration.
  void List(Stream& stream);
  /// Its files stay.
  void Unload(Stream& stream);

  /// A stream takes more or less than before.
  void AddUsage(Storage storage, int64_t bytes) {
    catalog_.Add(storage == Storage::kMemory ? &Totals::memory : &Totals::store, bytes);
  }
  /// What its replicas on other servers take.
  void set_remote_usage(const Usage& usage) { remote_ = usage; }
  /// Whether so many more bytes would take the account beyond its limit.
  bool IsFull(Storage storage, int64_t bytes) const;

 private:
  StreamCatalog::Limits AllLimits() const { return {limits_, engine_.settings.options}; }
  /// Also drops the claim of that name.
  ApiError CannotStore(const std::string& name);
  Stream& Add(Context& context, StreamConfig config, std::unique_ptr<StreamFiles> files,
              int64_t created_ns, std::shared_ptr<store::MessageLog> log = nullptr);

  EngineContext& engine_;
  const AccountId id_;
  const std::string name_;
  StreamCatalog& catalog_;
  bool enabled_ = false;
  AccountLimits limits_;
  Usage remote_;
  Streams streams_;
};

/// The advisory that a stream was created, updated or deleted.
void TellAction(const Stream& stream, std::string_view event, std::string_view action);

}  // namespace martlet::jetstream
