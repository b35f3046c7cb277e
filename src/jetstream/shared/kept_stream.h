// What a stream has only in memory, while an upgrade passes it on. Pure.
//
// The members travel as in replication/wire.h, so new ones go to the end of Fields(). Any other
// change, also of the records that these contain, needs a new handover::kFormat.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "jetstream/stream/records.h"
#include "store/message_log.h"

namespace martlet::jetstream {

/// The id of a message within the duplicate window.
struct KeptId {
  using IsObject = void;
  std::string text;
  uint64_t sequence = 0;
  int64_t time_ns = 0;

  template <class F, class Self>
  static void Fields(F& field, Self& self) {
    field("text", self.text);
    field("sequence", self.sequence);
    field("time", self.time_ns);
  }
};

/// What no ConsumerRecord stores.
struct ConsumerActivity {
  using IsObject = void;
  std::string name;
  int64_t delivered_at_ns = 0;
  int64_t acked_at_ns = 0;
  std::vector<uint64_t> again = {};  // the queue of redeliveries

  template <class F, class Self>
  static void Fields(F& field, Self& self) {
    field("name", self.name);
    field("delivered_at", self.delivered_at_ns);
    field("acked_at", self.acked_at_ns);
    field("again", self.again);
  }
};

/// Of a stream in memory it has everything; of one with files, what those lack.
struct KeptStream {
  using IsObject = void;
  std::string account;
  std::string name;
  int64_t created_ns = 0;
  std::vector<KeptId> ids = {};                // of removed messages, unless `id_chunks` has them
  std::string last_id = {};                    // if the last message is removed
  std::vector<ConsumerRecord> consumers = {};  // without a checkpoint; a replica has them itself
  std::vector<ConsumerActivity> activities = {};

  // Only for a stream in memory.
  std::optional<StreamRecord> record = {};
  LogTotals totals = {};                        // of its log
  std::vector<SourceRecord> sources = {};       // a replica has them itself
  std::string member = {};                      // of a replica: raft::Group::Export()
  std::shared_ptr<store::MessageLog> log = {};  // its messages follow the other members

  std::vector<std::string> id_chunks = {};  // they precede the other members
  uint64_t ids_up_to = 0;                   // the last sequence of a stream that is no replica

  template <class F, class Self>
  static void Fields(F& field, Self& self) {
    field("account", self.account);
    field("name", self.name);
    field("created", self.created_ns);
    field("ids", self.ids);
    field("last_id", self.last_id);
    field("consumers", self.consumers);
    field("activities", self.activities);
    field("record", self.record);
    field("totals", self.totals);
    field("sources", self.sources);
    field("member", self.member);
    field("ids_up_to", self.ids_up_to);
  }
};

}  // namespace martlet::jetstream
