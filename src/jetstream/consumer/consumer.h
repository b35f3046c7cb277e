// A consumer: a position in a stream, and the delivery from there.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "jetstream/api_error.h"
#include "jetstream/consumer/consumer_acks.h"
#include "jetstream/consumer/consumer_checkpoint.h"
#include "jetstream/consumer/consumer_config.h"
#include "jetstream/consumer/consumer_context.h"
#include "jetstream/consumer/consumer_cursor.h"
#include "jetstream/consumer/consumer_inactivity.h"
#include "jetstream/consumer/consumer_pause.h"
#include "jetstream/consumer/delivery_pace.h"
#include "jetstream/consumer/pull_delivery.h"
#include "jetstream/consumer/push_delivery.h"
#include "jetstream/context.h"
#include "jetstream/own_metadata.h"
#include "jetstream/stream/stream_files.h"
#include "json/writer.h"
#include "store/checkpoint.h"
#include "store/message_log.h"

namespace martlet::jetstream {

struct ConsumerRow;
class QueueFeatures;
struct QueueSettings;
class Stream;

/// Delivers messages of a stream to the subscribers of a subject (push) or on request (pull), and
/// again if they are not acknowledged.
///
/// It only notes that there is something to deliver. The Strand lets its consumers deliver in
/// turns, when the messages are stored.
///
/// It connects its parts: ConsumerAcks or ConsumerCursor names the next message, and PullDelivery
/// or PushDelivery decides where and when it goes. QueueFeatures adds order per key and dead
/// letters.
///
/// Ownership:  its stream's.
/// Thread:     that of the engine.
/// Source:     docs/internals/spec/jetstream-consumers.md.
class Consumer {
 public:
  /// `config` is complete and checked. Without a checkpoint it is gone after the next start.
  Consumer(Stream& stream, ConsumerConfig config, std::string name,
           std::optional<store::Checkpoint> checkpoint);
  /// As it was before a start, or elsewhere. It is saved again only if it differs from the record.
  /// `backlog`: see ConsumerCursor::Restore().
  Consumer(Stream& stream, const ConsumerRecord& record, const store::CountRequest* backlog,
           std::optional<store::Checkpoint> checkpoint);
  ~Consumer();
  Consumer(const Consumer&) = delete;
  Consumer& operator=(const Consumer&) = delete;

  Stream& stream() const { return stream_; }
  const std::string& name() const { return name_; }
  const ConsumerConfig& config() const { return config_; }
  int64_t created_ns() const { return created_ns_; }
  bool is_durable() const { return !config_.durable.empty(); }
  const ConsumerCursor& cursor() const { return cursor_; }
  const store::SubjectFilter& filter() const { return cursor_.filter(); }

  /// The first message that it may still need.
  uint64_t FirstNeeded() const { return acks_.FirstOpen(); }
  /// Whether it must hear of removed messages that its filter does not match.
  bool HasStrays() const { return !filter().all() && acks_.HasStrays(); }

  /// The configuration is complete and checked, and may take the place of the present one.
  void Update(ConsumerConfig config);
  /// The `martlet.` keys that are in force.
  QueueSettings features() const;
  bool has_used_features() const { return queue_ != nullptr; }
  /// Before the Update() that brings those keys. Returns why not, or an empty text.
  std::string SetFeatures(const QueueSettings& settings);
  /// The members of an answer about this consumer, behind the type.
  void WriteInfo(json::Writer& json, const char* active_key = kActiveKey);
  void FillRow(ConsumerRow& row) const;
  /// The object that a backup has for it.
  void WriteBackup(json::Writer& json);
  /// With `any_policy` it continues with every message from there, whatever its deliver policy.
  std::optional<ApiError> Reset(uint64_t sequence, uint64_t& next, bool any_policy = false);
  ConsumerPause& pause() { return pause_; }
  void Unpin(std::string_view group) { pull_.Unpin(group); }
  /// Sends a final status to the waiting clients.
  void Finish(std::string_view status, bool with_rest);

  ConsumerCheckpoint& checkpoint() { return checkpoint_; }
  /// Writes its state to its checkpoint. False: the disk says why.
  bool Save(bool sync);
  /// The same through the journal: before its commit, and after it.
  bool Stage();
  bool Apply(bool durable);
  /// The next write has all of its state, not only the changes.
  void WantWholeSave() { checkpoint_.ChangeAll(); }
  /// Whether its state goes through the journal even if no client waits for it.
  bool prefers_journal() const { return is_durable() || checkpoint_.TakesChange(true); }

  /// For an upgrade: moves its waiting requests into `out`, with all else that it knows of clients.
  void HandOver(handover::Writer& out);
  void Import(handover::Reader& in);

  /// The subjects on which it takes requests, or acknowledgements.
  std::vector<std::string> RequestSubjects() const;
  std::vector<std::string> AckSubjects() const;
  /// A pull request or an ack that another subscription has brought.
  void Take(const Incoming& message);
  /// Where its latest deliveries have gone; may be empty.
  std::string_view last_destination() const {
    return config_.is_push() ? config_.deliver_subject : last_reply_;
  }
  /// Its stream's leader resigns. Clients whose requests the next one lacks are told to ask again.
  void Resign();
  /// See PullDelivery::OnOverheard().
  void OnOverheard(std::string_view reply, std::string_view text, int64_t sent_ns,
                   bool is_unrecorded) {
    pull_.OnOverheard(reply, text, sent_ns, is_unrecorded);
  }

  ConsumerRecord Record() const;
  /// For a replica: what has changed since the last call of either. Nothing: it takes the record.
  std::optional<ConsumerChange> TakeChange();
  ConsumerRecord TakeRecord();
  WorkList<Consumer>::Entry& changed() { return checkpoint_.entry(); }

  // From the stream.
  void WantDelivery() { shared_.WantDelivery(); }
  void OnStored(uint64_t sequence, std::string_view subject);
  void OnRemoved(uint64_t sequence, std::string_view subject);
  /// A purge is about to remove the message, or has removed all. FollowPurges() comes next.
  void OnPurging(uint64_t sequence, std::string_view subject);
  WorkList<Consumer>::Entry& purged() { return purged_; }
  void OnEmptied();
  /// Moves up to where the last purge has left the stream. A purge calls it only for consumers that
  /// have lost messages; the others call it themselves before they use their position.
  void FollowPurges();
  /// Whether an interest stream has to keep the message for it.
  bool Needs(uint64_t sequence, std::string_view subject) const;
  /// From here on it Needs() each message of its filter.
  uint64_t needs_all_from() const {
    return std::max(cursor_.next(), acks_.state().floor().stream + 1);
  }
  /// Subscriptions of clients have changed.
  void CheckInterest();
  /// The same, soon.
  void WantInterestCheck() {
    context_.unchecked_consumers.Add(unchecked_);
    context_.WantWork();
  }
  /// Another stream has copies of all messages up to a sequence: they count as acknowledged.
  void Pass(uint64_t up_to);

  /// Delivers messages until it reaches one of the limits. If there are more, it stays in
  /// Context::ready. True: it has reached the limit of bytes.
  bool Deliver(size_t messages_max, size_t bytes_max);
  /// For the simulator: if a client waits and a message is due, a turn to deliver is planned.
  void CheckIsNotStalled() const;
  /// Whether its inactive threshold has passed. If not, it sets its timer again.
  bool CheckInactive();
  ConsumerInactivity& inactivity() { return inactivity_; }

 private:
  friend class StreamMemory;

  using Found = FoundDelivery;

  /// With the held messages.
  uint64_t undelivered() const { return cursor_.undelivered() + acks_.state().held(); }
  void RestoreFeatures(const ConsumerRecord& record);
  void Begin();
  bool HasPositionOf(const ConsumerRecord& record) const;
  /// The text for the checkpoint: only the changes if `change`, which it clears if that cannot be.
  std::string StateText(bool& change) const;
  ConsumerChange Change() const;
  void TrackChanges(bool on);
  /// For the simulator. REQUIRES: no removal or purge is under way.
  [[gnu::cold]] void CheckInvariants() const;
  void ListPush();
  void UnlistPush();
  void Subscribe();
  void CheckRequests(bool at_end);

  void SetRate();
  Found FindNext(NextDelivery& next);
  /// Returns false if no client can take the message now.
  bool Send(const NextDelivery& next);

  void OnAck(const Incoming& message);
  void OnFlow(const Incoming& message);
  void OnReset(const Incoming& message);

  Stream& stream_;
  Context& context_;
  const std::string name_;
  const int64_t created_ns_;
  ConsumerConfig config_;

  // Each part borrows only members above it.
  ConsumerContext shared_{*this, stream_, name_, config_};
  ConsumerCheckpoint checkpoint_;
  ConsumerCursor cursor_;
  ConsumerAcks acks_{shared_, cursor_, checkpoint_};
  PullDelivery pull_{shared_, cursor_, acks_.state()};
  PushDelivery push_{shared_, acks_.state()};
  ConsumerPause pause_{shared_, checkpoint_, config_.pause_until};
  ConsumerInactivity inactivity_{*this, shared_};
  std::unique_ptr<QueueFeatures> queue_;

  DeliveryPace pace_;
  std::string last_reply_;  // of the last pull request that got a message
  WorkList<Consumer>::Entry unchecked_{*this};
  WorkList<Consumer>::Entry purged_{*this};
  WorkList<Consumer>::Entry changed_pulls_{*this};
  uint64_t purges_ = 0;  // of the stream, that it has followed

  Timer follower_timer_ = Timer::Bind<&Consumer::WantInterestCheck>(this);

  std::vector<std::unique_ptr<Inlet>> inlets_;
  // Only in the simulator: the state to which Change() applies.
  std::unique_ptr<ConsumerRecord> tracked_from_;
};

}  // namespace martlet::jetstream
