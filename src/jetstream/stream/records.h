// What is stored of a stream besides its messages. Pure.
//
// Checkpoints have the members by name. Entries and notes have them by position, so new ones go to
// the end of Fields().
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/value_members.h"
#include "jetstream/consumer/consumer_config.h"
#include "jetstream/consumer/key_list.h"
#include "jetstream/consumer/pull_requests.h"
#include "jetstream/fields.h"
#include "jetstream/offload/offload_state.h"
#include "jetstream/sources/source_positions.h"
#include "jetstream/stream/stream_config.h"
#include "raft/types.h"
#include "store/log_index.h"

namespace martlet::jetstream {

struct DyingRecord {
  using IsObject = void;
  uint64_t sequence = 0;
  std::string reason;

  template <class F, class Self>
  static void Fields(F& field, Self& self) {
    field("sequence", self.sequence);
    field("reason", self.reason);
  }
};

/// What order per key and dead letters add to a consumer. It needs store format 7.
struct QueueRecord {
  using IsObject = void;
  uint64_t next = 0;            // see ConsumerRecord::position(); not in a change
  std::string keys;             // see key_list.h; a message is held unless pending or leased
  std::vector<int64_t> leases;  // for each: its sequence, its deliveries, and the time of the end
  std::vector<DyingRecord> dying;
  /// When the features were first set, or the last reset or restore; not in a change. It is in the
  /// ids of the copies, so that a message which dies again then is not taken for a duplicate.
  int64_t epoch_ns = 0;

  template <class F, class Self>
  static void Fields(F& field, Self& self) {
    field.Optional("next", self.next);
    field("keys", self.keys);
    field("leases", self.leases);
    field("dying", self.dying);
    field.Optional("epoch", self.epoch_ns);
  }
};

/// A consumer with its position.
struct ConsumerRecord {
  using IsObject = void;
  DECLARE_VALUE_MEMBERS(ConsumerRecord);

  std::string name;
  int64_t created_ns = 0;
  ConsumerConfig config;
  uint64_t next = 0;
  uint64_t resume = 0;
  std::vector<uint64_t> selected;
  std::vector<uint64_t> delivered;    // a consumer's sequence and a stream's
  std::vector<uint64_t> floor;        // the same
  std::vector<int64_t> pending;       // for each: its sequence, that of the delivery, and the time
  std::vector<uint64_t> redelivered;  // for each: its sequence, and how often
  std::vector<PullRequest> pulls = {};  // of a replica: waiting ones, and the last that have ended
  std::optional<QueueRecord> queue = {};  // without it, no `martlet.` key is in force
  // As a replica has seen them, for its next leader. They are not stored.
  int64_t delivered_at_ns = 0;
  int64_t acked_at_ns = 0;
  // From a leader transfer; not stored either.
  std::optional<uint64_t> backlog = {};       // see ConsumerCursor::BacklogOf()
  std::vector<uint64_t> replaced_pulls = {};  // ids of those that the transfer brings anew

  /// Where the cursor is. `next` stays in front of all held messages, so that a release which does
  /// not know of them repeats messages instead of losing them.
  uint64_t position() const { return queue ? queue->next : next; }
  /// After `queue` has its keys.
  void set_position(uint64_t sequence) {
    if (queue) queue->next = sequence;
    KeyListReader first(queue ? std::string_view(queue->keys) : "");
    next = first.Next() ? std::min(sequence, first.sequence()) : sequence;
  }

  template <class F, class Self>
  static void Fields(F& field, Self& self) {
    field("name", self.name);
    field("created", self.created_ns);
    field("config", self.config);
    field("next", self.next);
    field("resume", self.resume);
    field("selected", self.selected);
    field("delivered", self.delivered);
    field("floor", self.floor);
    field("pending", self.pending);
    field("redelivered", self.redelivered);
    field.Optional("pulls", self.pulls);
    field.Optional("queue", self.queue);
  }
};

/// What has changed in a consumer since the text of its checkpoint, or the change before. The
/// members mean what those of the record do.
struct ConsumerChange {
  using IsObject = void;
  uint64_t next = 0;
  std::vector<uint64_t> delivered;
  std::vector<uint64_t> floor;
  std::vector<uint64_t> messages;  // of these, only what the next two members say holds now
  std::vector<int64_t> pending;
  std::vector<uint64_t> redelivered;
  std::vector<PullRequest> pulls = {};    // those that have changed
  std::optional<QueueRecord> queue = {};  // of `messages` too

  template <class F, class Self>
  static void Fields(F& field, Self& self) {
    field("next", self.next);
    field("delivered", self.delivered);
    field("floor", self.floor);
    field("messages", self.messages);
    field("pending", self.pending);
    field("redelivered", self.redelivered);
    field.Optional("pulls", self.pulls);
    field.Optional("queue", self.queue);
  }
};

/// What the log of a replica must have after an entry.
struct LogTotals {
  using IsObject = void;
  uint64_t messages = 0;
  uint64_t bytes = 0;
  uint64_t last_sequence = 0;
  int64_t last_time_ns = 0;

  static LogTotals Of(const store::LogState& log) {
    return {log.messages, log.bytes, log.last_sequence, log.last_time_ns};
  }
  bool Match(const store::LogState& log) const {
    return messages == log.messages && bytes == log.bytes && last_sequence == log.last_sequence;
  }
  template <class F, class Self>
  static void Fields(F& field, Self& self) {
    field("messages", self.messages);
    field("bytes", self.bytes);
    field("last_sequence", self.last_sequence);
    field("last_time", self.last_time_ns);
  }
};

/// A member of a Raft group, and the last entry that its state includes.
struct MemberRecord {
  using IsObject = void;
  raft::GroupId group = 0;
  raft::MemberId id = 0;
  uint64_t index = 0;
  uint64_t term = 0;
  std::vector<raft::MemberId> voters = {};
  std::vector<raft::MemberId> learners = {};
  uint64_t copied_index = 0;  // a copy may have brought its files the changes up to this entry

  raft::Position position() const { return {index, term, {voters, learners}}; }
  void set_position(const raft::Position& at) {
    *this = {group, id, at.index, at.term, at.members.voters, at.members.learners, copied_index};
  }
  template <class F, class Self>
  static void Fields(F& field, Self& self) {
    field("group", self.group);
    field("id", self.id);
    field("index", self.index);
    field("term", self.term);
    field("voters", self.voters);
    field("learners", self.learners);
    field.Optional("copied_index", self.copied_index);
  }
};

/// The messages that no replica had any more. It is kept until a later message has gone too.
struct LossRecord {
  using IsObject = void;
  static constexpr size_t kSequencesMax = 10000;

  std::vector<uint64_t> sequences = {};
  uint64_t bytes = 0;
  uint64_t noticed_behind = 0;  // the last sequence of the stream at that time

  /// Where there is no room, earlier losses give way.
  void Add(const std::vector<uint64_t>& lost, uint64_t lost_bytes, uint64_t last_sequence);
  template <class F, class Self>
  static void Fields(F& field, Self& self) {
    field("sequences", self.sequences);
    field("bytes", self.bytes);
    field("noticed_behind", self.noticed_behind);
  }
};

/// All state of a replica besides its messages and its configuration, as of one entry.
struct ReplicaRecord {
  using IsObject = void;
  DECLARE_VALUE_MEMBERS(ReplicaRecord);

  MemberRecord member = {};
  // The meta state that has named this member. No earlier one may remove it.
  raft::GroupId meta_group = 0;
  uint64_t revision = 0;
  uint64_t config_version = 1;
  bool damaged = false;  // its messages must be copied from a peer
  LogTotals totals = {};
  std::vector<ConsumerRecord> consumers = {};
  std::vector<SourceRecord> sources = {};
  bool is_blank = false;      // no entry has changed it since it was made
  int64_t redeclared_ns = 0;  // see Assignment
  std::optional<LossRecord> loss = {};
  raft::GroupId damaged_in = 0;  // the group in which its files were last found to be damaged
  std::vector<uint64_t> damaged_ranges = {};  // the bounds of what its loads have missed
  uint64_t reserved = 0;                      // by the last entry; see SequenceReservation
  bool must_skip = false;     // to that sequence, because answered messages may be lost
  uint64_t erased_index = 0;  // the last entry that has erased a message

  template <class F, class Self>
  static void Fields(F& field, Self& self) {
    field("member", self.member);
    field("meta_group", self.meta_group);
    field("revision", self.revision);
    field("config_version", self.config_version);
    field("damaged", self.damaged);
    field("totals", self.totals);
    field("consumers", self.consumers);
    field("sources", self.sources);
    field("is_blank", self.is_blank);
    field.Optional("redeclared", self.redeclared_ns);
    field.Optional("loss", self.loss);
    field.Optional("damaged_in", self.damaged_in);
    field.Optional("damaged_ranges", self.damaged_ranges);
    field.Optional("reserved", self.reserved);
    field.Optional("must_skip", self.must_skip);
    field.Optional("erased_index", self.erased_index);
  }
};

struct StreamRecord {
  using IsObject = void;
  std::string account;
  int64_t created_ns = 0;
  StreamConfig config;
  std::optional<ReplicaRecord> replica = {};
  std::optional<OffloadRecord> offload = {};

  template <class F, class Self>
  static void Fields(F& field, Self& self) {
    field("account", self.account);
    field("created", self.created_ns);
    field("config", self.config);
    field.Optional("replica", self.replica);
    field.Optional("offload", self.offload);
  }
};

}  // namespace martlet::jetstream
