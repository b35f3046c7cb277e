#include "shard/api_relay.h"

#include <charconv>
#include <utility>

#include "auth/nkey.h"
#include "delivery/accounts.h"
#include "jetstream/api/api.h"
#include "jetstream/headers.h"
#include "json/writer.h"

namespace martlet::shard {

std::vector<StreamAccount> StreamAccounts(const Options& options) {
  static const AccountJetStreamOptions kUnlimited;
  std::vector<StreamAccount> accounts;
  bool only_system = true;
  bool has_global = false;
  for (const AccountOptions& account : options.access.accounts) {
    if (account.name == options.system_account) continue;
    only_system = false;
    has_global |= account.name == delivery::kGlobalAccountName;
    accounts.push_back({account.name, account.jetstream ? &*account.jetstream : nullptr});
  }
  if (!has_global) {
    accounts.push_back(
        {std::string(delivery::kGlobalAccountName), only_system ? &kUnlimited : nullptr});
  }
  return accounts;
}

ApiRelay::ApiRelay(session::ShardContext& context)
    : Service(context), inbox_("$SYS._INBOX." + auth::NewNuid() + ".") {}

void ApiRelay::Set(bool on) {
  const Options& options = context_.settings->options;
  if (options.system_account.empty() || std::exchange(on_, on) == on) return;
  accounts_.clear();
  if (!on) return UnsubscribeAll();
  system_account_ = context_.accounts.NumberOf(options.system_account);
  Subscribe(system_account_, inbox_ + ">");
  Update();
}

// Accounts that stay keep their subscriptions, so that none of their requests is missed.
void ApiRelay::Update() {
  if (!on_) return;
  auto revoked = std::exchange(accounts_, {});
  for (const StreamAccount& account : StreamAccounts(context_.settings->options)) {
    if (account.limits == nullptr) continue;
    const subject::AccountId number = context_.accounts.NumberOf(account.name);
    if (accounts_.insert(revoked.extract(number)).inserted) continue;
    for (const char* const subjects : jetstream::kApiSubjects) {
      accounts_[number].push_back(&SubscribePrivately(number, std::string("$JS.API.") + subjects));
    }
  }
  for (const auto& [number, subscriptions] : revoked) {
    for (delivery::Subscription* subscription : subscriptions) Unsubscribe(*subscription);
  }
}

void ApiRelay::OnAccountsChanged(const accounts::Changes&) {}

void ApiRelay::OnMessage(const delivery::Subscription&, const delivery::Message& message,
                         const delivery::Source&) {
  for (uint32_t i = 0; i < message.count; ++i) {
    std::string_view payload = message.payload_line(i);
    payload.remove_suffix(2);
    const std::string_view headers = payload.substr(0, message.header_bytes);
    const std::string_view body = payload.substr(message.header_bytes);
    message.subject.starts_with(inbox_) ? TakeAnswer(message, headers, body)
                                        : TakeRequest(message, headers, body);
  }
  if (!items_.empty()) WantWork();
}

void ApiRelay::TakeRequest(const delivery::Message& message, std::string_view headers,
                           std::string_view body) {
  constexpr std::string_view kInfo = "Nats-Request-Info";
  std::string info;
  json::Writer json(info);
  json.BeginObject();
  json.Member("acc", std::string_view(context_.accounts[message.account].name));
  json.Member("server", std::string_view(context_.settings->info.server_name));
  json.Member("cluster",
              std::string_view(context_.settings->info.cluster));  // where streams are put
  json.EndObject();
  Item item = {.account = system_account_,
               .subject = std::string(message.subject),
               .reply = {},
               .headers = jetstream::WithoutHeader(headers, kInfo),
               .body = std::string(body)};
  jetstream::AddHeader(item.headers, kInfo, std::string_view(info));
  if (!message.reply.empty()) {
    item.reply = inbox_ + std::to_string(message.account) + "." + std::string(message.reply);
  }
  items_.push_back(std::move(item));
}

void ApiRelay::TakeAnswer(const delivery::Message& message, std::string_view headers,
                          std::string_view body) {
  const std::string_view where = message.subject.substr(inbox_.size());
  subject::AccountId account = subject::kGlobalAccount;
  const auto [end, error] = std::from_chars(where.data(), where.data() + where.size(), account);
  const auto digits = static_cast<size_t>(end - where.data());
  if (error != std::errc() || digits + 1 >= where.size()) return;
  if (!accounts_.contains(account)) return;
  items_.push_back({.account = account,
                    .subject = std::string(where.substr(digits + 1)),
                    .reply = std::string(message.reply),
                    .headers = std::string(headers),
                    .body = std::string(body)});
}

void ApiRelay::Work() {
  for (const Item& item : std::exchange(items_, {})) {
    if (item.account == system_account_) {
      Publish(item.account, item.subject, item.reply, item.headers, item.body);
    } else {
      // The requester is a client of this server, but its permissions are not known here.
      Respond(item.account, item.subject, item.reply, item.headers, item.body,
              /*trusted=*/item.subject.starts_with("_INBOX."));
    }
  }
}

}  // namespace martlet::shard
