#include "delivery/awaited_replies.h"

#include <algorithm>

#include "auth/nkey.h"
#include "base/go_text.h"
#include "delivery/import_host.h"
#include "delivery/recipient.h"

namespace martlet::delivery {
namespace {

constexpr std::string_view kCommonInbox = "a.";
constexpr std::string_view kOwnInbox = "p.";

}  // namespace

AwaitedReplies::AwaitedReplies(ShardCore& core)
    : core_(core),
      prefix_("_R_." + auth::NewNuid().substr(0, 7)),
      table_(base::TableHash(auth::NewNuid(), 0)) {
  core_.cache.set_reply_prefix(prefix_);
}

void AwaitedReplies::Add(const Request& request, std::string& subject) {
  const accounts::Link& link = request.link;
  Entry& entry = table_.Add(request.importer, request.reply);
  entry.link = &link;
  entry.many_responses = request.many_responses;
  entry.deadline_ns = core_.now_ns + static_cast<uint64_t>(link.terms().threshold.count());
  entry.is_reversed = request.is_reversed;
  entry.for_clients_only = request.client != nullptr && !request.reply.starts_with("_R_.") &&
                           !request.client->HasPublishPermission(request.reply);
  subject.assign(prefix_)
      .append(request.is_pull ? kOwnInbox : kCommonInbox)
      .append(entry.id_text())
      .append(request.suffix);
  if (request.is_pull) {
    entry.inbox = &core_.import_host->OpenInbox(entry.answered_in(), subject);
    Tie(entry, request.client);
  } else if (Subscription*& inbox = inboxes_[entry.answered_in()]; inbox == nullptr) [[unlikely]] {
    inbox = &core_.import_host->OpenInbox(entry.answered_in(),
                                          prefix_ + std::string(kCommonInbox) + ">");
  }
  if (!sweep_timer_.armed()) core_.timers.Arm(sweep_timer_, kSweepMs);
  if (table_.Surplus(request.importer) != nullptr) [[unlikely]]
    MakeRoom(request.importer);
}

void AwaitedReplies::MakeRoom(subject::AccountId importer) {
  constexpr uint64_t kWarningMs = 10'000;
  while (Entry* const oldest = table_.Surplus(importer)) {
    if (core_.timers.now() >= next_warning_ms_ && !oldest->many_responses) {
      next_warning_ms_ = core_.timers.now() + kWarningMs;
      core_.log.Write(base::LogLevel::kWarning,
                      "Too many unanswered requests from account " +
                          base::GoQuote(core_.accounts[oldest->importer].name) +
                          " to imported services; the oldest will get no response");
    }
    Remove(*oldest);
  }
}

// In a chain of imports the reply is a subject of this table, and its subscription is an inbox.
void AwaitedReplies::Tie(const Entry& entry, const Recipient* client) {
  const subject::MatchResult& match = core_.cache.MatchOnce(entry.importer, entry.reply);
  const bool is_chained = (match.crossings & subject::MatchResult::kOwnReply) != 0;
  for (const subject::Filter* filter : match.plain) {
    for (subject::Subscriber* subscriber : filter->local(core_.shard)) {
      Subscription& subscription = AsSubscription(subscriber);
      const bool is_its = is_chained
                              ? subscription.client().is_service() && filter->text() == entry.reply
                              : &subscription.client() == client;
      if (!is_its || subscription.is_shadow()) continue;
      subscription.MarkDependents();
      std::vector<ReplyTable::Id>& ids = pulls_[&subscription];
      if (ids.size() == ids.capacity()) {
        std::erase_if(ids, [&](const ReplyTable::Id& id) {
          return table_.Find({id.data(), id.size()}) == nullptr;
        });
        ids.reserve(2 * ids.size());
      }
      ids.push_back(entry.id);
      return;
    }
  }
}

AwaitedReplies::Entry* AwaitedReplies::Find(subject::AccountId account, std::string_view subject) {
  const size_t id_at = prefix_.size() + kCommonInbox.size();
  if (subject.size() < id_at) return nullptr;
  Entry* const entry = table_.Find(subject.substr(id_at, ReplyTable::Id().size()));
  return entry != nullptr && entry->answered_in() == account && entry->deadline_ns >= core_.now_ns
             ? entry
             : nullptr;
}

void AwaitedReplies::Remove(Entry& entry) {
  Subscription* const inbox = entry.inbox;
  table_.Remove(entry);
  if (inbox != nullptr) core_.import_host->CloseInbox(*inbox);
}

void AwaitedReplies::OnUnsubscribed(const Subscription& subscription) {
  const auto ids = pulls_.extract(&subscription);
  if (ids.empty()) return;
  for (const ReplyTable::Id& id : ids.mapped()) {
    if (Entry* const entry = table_.Find({id.data(), id.size()})) Remove(*entry);
  }
}

void AwaitedReplies::OnImportsChanged(subject::AccountId importer,
                                      const accounts::Routing* routing) {
  for (Entry* const entry : table_.Of(importer)) {
    if (!entry->linked()) continue;  // it went with an earlier one
    const accounts::Link* same = nullptr;
    if (routing != nullptr) {
      routing->rules.imports.ForEachOverlapping(entry->link->local(), [&](uint32_t place) {
        if (routing->services[place]->SamePath(*entry->link)) same = routing->services[place].get();
        return same == nullptr;
      });
    }
    entry->link = same;
    if (same == nullptr) Remove(*entry);
  }
}

void AwaitedReplies::CloseInbox(subject::AccountId account) {
  const auto inbox = inboxes_.extract(account);
  if (!inbox.empty()) core_.import_host->CloseInbox(*inbox.mapped());
}

void AwaitedReplies::Close() {
  sweep_timer_.Disarm();
  pulls_.clear();
  inboxes_.clear();
}

void AwaitedReplies::Sweep() {
  for (Entry* const entry : table_.Expired(core_.now_ns, kSweepSlots)) {
    if (entry->linked()) Remove(*entry);
  }
  if (table_.empty()) return table_.Shrink();
  core_.timers.Arm(sweep_timer_, kSweepMs);
}

}  // namespace martlet::delivery
