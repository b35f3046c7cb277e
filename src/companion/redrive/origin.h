// Decides whether the stream that a dead letter came from can take it back. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <absl/status/status.h>
#include <absl/status/statusor.h>

#include "companion/redrive/answer.h"
#include "companion/redrive/dead_letter.h"
#include "companion/redrive/renaming.h"

namespace martlet::redrive {

/// A message as one stream stores it.
struct Hop {
  std::string stream;
  std::string subject;
};

/// What one redrive knows about one stream.
///
/// Invariants: a stream that was found full or unusable stays so, because later messages would
///             otherwise overtake those that were skipped.
class Origin {
 public:
  /// `max_payload` is that of the server to publish on; not positive: unknown.
  explicit Origin(std::string name, int64_t max_payload = 0)
      : name_(std::move(name)), max_payload_(max_payload) {}

  /// Takes an answer to STREAM.INFO. REQUIRES: it reflects all messages that were admitted before.
  void Update(const Answer& info);
  /// An interest stream acknowledges a message that no consumer wants, and drops it. So after
  /// Update() it needs the pages of CONSUMER.LIST, for as long as this returns an offset.
  std::optional<int64_t> wanted_consumers() const {
    return obstacle_.ok() ? next_consumer_ : std::nullopt;
  }
  void AddConsumers(const Answer& page);
  /// Whether it is usable, and the one that was created at that time. Empty: any will do.
  absl::Status CheckIdentity(const std::string& created) const;
  /// What to publish on, so that it stores the message with that subject.
  absl::StatusOr<std::string> PublishSubject(const std::string& stored) const;
  /// The streams of its account that it copies, as a mirror or by sources.
  std::vector<std::string> SourceNames() const;
  /// The messages of those that it would store with that subject.
  std::vector<Hop> SourcesOf(const std::string& stored) const;
  /// Counts a message with so many bytes of headers and body against the stream's limits, or
  /// returns why it must not be published. `is_sourced`: it comes through another stream.
  absl::Status Admit(const std::string& stored, size_t payload_bytes, bool is_sourced = false);

  /// The ack that shows that this stream has a message, among all answers to it. `info` is an
  /// answer to STREAM.INFO from after them. A namesake in another cluster gives acks that look the
  /// same, so its sequence must fit, and any refusal may be this stream's.
  absl::StatusOr<const Answer*> FindAck(const std::vector<Answer>& answers,
                                        const Answer& info) const;

  bool is_usable() const { return obstacle_.ok(); }

 private:
  struct Limit {
    int64_t max = 0;  // not positive: none
    int64_t used = 0;

    bool Allows(int64_t more) const { return max <= 0 || more <= max - used; }
  };

  struct Source {
    std::string name;
    std::vector<std::string> filters = {};
    Renaming renaming = {};
  };

  void AddSource(const client::Members& members, const std::string& prefix);
  absl::Status Because(const std::string& what) const;

  std::string name_;
  int64_t max_payload_;
  absl::Status obstacle_;
  std::string created_;
  std::string domain_;  // in its acks; the user may have given a cluster's name instead
  int64_t last_sequence_ = 0;
  int64_t max_msg_size_ = 0;
  std::vector<std::string> subjects_;
  Renaming renaming_;
  std::vector<Source> sources_;
  bool is_mirror_ = false;
  bool has_external_ = false;
  bool awaits_sourced_ = false;  // its state may lack messages that were admitted
  std::optional<std::vector<std::string>> wanted_;  // filters, with interest retention
  std::optional<int64_t> next_consumer_;
  Limit messages_;
  Limit bytes_;
};

}  // namespace martlet::redrive
