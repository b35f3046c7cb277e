// Brings the messages of another stream into a stream.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/timer_wheel.h"
#include "jetstream/api_error.h"
#include "jetstream/context.h"
#include "jetstream/sources/source_positions.h"
#include "jetstream/stream/stream_config.h"
#include "jetstream/subject_transform.h"
#include "json/writer.h"
#include "store/message_log.h"
#include "store/subject_filter.h"

namespace martlet::jetstream {

class Consumer;
class Stream;

/// The outcome of an attempt to copy a message.
enum class Copied : uint8_t {
  kStored,
  kDuplicate,
  kLater,    // not before the next turn
  kRefused,  // with an error
};

/// Reads another stream of the account, the origin, and stores the selected messages in its own
/// stream. The origin may be created later, deleted, and created again.
///
/// It copies in steps, one in a turn of the engine, and only messages that the origin has in its
/// files. A failed step is retried after two seconds.
///
/// An origin that keeps messages only until they are acknowledged gets a consumer, which
/// acknowledges each message when its copy is in the files.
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
  /// Copies some messages. Returns whether there may be more.
  bool Step();
  /// Does nothing for two seconds.
  void Wait();
  bool is_waiting() const { return retry_timer_.armed(); }
  /// It is not needed any more, nor is its consumer.
  void Leave();
  /// The members of an object `mirror` or `sources`.
  void WriteInfo(json::Writer& json) const;

 protected:
  Stream& target() const { return target_; }
  /// The first message of the origin that is wanted, if nothing was copied yet.
  uint64_t FirstWanted(const Stream& origin) const;

  /// The last copied message, if answers report it; else 0.
  virtual uint64_t position() const { return 0; }
  /// Returns the sequence of the next message to copy.
  virtual uint64_t Begin(const Stream& origin, uint64_t first_wanted) = 0;
  /// `subject` is the one under which the message is stored.
  virtual Copied Copy(const store::StoredMessage& message, std::string_view subject,
                      ApiError& error) = 0;

 private:
  ApiError Attach(Stream& origin);
  ApiError CopySome(Stream& origin, bool& more);
  void Acknowledge(Stream& origin);
  std::string StoredSubject(std::string_view subject) const;
  void OnRetry();

  Stream& target_;
  Context& context_;
  const StreamSource source_;
  const std::string consumer_;
  std::vector<std::optional<SubjectTransform>> transforms_;
  store::SubjectFilter filter_;
  int64_t origin_created_ns_ = 0;  // of the stream that it reads; 0: none
  uint64_t next_ = 1;
  uint64_t last_copy_ = 0;  // in the target
  int64_t heard_ns_ = 0;
  ApiError error_;
  base::Timer retry_timer_ = base::Timer::Bind<&SourceFeed::OnRetry>(this);
};

/// The name of the consumer that an origin has for a stream. `of_one` of several sources with the
/// same origin: its key, else empty. Source: reference createSourcingConsumerHash.
std::string SourceConsumerName(const Stream& target, std::string_view of_one);

/// For a mirror, which has the sequences and times of its origin.
class MirrorFeed final : public SourceFeed {
 public:
  using SourceFeed::SourceFeed;

 private:
  uint64_t Begin(const Stream& origin, uint64_t first_wanted) override;
  Copied Copy(const store::StoredMessage& message, std::string_view subject,
              ApiError& error) override;
};

/// For one of several sources.
class MergeFeed final : public SourceFeed {
 public:
  MergeFeed(Stream& target, const StreamSource& source, std::string consumer,
            SourcePositions::Track& track)
      : SourceFeed(target, source, std::move(consumer)), key_(source.Key()), track_(track) {}

 private:
  uint64_t position() const override { return track_.position(); }
  uint64_t Begin(const Stream& origin, uint64_t first_wanted) override;
  Copied Copy(const store::StoredMessage& message, std::string_view subject,
              ApiError& error) override;

  const std::string key_;
  SourcePositions::Track& track_;
};

}  // namespace martlet::jetstream
