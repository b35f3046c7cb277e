#include "shard/peer/api_relay.h"

#include <charconv>
#include <utility>

#include "accounts/stream_access.h"
#include "auth/nkey.h"
#include "delivery/accounts.h"
#include "jetstream/api/api.h"
#include "jetstream/api_error.h"
#include "jetstream/headers.h"
#include "json/writer.h"
#include "session/gateway/gateway_context.h"
#include "subject/cluster_scope.h"
#include "subject/domain.h"
#include "subject/subject.h"

namespace martlet::shard {

ApiRelay::ApiRelay(session::ShardContext& context)
    : Service(context), inbox_("$SYS._INBOX." + auth::NewNuid() + ".") {}

void ApiRelay::Set(bool on, std::string refusal) {
  const Options& options = context_.settings->options;
  on &= !options.system_account.empty();
  const bool is_same = on == on_ && refusal.empty() == refusal_.empty();
  on_ = on;
  refusal_ = std::move(refusal);
  if (!is_same) Resubscribe();
}

void ApiRelay::SetRemote(bool on) {
  on &= !context_.options->system_account.empty();
  if (std::exchange(is_remote_, on) != on) Resubscribe();
}

void ApiRelay::SetDomains(std::set<std::string> domains) {
  if (domains == domains_) return;
  domains_ = std::move(domains);
  Resubscribe();
}

void ApiRelay::Resubscribe() {
  accounts_.clear();
  UnsubscribeAll();
  if (relays_plain() || !domains_.empty()) {
    system_account_ = context_.accounts.NumberOf(context_.options->system_account);
    Subscribe(system_account_, inbox_ + ">");
  }
  context_.versions.ForEach([&](const accounts::Version& account) { Follow(account.id); });
}

void ApiRelay::Update() { Follow(subject::kGlobalAccount); }

void ApiRelay::OnAccountsChanged(const accounts::Changes& changes) {
  for (const accounts::Change& change : changes) {
    if (change.id != subject::kGlobalAccount) Follow(change.id);
  }
}

// An account that stays keeps its subscriptions, so that none of its requests is missed.
void ApiRelay::Follow(subject::AccountId id) {
  const bool takes_plain = relays_plain() || !refusal_.empty();
  if (!takes_plain && domains_.empty()) return;
  const accounts::Version* const account = context_.versions.Find(id);
  if (account == nullptr ||
      accounts::StreamLimits(*account, context_.settings->options) == nullptr) {
    if (const auto revoked = accounts_.extract(id)) {
      for (delivery::Subscription* subscription : revoked.mapped()) Unsubscribe(*subscription);
    }
  } else if (!accounts_.contains(id)) {
    for (const char* const subjects : jetstream::kApiSubjects) {
      const std::string plain = std::string("$JS.API.") + subjects;
      if (takes_plain) accounts_[id].push_back(&SubscribePrivately(id, plain));
      for (const std::string& domain : domains_)
        accounts_[id].push_back(&SubscribePrivately(id, subject::QualifiedFilter(plain, domain)));
    }
  }
}

void ApiRelay::OnMessage(const delivery::Subscription&, const delivery::Message& message,
                         const delivery::Source& source) {
  // The hub sends the nats-servers their own copies.
  if (source.origin == delivery::Origin::kUplink) return;
  for (uint32_t i = 0; i < message.count; ++i) {
    if (!relays_plain() && message.subject.starts_with("$JS.API.")) {
      Refuse(message);
      continue;
    }
    std::string_view payload = message.payload_line(i);
    payload.remove_suffix(2);
    const std::string_view headers = payload.substr(0, message.header_bytes);
    const std::string_view body = payload.substr(message.header_bytes);
    message.subject.starts_with(inbox_)
        ? TakeAnswer(message, headers, body)
        : TakeRequest(message, headers, body, source.origin.Is(delivery::Origin::kIsOfFollower));
  }
  if (!items_.empty()) WantWork();
}

void ApiRelay::TakeRequest(const delivery::Message& message, std::string_view headers,
                           std::string_view body, bool is_trusted) {
  constexpr std::string_view kInfo = "Nats-Request-Info";
  const std::optional<subject::DomainAlias> alias = subject::ParseDomainAlias(message.subject);
  std::string info;
  json::Writer json(info);
  json.BeginObject();
  json.Member("acc", std::string_view(context_.accounts[message.account].name));
  json.Member("server", std::string_view(context_.settings->info.server_name));
  // Where streams are put.
  json.Member("cluster", alias ? alias->domain : std::string_view(context_.settings->info.cluster));
  if (!alias && !on_ && context_.gateway != nullptr) {
    json.Key("alts");
    json.BeginArray();
    for (const std::string& domain : context_.gateway->shared.reference_domains.All())
      json.Value(domain);
    json.EndArray();
  }
  json.EndObject();
  Item item = {.account = system_account_,
               .subject = alias
                              ? subject::QualifiedFilter(alias->subject, subject::kReferenceDomain)
                              : std::string(message.subject),
               .reply = {},
               .headers = jetstream::WithoutHeader(headers, kInfo),
               .body = std::string(body)};
  jetstream::AddHeader(item.headers, kInfo, std::string_view(info));
  if (!message.reply.empty()) {
    item.reply = inbox_ + std::to_string(message.account) + (is_trusted ? "T." : ".") +
                 std::string(message.reply);
  }
  items_.push_back(std::move(item));
}

// With the error of a nats-server that has no meta leader.
void ApiRelay::Refuse(const delivery::Message& message) {
  if (message.reply.empty()) return;
  jetstream::ApiError error = jetstream::NoCluster();
  error.text += ": " + refusal_;
  Item item = {.account = message.account,
               .subject = std::string(message.reply),
               .reply = {},
               .headers = {},
               .body = {},
               .refused = std::string(message.subject)};
  json::Writer json(item.body);
  json.BeginObject();
  jetstream::WriteError(error, json);
  json.EndObject();
  items_.push_back(std::move(item));
}

void ApiRelay::TakeAnswer(const delivery::Message& message, std::string_view headers,
                          std::string_view body) {
  const std::string_view where = message.subject.substr(inbox_.size());
  subject::AccountId account = subject::kGlobalAccount;
  const auto [end, error] = std::from_chars(where.data(), where.data() + where.size(), account);
  const size_t dot = where.find('.');
  if (error != std::errc() || dot == where.npos || dot + 1 == where.size()) return;
  if (!accounts_.contains(account)) return;
  items_.push_back({.account = account,
                    .subject = std::string(where.substr(dot + 1)),
                    .reply = std::string(message.reply),
                    .headers = std::string(headers),
                    .body = std::string(body),
                    .is_trusted = *end == 'T'});
}

void ApiRelay::Work() {
  for (const Item& item : std::exchange(items_, {})) {
    // The JetStream at the other end of a leaf connection may answer.
    if (!item.refused.empty() && !context_.cache.Match(item.account, item.refused).leaves.empty())
      continue;
    if (item.refused.empty() && item.account == system_account_) {
      Publish(item.account, item.subject, item.reply, item.headers, item.body);
    } else {
      // The requester is a client of this server, but its permissions are not known here.
      Respond(item.account, item.subject, item.reply, item.headers, item.body,
              item.is_trusted || item.subject.starts_with("_INBOX."));
    }
  }
}

void ApiRelay::Export(handover::Writer& out) const {
  const handover::Writer::Group group(out);
  out.Flag(on_);
  out.Text(inbox_);
  const handover::Writer::Group items(out);
  for (const Item& item : items_) {
    const handover::Writer::Group one(out);
    out.Number(item.account);
    for (const std::string* text : {&item.subject, &item.reply, &item.headers, &item.body})
      out.Text(*text);
  }
}

void ApiRelay::Import(handover::Reader& in) {
  handover::Reader fields = in.Group();
  const bool on = fields.Flag();
  const std::string inbox(fields.Text());
  if (!subject::IsValidFilter(inbox + ">") || !inbox.ends_with('.'))
    return fields.Fail("the inbox for JetStream's answers is invalid");
  inbox_ = inbox;
  Set(on);
  for (handover::Reader items = fields.Group(); items.more();) {
    handover::Reader one = items.Group();
    Item& item = items_.emplace_back();
    item.account = context_.accounts.Read(one);
    for (std::string* text : {&item.subject, &item.reply, &item.headers, &item.body})
      *text = one.Text();
  }
  if (!items_.empty()) WantWork();
}

}  // namespace martlet::shard
