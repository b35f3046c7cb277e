// Finds the retained messages for the new filters of an MQTT client.
#pragma once

#include <cstdint>
#include <functional>
#include <list>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <absl/container/flat_hash_map.h>

#include "base/hash.h"
#include "handover/fields.h"
#include "mqtt/packet.h"
#include "session/mqtt/api_client.h"
#include "subject/filter_tree.h"

namespace martlet::session {

class MqttClient;
class MqttSender;

/// Asks the stream, one batch after the other, as fast as the sender has room. So no server keeps
/// an index of retained topics, and a message that was acknowledged is found on all of them.
/// A request is for a group of filters, so that few round trips are needed.
///
/// Thread: its shard's.
/// Bound:  one query for each of the client's filters.
class RetainedReader {
 public:
  /// `on_pause` is called when it has finished, or waits for the sender.
  RetainedReader(MqttClient& client, MqttSender& sender, std::function<void()> on_pause)
      : mqtt_(client), sender_(sender), on_pause_(std::move(on_pause)) {}

  void Add(const std::string& key);
  void Remove(std::string_view key);
  /// Reads on, if there is something to read and room for it.
  void Continue(uint64_t delay_ms = 0);
  bool is_reading() const { return call_ != nullptr; }

  void Export(handover::Writer& out) const;
  void Import(handover::Reader& in);

 private:
  static constexpr size_t kGroupMax = 512;

  struct Query {
    std::string key;
    bool is_for_parent = false;  // that comes first, where there is one
    uint64_t next_sequence = 1;

    std::string_view filter() const;
  };
  /// The queries that are being read.
  struct Group {
    std::vector<Query*> queries;
    subject::FilterTree<Query*> by_filter;
    uint64_t next_sequence = UINT64_MAX;
    /// Of the messages that were there at first; later ones reach the subscriptions anyway.
    std::optional<uint64_t> left;
    size_t offered_bytes = 0;  // since the last request
  };

  void Push(Query query);
  void BeginGroup();
  void FinishGroup();
  void OnReply(const mqtt::ApiReply& reply);
  void OnMessage(const mqtt::DirectReply& found, const mqtt::ApiReply& reply);
  void Offer(const Query& query, std::string_view subject, const mqtt::ApiReply& reply);
  bool MayStillPublish(std::string_view headers, std::string_view subject) const;

  MqttClient& mqtt_;
  MqttSender& sender_;
  const std::function<void()> on_pause_;
  std::list<Query> queries_;
  absl::flat_hash_map<std::string_view, std::list<Query>::iterator, base::TextHash> by_key_;
  std::unique_ptr<Group> group_;  // null: none is begun
  size_t group_max_ = kGroupMax;  // lower after the stream has refused a group
  ApiClient::Pending call_;
};

}  // namespace martlet::session
