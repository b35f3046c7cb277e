// The streams of an account on one shard.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "jetstream/api_error.h"
#include "jetstream/context.h"
#include "jetstream/stream/stream.h"
#include "jetstream/stream/stream_config.h"
#include "jetstream/stream/stream_draft.h"
#include "jetstream/stream_catalog.h"

namespace martlet::jetstream {

struct KeptStream;

/// What JetStream needs of an account. All is borrowed for the call.
struct AccountSettings {
  AccountId id = subject::kGlobalAccount;
  std::string name;
  const AccountLimits* limits = nullptr;  // null: it has no JetStream
  const TierLimits* tiers = nullptr;      // if there are any, they take the place of `limits`
  bool has_api = true;                    // false: it imports the API of another account
  bool is_resolved = false;               // from a JWT, so other servers may not know it yet
  std::string_view title = {};            // the name in that JWT
};

/// Bytes on other servers.
struct RemoteUsage {
  struct Bytes {
    int64_t memory = 0;
    int64_t store = 0;
  };
  Bytes all;
  std::array<Bytes, kTiers> tiers;
};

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
  /// With tiers their sums, for monitoring.
  const AccountLimits& limits() const { return limits_; }
  /// Null unless its limits are by tiers.
  const TierLimits* tiers() const { return tiers_.get(); }
  /// For a stream or consumer with so many replicas. Null: the account has no such tier.
  const AccountLimits* LimitsFor(int64_t replicas) const;
  /// Knows the streams of all shards.
  StreamCatalog& catalog() const {
    if (catalog_ == nullptr) [[unlikely]]
      catalog_ = &engine_.directory.CatalogOf(name_);
    return *catalog_;
  }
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
  /// Lower limits remove nothing; they refuse what comes. A JWT cannot raise them above the
  /// server's.
  void Enable(const AccountLimits& limits, const TierLimits* tiers);
  /// Whether its requests are refused all the same, because its JWT promises more than the server
  /// has.
  bool IsRefused() const;
  /// The caller unloads its streams.
  void Disable() { enabled_ = false; }
  /// False while the server has no definition of it.
  bool is_known() const { return is_known_; }
  bool is_resolved() const { return is_resolved_; }
  /// On the clock of the timers.
  uint64_t known_since_ms() const { return known_since_ms_; }
  /// The name in its JWT, or else name().
  const std::string& title() const { return title_.empty() ? name_ : title_; }
  void SetKnown(bool is_resolved, std::string_view title);
  void Forget() { is_known_ = false; }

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
  /// The same two for a configuration that is complete and checked.
  ApiError Make(Context& context, StreamConfig config, int64_t created_ns, Stream*& stream);
  ApiError Reconfigure(Stream& stream, StreamConfig config);
  /// Also deletes an offline stream.
  ApiError Delete(std::string_view name);
  /// Fills in defaults, and returns why no stream may be restored with this configuration.
  ApiError CheckRestore(StreamConfig& config) const;
  /// The draft becomes a stream.
  ApiError Adopt(Context& context, StreamDraft& draft, int64_t created_ns, Stream*& stream);
  /// Adds a stream from an earlier run. Its name must not be in use. Returns why it cannot be
  /// loaded, or an empty text. `found` is what an upgrade has kept of it, or null. REQUIRES:
  /// without `files`, that has its log.
  std::string Restore(Context& context, StreamRecord record, std::unique_ptr<StreamFiles> files,
                      KeptStream* found);
  /// Runs the stream of a replica that has become the leader. If it returns an error, the caller
  /// must Unload() it.
  std::string Lead(Context& context, StreamRecord record, std::shared_ptr<store::MessageLog> log);
  /// The stream is stored with its present configuration.
  void List(Stream& stream);
  /// Its files stay.
  void Unload(Stream& stream);

  /// A stream takes more or less than before.
  void AddUsage(Storage storage, int64_t bytes) {
    catalog().Add(storage == Storage::kMemory ? &Totals::memory : &Totals::store, bytes);
  }
  /// The configuration of a stream of this cluster, or what is known of one in another cluster of
  /// a shared JetStream. Null: there is none.
  std::shared_ptr<const StreamConfig> FindAnywhere(std::string_view name) const;
  /// What its replicas on other servers take.
  void set_remote_usage(const RemoteUsage& usage) {
    remote_ = std::make_unique<RemoteUsage>(usage);
  }
  /// Whether so many more bytes in that stream would take the account beyond its limit.
  bool IsFull(const StreamConfig& config, int64_t bytes) const;

 private:
  ApiError Remove(std::string_view name);
  bool ExceedsServer(const AccountLimits& limits, const TierLimits* tiers) const;
  void SetLimits(const AccountLimits& limits, const TierLimits* tiers);
  /// For a configuration that Complete() has accepted.
  StreamCatalog::Limits AllLimits(const StreamConfig& config, const JetStreamOptions& server) const;
  StreamCatalog::Limits AllLimits(const StreamConfig& config) const {
    return AllLimits(config, engine_.settings.options);
  }
  /// Also drops the claim of that name.
  ApiError CannotStore(const std::string& name);
  Stream& Add(Context& context, StreamConfig config, std::unique_ptr<StreamFiles> files,
              int64_t created_ns, std::shared_ptr<store::MessageLog> log = nullptr);

  EngineContext& engine_;
  const AccountId id_;
  const std::string name_;
  std::string title_;
  mutable StreamCatalog* catalog_ = nullptr;  // most accounts never need one
  bool enabled_ = false;
  bool is_known_ = false;
  bool is_resolved_ = false;
  uint64_t known_since_ms_ = 0;
  AccountLimits limits_;
  std::unique_ptr<const TierLimits> tiers_;
  std::unique_ptr<const RemoteUsage> remote_;
  Streams streams_;
};

/// As in TierLimits.
std::string TierName(int64_t replicas);

/// The advisory that a stream was created, updated or deleted.
void TellAction(const Stream& stream, std::string_view event, std::string_view action);

/// Whether this server's settings give the account no JetStream. False while that is not known.
bool LacksJetStream(const EngineContext& engine, const std::string& account);

}  // namespace martlet::jetstream
