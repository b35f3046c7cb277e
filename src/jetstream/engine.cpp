#include "jetstream/engine.h"

#include <algorithm>
#include <array>
#include <optional>
#include <utility>

#include "base/go_text.h"
#include "jetstream/api/api.h"
#include "jetstream/api/stream_info.h"
#include "jetstream/stream/stream_files.h"
#include "json/writer.h"
#include "store/store_format.h"

namespace martlet::jetstream {

// It takes all subjects of the API but those that streams and consumers answer themselves: who asks
// for one that is not there is told so by "no responders".
class Engine::AccountApi {
 public:
  AccountApi(Context& context, AccountId id, const std::string& name)
      : account_(context, id, name) {}

  Account& account() { return account_; }

  void Subscribe() {
    if (!inlets_.empty()) return;
    std::vector<std::string> prefixes = {"$JS.API."};
    const std::string& domain = account_.context().settings.options.domain;
    if (!domain.empty()) prefixes.push_back("$JS." + domain + ".API.");
    for (const std::string& prefix : prefixes) {
      for (const char* const subjects : kApiSubjects) {
        inlets_.push_back(std::make_unique<Inlet>(account_.context(), account_.id(),
                                                  prefix + subjects,
                                                  Handler::Bind<&AccountApi::OnRequest>(this)));
      }
    }
  }
  void Unsubscribe() { inlets_.clear(); }

 private:
  void OnRequest(const Incoming& message) {
    account_.enabled() ? PerformRequest(account_, message)
                       : RefuseRequest(account_.context(), message);
  }

  Account account_;
  std::vector<std::unique_ptr<Inlet>> inlets_;
};

Engine::Engine(Host& host, base::TimerWheel& timers, store::Disk* disk, uint64_t seed,
               Settings settings)
    : context_(host, timers, disk, seed, std::move(settings)) {}

// Accounts end before the context.
Engine::~Engine() { context_.tasks.clear(); }

void Engine::SetAccounts(const std::vector<AccountSettings>& accounts) {
  std::map<std::string_view, const AccountLimits*> listed;
  for (const AccountSettings& account : accounts) {
    listed.emplace(account.name, account.limits);
    std::unique_ptr<AccountApi>& api = accounts_[account.name];
    if (api == nullptr) api = std::make_unique<AccountApi>(context_, account.id, account.name);
  }
  for (const auto& [name, api] : accounts_) {
    const auto found = listed.find(name);
    found == listed.end() ? api->Unsubscribe() : api->Subscribe();
    if (found == listed.end() || found->second == nullptr) {
      Disable(api->account());
      continue;
    }
    api->account().Enable(*found->second);
    loader_.LoadClosed(name);
  }
  context_.host.WantWork();
}

void Engine::Disable(Account& account) {
  if (!account.streams().empty()) committer_.Close();
  for (const auto& [name, stream] : account.streams()) {
    for (const auto& [consumer_name, consumer] : stream->consumers()) {
      consumer->Finish("409 Server Shutdown", true);
    }
    stream->storage().Sync();
    const StreamFiles* const files = stream->storage().files();
    if (files != nullptr) loader_.AddClosed(account.name(), files->id());
    context_.host.Report(
        base::LogLevel::kWarning,
        "Closed stream '" + stream->Label() + "', because its account has no JetStream now; " +
            (files != nullptr ? "its files stay" : "it was in memory and is gone"));
  }
  account.Disable();
}

Account* Engine::FindAccount(std::string_view name) const {
  const auto found = accounts_.find(name);
  if (found == accounts_.end() || !found->second->account().enabled()) return nullptr;
  return &found->second->account();
}

void Engine::Take(uint64_t subscription, const Incoming& message) {
  if (context_.outbox.sends_to_clients_only()) return;
  // Other servers may pass on a reply that ours would have refused.
  const std::string_view reply =
      subject::MaySend(Purpose::kResponse, message.reply) ? message.reply : std::string_view();
  input_.Add({subscription, message.account},
             {message.subject, reply, message.headers, message.body});
}

void Engine::HandleMessages() {
  input_.Drain([&](const Destination& to, const std::array<std::string_view, 4>& parts) {
    const auto handler = context_.handlers.find(to.subscription);
    if (handler == context_.handlers.end()) return;  // it has gone meanwhile
    const Handler handle = handler->second;
    handle({to.account, parts[0], parts[1], parts[2], parts[3]});
  });
}

template <class Each>
void Engine::ForEachStream(Each&& each) const {
  for (const auto& [account, api] : accounts_) {
    for (const auto& [name, stream] : api->account().streams()) each(*stream);
  }
}

void Engine::OnInterestChanged(AccountId account, std::string_view filter) {
  const auto found = context_.push_consumers.find(account);
  if (found == context_.push_consumers.end()) return;
  found->second.ForEachOverlapping(filter, [&](Consumer* consumer) {
    consumer->WantInterestCheck();
    return true;
  });
  if (!context_.unchecked_consumers.empty()) context_.host.WantWork();
}

void Engine::CheckInterest() {
  constexpr uint64_t kCheckSteps = 4;
  if (context_.unchecked_consumers.empty() && std::exchange(interest_changed_, false)) {
    for (const auto& [account, consumers] : context_.push_consumers)
      OnInterestChanged(account, ">");
  }
  const Slice slice(context_);
  context_.unchecked_consumers.DrainWhile([&](Consumer& consumer) {
    context_.steps += kCheckSteps;
    consumer.CheckInterest();
    return slice.has_room();
  });
}

void Engine::DeleteInactive() {
  constexpr uint64_t kDeleteSteps = 128;
  const Slice slice(context_);
  context_.idle_consumers.DrainWhile([&](Consumer& consumer) {
    const bool is_inactive = consumer.CheckInactive();
    context_.steps += is_inactive ? kDeleteSteps : 1;
    if (is_inactive && consumer.stream().consumers().Delete(consumer)) consumer.RetryInactive();
    return slice.has_room();
  });
}

// Files
// --------------------------------------------------------------------------------------------

void Engine::Load() {
  if (context_.disk == nullptr) return;
  loader_.LoadAll();
  housekeeper_.Start();
}

// Takes the place of all answers of a turn that could not be stored.
std::string Engine::StoreFailure() const {
  std::string body;
  json::Writer json(body);
  json.BeginObject();
  WriteError({10077, context_.disk_failure, 503}, json);
  json.EndObject();
  return body;
}

void Engine::Deliver() {
  constexpr size_t kMessagesInTurn = 256;  // of one consumer; then the next one has its turn
  const Slice slice(context_);
  context_.ready.DrainWhile([&](Consumer& consumer) {
    ++context_.steps;
    consumer.Deliver(kMessagesInTurn);
    return slice.has_room();
  });
}

void Engine::ContinueJobs() {
  const Slice slice(context_);
  context_.busy_streams.DrainWhile([&](StreamJobs& jobs) {
    jobs.Continue(slice);
    return slice.has_room();
  });
}

// Returns whether any of them has more to do.
bool Engine::ContinueTasks() {
  bool more = false;
  std::erase_if(context_.tasks, [&](const std::unique_ptr<Task>& task) {
    const Task::Progress progress = task->Continue();
    more |= progress == Task::Progress::kMore;
    return progress == Task::Progress::kDone;
  });
  return more;
}

// Only what is stored is copied, and the copies are stored in the next turn.
void Engine::CopySources() {
  context_.settled_streams.Drain([](StreamSources& origin) { origin.WakeFollowers(); });
  const Slice slice(context_);
  context_.copying_streams.DrainWhile([&](StreamSources& sources) {
    sources.Step();
    return slice.has_room();
  });
}

void Engine::Work() {
  context_.BeginTurn();
  context_.outbox.Collect();
  HandleMessages();
  CheckInterest();
  DeleteInactive();
  ContinueJobs();
  const bool stored = committer_.Commit();
  context_.ReadClock();
  context_.outbox.Open(stored ? std::string() : StoreFailure());
  Deliver();
  const bool tasks_go_on = ContinueTasks();
  context_.outbox.Close();
  CopySources();
  context_.cache.Trim();
  context_.EndTurn();
  // Deliveries may change streams as well, but nobody waits for that.
  if (!context_.changed_streams.empty() || !context_.urgent_consumers.empty() ||
      !context_.busy_streams.empty() || !context_.idle_consumers.empty() ||
      !context_.unchecked_consumers.empty() || interest_changed_) {
    context_.host.WantWork();
  }
  committer_.SaveLater();
  housekeeper_.Watch();
  if (context_.ready.empty() && !tasks_go_on) return;
  // Who cannot take more now is not helped by asking all the time.
  context_.host.IsCongested() ? context_.timers.Arm(retry_timer_, 1) : context_.host.WantWork();
}

void Engine::Stop() {
  context_.outbox.Open();
  ForEachStream([](const Stream& stream) {
    for (const auto& [name, consumer] : stream.consumers()) {
      consumer->Finish("409 Server Shutdown", true);
    }
  });
  context_.outbox.Close();
  Flush();
}

void Engine::Flush() {
  const bool closed = committer_.Close();
  housekeeper_.SyncAll();
  // No checkpoint ends with changes now, so earlier releases can open the store again.
  if (closed && context_.disk != nullptr && !loader_.has_unloaded()) {
    context_.has_changes_format = false;
    (void)store::LowerFormat(*context_.disk);
  }
}

Statistics Engine::Count() const {
  Statistics all;
  all.usage = context_.usage;
  all.streams = context_.streams;
  all.consumers = context_.consumers;
  all.messages = context_.messages;
  all.bytes = static_cast<uint64_t>(all.usage.memory + all.usage.store);
  for (const auto& [account_name, api] : accounts_) {
    const Account* const account = &api->account();
    if (!account->enabled()) continue;
    ++all.accounts;
    all.requests += account->requests;
    all.errors += account->errors;
  }
  return all;
}

void Engine::Write(const Details& details, json::Writer& json) const {
  // The reference prints limits, and those that are none as the largest number.
  const auto limit = [](int64_t bytes) { return static_cast<uint64_t>(bytes); };
  json.BeginArray();
  for (const auto& [account_name, api] : accounts_) {
    const Account* const account = &api->account();
    if (!account->enabled()) continue;
    if (!details.account.empty() && account->name() != details.account) continue;
    json.BeginObject();
    json.Member("name", std::string_view(account->name()));
    json.Member("id", std::string_view(account->name()));
    json.Member("memory", account->usage().memory);
    json.Member("storage", account->usage().store);
    json.Member("reserved_memory", limit(account->limits().max_memory_bytes));
    json.Member("reserved_storage", limit(account->limits().max_store_bytes));
    json.Member("accounts", 0);
    json.Member("ha_assets", 0);
    json.Key("api");
    json.BeginObject();
    json.Member("level", 0);
    json.Member("total", account->requests);
    json.Member("errors", account->errors);
    json.EndObject();
    if (details.streams && !account->streams().empty()) {
      json.Key("stream_detail");
      json.BeginArray();
      for (const auto& [name, stream] : account->streams()) {
        json.BeginObject();
        json.Member("name", std::string_view(name));
        json.Member("created", std::string_view(base::GoTime(stream->created_ns())));
        if (details.config) {
          json.Key("config");
          WriteFields(stream->config(), json);
        }
        WriteStreamState(*stream, json);
        stream->sources().WriteInfo(json);
        if (details.consumers && !stream->consumers().empty()) {
          json.Key("consumer_detail");
          json.BeginArray();
          for (const auto& [consumer_name, consumer] : stream->consumers()) {
            json.BeginObject();
            consumer->WriteInfo(json);
            json.EndObject();
          }
          json.EndArray();
        }
        json.EndObject();
      }
      json.EndArray();
    }
    json.EndObject();
  }
  json.EndArray();
}

std::vector<OfflineStream> Engine::FindOffline(const std::string& account,
                                               const std::string& stream) const {
  const Account* const owner = FindAccount(account);
  if (owner != nullptr && owner->Find(stream) != nullptr) return {};
  std::vector<OfflineStream> found = context_.offline.All();
  std::erase_if(found, [&](const OfflineStream& one) {
    return !account.empty() && !one.may_have_any_name &&
           (one.account != account || (!stream.empty() && one.name != stream));
  });
  return found;
}

std::string Engine::FindMissing(const std::string& account, const std::string& stream,
                                const std::string& consumer) const {
  if (account.empty()) return {};
  const Account* const owner = FindAccount(account);
  if (owner == nullptr) return "JetStream account \"" + account + "\" not found";
  if (stream.empty()) return {};
  const Stream* const found = owner->Find(stream);
  if (found == nullptr) {
    return "JetStream stream \"" + stream + "\" not found on account \"" + account + "\"";
  }
  if (consumer.empty() || found->consumers().Find(consumer) != nullptr) return {};
  return "JetStream consumer \"" + consumer + "\" not found for stream \"" + stream +
         "\" on account \"" + account + "\"";
}

}  // namespace martlet::jetstream
