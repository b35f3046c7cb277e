// What the servers of a cluster tell each other besides the messages of Raft. Pure.
//
// Any note may be lost, so whoever needs one repeats it.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "jetstream/shared/meta_state.h"
#include "jetstream/shared/status_note.h"
#include "jetstream/sources/fetch.h"
#include "jetstream/stream/stream_files.h"

namespace martlet::jetstream {
namespace note {

/// From the leader of a stream to the meta leader: the members that its group has now.
struct Members {
  using IsObject = void;
  StreamKey key;
  uint64_t revision = 0;  // of the assignment that it follows
  std::vector<MemberId> voters = {};
  std::vector<MemberId> learners = {};
  std::vector<MemberId> started = {};
  bool is_stalled = false;  // from a member in memory that is left alone: the voters that it knows
  std::vector<ConsumerConfig> durables = {};
  std::optional<DurableChange> durable_change = {};  // in their place; nothing else is new then

  template <class F, class Self>
  static void Fields(F& field, Self& self) {
    field("key", self.key);
    field("revision", self.revision);
    field("voters", self.voters);
    field("learners", self.learners);
    field("started", self.started);
    field("is_stalled", self.is_stalled);
    field("durables", self.durables);
    field.Optional("durable_change", self.durable_change);
  }
};

/// To the meta leader: this member has lost its log or its files.
struct Lost {
  using IsObject = void;
  StreamKey key;
  MemberId member = 0;
  bool has_messages = false;

  template <class F, class Self>
  static void Fields(F& field, Self& self) {
    field("key", self.key);
    field("member", self.member);
    field("has_messages", self.has_messages);
  }
};

/// To the meta leader: a stream from before the cluster, an import or a restore.
struct Register {
  using IsObject = void;
  std::string account;
  int64_t created_ns = 0;
  StreamConfig config;

  template <class F, class Self>
  static void Fields(F& field, Self& self) {
    field("account", self.account);
    field("created", self.created_ns);
    field("config", self.config);
  }
};

/// A client's request, for the server that is to answer it.
struct Request {
  using IsObject = void;
  std::string account;
  std::string subject;
  std::string reply;
  std::string headers;
  std::string body;
  uint64_t config_version = 0;  // not 0: the meta group has performed it, with this result
  bool is_first = false;        // it has created the stream
  bool is_system = false;       // the answer goes to the system account
  bool may_be_heard = false;    // the receiver may have another copy
  uint64_t token = 0;           // not 0: it is repeated until a Receipt has this number
  bool is_new_to_meta = false;  // no meta leader has performed or forwarded it

  size_t bytes() const {
    return sizeof *this + subject.size() + reply.size() + headers.size() + body.size();
  }

  template <class F, class Self>
  static void Fields(F& field, Self& self) {
    field("account", self.account);
    field("subject", self.subject);
    field("reply", self.reply);
    field("headers", self.headers);
    field("body", self.body);
    field("config_version", self.config_version);
    field("is_first", self.is_first);
    field("is_system", self.is_system);
    field("may_be_heard", self.may_be_heard);
    field("token", self.token);
    field("is_new_to_meta", self.is_new_to_meta);
  }
};

/// The answer has one text for each name, unless the kind says otherwise; empty ones say nothing.
struct Question {
  enum class Kind : uint8_t {
    kDescribe,     // the JSON of the streams that the server leads
    kUsage,        // one AccountUsage
    kProgress,     // a Progress of each replica
    kCheckUpdate,  // the consumers that violate the configuration in `text`
    kDeleted,      // no text; it comes when the server has no replica from before that `revision`
    kOverview,     // see AnswerOverview(); `revision` is its limit, and `text` its selection
  };
  using IsObject = void;
  uint64_t token = 0;
  Kind kind = Kind::kDescribe;
  std::string account = {};
  std::vector<std::string> names = {};
  std::string text = {};
  uint64_t revision = 0;

  template <class F, class Self>
  static void Fields(F& field, Self& self) {
    field("token", self.token);
    field("kind", self.kind);
    field("account", self.account);
    field("names", self.names);
    field("text", self.text);
    field("revision", self.revision);
  }
};

struct Answer {
  using IsObject = void;
  uint64_t token = 0;
  std::vector<std::string> texts = {};

  template <class F, class Self>
  static void Fields(F& field, Self& self) {
    field("token", self.token);
    field("texts", self.texts);
  }
};

struct Progress {
  using IsObject = void;
  ServerId leader = 0;
  bool is_stuck = false;  // see LeaderWatch::is_stuck()
  bool is_whole = false;
  uint64_t last_sequence = 0;
  uint64_t index = 0;
  uint64_t last_index = 0;  // of its log
  uint64_t last_term = 0;
  GroupId group = 0;

  template <class F, class Self>
  static void Fields(F& field, Self& self) {
    field("leader", self.leader);
    field("is_stuck", self.is_stuck);
    field("is_whole", self.is_whole);
    field("last_sequence", self.last_sequence);
    field("index", self.index);
    field("last_index", self.last_index);
    field("last_term", self.last_term);
    field("group", self.group);
  }
};

/// To a leader, from a member that needs its state. An empty key means the meta group.
struct CopyRequest {
  using IsObject = void;
  StreamKey key;
  MemberId member = 0;
  uint64_t token = 0;
  uint64_t next = 0;   // the first sequence that it lacks
  uint64_t bytes = 0;  // of messages; above CopyPace::kSmallBytes it gets at least one
  uint64_t held = 0;   // its messages, if it lacks memory: it gets the ranges if some can go
  uint64_t ranges_from = 0;

  template <class F, class Self>
  static void Fields(F& field, Self& self) {
    field("key", self.key);
    field("member", self.member);
    field("token", self.token);
    field("next", self.next);
    field("bytes", self.bytes);
    field("held", self.held);
    field("ranges_from", self.ranges_from);
  }
};

/// The last one of a copy has the rest of the state, as of the same entry as its messages.
struct Copy {
  using IsObject = void;
  StreamKey key;
  uint64_t token = 0;
  uint64_t index = 0;         // messages may be missing that entries up to this one remove
  std::string messages = {};  // as in an entry
  std::optional<StreamRecord> rest = {};
  std::vector<uint64_t> ranges = {};  // of the messages that exist: first and last of each
  uint64_t first_sequence = 0;        // all before it are removed; 0: it is not known
  /// See ReplicaRecord; UINT64_MAX: it is not known. A member with another one erases all messages
  /// that the copy removes.
  uint64_t erased_index = 0;

  template <class F, class Self>
  static void Fields(F& field, Self& self) {
    field("key", self.key);
    field("token", self.token);
    field("index", self.index);
    field("messages", self.messages);
    field("rest", self.rest);
    field("ranges", self.ranges);
    field("first_sequence", self.first_sequence);
    field("erased_index", self.erased_index);
  }
};

/// Also the checkpoint of the meta group.
struct MetaCopy {
  using IsObject = void;
  MemberRecord member;
  MetaChange state;

  template <class F, class Self>
  static void Fields(F& field, Self& self) {
    field("member", self.member);
    field("state", self.state);
  }
};

/// From a mirror or a stream with sources to all replicas of the origin, whose leader takes it.
struct Fetch {
  using IsObject = void;
  StreamKey origin;
  FetchRequest request;
  std::vector<std::string> filters = {};
  bool ends = false;  // see Followers::Remove()

  template <class F, class Self>
  static void Fields(F& field, Self& self) {
    field("origin", self.origin);
    field("follower", self.request.follower);
    field("feed", self.request.feed);
    field("round", self.request.round);
    field("consumer", self.request.consumer);
    field("start_sequence", self.request.start_sequence);
    field("start_time", self.request.start_time);
    field("origin_created", self.request.origin_created_ns);
    field("next", self.request.next);
    field("lag", self.request.lag.messages);
    field("lag_up_to", self.request.lag.counted_up_to);
    field("filters", self.filters);
    field("ends", self.ends);
  }
};

struct Fetched {
  using IsObject = void;
  StreamKey follower;
  FetchReply reply;

  template <class F, class Self>
  static void Fields(F& field, Self& self) {
    field("follower", self.follower);
    field("feed", self.reply.feed);
    field("round", self.reply.round);
    field("error", self.reply.error.number);
    field("error_text", self.reply.error.text);
    field("error_code", self.reply.error.code);
    field("origin_created", self.reply.origin_created_ns);
    field("first_sequence", self.reply.first_sequence);
    field("first_wanted", self.reply.first_wanted);
    field("last_time", self.reply.last_time_ns);
    field("records", self.reply.records);
    field("messages", self.reply.messages);
    field("lag", self.reply.lag.messages);
    field("lag_up_to", self.reply.lag.counted_up_to);
  }
};

/// Between a stream's leader and its successor; see docs/internals/leader-transfer.md.
struct Transfer {
  /// How many messages from a sequence on match the filters of a consumer.
  struct Backlog {
    using IsObject = void;
    std::string consumer;
    uint64_t from = 0;
    uint64_t count = 0;

    template <class F, class Self>
    static void Fields(F& field, Self& self) {
      field("consumer", self.consumer);
      field("from", self.from);
      field("count", self.count);
    }
  };
  enum class Step : uint8_t { kSubscribe, kSubscribed, kState, kStateTaken, kCancel };
  using IsObject = void;
  StreamKey key;
  Step step = Step::kCancel;
  uint64_t term = 0;
  uint64_t attempt = 0;  // rises within a term
  // For kSubscribe, whose round kSubscribed repeats.
  uint64_t round = 0;
  std::vector<std::string> subjects = {};  // of the stream
  std::vector<std::string> requests = {};
  std::vector<std::string> acks = {};
  // For kState.
  uint64_t last_index = 0;
  std::vector<uint64_t> handled = {};  // by MessageKey()
  std::string clients = {};            // as handover::Writer writes it
  std::vector<Backlog> backlogs = {};  // by name; the successor counts the others

  template <class F, class Self>
  static void Fields(F& field, Self& self) {
    field("key", self.key);
    field("step", self.step);
    field("term", self.term);
    field("attempt", self.attempt);
    field("round", self.round);
    field("subjects", self.subjects);
    field("requests", self.requests);
    field("acks", self.acks);
    field("last_index", self.last_index);
    field("handled", self.handled);
    field("clients", self.clients);
    field("backlogs", self.backlogs);
  }
};

/// To all, from a meta leader that hands over: the requests that it has performed lately.
struct MetaTransfer {
  using IsObject = void;
  GroupId group = 0;
  uint64_t term = 0;
  uint64_t last_index = 0;
  std::vector<uint64_t> performed = {};  // see MetaRequests::Close()

  template <class F, class Self>
  static void Fields(F& field, Self& self) {
    field("group", self.group);
    field("term", self.term);
    field("last_index", self.last_index);
    field("performed", self.performed);
  }
};

/// To all, from the server that has answered these requests. See RequestTable.
struct Receipt {
  using IsObject = void;
  StreamKey key;  // for the shard that decides about them; empty: the first
  std::vector<uint64_t> requests = {};

  template <class F, class Self>
  static void Fields(F& field, Self& self) {
    field("key", self.key);
    field("requests", self.requests);
  }
};

/// From a damaged leader to the servers of all members; see ReplicaRepair.
struct PieceRequest {
  using IsObject = void;
  StreamKey key = {};
  GroupId group = 0;
  uint64_t token = 0;
  uint64_t index = 0;  // the last entry that the leader has applied
  uint64_t next = 0;   // the first sequence of the piece
  uint64_t bytes = 0;  // it gets at least one message

  template <class F, class Self>
  static void Fields(F& field, Self& self) {
    field("key", self.key);
    field("group", self.group);
    field("token", self.token);
    field("index", self.index);
    field("next", self.next);
    field("bytes", self.bytes);
  }
};

/// All that a replica has from the requested sequence up to `last`. It lacks the others.
struct Piece {
  using IsObject = void;
  StreamKey key = {};
  uint64_t token = 0;
  uint64_t last = 0;
  bool is_current = false;  // it has applied the leader's last entry
  /// Pairs of a first and a last sequence, between which damage may have taken messages from its
  /// index, or which it has not reached.
  std::vector<uint64_t> suspected = {};
  std::string messages = {};              // as in an entry
  std::vector<uint64_t> unreadable = {};  // only its index has them
  bool has_read_error = false;            // so it may have some of those after all

  template <class F, class Self>
  static void Fields(F& field, Self& self) {
    field("key", self.key);
    field("token", self.token);
    field("last", self.last);
    field("is_current", self.is_current);
    field("suspected", self.suspected);
    field("messages", self.messages);
    field("unreadable", self.unreadable);
    field("has_read_error", self.has_read_error);
  }
};

/// From a deposed leader to its successor; see DroppedPublishes.
struct Dropped {
  struct Publish {
    using IsObject = void;
    std::string reply = {};
    uint64_t sequence = 0;  // that it was given; 0: none
    uint64_t key = 0;       // without a reply: a hash of the message

    template <class F, class Self>
    static void Fields(F& field, Self& self) {
      field("reply", self.reply);
      field("sequence", self.sequence);
      field("key", self.key);
    }
  };
  using IsObject = void;
  StreamKey key = {};
  GroupId group = 0;
  uint64_t term = 0;
  uint64_t config_version = 0;
  std::vector<Publish> publishes = {};

  template <class F, class Self>
  static void Fields(F& field, Self& self) {
    field("key", self.key);
    field("group", self.group);
    field("term", self.term);
    field("config_version", self.config_version);
    field("publishes", self.publishes);
  }
};

/// A leader asks whether a replica has done the erasures up to an entry. See ReplicaErasure.
struct Erasure {
  using IsObject = void;
  StreamKey key = {};
  GroupId group = 0;
  uint64_t index = 0;
  bool is_answer = false;  // it has, or it is out of service and does them on its return

  template <class F, class Self>
  static void Fields(F& field, Self& self) {
    field("key", self.key);
    field("group", self.group);
    field("index", self.index);
    field("is_answer", self.is_answer);
  }
};

}  // namespace note

/// The index of each kind is its first byte, so new ones go to the end.
using Note =
    std::variant<note::Status, note::Members, note::Lost, note::Register, note::Request,
                 note::Question, note::Answer, note::CopyRequest, note::Copy, note::MetaCopy,
                 note::Fetch, note::Fetched, note::Transfer, note::MetaTransfer, note::Receipt,
                 note::PieceRequest, note::Piece, note::Dropped, note::Erasure>;

std::string WriteNote(const Note& note);
/// Nothing: it is malformed, or of a kind that this release does not know.
std::optional<Note> ReadNote(std::string_view bytes);

}  // namespace martlet::jetstream
