#include "delivery/awaited_replies.h"

#include <algorithm>
#include <utility>

#include "auth/nkey.h"
#include "base/go_text.h"
#include "delivery/import_host.h"
#include "delivery/recipient.h"
#include "subject/subject.h"

namespace martlet::delivery {
namespace {

constexpr std::string_view kCommonInbox = "a.";
constexpr std::string_view kOwnInbox = "p.";

bool IsUsableFilter(std::string_view filter) {
  return subject::IsValidFilter(filter) && handover::IsWord(filter);
}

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
  Attract(entry, request.is_pull ? std::string_view(subject) : std::string_view());
  if (request.is_pull) Tie(entry, request.client);
  if (table_.Surplus(request.importer) != nullptr) [[unlikely]]
    MakeRoom(request.importer);
}

inline void AwaitedReplies::OpenInbox(subject::AccountId account) {
  if (Subscription*& inbox = inboxes_[account]; inbox == nullptr) [[unlikely]]
    inbox = &core_.import_host->OpenInbox(account, prefix_ + std::string(kCommonInbox) + ">");
}

// Without a subject of its own it uses the common inbox.
inline void AwaitedReplies::Attract(Entry& entry, std::string_view own_subject) {
  if (!own_subject.empty()) {
    entry.inbox = &core_.import_host->OpenInbox(entry.answered_in(), own_subject);
  } else {
    OpenInbox(entry.answered_in());
  }
  if (!sweep_timer_.armed()) core_.timers.Arm(sweep_timer_, kSweepMs);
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

void AwaitedReplies::Export(handover::Writer& out) {
  absl::flat_hash_map<const Entry*, uint64_t> clients;  // of pulls
  for (const auto& [subscription, ids] : pulls_) {
    for (const ReplyTable::Id& id : ids) {
      if (const Entry* const entry = table_.Find({id.data(), id.size()}))
        clients[entry] = subscription->client().id();
    }
  }
  const handover::Writer::Group group(out);
  out.Text(prefix_);
  {
    const handover::Writer::Group entries(out);
    for (const subject::AccountId importer : table_.Importers()) {
      for (const Entry* const entry : table_.Of(importer)) {
        const handover::Writer::Group one(out);
        out.Number(entry->inbox == nullptr ? 0 : clients[entry]);
        out.Text(entry->id_text());
        out.Number(importer);
        out.Text(entry->reply);
        out.Text(entry->link->local());
        out.Number(entry->link->exporter());
        out.Text(entry->link->remote());
        out.Text(entry->inbox == nullptr ? std::string_view() : entry->inbox->filter->text());
        for (const bool flag : {entry->many_responses, entry->is_reversed, entry->for_clients_only})
          out.Flag(flag);
        out.Number(entry->deadline_ns);
      }
    }
  }
  if (core_.import_host == nullptr) return;
  core_.import_host->ExportTracking(out);
  // The end of an idle one could reach another cluster behind the next request.
  const handover::Writer::Group inboxes(out);
  for (const auto& [account, inbox] : inboxes_) out.Number(account);
}

void AwaitedReplies::Import(handover::Reader& in) {
  handover::Reader fields = in.Group();
  const std::string_view prefix = fields.Text();
  if (!prefix.starts_with("_R_.") || !IsUsableFilter(std::string(prefix) + "a.>"))
    return fields.Fail("the prefix of replies is invalid");
  prefix_ = prefix;
  core_.cache.set_reply_prefix(prefix_);
  std::vector<std::pair<const Entry*, uint64_t>> pulls;
  for (handover::Reader entries = fields.Group(); entries.more();) {
    entries.Group().Isolate([&](handover::Reader& one) {
      const uint64_t client = one.Number();
      const Entry* const entry = ImportEntry(one);
      if (entry != nullptr && entry->inbox != nullptr) pulls.emplace_back(entry, client);
    });
  }
  table_.FinishRestoring();
  // In a chain of imports, a pull is tied to the inbox of another one.
  for (const auto& [entry, id] : pulls) {
    const auto client = core_.clients.find(id);
    Tie(*entry, client == core_.clients.end() ? nullptr : client->second);
  }
  if (core_.import_host == nullptr || !fields.more()) return;
  fields.IsolateNext(
      [&](handover::Reader& tracking) { core_.import_host->ImportTracking(tracking); });
  for (handover::Reader inboxes = fields.Group(); inboxes.more();) {
    const subject::AccountId account = core_.accounts.Read(inboxes);
    if (inboxes.ok()) OpenInbox(account);
  }
}

// Null: it is invalid, or its import has expired meanwhile.
AwaitedReplies::Entry* AwaitedReplies::ImportEntry(handover::Reader& in) {
  const std::string_view id = in.Text();
  const subject::AccountId importer = core_.accounts.Read(in);
  const std::string_view reply = in.Text();
  const std::string_view local = in.Text();
  const subject::AccountId exporter = core_.accounts.Read(in);
  const std::string_view remote = in.Text();
  const std::string_view inbox = in.Text();
  if (reply.empty() || !handover::IsWord(reply) || !IsUsableFilter(local) ||
      (!inbox.empty() && !IsUsableFilter(inbox))) {
    in.Fail("an awaited reply has an invalid subject");
  }
  const accounts::Routing* const routing = core_.versions.RoutingOf(importer);
  if (!in.ok() || routing == nullptr) return nullptr;
  const accounts::Link* link = nullptr;
  routing->rules.imports.ForEachOverlapping(local, [&](uint32_t place) {
    const accounts::Link& one = *routing->services[place];
    if (one.exporter() == exporter && one.remote() == remote && one.local() == local) link = &one;
    return link == nullptr;
  });
  if (link == nullptr) return nullptr;
  Entry* const entry = table_.Restore(id, importer, reply);
  if (entry == nullptr) {
    in.Fail("an awaited reply has an invalid id");
    return nullptr;
  }
  entry->link = link;
  for (bool* flag : {&entry->many_responses, &entry->is_reversed, &entry->for_clients_only})
    *flag = in.Flag();
  entry->deadline_ns = in.Number();
  Attract(*entry, inbox);
  return entry;
}

}  // namespace martlet::delivery
