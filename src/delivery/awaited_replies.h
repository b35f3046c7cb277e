// The reply subjects that one shard has given to requests into other accounts.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include <absl/container/flat_hash_map.h>

#include "accounts/version.h"
#include "base/timer_wheel.h"
#include "delivery/message.h"
#include "delivery/origin.h"
#include "delivery/reply_table.h"
#include "delivery/shard_core.h"
#include "handover/fields.h"

namespace martlet::delivery {

/// Makes subjects `_R_.<prefix>.<id>`, and keeps this shard interested in them.
///
/// All of an exporter's responses share one subscription. But a consumer must see when the client
/// of a pull has gone, so a pull gets its own, which ends with that client's subscription.
///
/// Thread: its shard's.
/// Bound:  that of ReplyTable; the oldest request of the account with the most loses its response.
class AwaitedReplies {
 public:
  using Entry = ReplyTable::Entry;

  explicit AwaitedReplies(ShardCore& core);
  ~AwaitedReplies() { sweep_timer_.Disarm(); }
  AwaitedReplies(const AwaitedReplies&) = delete;
  AwaitedReplies& operator=(const AwaitedReplies&) = delete;

  struct Request {
    const accounts::Link& link;
    subject::AccountId importer;
    std::string_view reply;
    const Recipient* client = nullptr;  // null: the server
    bool many_responses = false;
    bool is_pull = false;
    std::string_view suffix = {};  // of the new subject
    bool is_reversed = false;
  };
  /// Writes the subject for the exporter's account to `subject`.
  void Add(const Request& request, std::string& subject);
  /// The request that a subject in that account answers. Null: none, or no longer.
  Entry* Find(subject::AccountId account, std::string_view subject);
  void Remove(Entry& entry);

  /// Ends the pulls that were to be answered to it.
  void OnUnsubscribed(const Subscription& subscription);
  /// Ends the requests whose imports are gone. `routing` may be null.
  void OnImportsChanged(subject::AccountId importer, const accounts::Routing* routing);
  /// The account has been removed.
  void CloseInbox(subject::AccountId account);
  /// When the shard ends. The host closes the subscriptions.
  void Close();

  /// For an upgrade. The subjects stay the same, so that responses to earlier requests arrive.
  [[gnu::cold]] void Export(handover::Writer& out);
  /// REQUIRES: the shard has its accounts and its clients, and has delivered nothing.
  [[gnu::cold]] void Import(handover::Reader& in);

 private:
  static constexpr uint64_t kSweepMs = 250;
  static constexpr size_t kSweepSlots = 16384;

  void OpenInbox(subject::AccountId account);
  void Attract(Entry& entry, std::string_view own_subject);
  Entry* ImportEntry(handover::Reader& in);
  void Tie(const Entry& entry, const Recipient* client);
  void MakeRoom(subject::AccountId importer);
  void Sweep();

  ShardCore& core_;
  std::string prefix_;  // a letter for the kind of subscription follows
  ReplyTable table_;
  absl::flat_hash_map<subject::AccountId, Subscription*> inboxes_;
  absl::flat_hash_map<const Subscription*, std::vector<ReplyTable::Id>> pulls_;  // some have ended
  uint64_t next_warning_ms_ = 0;
  base::Timer sweep_timer_ = base::Timer::Bind<&AwaitedReplies::Sweep>(this);
};

}  // namespace martlet::delivery
