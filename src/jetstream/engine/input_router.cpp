#include "jetstream/engine/input_router.h"

#include <string_view>
#include <utility>
#include <vector>

#include "jetstream/api/api.h"
#include "jetstream/api/system_requests.h"
#include "jetstream/gather.h"
#include "jetstream/headers.h"
#include "jetstream/replication/cluster.h"
#include "jetstream/replication/replica/replica.h"
#include "jetstream/sources/source_rules.h"
#include "jetstream/supercluster/requests.h"
#include "subject/move_mark.h"

namespace martlet::jetstream {
namespace {

// See subject/move_mark.h.
bool IsForOtherCopy(Context& context, const Incoming& message, const Sender& sender) {
  const Settings& settings = context.settings;
  if (!settings.shares_streams() || message.account == settings.system_account) return false;
  if (context.stream == nullptr && context.member == nullptr) return false;
  const uint64_t moves =
      (context.stream != nullptr ? context.stream->config() : context.member->config()).moves();
  if (std::exchange(context.move_tag_number, moves) != moves || context.move_tag.empty()) {
    context.move_tag =
        subject::MoveTagOf(context.account_name, context.name, settings.gateway_name, moves);
  }
  const std::string_view tag = subject::FindMoveTag(sender.trail, context.move_tag);
  return tag.empty() ? context.awaits_move_tags : tag != context.move_tag;
}

// The stream's own turn waits for the disk, so another one answers. During a transfer the other
// leader has the message too.
void RefuseDropped(Strand& strand, const Incoming& message) {
  constexpr size_t kWaitingAnswersMax = 1024;
  if (message.reply.empty() || strand.stream == nullptr || strand.stream->config().no_ack ||
      (strand.member != nullptr && ReplicaOf(strand)->transfers()))
    return;
  Strand& answers = strand.engine.strands->Of({}, kGatherStrand);
  // The sender cannot be paused, so beyond this its publishes time out.
  if (answers.posted_calls() >= kWaitingAnswersMax || strand.host.IsCongested())
    return answers.WantWork();
  answers.Post([account = message.account, reply = std::string(message.reply)](Strand& turn) {
    turn.Send(
        account, reply, {},
        ErrorResponse({10077, "the disk does not answer, and the stream's queue is full", 503}));
  });
}

}  // namespace

InputRouter::InputRouter(EngineContext& context, Strands& strands, const AccountsById& accounts,
                         WorkList<AccountApi>& to_wake)
    : context_(context), strands_(strands), accounts_(accounts), to_wake_(to_wake) {
  const auto add = [this](uint64_t number, Handler handler) {
    context_.receivers.emplace(number, EngineContext::Receiver{handler, nullptr});
  };
  add(kRequests, Handler::Bind<&InputRouter::OnRequest>(this));
  add(kEarlyRequests, Handler::Bind<&InputRouter::OnEarlyRequest>(this));
  add(kUnanswerable, Handler::Bind<&InputRouter::OnUnanswerable>(this));
  add(kGetsOfHubs, Handler::Bind<&InputRouter::OnGetOfHub>(this));
}

void InputRouter::OnRequest(const Incoming& message) {
  HandleRequest(accounts_.at(message.account)->account(), message);
}

void InputRouter::OnEarlyRequest(const Incoming& message) {
  if (context_.cluster == nullptr) return OnRequest(message);
  context_.cluster->router().PerformEarly(accounts_.at(message.account)->account(),
                                          Strands::Current(), message);
}

// As a server would have said, had the account not been idle.
void InputRouter::OnUnanswerable(const Incoming& message) {
  if (ForwardEarlyRead(accounts_.at(message.account)->account(), message)) return;
  Strands::Current().Send(message.account, message.reply, NoRespondersBlock(message.subject), {});
}

Strand* InputRouter::RouteToApi(bool is_whole_api, const Incoming& message, const Sender& sender,
                                uint64_t& number) {
  const auto found = accounts_.find(message.account);
  if (found == accounts_.end() || is_whole_api != found->second->hears_whole_api()) return nullptr;
  AccountApi& api = *found->second;
  if (api.is_idle() && to_wake_.Add(api.entry())) context_.host.WantWork();
  number = context_.cluster != nullptr ? kRequests : kEarlyRequests;
  if (!is_whole_api || IsForServer(message.subject))
    return RouteRequest(api.account(), message, sender);
  number = kUnanswerable;
  // Another member may lack the interest that the requester's own server has seen.
  const bool tells = context_.shard == 0 && !message.reply.empty() &&
                     (context_.cluster == nullptr || !sender.is_remote) &&
                     context_.interest.HasNoResponder(message.account, message.subject);
  return tells ? &strands_.Of(api.account().name(), kAccountStrand) : nullptr;
}

Strand* InputRouter::RouteRequest(Account& owner, const Incoming& message, const Sender& sender) {
  if (context_.cluster != nullptr) return context_.cluster->router().Route(owner, message, sender);
  const std::string& account = owner.name();
  const RequestTarget target = TargetOf(message);
  const unsigned shard = target.is_stream ? context_.directory.ShardOf(account, target.name) : 0;
  // The shards join a cluster one after the other, and must agree who takes a request meanwhile.
  if (shard != 0 && target.scope == Scope::kChange && !context_.settings.cluster_name.empty()) {
    if (context_.shard == 0) ForwardRequest(CopyOf(owner, message), target, sender);
    return nullptr;
  }
  if (target.name.empty() || shard != context_.shard) return nullptr;
  Strand& strand = strands_.Of(account, target.name);
  if (target.makes_files) strand.ExpectFiles();
  return &strand;
}

void InputRouter::ForwardRequest(note::Request request, const RequestTarget& target,
                                 const Sender& sender) {
  const unsigned shard = context_.directory.ShardOf(request.account, target.name);
  context_.Post(shard, [request = std::move(request), name = std::string(target.name),
                        makes_files = target.makes_files, sender](EngineContext& other) {
    const Account* const account = other.find_account(request.account);
    const size_t queued = other.strands->queued_bytes;
    if (account == nullptr || (sender.connection == 0 && queued > Strands::kFullBytes)) return;
    Strand& strand = other.strands->Of(request.account, name);
    if (makes_files) strand.ExpectFiles();
    if (sender.connection != 0 && queued > Strands::kPauseBytes) strand.Pause(sender);
    strand.Queue(kEarlyRequests, ViewOf(*account, request), {});
  });
}

// Each member has handed its copy to any of its subscribers. So all choose the same stream, and its
// leader answers: the origin, or while that lacks a majority the first mirror that has one.
Strand* InputRouter::RouteGetOfHub(Strand& picked, const Incoming& message, uint64_t& number) {
  const Account& account = accounts_.at(message.account)->account();
  const std::string origin(DirectGet::StreamIn(message.subject));
  std::vector<std::string> names = account.listing().NamesMirroring(origin);
  if (names.empty() || !context_.settings.options.replica_reads)
    return ReplicaOf(picked)->leads() || ReplicaOf(picked)->incoming.takes_copies() ? &picked
                                                                                    : nullptr;
  names.insert(names.begin(), origin);
  for (const std::string& name : names) {
    const auto placed = context_.cluster->state().Find({account.name(), name});
    if (placed == nullptr || !context_.cluster->servers().HasMajority(placed->voters)) continue;
    const StreamConfig& config = placed->config;
    if (name == origin
            ? !config.allow_direct
            : !config.mirror_direct || !WhyNoMirrorDirect(context_.settings, config).empty())
      continue;
    if (!context_.cluster->Owns(placed->key)) {
      ForwardGet(CopyOf(account, message), name);
      return nullptr;
    }
    number = kGetsOfHubs;
    return account.Find(name) != nullptr ? &strands_.Of(account.name(), name) : nullptr;
  }
  return nullptr;
}

void InputRouter::ForwardGet(note::Request get, const std::string& stream) {
  if (!subject::MaySend(Purpose::kResponse, get.reply)) return;
  const unsigned shard = context_.directory.ShardOf(get.account, stream);
  context_.Post(shard, [get = std::move(get), stream](EngineContext& other) {
    const Account* const account = other.find_account(get.account);
    if (account == nullptr || account->Find(stream) == nullptr) return;
    Strand& strand = other.strands->Of(get.account, stream);
    if (strand.queued_bytes() <= Strands::kStrandBytesMax)
      strand.Queue(kGetsOfHubs, ViewOf(*account, get), {});
  });
}

void InputRouter::OnGetOfHub(const Incoming& message) {
  if (Stream* const stream = Strands::Current().stream) stream->TakeDirectGet(message);
}

bool InputRouter::Take(uint64_t subscription, const Incoming& message, const Sender& sender) {
  const auto receiver = context_.receivers.find(subscription);
  if (context_.closes || receiver == context_.receivers.end() ||
      (context_.sends_to_clients_only && !receiver->second.is_client))
    return true;
  if (receiver->second.is_immediate) [[unlikely]] {
    receiver->second.handler(message);
    return true;
  }
  // Whoever configures a mirror chooses the prefix of its requests.
  if (sender.is_follower && receiver->second.is_publish) return true;
  Context* const context = receiver->second.context;
  Strand* strand = context != nullptr
                       ? static_cast<Strand*>(context)
                       : RouteToApi(receiver->second.is_whole_api, message, sender, subscription);
  if (context != nullptr && (context->awaits_move_tags || !sender.trail.empty()) &&
      !receiver->second.is_client && IsForOtherCopy(*context, message, sender)) [[unlikely]]
    return true;
  if (sender.asks_each_member && receiver->second.is_shared && strand->member != nullptr)
    strand = RouteGetOfHub(*strand, message, subscription);
  if (strand == nullptr) return true;
  // Another meta leader has had this request of the system account, such as its step-down.
  if (context != nullptr && strand->member == nullptr && context_.cluster != nullptr &&
      strand->name == kMetaStrand &&
      (context_.cluster->shared_meta().PredatesLeader(sender) ||
       LeaveToMetaLeader(*context_.cluster, message)))
    return true;
  Arrival arrival = {
      .is_publish = receiver->second.is_publish,
      .reaches_successor =
          !receiver->second.is_client &&
          (!receiver->second.is_shared || (sender.asks_each_member && subscription != kGetsOfHubs)),
      .is_from_hub = sender.is_from_hub,
      .is_in_transfer = sender.is_in_transfer};
  // Without an answer, because another leader may have stored it.
  if (Replica* const replica = ReplicaOf(*strand)) {
    if (sender.is_from_hub) replica->dropped.OnHubMessage();
    if (replica->leadership.is_replaced() &&
        (arrival.reaches_successor || !replica->outgoing.is_frozen())) {
      if (arrival.is_publish && !replica->transfers() && !replica->watch.Predates(sender))
        replica->dropped.Add(message);
      return true;
    }
    if (replica->incoming.takes_copies()) [[unlikely]] {
      arrival.is_early = replica->incoming.IsEarly(sender);
    } else if (replica->watch.Predates(sender)) [[unlikely]] {
      if (arrival.is_publish) return true;
      if (strand->records_pulls && OverheardPulls::IsPull(message)) {
        replica->pulls.Add(message);
        return true;
      }
    }
    if (arrival.is_publish) replica->dropped.OnArrival(message);
  }
  const bool is_behind = strand->queued_bytes() > Strands::kStrandBytesMax ||
                         (strands_.queued_bytes > Strands::kPauseBytes && strand->uses_disk());
  if (is_behind) [[unlikely]] {
    if (sender.connection != 0) {
      strand->Pause(sender);
    } else if (sender.may_be_dropped && strands_.is_full()) {
      if (arrival.is_publish) RefuseDropped(*strand, message);
      strand->WantWork();  // a strand that was made for this request is freed by its turn
      return false;
    }
  }
  strand->Queue(subscription, message, arrival, receiver->second.is_client);
  return true;
}

bool InputRouter::TryPublish(uint64_t subscription, const Incoming& message, Strand::OnTrial done) {
  const auto receiver = context_.receivers.find(subscription);
  if (context_.closes || receiver == context_.receivers.end() || !receiver->second.is_publish) {
    return false;
  }
  static_cast<Strand*>(receiver->second.context)->QueueTrial(message, std::move(done));
  return true;
}

}  // namespace martlet::jetstream
