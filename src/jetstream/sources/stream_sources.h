// The mirror or the sources of a stream.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include <absl/container/flat_hash_map.h>

#include "jetstream/api_error.h"
#include "jetstream/context.h"
#include "jetstream/sources/source_feed.h"
#include "jetstream/sources/source_positions.h"
#include "jetstream/stream/direct_get.h"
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
class StreamSources {
 public:
  StreamSources(Stream& stream, StreamWriter& writer);
  StreamSources(const StreamSources&) = delete;
  StreamSources& operator=(const StreamSources&) = delete;

  bool is_mirror() const { return is_mirror_; }
  const std::vector<std::unique_ptr<SourceFeed>>& feeds() const { return feeds_; }

  /// Follows the stream's current configuration. Feeds that stay keep their positions.
  void Configure();
  /// After a start: removes copies behind a gap in the log, and finds where to continue.
  /// Returns an empty text, or why the positions cannot be read.
  std::string Recover();
  /// The stream is stored with its present configuration: new feeds begin.
  void Start();
  /// The stream is closed, or with `for_good` deleted.
  void Stop(bool for_good);

  /// Begins or ends to answer the direct gets for the origin, for `mirror_direct`.
  void OfferOriginGets();
  /// Whether it does, and can go on after an upgrade: an origin that is deleted has no settings.
  bool keeps_origin_gets() const;
  /// At once, because the requests that were held during the upgrade are for its subscriptions.
  void ResumeOriginGets();
  /// Null while it does not.
  DirectGet* origin_gets() const { return origin_gets_.get(); }

  void OnFetched(FetchReply reply);
  /// In each turn, before the commit and after it.
  void StoreFetched();
  void Fetch();
  bool has_work();
  // For the feeds.
  void WantStore(SourceFeed& feed) { fetched_.Add(feed.entry()); }
  void WantFetch(SourceFeed& feed) { idle_.Add(feed.entry()); }

  /// Stores a message of another stream. A mirror gives it the same sequence and time. `subject`
  /// and `headers` may differ from the original's. `error` says why a message is refused.
  Copied Copy(const store::StoredMessage& original, std::string_view subject, std::string headers,
              ApiError& error);
  /// The member `mirror` or `sources`, if there is any.
  void WriteInfo(json::Writer& json) const;
  /// See SourceFeed::ConsumerAtOrigin().
  std::vector<std::string> ConsumersAtOrigins() const;

 private:
  bool AnswersForExternal(const StreamSource& origin);
  bool AnswersForLocal(bool origin_is_listed);
  void Leave(std::vector<std::unique_ptr<SourceFeed>> feeds);

  Stream& stream_;
  Context& context_;
  const StreamConfig& config_;
  store::MessageLog& log_;
  SourcePositions& positions_;
  StreamWriter& writer_;
  WorkList<SourceFeed> new_;      // that have not asked yet
  WorkList<SourceFeed> fetched_;  // with a reply to store
  WorkList<SourceFeed> idle_;     // that ask again after the next commit
  absl::flat_hash_map<uint64_t, SourceFeed*> by_id_;
  std::vector<std::unique_ptr<SourceFeed>> feeds_;  // one for a mirror, or one for each source
  bool is_mirror_ = false;                          // what they are for
  bool has_caught_up_ = false;                      // the mirror, at any time
  std::unique_ptr<DirectGet> origin_gets_;
};

}  // namespace martlet::jetstream
