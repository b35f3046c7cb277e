#include "control/account/store_requests.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "auth/jwt.h"
#include "base/go_text.h"
#include "control/account/resolver_start.h"
#include "json/writer.h"

namespace martlet::control {
namespace {

using resolver::AccountJwt;
using resolver::News;
using resolver::Store;

constexpr char kNotFound[] = "account jwt not found";

uint64_t CacheExpiryMs(const ResolverOptions& options) {
  const int64_t ttl_ms = std::chrono::ceil<std::chrono::milliseconds>(options.ttl).count();
  return ttl_ms <= 0 ? 0 : static_cast<uint64_t>(std::clamp<int64_t>(ttl_ms / 2, 100, 60'000));
}

// Returns why the token is not a usable JWT of that account, or an empty text.
std::string DecodeFetched(const Store& store, const std::string& account, std::string_view token,
                          AccountJwt& jwt) {
  jwt = resolver::DecodeAccount(token, store.operators(), SecondsNow());
  if (!jwt.ok()) return jwt.error;
  return jwt.account() == account ? "" : "jwt subject nkey and provided nkey do not match";
}

absl::Status ScanForNews(Store& store, bool all, News& news) {
  return store.Scan(all, SecondsNow(), [&](AccountJwt jwt) {
    if (jwt.ok()) return news.accounts.push_back(std::move(jwt));
    news.errors.push_back(SkippedFileLine(jwt));
  });
}

ResolverSender::Result DeleteAccounts(Store& store, const resolver::Deletion& deletion,
                                      std::string_view proof, News& news) {
  const std::vector<std::string> errors = store.Delete(deletion, proof, news);
  ResolverSender::Result result;
  result.message =
      "deleted " + std::to_string(deletion.accounts.size() - errors.size()) + " accounts";
  if (!errors.empty()) result.message += ", failed for " + std::to_string(errors.size());
  for (const std::string& error : errors)
    result.error += (result.error.empty() ? "" : "\n") + error;
  return result;
}

}  // namespace

StoreRequests::StoreRequests(io::Loop& loop, std::unique_ptr<Store> store, AccountLookups& accounts,
                             ResolverSender& sender, base::TimerWheel& timers, base::Log& log,
                             const session::ServerSettings& settings,
                             const delivery::Accounts& names,
                             std::span<const delivery::ShardStats* const> stats)
    : accounts_(accounts),
      sender_(sender),
      timers_(timers),
      names_(names),
      stats_(stats),
      is_cache_(settings.options.resolver.kind == ResolverOptions::Kind::kCache),
      allows_delete_(is_cache_ || settings.options.resolver.allow_delete),
      system_account_(settings.options.system_account),
      inbox_(shard::ResolverInbox(settings.info.server_id)),
      update_words_(is_cache_ ? "jwt update cache" : "jwt update"),
      expiry_ms_(CacheExpiryMs(settings.options.resolver)),
      store_(loop, std::move(store), accounts, timers, log),
      sync_(store_, accounts, sender, timers, log, settings.options.resolver, inbox_) {
  if (expiry_ms_ != 0) timers_.Arm(expiry_timer_, expiry_ms_);
}

void StoreRequests::Close() {
  expiry_timer_.Disarm();
  sync_.Close();
  store_.Close();
}

void StoreRequests::OnRemotes(size_t remotes) {
  if (std::exchange(remotes_, remotes) < remotes) sync_.Hurry();
}

void StoreRequests::OnBatch(shard::ResolverBatch& batch) {
  if (batch.dropped > 0) sync_.OnGap();
  for (shard::ResolverMessage& message : batch.messages) {
    if (sync_.IsInbox(message.subject)) {
      sync_.OnAnswer(message);
    } else if (message.subject.starts_with(inbox_)) {
      OnFetched(std::move(message));
    } else {
      OnRequest(std::move(message));
    }
  }
  sync_.MergeAnswers();
  linked_servers_ = batch.linked_servers.value_or(linked_servers_);
  if (batch.has_new_link) sync_.Hurry();
}

void StoreRequests::OnRequest(shard::ResolverMessage request) {
  const bool updates = request.subject.ends_with(".UPDATE");
  if (store_.is_full()) {
    if (!updates && request.subject != shard::kClaimsDeleteSubject) return;
    sync_.Hurry();  // other servers may have taken it
    return sender_.SendResult(request.reply, {.message = update_words_ + " resulted in error",
                                              .error = "too many requests are waiting"});
  }
  if (updates) return Update(std::move(request));
  if (request.subject == shard::kClaimsDeleteSubject) return Delete(std::move(request));
  if (request.subject == shard::kClaimsPackSubject) return sync_.OnRequest(request);
  if (request.reply.empty()) return;
  if (request.subject == shard::kClaimsListSubject) return List(request.reply);
  Lend(AccountInSubject(request.subject), request.reply);
}

// So that whoever has the answer finds the change on every shard.
StoreThread::Then StoreRequests::Respond(std::string reply, ResolverSender::Result result) {
  return [this, to = std::move(reply), what = std::move(result)] {
    accounts_.Commit([this, to, what] { sender_.SendResult(to, what); });
  };
}

void StoreRequests::Update(shard::ResolverMessage request) {
  const size_t bytes = request.body.size();
  store_.Run(
      bytes, [this, asked = std::move(request)](Store& store, News& news) -> StoreThread::Then {
        AccountJwt jwt = resolver::DecodeAccount(asked.body, store.operators(), SecondsNow());
        const std::string named = AccountInSubject(asked.subject);
        ResolverSender::Result result = {jwt.account().empty() ? "n/a" : jwt.account(),
                                         update_words_ + " resulted in error", jwt.error};
        if (jwt.fault == AccountJwt::Fault::kInvalid) {
          result.message =
              is_cache_ ? "jwt update cache validation failed" : "jwt validation failed";
        } else if (jwt.ok() && !named.empty() && named != jwt.account()) {
          result.account = named;
          result.error = "subject does not match jwt content";
        }
        if (!result.error.empty()) return Respond(asked.reply, result);
        if (is_cache_) {
          return [this, checked = std::move(jwt), reply = asked.reply] { Push(checked, reply); };
        }
        result.error = std::string(store.Push(std::move(jwt), SecondsNow(), news).message());
        if (result.error.empty()) result.message = "jwt updated";
        return Respond(asked.reply, result);
      });
}

// A cache takes only what the server uses, which the control shard knows.
void StoreRequests::Push(AccountJwt jwt, const std::string& reply) {
  ResolverSender::Result result = {jwt.account(), "jwt update cache skipped", {}};
  if (accounts_.catalog().Find(jwt.account()) == nullptr && !accounts_.IsFetching(jwt.account())) {
    return sender_.SendResult(reply, result);
  }
  result.message = "jwt update cache resulted in error";
  // Its file may be gone.
  const auth::AccountClaims* const present = accounts_.ClaimsOf(jwt.account());
  if (present != nullptr && present->issued_at > jwt.claims().issued_at) {
    result.error = resolver::kOlderThanStored;
    return sender_.SendResult(reply, result);
  }
  const size_t bytes = jwt.claims().jwt.size();
  store_.Run(
      bytes, [this, taken = std::move(jwt), reply, result](Store& store, News& news) mutable {
        result.error = std::string(store.Push(std::move(taken), SecondsNow(), news).message());
        if (result.error.empty()) result.message = "jwt updated cache";
        return Respond(reply, result);
      });
}

void StoreRequests::Delete(shard::ResolverMessage request) {
  const size_t bytes = request.body.size();
  store_.Run(bytes, [this, asked = std::move(request)](Store& store, News& news) {
    const int64_t now = SecondsNow();
    auto deletion = resolver::DecodeDeletion(asked.body, store.operators(), system_account_, now);
    if (deletion.error.empty() && deletion.expires > 0 && now >= deletion.expires) {
      deletion.error = "delete claim is expired";
    } else if (deletion.error.empty() && !allows_delete_) {
      deletion.error = "delete must be enabled in server config";
    }
    if (deletion.error.empty()) {
      return Respond(asked.reply,
                     DeleteAccounts(store, deletion, auth::WithoutLineEnds(asked.body), news));
    }
    return Respond(
        asked.reply,
        {{}, "delete accounts request by " + deletion.signer + " failed", deletion.error});
  });
}

void StoreRequests::List(const std::string& reply) {
  constexpr size_t kBytesOfList = size_t{1} << 20;  // so that few answers wait at a time
  store_.Run(kBytesOfList, [this, reply](Store& store, News&) {
    std::string list;
    json::Writer json(list);
    json.BeginArray();
    for (const std::string& account : store.List(SecondsNow())) json.Value(account);
    json.EndArray();
    return [this, reply, value = std::move(list)] { sender_.SendData(reply, value); };
  });
}

void StoreRequests::Lend(const std::string& account, const std::string& reply) {
  // This server's own question comes here too.
  if (reply.starts_with(inbox_)) return;
  store_.Run(0, [this, account, reply](Store& store, News& news) -> StoreThread::Then {
    absl::StatusOr<std::string> token = store.Load(account, SecondsNow());
    if (token.ok()) return [this, reply, body = *std::move(token)] { sender_.Send(reply, body); };
    news.errors.push_back("DirResolver - Error looking up account " + base::GoQuote(account) +
                          ": " + std::string(token.status().message()));
    return {};
  });
}

void StoreRequests::Fetch(const std::string& account) {
  if (store_.is_full()) return accounts_.Finish(account, "too many requests are waiting");
  store_.Run(0, [this, account](Store& store, News& news) -> StoreThread::Then {
    const int64_t now = SecondsNow();
    const absl::StatusOr<std::string> token = store.Load(account, now);
    AccountJwt jwt;
    std::string error(token.status().message());
    if (token.ok() && !token->empty()) error = DecodeFetched(store, account, *token, jwt);
    bool is_final = false;
    if (jwt.definition.claims && error.empty()) {
      is_final = !jwt.claims().IsExpiredAt(now);
      news.accounts.push_back(std::move(jwt));
    }
    const bool is_deleted = token.ok() && token->empty() && store.WasDeleted(account);
    return [this, account, error, is_final, is_deleted] {
      if (is_deleted) accounts_.NoteDeleted(account);
      // A lone cache may be served by a program in the system account.
      if (is_final || (!is_cache_ && CountPeers() == 0)) {
        return accounts_.Finish(account, is_final || !error.empty() ? error : kNotFound);
      }
      AskOthers(account);
    };
  });
}

// Servers behind links and gateways are counted by their events, which lag behind a link's start
// and its end.
size_t StoreRequests::CountPeers() const {
  const auto system = names_.Find(system_account_);
  auto links = static_cast<size_t>(system ? names_[*system].leaves.load() : 0);
  for (const delivery::ShardStats* const stats : stats_) links += stats->outbound_gateways.Get();
  return remotes_ + links == 0 ? 0 : remotes_ + std::max(links, linked_servers_);
}

void StoreRequests::AskOthers(const std::string& account) {
  accounts_.AwaitAnswers(account, CountPeers());
  sender_.Send("$SYS.REQ.ACCOUNT." + account + ".CLAIMS.LOOKUP", {}, inbox_ + account);
}

// All answers are offered to the store, because the first may come from a server that is behind.
void StoreRequests::OnFetched(shard::ResolverMessage answer) {
  const std::string account = answer.subject.substr(inbox_.size());
  const bool is_last = accounts_.CountAnswer(account) || answer.is_unheard;
  if (answer.body.empty()) {
    if (!is_last || store_.is_full()) return;
    // After the answers that are being checked.
    return store_.Run(0, [this, account](Store&, News&) {
      return [this, account] { accounts_.Finish(account, kNotFound); };
    });
  }
  if (!accounts_.IsFetching(account) && accounts_.ClaimsOf(account) == nullptr) return;
  if (store_.is_full()) return;
  const size_t bytes = answer.body.size();
  store_.Run(bytes,
             [this, account, is_last, token = std::move(answer.body)](Store& store, News& news) {
               AccountJwt jwt;
               std::string error = DecodeFetched(store, account, token, jwt);
               if (error.empty())
                 error = std::string(store.Offer(std::move(jwt), SecondsNow(), news).message());
               return [this, account, error, is_last] {
                 if (is_last || accounts_.ClaimsOf(account) != nullptr)
                   accounts_.Finish(account, error);
               };
             });
}

void StoreRequests::Reload(const std::vector<TrustedOperator>& operators,
                           std::vector<AccountJwt> preloaded) {
  store_.Run(0, [operators, offered = std::move(preloaded)](Store& store, News& news) mutable {
    const bool all = !std::ranges::equal(operators, store.operators());
    store.Trust(operators);
    absl::Status status = ScanForNews(store, all, news);
    for (AccountJwt& jwt : offered) status.Update(store.Offer(std::move(jwt), SecondsNow(), news));
    if (!status.ok()) {
      news.errors.push_back("Reloaded: failed to configure account resolver: " +
                            std::string(status.message()));
    }
    return StoreThread::Then();
  });
  // Other servers may have JWTs that were not trusted until now.
  if (CountPeers() > 0) sync_.Hurry();
}

void StoreRequests::CatchUp() {
  store_.Run(0, [](Store& store, News& news) {
    const absl::Status status = ScanForNews(store, /*all=*/true, news);
    if (!status.ok()) news.errors.push_back("DirResolver - " + std::string(status.message()));
    news.removals = store.Deletions();
    return StoreThread::Then();
  });
}

void StoreRequests::OnExpiryTimer() {
  timers_.Arm(expiry_timer_, expiry_ms_);
  if (store_.is_full()) return;
  store_.Run(0, [](Store& store, News& news) {
    const absl::Status status = store.Expire(SecondsNow());
    if (!status.ok()) news.errors.push_back("DirResolver - " + std::string(status.message()));
    return StoreThread::Then();
  });
}

}  // namespace martlet::control
