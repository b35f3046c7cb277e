// Publishes a message of MQTT: at once to subscribers, and as copies to the streams.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "mqtt/session_record.h"
#include "session/mqtt/importers.h"
#include "session/mqtt/store_queue.h"

namespace martlet::session {

class ClientSession;

struct MappedSubject {
  std::string_view subject;  // it may lie in the buffer; empty: the mapping drops the message
  bool is_random = false;
};
/// Applies the mappings of an account.
MappedSubject MapSubject(ShardContext& context, AccountId account, std::string_view subject,
                         std::string& buffer);

/// The name under which a reload can take the permission for a retained message. May be empty.
std::string_view RetainingUser(const ClientSession& client);

/// A message that has been mapped and permitted. Its account is that of the queue.
struct Publication {
  std::string_view subject;
  std::string_view headers;  // of the copy that subscribers get at once
  std::string_view body;
  uint8_t qos = 0;
  bool retain = false;
  std::string_view reply = {};
  std::string_view message_id = {};  // keeps a stored copy from being stored twice
  std::string_view user = {};        // see RetainingUser()
  std::string_view server = {};      // the hash of the one that knows the user; empty: this one
  bool delivers = true;
  bool stores = true;
  bool is_claimed_will = false;  // it is published again until all its copies are stored
};

/// With what Sparkplug adds. `publisher` is the client, if it can be slowed down.
void PublishWithCopies(Publication message, Recipient* publisher, StoreQueue& writes);

/// Adds the writes that its QoS and its retain flag ask for. A copy with QoS is stored in each
/// account that the message enters through imports.
void StoreCopies(const Publication& message, StoreQueue& writes);

/// In a copy: where it has been mapped or has left an account, as in delivery/import_trail.h.
inline constexpr std::string_view kCopyTrailHeader = "Martlet-Mqtt-Trail";

/// The part of StoreCopies() for other accounts. `headers` are those of a stored copy. `link` is
/// the one by which the message has come, or null.
void StoreImportedCopies(const Publication& message, const std::vector<Importers::Copy>& copies,
                         std::string_view headers, StoreQueue& writes,
                         const delivery::Source* link);
/// That trail with one more step.
std::string ExtendCopyTrail(const ShardContext& context, std::string_view trail, AccountId account,
                            std::string_view subject);
/// The id of a further copy, which every server derives alike.
std::string IdOfCopy(std::string_view id, std::string_view account, std::string_view subject);
/// For publishers that cannot be stopped. Counts and logs the loss if there is none.
bool HasRoomForCopies(const StoreQueue& writes);

/// Unless it `stores`, only subscribers get it; unless it `delivers`, only the streams.
void PublishWill(const mqtt::Will& will, StoreQueue& writes, bool delivers = true,
                 bool stores = true);

}  // namespace martlet::session
