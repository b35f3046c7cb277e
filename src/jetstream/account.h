// The streams of an account.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "jetstream/api_error.h"
#include "jetstream/backup/stream_draft.h"
#include "jetstream/context.h"
#include "jetstream/stream/stream.h"
#include "jetstream/stream/stream_config.h"
#include "subject/filter_tree.h"

namespace martlet::jetstream {

/// Ownership:  the engine's, for as long as that lives, so a task may keep a reference.
/// Thread:     that of the engine.
class Account {
 public:
  using Streams = std::map<std::string, std::unique_ptr<Stream>, std::less<>>;

  Account(Context& context, AccountId id, std::string name)
      : context_(context), id_(id), name_(std::move(name)) {}

  Context& context() const { return context_; }
  AccountId id() const { return id_; }
  const std::string& name() const { return name_; }
  const AccountLimits& limits() const { return limits_; }
  const Usage& usage() const { return usage_; }
  const Streams& streams() const { return streams_; }
  Stream* Find(std::string_view name) const;
  /// The names of the streams that have a subject of this filter, in order.
  std::vector<std::string_view> NamesFor(std::string_view filter) const;
  /// The mirrors and streams with sources, by the names of their origins.
  StreamSources::Followers& followers() { return followers_; }
  /// An error if that stream is offline, or may be.
  ApiError CheckOnline(std::string_view name) const;

  /// Whether it has JetStream. It begins without.
  bool enabled() const { return enabled_; }
  /// Lower limits remove nothing; they refuse what comes.
  void Enable(const AccountLimits& limits) {
    enabled_ = true;
    limits_ = limits;
  }
  /// Closes all streams. Their files stay. REQUIRES: their changes are committed.
  void Disable();

  /// `config` is as it was sent. If there is such a stream already, it is returned.
  ApiError Create(StreamConfig config, bool pedantic, Stream*& stream);
  ApiError Update(StreamConfig config, bool pedantic, Stream*& stream);
  /// Also deletes an offline stream.
  ApiError Delete(std::string_view name);
  /// Fills in defaults, and returns why no stream may be restored with this configuration.
  ApiError CheckRestore(StreamConfig& config) const;
  /// The draft becomes a stream.
  ApiError Adopt(StreamDraft& draft, int64_t created_ns, Stream*& stream);
  /// Adds a stream from an earlier run. Its name must not be in use. Returns why it cannot be
  /// loaded, or an empty text.
  std::string Restore(StreamRecord record, std::unique_ptr<StreamFiles> files);

  /// A stream takes more or less than before.
  void AddUsage(Storage storage, int64_t bytes);
  /// Whether a message of this size would take the account beyond its limit.
  bool IsFull(Storage storage, int64_t bytes) const;

  // Of requests to the API.
  uint64_t requests = 0;
  uint64_t errors = 0;
  size_t consumers = 0;

 private:
  ApiError CannotStore() const;
  Stream& Add(StreamConfig config, std::unique_ptr<StreamFiles> files, int64_t created_ns,
              std::unique_ptr<store::MessageLog> log = nullptr);
  ApiError Complete(bool pedantic, StreamConfig& config) const;
  void Unload(Stream& stream);
  ApiError CheckRoom(const StreamConfig& config, int64_t more_bytes, bool is_new) const;
  bool Overlaps(const StreamConfig& config) const;
  /// Enters the reservation and the subjects of a stream, or withdraws them.
  void List(const Stream& stream);
  void Unlist(const Stream& stream);
  void Reserve(const StreamConfig& config, int64_t sign);

  Context& context_;
  const AccountId id_;
  const std::string name_;
  bool enabled_ = false;
  AccountLimits limits_;
  Usage usage_;
  subject::FilterTree<const Stream*> by_subject_;
  StreamSources::Followers followers_;
  Streams streams_;
};

}  // namespace martlet::jetstream
