// The consumers of one MQTT session.
#pragma once

#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <set>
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
    /// The filter is gone or has QoS 0, and its consumer has nothing left to send.
    virtual void OnFeedDrained(const std::string& key) = 0;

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
  /// Deletes the filter's consumers with their messages. Returns whether it had any.
  bool Remove(const std::string& key);
  /// Start() will look for this consumer again. Returns false if it is not in use.
  bool Restart(std::string_view name);
  bool Has(std::string_view key) const { return feeds_.contains(key); }
  /// For a filter that has just got its consumer, and had QoS 0.
  void ForwardLiveCopies(std::string_view key) {
    feeds_.find(key)->second->change().StartForwarding();
  }
  /// Holds messages back until those of earlier connections have come again.
  void AwaitRepeats();
  /// Whether a change of QoS waits for the stream's last sequence. It then saves the record.
  bool awaits_sequence() const { return sequence_call_ != nullptr; }
  /// REQUIRES: the record is stored.
  void Start();
  /// Whether feeds wait for the record to be stored; and whether one of them has a filter.
  bool has_unsaved() const { return !unsaved_.empty(); }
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
  /// Leads to ConsumerFeed::OnLastSequence().
  void AskLastSequence(ConsumerFeed& feed, uint64_t delay_ms = 1);
  void MarkChanged(const std::string& key);
  void OnProgress(const ConsumerFeed* started = nullptr);
  void OnRepeated();
  void OnDrained(const ConsumerFeed& feed);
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
  void AddFeed(const std::string& key, mqtt::StoredConsumer& consumer, bool is_new);
  void AddFeed(std::unique_ptr<ConsumerFeed> feed);
  bool AddConsumers(const std::string& key, uint8_t qos);
  bool MustDrain(const std::string& key, uint8_t qos) const;
  void SetOptions(ConsumerFeed& feed, const mqtt::FilterOptions& options);
  void StartMore();
  void OnLastSequence(const mqtt::ApiReply& reply);

  MqttClient& mqtt_;
  MqttSender& sender_;
  Host& host_;
  std::multimap<std::string, std::unique_ptr<ConsumerFeed>, std::less<>> feeds_;  // by filter
  std::map<std::string_view, ConsumerFeed*> by_name_;
  std::vector<ConsumerFeed*> unsaved_;
  std::list<ConsumerFeed*> unstarted_;  // that are in the stored record
  std::vector<const ConsumerFeed*> starting_;
  std::vector<ConsumerFeed*> awaiting_room_;
  std::set<ConsumerFeed*> awaiting_sequence_;
  /// The feeds that compute the packet identifiers for QoS 2, by their ranges.
  std::map<unsigned, const ConsumerFeed*> range_owners_;
  size_t repeating_ = 0;  // feeds that may_repeat()
  ApiClient::Pending sequence_call_;
};

/// The name of the consumer that the members of a shared subscription have in common.
std::string SharedConsumerName(std::string_view key);

}  // namespace martlet::session
