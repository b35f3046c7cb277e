// The mirror or the sources of a stream.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "jetstream/api_error.h"
#include "jetstream/context.h"
#include "jetstream/sources/source_feed.h"
#include "jetstream/sources/source_positions.h"
#include "jetstream/stream/stream_config.h"
#include "jetstream/stream/stream_writer.h"
#include "json/writer.h"
#include "store/message_log.h"

namespace martlet::jetstream {

class Stream;

/// Owns a feed for each stream that this one copies from, and stores what the feeds bring.
///
/// Ownership:  its stream's.
/// Thread:     that of the engine.
/// Invariants: each feed has an entry among the followers of the account, by which its origin wakes
///             it. Nothing else gives it a turn.
class StreamSources {
 public:
  using Followers = std::multimap<std::string, StreamSources*, std::less<>>;

  StreamSources(Stream& stream, StreamWriter& writer);
  ~StreamSources() { Unfollow(); }
  StreamSources(const StreamSources&) = delete;
  StreamSources& operator=(const StreamSources&) = delete;

  bool is_mirror() const { return is_mirror_; }

  /// Follows the stream's current configuration. Feeds that stay keep their positions.
  void Configure();
  /// After a start: removes copies behind a gap in the log, and finds where to continue.
  /// Returns an empty text, or why the positions cannot be read.
  std::string Recover();
  /// Asks for a Step().
  void Wake() {
    if (!feeds_.empty() && context_.copying_streams.Add(copying_)) context_.host.WantWork();
  }
  /// Takes some messages of other streams, and asks for another step if there may be more.
  void Step();
  /// Wakes the streams that copy this one.
  void WakeFollowers() const;
  /// The same at the end of the turn, because changes of this stream can no longer get lost.
  void OnSettled() { context_.settled_streams.Add(settled_); }
  /// No other stream needs to know of this one any more.
  void Leave();
  /// Stores a message of another stream. A mirror gives it the same sequence and time. `subject`
  /// and `headers` may differ from the original's. `error` says why a message is refused.
  Copied Copy(const store::StoredMessage& original, std::string_view subject, std::string headers,
              ApiError& error);
  /// The member `mirror` or `sources`, if there is any.
  void WriteInfo(json::Writer& json) const;

 private:
  void Unfollow();

  Stream& stream_;
  Context& context_;
  const StreamConfig& config_;
  store::MessageLog& log_;
  SourcePositions& positions_;
  StreamWriter& writer_;
  WorkList<StreamSources>::Entry copying_{*this};
  WorkList<StreamSources>::Entry settled_{*this};
  Followers& followers_;
  std::vector<Followers::iterator> following_;
  std::vector<std::unique_ptr<SourceFeed>> feeds_;  // one for a mirror, or one for each source
  bool is_mirror_ = false;                          // what they are for
};

}  // namespace martlet::jetstream
