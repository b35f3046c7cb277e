#include "jetstream/sources/stream_sources.h"

#include <algorithm>
#include <cstdint>
#include <utility>

#include "jetstream/account.h"
#include "jetstream/headers.h"
#include "jetstream/sources/source_rules.h"
#include "jetstream/stream/refusal_report.h"
#include "jetstream/stream/stream.h"
#include "store/subject_filter.h"

namespace martlet::jetstream {

StreamSources::StreamSources(Stream& stream, StreamWriter& writer)
    : stream_(stream),
      context_(stream.context()),
      config_(stream.config()),
      log_(stream.storage().log_to_repair()),
      positions_(stream.storage().positions()),
      writer_(writer) {}

void StreamSources::Configure() {
  if (config_.is_hidden()) return Stop(false);
  std::vector<std::unique_ptr<SourceFeed>> before = std::exchange(feeds_, {});
  const bool same_kind = is_mirror_ == config_.mirror.has_value();
  is_mirror_ = config_.mirror.has_value();
  by_id_.clear();
  const auto add = [&](const StreamSource& source, const std::string& consumer, auto make) {
    const auto known = std::find_if(before.begin(), before.end(), [&](const auto& feed) {
      return same_kind && feed != nullptr && feed->source() == source &&
             feed->consumer() == consumer;
    });
    feeds_.push_back(known == before.end() ? make() : std::move(*known));
    by_id_[feeds_.back()->id()] = feeds_.back().get();
    if (known == before.end()) new_.Add(feeds_.back()->entry());
  };
  if (is_mirror_) {
    const std::string consumer = SourceConsumerName(stream_, {});
    add(*config_.mirror, consumer,
        [&] { return std::make_unique<MirrorFeed>(stream_, *config_.mirror, consumer); });
  }
  for (const StreamSource& source : config_.sources) {
    const std::string key = PositionKey(context_.settings, config_, source);
    const auto same = std::count_if(config_.sources.begin(), config_.sources.end(),
                                    [&](const auto& other) { return other.name == source.name; });
    const std::string consumer = SourceConsumerName(stream_, same > 1 ? key : std::string());
    add(source, consumer, [&] {
      return std::make_unique<MergeFeed>(stream_, source, consumer, key, positions_.Of(key));
    });
  }
  if (!feeds_.empty()) log_.KeepOrder();
  std::erase(before, nullptr);
  Leave(std::move(before));
}

// A crash may have left later copies and taken earlier ones, which would never come again.
std::string StreamSources::Recover() {
  const uint64_t whole = log_.torn_behind().value_or(log_.state().last_sequence);
  if (is_mirror_) {
    (void)log_.CutBack();
    return {};
  }
  const store::ReadCheck reads(log_);
  const store::SubjectFilter all;
  store::StoredMessage message;
  for (uint64_t at = log_.Next(all, whole + 1); at != 0; at = log_.Next(all, at + 1)) {
    if (log_.ReadHead(at, message) && !HeaderOf(message.headers, "Nats-Stream-Source").empty()) {
      stream_.Remove(at);
    }
  }
  if (reads.failed()) return context_.disk->error();
  // They must not come back beside new copies.
  if (log_.torn_behind()) (void)log_.Commit(true);
  log_.AcceptGap();
  if (!positions_.Load(log_, whole, !config_.sources.empty())) return context_.disk->error();
  return {};
}

void StreamSources::Start() {
  new_.Drain([](SourceFeed& feed) { feed.Fetch(); });
  OfferOriginGets();
}

void StreamSources::OfferOriginGets() {
  bool answers = config_.mirror_direct && config_.mirror && !feeds_.empty();
  std::shared_ptr<const StreamConfig> origin;
  if (answers && IsExternal(context_.settings, *config_.mirror)) {
    answers = AnswersForExternal(*config_.mirror);
  } else if (answers && WhyNoMirrorDirect(context_.settings, config_).empty()) {
    origin = stream_.account().FindAnywhere(config_.mirror->name);
    answers = AnswersForLocal(origin != nullptr);
  } else {
    answers = false;
  }
  if (!answers) return origin_gets_.reset();
  if (origin_gets_ == nullptr) {
    origin_gets_ =
        std::make_unique<DirectGet>(context_, stream_.account_id(), config_.mirror->name);
  }
  if (origin != nullptr) origin_gets_->set_origin(std::move(origin));
}

bool StreamSources::keeps_origin_gets() const {
  return origin_gets_ != nullptr &&
         (IsExternal(context_.settings, *config_.mirror) ||
          stream_.account().FindAnywhere(config_.mirror->name) != nullptr);
}

void StreamSources::ResumeOriginGets() {
  has_caught_up_ = true;
  OfferOriginGets();
}

// It never stops by itself, which would lose the requests that are on their way to it.
bool StreamSources::AnswersForLocal(bool origin_is_listed) {
  const SourceFeed& feed = *feeds_.front();
  // After a start while its origin is down, what it has is the best there is. Of an origin that is
  // deleted it no longer knows when messages expire.
  const bool is_alone = !feed.has_reached_origin() && log_.state().last_sequence > 0 &&
                        origin_is_listed && feed.has_asked_again();
  has_caught_up_ |= is_alone || (origin_is_listed && feed.has_caught_up());
  return has_caught_up_;
}

bool StreamSources::AnswersForExternal(const StreamSource& origin) {
  const SourceFeed& feed = *feeds_.front();
  has_caught_up_ |= feed.has_caught_up();
  // After a start without its link, what it has is the best there is.
  if (!has_caught_up_ && (feed.has_reached_origin() || log_.state().last_sequence == 0))
    return false;
  // A stream that has the name here answers for itself.
  if (origin.name == config_.name) return !config_.allow_direct;
  const Account& account = stream_.account();
  return account.listing().Find(origin.name).config == nullptr && !account.CheckOnline(origin.name);
}

void StreamSources::Stop(bool for_good) {
  by_id_.clear();
  if (for_good) return Leave(std::exchange(feeds_, {}));
  for (const std::unique_ptr<SourceFeed>& feed : std::exchange(feeds_, {})) feed->Stop();
}

// A kill before an origin has deleted its consumer leaves that for good, so the answer waits for
// it. But not for a disk that hangs, or for an origin that waits for this stream.
void StreamSources::Leave(std::vector<std::unique_ptr<SourceFeed>> feeds) {
  constexpr uint64_t kTimeoutMs = 1000;
  if (feeds.empty()) return;
  const auto awaited = std::make_shared<size_t>(0);
  for (const std::unique_ptr<SourceFeed>& feed : std::exchange(feeds, {})) feed->Leave(awaited);
  context_.engine.Await(kTimeoutMs, [&] { return *awaited == 0; });
}

void StreamSources::OnFetched(FetchReply reply) {
  const auto found = by_id_.find(reply.feed);
  if (found != by_id_.end() && found->second->OnFetched(std::move(reply)))
    WantStore(*found->second);
}

bool StreamSources::has_work() { return !fetched_.empty() && !stream_.storage().failed(); }

void StreamSources::StoreFetched() {
  if (!has_work()) return;
  const Slice slice(context_);
  fetched_.DrainWhile([&](SourceFeed& feed) {
    ++context_.steps;
    is_mirror_ && !log_.CutBack() ? feed.Wait() : feed.Store();
    return slice.has_room();
  });
}

void StreamSources::Fetch() {
  if (stream_.storage().failed() || context_.engine.is_held) return;
  idle_.Drain([](SourceFeed& feed) { feed.Fetch(); });
}

Copied StreamSources::Copy(const store::StoredMessage& original, std::string_view subject,
                           std::string headers, ApiError& error) {
  const std::string_view stored = writer_.StoredSubject(subject);
  // What a crash leaves of a turn is in order only within a file.
  if (!context_.commits->has_log() && log_.WouldSplit(stored, headers, original.body)) {
    stream_.storage().Change();
    return Copied::kLater;
  }
  uint64_t sequence = 0;
  bool duplicate = false;
  error = writer_.Store(headers, stored, original.body, sequence, duplicate, &original);
  if (error) ReportRefusedMessage(stream_, error);
  return error ? Copied::kRefused : duplicate ? Copied::kDuplicate : Copied::kStored;
}

std::vector<std::string> StreamSources::ConsumersAtOrigins() const {
  std::vector<std::string> names;
  for (const std::unique_ptr<SourceFeed>& feed : feeds_) {
    if (std::string name = feed->ConsumerAtOrigin(); !name.empty())
      names.push_back(std::move(name));
  }
  return names;
}

void StreamSources::WriteInfo(json::Writer& json) const {
  if (feeds_.empty()) return;
  json.Key(is_mirror_ ? "mirror" : "sources");
  if (!is_mirror_) json.BeginArray();
  for (const std::unique_ptr<SourceFeed>& feed : feeds_) feed->WriteInfo(json);
  if (!is_mirror_) json.EndArray();
}

}  // namespace martlet::jetstream
