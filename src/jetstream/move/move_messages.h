// What the two copies of a moving stream send, in the system account. Pure.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "jetstream/sources/source_positions.h"
#include "jetstream/stream/records.h"
#include "jetstream/stream_key.h"

namespace martlet::jetstream {

std::string MovePullSubject(uint64_t id);
std::string MovePageSubject(uint64_t id);
std::string MoveReportSubject(std::string_view cluster);

/// From the target. It may be repeated.
struct MovePull {
  using IsObject = void;
  uint64_t serial = 0;
  uint64_t last_sequence = 0;
  uint64_t bytes_max = 0;
  bool is_listening = false;  // all servers know its subscriptions, and it has room for the rest
  // In a session the source lists each removal. What was copied before it must be compared.
  uint64_t session = 0;
  uint64_t removals = 0;
  uint64_t compared_to = 0;

  template <class F, class Self>
  static void Fields(F& field, Self& self) {
    field("serial", self.serial);
    field("last_sequence", self.last_sequence);
    field("bytes_max", self.bytes_max);
    field("is_listening", self.is_listening);
    field("session", self.session);
    field("removals", self.removals);
    field("compared_to", self.compared_to);
  }
};

struct MovedMessage {
  using IsObject = void;
  uint64_t sequence = 0;
  int64_t time_ns = 0;
  std::string subject = {};
  std::string headers = {};
  std::string body = {};
  bool is_removed = false;  // it only carries its Nats-Msg-Id

  template <class F, class Self>
  static void Fields(F& field, Self& self) {
    field("sequence", self.sequence);
    field("time_ns", self.time_ns);
    field("subject", self.subject);
    field("headers", self.headers);
    field("body", self.body);
    field("is_removed", self.is_removed);
  }
};

/// The rest of a stream that changes no more.
struct MoveEnd {
  using IsObject = void;
  uint64_t messages = 0;
  std::vector<ConsumerRecord> consumers = {};
  std::vector<SourceRecord> sources = {};
  std::optional<std::vector<uint64_t>> handled = {};  // unused, but it keeps its place
  std::string batches = {};                           // the open ones, as for an upgrade

  template <class F, class Self>
  static void Fields(F& field, Self& self) {
    field("messages", self.messages);
    field("consumers", self.consumers);
    field("sources", self.sources);
    field("handled", self.handled);
    field("batches", self.batches);
  }
};

/// The reply to a pull. All that it says is committed.
struct MovePage {
  using IsObject = void;
  uint64_t serial = 0;
  uint64_t session = 0;
  uint64_t first_sequence = 0;
  uint64_t last_sequence = 0;
  int64_t last_time_ns = 0;
  bool is_frozen = false;
  std::vector<uint64_t> removed = {};  // each twice its sequence, and one more if it was erased
  uint64_t removals = 0;               // of the session, with these
  uint64_t up_to = 0;                  // the next two cover all sequences up to this one
  std::vector<uint64_t> runs = {};     // first and last of the messages that the target should have
  std::vector<MovedMessage> messages = {};
  MovedMessage sample = {};  // the last of the runs, without its content
  std::optional<MoveEnd> end = {};

  template <class F, class Self>
  static void Fields(F& field, Self& self) {
    field("serial", self.serial);
    field("session", self.session);
    field("first_sequence", self.first_sequence);
    field("last_sequence", self.last_sequence);
    field("last_time_ns", self.last_time_ns);
    field("is_frozen", self.is_frozen);
    field("removed", self.removed);
    field("removals", self.removals);
    field("up_to", self.up_to);
    field("runs", self.runs);
    field("messages", self.messages);
    field("sample", self.sample);
    field("end", self.end);
  }
};

/// From a stream's leader to whoever changes the configurations in its cluster.
struct MoveReport {
  using IsObject = void;
  enum class Kind : uint8_t { kNone, kCaughtUp, kComplete, kDiverged };
  Kind kind = Kind::kNone;
  StreamKey key = {};
  uint64_t id = 0;
  uint64_t group = 0;                       // tells a copy from the next attempt
  std::vector<std::string> consumers = {};  // see FormerHome

  template <class F, class Self>
  static void Fields(F& field, Self& self) {
    field("kind", self.kind);
    field("key", self.key);
    field("id", self.id);
    field("group", self.group);
    field("consumers", self.consumers);
  }
};

/// The bytes are not trusted. Nothing: they are malformed.
std::optional<MovePull> ReadMovePull(std::string_view bytes);
std::optional<MovePage> ReadMovePage(std::string_view bytes);
std::optional<MoveReport> ReadMoveReport(std::string_view bytes);

}  // namespace martlet::jetstream
