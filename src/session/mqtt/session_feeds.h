// The consumers of one MQTT session.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "handover/fields.h"
#include "mqtt/session_record.h"
#include "session/mqtt/consumer_feed.h"

namespace martlet::session {

class MqttAccount;
class MqttClient;
class MqttSender;

/// Keeps the consumers in the session's record, and a feed for each, in step with its filters.
///
/// A consumer is named in the stored record before it is created, and until it is deleted. So no
/// failure leaves one behind that nobody knows of.
///
/// Thread: its shard's.
class SessionFeeds {
 public:
  class Host {
   public:
    /// A consumer has been found or created.
    virtual void OnFeedsProgress() = 0;
    /// `key` is empty for the consumer of releases.
    virtual void OnFeedFailed(const std::string& key, const mqtt::ApiReply& reply) = 0;

   protected:
    ~Host() = default;
  };

  SessionFeeds(MqttClient& client, MqttSender& sender, Host& host)
      : mqtt_(client), sender_(sender), host_(host) {}
  ~SessionFeeds();
  SessionFeeds(const SessionFeeds&) = delete;
  SessionFeeds& operator=(const SessionFeeds&) = delete;

  /// Makes feeds for the record as it is. Returns whether the record had to change.
  bool Restore();
  /// After the filter has changed in the record, or was removed. Returns whether its consumers
  /// have.
  bool Update(const std::string& key);
  /// REQUIRES: the record is stored.
  void Start();
  /// Whether feeds wait for the record to be stored; and whether one of them has a filter.
  bool has_unsaved() const { return unstarted_.size() > startable_; }
  bool has_unsaved_filters() const;
  /// Whether all that the filter needs exists.
  bool IsReady(std::string_view key) const;
  void OnRoom();

  // For the feeds.
  MqttAccount& account() const;
  MqttSender& sender() const { return sender_; }
  /// By the name of its consumer. Null: there is none.
  ConsumerFeed* Find(std::string_view name) const;
  std::string ConfigOf(const ConsumerFeed& feed) const;
  std::string PullSubject(const ConsumerFeed& feed) const;
  void AwaitRoom(ConsumerFeed& feed);
  void OnProgress();
  void OnFailed(const ConsumerFeed& feed, const mqtt::ApiReply& reply);

  void Export(handover::Writer& out) const;
  /// After Restore().
  void Import(handover::Reader& in);
  void OnTakenOver();

 private:
  mqtt::SessionRecord& record() const;
  std::string MakeConfig(std::string_view name, std::string_view deliver_subject,
                         std::string_view key) const;
  std::string NewConsumerName() const;
  void AddFeed(const std::string& key, const mqtt::StoredConsumer& consumer, bool is_new);
  bool RemoveAll(const std::string& key);

  MqttClient& mqtt_;
  MqttSender& sender_;
  Host& host_;
  std::multimap<std::string, std::unique_ptr<ConsumerFeed>, std::less<>> feeds_;  // by filter
  std::vector<ConsumerFeed*> unstarted_;
  std::vector<ConsumerFeed*> awaiting_room_;
  size_t startable_ = 0;  // so many of the first unstarted ones are in the stored record
};

/// The name of the consumer that the members of a shared subscription have in common.
std::string SharedConsumerName(std::string_view key);

}  // namespace martlet::session
