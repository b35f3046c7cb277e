// Brings the messages of another stream into a stream.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "jetstream/api_error.h"
#include "jetstream/context.h"
#include "jetstream/sources/external_origin.h"
#include "jetstream/sources/fetch.h"
#include "jetstream/sources/source_positions.h"
#include "jetstream/stream/stream_config.h"
#include "json/writer.h"
#include "store/message_log.h"
#include "store/subject_filter.h"
#include "subject/transform.h"

namespace martlet::jetstream {

class Stream;

/// The outcome of an attempt to copy a message.
enum class Copied : uint8_t {
  kStored,
  kDuplicate,
  kLater,    // not before the next turn
  kRefused,  // with an error
};

/// Fetches messages from another stream of the account, the origin, and stores them in its own
/// stream. The origin may be on any shard: see Followers. The next request goes out when the last
/// reply is committed, and so acknowledges it. After an error it waits for two seconds. An
/// origin in another account or domain, or one with a consumer of the user's, is read by an
/// ExternalOrigin instead.
///
/// Ownership:  its stream's.
/// Thread:     that of the engine.
/// Source:     docs/internals/spec/jetstream-api.md section 3; reference setupMirrorConsumer,
///             trySetupSourceConsumer.
class SourceFeed {
 public:
  SourceFeed(Stream& target, const StreamSource& source, std::string consumer);
  virtual ~SourceFeed() = default;
  SourceFeed(const SourceFeed&) = delete;
  SourceFeed& operator=(const SourceFeed&) = delete;

  const StreamSource& source() const { return source_; }
  /// The name of its consumer, if the origin needs one.
  const std::string& consumer() const { return consumer_; }
  /// The name that it has there, if that depends on the cluster of its stream. Else it is empty.
  std::string ConsumerAtOrigin() const;
  /// Whether `consumer()` is such a name, from a cluster that its stream has left.
  bool has_former_name() const { return has_former_name_; }
  uint64_t id() const { return id_; }
  /// Messages of the origin that it has yet to store, as of the last reply.
  uint64_t lag() const {
    return (external_ != nullptr ? external_->lag() : lag_.messages) + reply_.messages;
  }
  /// Whether the origin has ever answered it.
  bool has_reached_origin() const {
    return (external_ != nullptr ? external_->heard_ns() : heard_ns_) != 0;
  }
  /// Whether it has stored what the origin had when it answered first, or all that an external one
  /// has now.
  bool has_caught_up() const {
    return external_ != nullptr ? has_reached_origin() && lag() == 0
                                : origin_created_ns_ != 0 && next_ > goal_;
  }
  /// Whether it has ever had to repeat a request.
  bool has_asked_again() const { return has_asked_again_; }
  /// Its place in a list of StreamSources.
  WorkList<SourceFeed>::Entry& entry() { return entry_; }

  void Fetch();
  /// Returns false for a second reply to one request.
  bool OnFetched(FetchReply reply);
  /// Stores what the reply has, and lists itself for its next step.
  void Store();
  /// Drops the reply, and fetches again after two seconds.
  void Wait();
  /// It fetches no more.
  void Stop();
  /// The same, and the origin needs no consumer for it either. `awaited` counts the origins that
  /// have not confirmed that.
  void Leave(const std::shared_ptr<size_t>& awaited);
  /// For an external origin.
  virtual Resumption Resume() const = 0;

  /// The members of an object `mirror` or `sources`.
  void WriteInfo(json::Writer& json) const;

 protected:
  Stream& target() const { return target_; }
  /// The last copied message, if answers report it; else 0.
  virtual uint64_t position() const { return 0; }
  /// Returns the sequence of the next message to copy.
  virtual uint64_t Begin(const FetchReply& origin) = 0;
  /// The same for an external origin. 0: its consumer does not begin where it must.
  virtual uint64_t BeginExternal(const ExternalOrigin::Start& start) = 0;
  /// `subject` is the one under which the message is stored.
  virtual Copied Copy(const store::StoredMessage& message, std::string_view subject,
                      ApiError& error) = 0;

 private:
  /// Takes the next batch unless one is begun. False: the origin must be asked anew.
  bool TakeExternal();
  /// Returns false if the rest must wait for the next turn.
  bool CopyAll(ApiError& error);
  std::string StoredSubject(std::string_view subject) const;
  void OnRetry();
  /// Turns to the API if the origin is in another cluster of the same JetStream.
  void FindRemoteOrigin();
  /// In a cluster. Returns false without one.
  bool SendEnd(const std::string& consumer);

  Stream& target_;
  Context& context_;
  const uint64_t id_ = ++context_.engine.feeds_made;
  const StreamSource source_;
  const std::string consumer_;
  bool has_former_name_ = false;
  std::vector<std::optional<subject::Transform>> transforms_;
  store::SubjectFilter filter_;
  int64_t origin_created_ns_ = 0;  // of the stream that it reads; 0: none
  uint64_t next_ = 1;
  uint64_t goal_ = 0;  // see has_caught_up()
  uint64_t round_ = 0;
  bool has_asked_again_ = false;
  Lag lag_;  // without the messages of the reply
  FetchReply reply_;
  size_t stored_bytes_ = 0;  // of its records
  WorkList<SourceFeed>::Entry entry_{*this};
  int64_t heard_ns_ = 0;
  ApiError error_;
  std::unique_ptr<ExternalOrigin> external_;  // null: it fetches from Followers
  Timer retry_timer_ = Timer::Bind<&SourceFeed::OnRetry>(this);
};

/// The name of the consumer that an origin has for a stream. `of_one` of several sources with the
/// same origin: its key, else empty. Source: reference createSourcingConsumerHash.
std::string SourceConsumerName(const Stream& target, std::string_view of_one);

/// For a mirror, which has the sequences and times of its origin.
class MirrorFeed final : public SourceFeed {
 public:
  using SourceFeed::SourceFeed;
  Resumption Resume() const override;

 private:
  uint64_t BeginExternal(const ExternalOrigin::Start& start) override;
  uint64_t Begin(const FetchReply& origin) override;
  Copied Copy(const store::StoredMessage& message, std::string_view subject,
              ApiError& error) override;
};

/// For one of several sources.
class MergeFeed final : public SourceFeed {
 public:
  MergeFeed(Stream& target, const StreamSource& source, std::string consumer, std::string key,
            const SourcePositions::Track& track)
      : SourceFeed(target, source, std::move(consumer)), key_(std::move(key)), track_(track) {}
  Resumption Resume() const override;

 private:
  uint64_t BeginExternal(const ExternalOrigin::Start& start) override;
  uint64_t position() const override { return track_.position(); }
  uint64_t Begin(const FetchReply& origin) override;
  Copied Copy(const store::StoredMessage& message, std::string_view subject,
              ApiError& error) override;

  const std::string key_;
  const SourcePositions::Track& track_;
};

}  // namespace martlet::jetstream
