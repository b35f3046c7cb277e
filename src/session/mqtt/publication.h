// Publishes a message of MQTT: at once to subscribers, and as copies to the streams.
#pragma once

#include <cstdint>
#include <string_view>

#include "mqtt/session_record.h"
#include "session/mqtt/store_queue.h"

namespace martlet::session {

class ClientSession;

/// A message that has been mapped and permitted. Its account is that of the queue.
struct Publication {
  std::string_view subject;
  std::string_view headers;  // of the copy that subscribers get at once
  std::string_view body;
  uint8_t qos = 0;
  bool retain = false;
  std::string_view reply = {};
  std::string_view message_id = {};       // keeps a stored copy from being stored twice
  const ClientSession* client = nullptr;  // the publisher; null: the server
  bool delivers = true;
  bool stores = true;
};

/// With what Sparkplug adds. `publisher` is the client, if it can be slowed down.
void PublishWithCopies(Publication message, Recipient* publisher, StoreQueue& writes);

/// Adds the writes that its QoS and its retain flag ask for. A copy with QoS is stored in each
/// account that the message enters through imports.
void StoreCopies(const Publication& message, StoreQueue& writes);

/// Unless it `stores`, only subscribers get it; unless it `delivers`, only the streams.
void PublishWill(const mqtt::Will& will, StoreQueue& writes, bool delivers = true,
                 bool stores = true);

}  // namespace martlet::session
