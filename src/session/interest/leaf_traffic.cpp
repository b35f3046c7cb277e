#include "session/interest/leaf_traffic.h"

#include <algorithm>
#include <utility>

#include "base/go_text.h"
#include "delivery/member_mark.h"
#include "delivery/protocol_trace.h"
#include "proto/route_lines.h"
#include "session/client/client_session.h"
#include "session/departures.h"
#include "session/gateway/reply_router.h"
#include "session/interest/leaf_board.h"
#include "session/interest/leaf_publisher.h"
#include "session/interest/local_interest.h"
#include "session/leaf/leaf_link.h"
#include "session/lower_limit.h"
#include "subject/group_name.h"
#include "subject/subject.h"

namespace martlet::session {
namespace {

// A link without a cluster is an origin of its own.
uint64_t OriginIdOf(const leaf::Role& role, const ClientSession& link) {
  return OriginId(link.context(),
                  role.origin.empty() ? " " + std::to_string(link.id()) : role.origin);
}

}  // namespace

LeafTraffic::LeafTraffic(ClientSession& client, LeafOutput& output, leaf::Role role)
    : Listener(role.is_spoke, role.is_isolated, OriginIdOf(role, client)),
      GroupAnnouncer(Repeats::kIfWeightChanges, role.groups_apart),
      client_(client),
      output_(output),
      role_(std::move(role)),
      wanted_(Open(nullptr, std::make_shared<const leaf::Rules>(role_))),
      copy_screen_(client.context(), role_, rules()) {
  output_.SetScreen(
      [this](const Message& run, CopyScreen::Send send) { copy_screen_.Pass(run, send); });
  client.set_link_limits(rules().read_limits());
  if (role_.is_spoke) client.context().uplinks.push_back(&client);
}

void LeafTraffic::Start() { client_.context().interest->leaves().Join(*this); }

LeafTraffic::~LeafTraffic() {
  replies_timer_.Disarm();
  output_.SetScreen(nullptr);
  client_.set_link_limits(nullptr);
  ShardContext& context = client_.context();
  if (role_.is_spoke) std::erase(context.uplinks, &client_);
  context.interest->leaves().Leave(*this);
  const uint64_t steps_max = context.Steps() + ShardContext::kShareSteps;
  Close(std::move(wanted_), steps_max);
  for (std::unique_ptr<RemoteInterest>& shadow : shadows_) Close(std::move(shadow), steps_max);
  for (auto& [prefix, interest] : awaited_) Close(std::move(interest), steps_max);
}

std::unique_ptr<RemoteInterest> LeafTraffic::Open(accounts::LinkPointer import,
                                                  std::shared_ptr<const leaf::Rules> rules,
                                                  std::string_view gateway_prefix) {
  LeafPeerPointer peer(new LeafPeer());
  peer->holder = role_.is_spoke ? leaf::Holder::kUplink : leaf::Holder::kDownlink;
  peer->origin = role_.origin.empty()
                     ? kNoLeafOrigin
                     : std::string_view(role_.origin).substr(0, kLeafOriginBytesMax);
  peer->origin_id = import == nullptr ? OriginIdOf(role_, client_) : 0;
  peer->link = client_.id();
  peer->is_isolated = role_.is_isolated;
  peer->takes_headers = role_.takes_headers;
  peer->takes_passed_on = role_.takes_passed_on;
  peer->rules = std::move(rules);
  peer->import = std::move(import);
  if (!gateway_prefix.empty()) {
    peer->gateway_mark = delivery::kGatewayMark + std::string(gateway_prefix);
    peer->link_key = wanted_->key();
  }
  ShardContext& context = client_.context();
  const subject::RouteKey key = context.NextRouteKey();
  context.leaves.emplace(key, ShardCore::LeafTarget{&output_, peer.get()});
  return std::make_unique<RemoteInterest>(context, key, std::move(peer));
}

void LeafTraffic::Close(std::unique_ptr<RemoteInterest> interest, uint64_t steps_max) {
  client_.context().leaves.erase(interest->key());
  client_.context().departures->Add(std::move(interest), steps_max);
}

// What is wanted here ----------------------------------------------------------------------------

void LeafTraffic::Tell(std::string_view subject, std::string_view queue, uint32_t weight) {
  if (client_.closing() || !rules().Announces(subject, queue)) return;
  Announce({.subject = subject, .queue = queue, .weight = weight});
}

void LeafTraffic::WriteLine(const Line& told) {
  std::string line;
  proto::AppendLeafInterest({}, told.subject, told.queue, told.weight, line);
  if (client_.Logs(base::LogLevel::kTrace))
    client_.Log(base::LogLevel::kTrace,
                TraceOut(std::string_view(line).substr(0, line.size() - 2)));
  ++client_.context().operation_steps;
  output_.SendLine(line);
}

void LeafTraffic::TellDepths(const leaf::DepthsLine& line) {
  if (client_.closing() || !rules().Announces(line.subject, line.queue)) return;
  AnnounceDepths({.subject = line.subject, .queue = line.queue, .depths = line.depths});
}

void LeafTraffic::WriteDepths(const Line& told) {
  ++client_.context().operation_steps;
  output_.SendLine(leaf::DepthsLine{told.subject, told.queue, told.depths}.Text());
}

void LeafTraffic::ForEachTold(absl::FunctionRef<void(const Line&)> each) {
  const leaf::InterestTable& table = client_.context().interest->leaves().InterestOf(role_.account);
  table.ForEachGroupKnownTo(*this, [&](const leaf::DepthsLine& told, uint32_t weight) {
    if (rules().Announces(told.subject, told.queue))
      each({.subject = told.subject, .queue = told.queue, .weight = weight, .depths = told.depths});
  });
}

const std::string& LeafTraffic::peer_id() const { return client_.leaf()->peer_id(); }

bool LeafTraffic::has_room() const {
  constexpr int64_t kBytesMax = 1 << 20;
  return static_cast<int64_t>(output_.pending_bytes()) <=
         std::min(kBytesMax, client_.context().options->max_pending_bytes / 4);
}

void LeafTraffic::CloseForLoop() { client_.leaf()->CloseFor(leaf::CloseLink::Why::kLoop); }

void LeafTraffic::OnToldAll() {
  knows_all_ = true;
  for (; pongs_owed_ > 0; --pongs_owed_) output_.SendLine("PONG\r\n");
}

void LeafTraffic::AnswerPing() {
  client_.context().drain_inbound();
  client_.context().outbox.ClearDeferred();  // of others
  // A peer on a slow link must not take the long wait for silence.
  if (!knows_all_ && has_room() && pongs_owed_ == 0) {
    ++pongs_owed_;
    return;
  }
  output_.SendLine("PONG\r\n");
}

// What the peer wants ----------------------------------------------------------------------------

LeafTraffic::Fault LeafTraffic::OnInterest(const proto::RouteOp& op) {
  const leaf::ImportDepths before = wanted_->DepthsOf(role_.account, op.subject, op.queues);
  if (op.kind == proto::RouteOpKind::kLeafUnsub) return Want(op.subject, op.queues, before, {});
  const uint32_t weight = op.has_queue ? std::clamp(op.weight, 1U, RemoteInterest::kWeightMax) : 1;
  return Want(op.subject, op.queues, before,
              weight == before.Total() ? before : leaf::ImportDepths::At(0, weight));
}

void LeafTraffic::OnOk(std::string_view argument) {
  trail_ = delivery::IsTrail(argument) ? argument : "";
  if (OnGroupsLine(argument, [&](std::string_view line) { output_.SendLine(line); })) return;
  const auto line = leaf::DepthsLine::Parse(argument);
  if (!line || line->depths.Total() > (line->queue.empty() ? 1 : RemoteInterest::kWeightMax))
    return;
  // A refusal changes nothing, and is reported for the LS+ that follows.
  Want(line->subject, line->queue, wanted_->DepthsOf(role_.account, line->subject, line->queue),
       line->depths);
}

LeafTraffic::Fault LeafTraffic::Want(std::string_view subject, std::string_view queue,
                                     const leaf::ImportDepths& before,
                                     const leaf::ImportDepths& now) {
  // Such a name would sort between the namesakes of other accounts, and hide them from each other.
  if (queue.contains('\0')) return Fault::kNone;
  ShardContext& context = client_.context();
  const bool was_wanted = before.Total() != 0;
  const bool is_wanted = now.Total() != 0;
  if (is_wanted) {
    if (IsOwnLoopSubject(context, role_.account, subject)) return Fault::kLoop;
    if (!rules().MayWant(subject)) {
      // A hub cannot know what this side denies.
      if (!role_.is_spoke) return Fault::kForbiddenInterest;
      if (client_.Logs(base::LogLevel::kDebug))
        client_.Log(base::LogLevel::kDebug,
                    "Permissions Violation for Subscription to " + base::GoQuote(subject));
      return Fault::kNone;
    }
    if (!subject::IsValidFilter(subject)) {
      client_.Log(base::LogLevel::kError,
                  "Could not insert subscription: sublist: invalid subject");
      output_.SendLine("-ERR 'Invalid Subscription'\r\n");
      return Fault::kNone;
    }
    if (!was_wanted && !MayAdd()) return Fault::kNone;
  }
  if (wanted_->SetDepths(role_.account, subject, queue, now))
    context.stats.leaf_subscriptions_made.Add();
  if (!is_wanted && queue.empty() && replies_.Find(subject) != nullptr)
    EndGatewayReply(replies_.Remove(subject));  // the caller has left
  if (is_wanted != was_wanted) CountMember(subject, is_wanted);
  ChangeShadows(subject, queue, before, now, [](const accounts::LinkPointer&) { return true; });
  return Fault::kNone;
}

// A hub tells no member about the others, unless their links end at another hub. So only then do
// messages pay for a mark.
void LeafTraffic::CountMember(std::string_view subject, bool is_wanted) {
  if (!role_.is_spoke || !IsLoopSubjectOfCluster(client_.context(), subject)) return;
  members_behind_ = is_wanted ? members_behind_ + 1 : std::max<size_t>(members_behind_, 1) - 1;
  output_.SetMember(members_behind_ == 0 ? "" : ReplyRouter::HashOf(client_.context().server_id),
                    role_.account);
}

bool LeafTraffic::HasComeByRoute(std::string_view subject) {
  ShardContext& context = client_.context();
  return role_.is_spoke &&
         delivery::IsMarkedByPeer(trail_, context.outbox.interconnect().routes().Read(routes_),
                                  context.accounts[role_.account].name, subject);
}

// As interest in the index, it serves every responder: clients, streams, imports and further links.
void LeafTraffic::AwaitResponse(std::string_view prefixed) {
  constexpr size_t kPrefixesMax = 1024;  // each stands for a server
  const std::string_view plain = subject::WithoutGatewayPrefix(prefixed);
  if (!subject::IsValidLiteral(plain) || plain.starts_with(leaf::kLoopPrefix) ||
      !rules().Sends(plain))
    return;
  const auto* const known = replies_.Find(plain);
  if (known != nullptr && known->prefixed != prefixed) EndGatewayReply(replies_.Remove(plain));
  const std::string_view prefix = prefixed.substr(0, subject::kGatewayPrefixBytes);
  auto interest = awaited_.find(prefix);
  if (interest == awaited_.end()) {
    if (awaited_.size() >= kPrefixesMax) return;
    interest = awaited_.emplace(prefix, Open(nullptr, wanted_->leaf()->rules, prefix)).first;
  }
  if (replies_.Find(plain) == nullptr) interest->second->Add(role_.account, plain, {}, 1);
  replies_.Add(prefixed, client_.context().timers.now());
  EndGatewayReplies();
}

void LeafTraffic::EndGatewayReply(const leaf::GatewayReplies::Reply& reply) {
  const auto interest = awaited_.find(reply.prefix());
  interest->second->Remove(role_.account, reply.plain(), {});
  if (interest->second->size() != 0) return;
  Close(std::move(interest->second), 0);
  awaited_.erase(interest);
}

void LeafTraffic::EndGatewayReplies() {
  constexpr uint64_t kSweepMs = 250;
  base::TimerWheel& timers = client_.context().timers;
  while (const auto ended = replies_.TakeEnded(timers.now())) EndGatewayReply(*ended);
  if (!replies_.empty() && !replies_timer_.armed()) timers.Arm(replies_timer_, kSweepMs);
}

bool LeafTraffic::MayAdd() {
  ShardContext& context = client_.context();
  int64_t limit = context.options->max_subscriptions == 0 ? -1 : context.options->max_subscriptions;
  if (const auth::Membership* const limits = client_.account_limits())
    limit = LowerLimit(limit, limits->max_subscriptions);
  if ((limit < 0 || static_cast<int64_t>(subscriptions()) < limit) &&
      !context.outbox.interconnect().memory().is_short()) {
    return true;
  }
  client_.Log(base::LogLevel::kError, "maximum subscriptions exceeded");
  output_.SendLine("-ERR 'maximum subscriptions exceeded'\r\n");
  return false;
}

void LeafTraffic::ChangeShadows(std::string_view subject, std::string_view queue,
                                const leaf::ImportDepths& before, const leaf::ImportDepths& now,
                                absl::FunctionRef<bool(const accounts::LinkPointer&)> applies) {
  const accounts::Routing* const routing = client_.context().versions.RoutingOf(role_.account);
  if (routing == nullptr || before == now || subject.starts_with(leaf::kLoopPrefix)) return;
  const std::string group =
      subject::ImportedGroup(queue, client_.context().accounts[role_.account].name);
  routing->stream_filters.ForEachOverlapping(subject, [&](uint32_t place) {
    const accounts::LinkPointer& import = routing->streams[place];
    if (!applies(import)) return true;
    auto shadow = std::ranges::find_if(
        shadows_, [&](const auto& known) { return known->leaf()->import == import; });
    if (shadow == shadows_.end())
      shadow = shadows_.insert(shadow, Open(import, wanted_->leaf()->rules));
    const std::string filter = import->RemoteFilter(subject);
    leaf::ImportDepths sum = (*shadow)->DepthsOf(import->exporter(), filter, group);
    sum.Replace(before.Deeper(), now.Deeper());
    (*shadow)->SetDepths(import->exporter(), filter, group, sum);
    return true;
  });
}

// Imports that stay keep their shadows, and so lose no message.
void LeafTraffic::OnImportsChanged() {
  ShardContext& context = client_.context();
  const accounts::Routing* const routing = context.versions.RoutingOf(role_.account);
  const uint64_t steps_max = context.Steps() + ShardContext::kShareSteps;
  std::vector<const accounts::Link*> kept;
  for (std::unique_ptr<RemoteInterest>& shadow : std::exchange(shadows_, {})) {
    const accounts::LinkPointer& import = shadow->leaf()->import;
    if (routing == nullptr || std::ranges::count(routing->streams, import) == 0) {
      Close(std::move(shadow), steps_max);
      continue;
    }
    kept.push_back(import.get());
    shadows_.push_back(std::move(shadow));
  }
  if (routing == nullptr || kept.size() == routing->streams.size()) return;
  wanted_->ForEach([&](const subject::Filter& filter) {
    ChangeShadows(filter.text(), filter.queue(), {},
                  wanted_->DepthsOf(role_.account, filter.text(), filter.queue()),
                  [&](const accounts::LinkPointer& import) {
                    return std::ranges::count(kept, import.get()) == 0;
                  });
  });
}

LeafTraffic::Fault LeafTraffic::OnMessage(const proto::RouteOp& op,
                                          Intake<proto::RouteParser>& input) {
  return LeafPublisher(client_, *this, *wanted_->leaf(), input).Publish(op)
             ? Fault::kNone
             : Fault::kForbiddenMessage;
}

void LeafTraffic::PublishHeld(Message request) {
  ShardContext& context = client_.context();
  request.set_leaf_origin(wanted_->leaf()->origin);
  context.delivery->leaves().set_hub(wanted_->leaf()->origin);
  if (!context.delivery->PublishLinked(request, std::nullopt, AsSource(),
                                       context.cache.Match(request.account, request.subject)))
    context.stats.lost_interest.Add();
  context.delivery->leaves().set_hub(kNoLeafOrigin);
}

Source LeafTraffic::AsSource() const {
  return {&client_, client_.id(), client_.context().shard, UINT64_MAX,
          role_.is_spoke ? Origin::kUplink : Origin::kDownlink};
}

// An upgrade -------------------------------------------------------------------------------------

void LeafTraffic::PutGroupsTogether() {
  if (!role_.takes_passed_on) return;  // no Martlet
  output_.SendLine(kTogetherLine);
  TellApart(false);
}

void LeafTraffic::FinishImport() {
  RecountGroups();
  if (role_.takes_passed_on && !tells_apart()) output_.SendLine(kApartLine);
}

void LeafTraffic::Export(handover::Writer& out) const {
  const handover::Writer::Group group(out);
  out.Flag(knows_all_);
  out.Flag(pongs_owed_ != 0);
  leaf::InterestTable::Export(*this, out);
  wanted_->Export(out);
  {
    const handover::Writer::Group replies(out);
    for (const leaf::GatewayReplies::Reply& reply : replies_.all()) out.Text(reply.prefixed);
  }
  out.Text(trail_);
  out.Flag(tells_apart());
}

void LeafTraffic::Import(handover::Reader& in) {
  handover::Reader fields = in.Group();
  knows_all_ = fields.Flag();
  pongs_owed_ = fields.Flag() ? 1 : 0;
  client_.context().interest->leaves().Inherit(*this, fields);
  wanted_->Import(fields);
  if (wanted_->sum(role_.account).filters() != wanted_->size())
    fields.Fail("a link wants messages of another account");
  OnImportsChanged();
  // Their time begins again, since the responses could not pass during the pause.
  for (handover::Reader replies = fields.Group(); replies.more();) {
    const std::string_view prefixed = replies.Text();
    if (subject::HasGatewayPrefix(prefixed)) AwaitResponse(prefixed);
  }
  if (const std::string_view trail = fields.Text(); delivery::IsTrail(trail)) trail_ = trail;
  set_tells_apart(fields.Flag());
  wanted_->ForEach([&](const subject::Filter& filter) { CountMember(filter.text(), true); });
}

}  // namespace martlet::session
