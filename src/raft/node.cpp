#include "raft/node.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/simulator_hooks.h"
#include "raft/cache_record.h"
#include "raft/peers.h"
#include "raft/shared_log.h"

namespace martlet::raft {
namespace {

constexpr uint64_t kDiskTimeoutTicks = 20;
constexpr uint64_t kDiskRetryTicks = 10;

}  // namespace

Node::Node(Surroundings& surroundings, store::Disk* disk, uint64_t cluster, ServerId self,
           uint64_t seed, const Tuning& tuning, ShardPlace place)
    : surroundings_(surroundings),
      disk_(disk),
      cluster_(cluster),
      self_(self),
      tuning_(tuning),
      random_(seed),
      log_(disk == nullptr
               ? nullptr
               : std::make_unique<SharedLog>(*disk, tuning_, random_.Next(), place.shard)),
      peers_(std::make_unique<Peers>(cluster, self, tuning.frame_bytes, random_, now_)),
      relay_(place) {
  CHECK(IsAvailable());
}

Node::~Node() = default;

bool Node::Load() {
  if (log_ == nullptr) return true;
  const std::optional<CacheRecord> record = CacheRecord::Load(*disk_);
  if (!record || !log_->Load()) return false;
  for (const SharedLog::MemberPtr& member : log_->Members())
    member->doubt = member->saved_doubt = record->DoubtOf(member->group, member->id);
  return true;
}

Group& Node::Open(GroupOptions options) {
  CHECK(!groups_.contains(options.id));
  options.in_memory |= log_ == nullptr;
  auto log = options.in_memory ? std::make_shared<MemberLog>(MemberLog{options.id, options.self})
                               : log_->Open(options.id, options.self, options.start.index > 0);
  if (options.in_memory && options.exported) log->Import(*options.exported, options.start);
  std::unique_ptr<Group>& group = groups_[options.id];
  group = std::make_unique<Group>(*this, std::move(options), std::move(log));
  if (!relay_.is_first()) {
    relay_.To(0).groups.emplace_back(group->id(), true);
    AskForFlush();
  }
  group->Begin();
  return *group;
}

void Node::Close(Group& group, bool forget) {
  group.timers_.RevokeRest();
  group.log_->open = false;
  if (forget && !group.in_memory_) log_->Forget(*group.log_);
  kept_bytes_ -= group.kept_.bytes();
  CHECK(groups_.size() > 1 || kept_bytes_ == 0);
  if (group.timers_.is_listed()) std::erase(ticked_, &group);
  if (!relay_.is_first()) relay_.To(0).groups.emplace_back(group.id(), false);
  groups_.erase(group.id());
  AskForFlush();
}

void Node::Forget(GroupId group, MemberId member) {
  const auto log = log_->Open(group, member, /*has_state=*/false);
  if (!log->open) log_->Forget(*log);
  AskForFlush();
}

void Node::ForgetAllBut(const std::vector<GroupId>& groups) {
  if (log_ != nullptr) log_->ForgetAllBut(groups);
  AskForFlush();
}

// If it fails, the log is as after a kill.
void Node::SealLog() {
  CHECK(!is_writing());
  if (log_ == nullptr) return;
  (void)log_->Seal();
}

Group* Node::FindGroup(GroupId id) {
  const auto found = groups_.find(id);
  return found == groups_.end() ? nullptr : found->second.get();
}

uint64_t Node::SilentMs(ServerId server) const {
  const uint64_t ticks = peers_->SilentTicks(server);
  return ticks == kNever ? UINT64_MAX : ticks * kTickMs;
}

void Node::SetServers(std::vector<ServerId> servers) { peers_->SetServers(std::move(servers)); }
void Node::SetPaused(std::vector<ServerId> servers) { peers_->SetPaused(std::move(servers)); }

void Node::OnFrame(std::string_view frame) {
  const std::optional<FrameHead> head = ParseHead(frame);
  if (head && (head->cluster != cluster_ || head->to != self_ || head->from == self_ ||
               !peers_->HasRoomFor(head->from))) {
    ++counters_.foreign_frames;
    return;
  }
  auto records = head ? ParseRecords(frame.substr(FrameHead::kBytes)) : std::nullopt;
  if (!records) {
    ++counters_.malformed_frames;
    return;
  }
  const auto wakes = std::ranges::count_if(*records, [](const Record& record) {
    const auto* message = std::get_if<Message>(&record);
    return message != nullptr && message->plain.kind == MessageKind::kWake;
  });
  Link& link = peers_->LinkTo(head->from);
  const Link::Arrival arrival = link.Arrive(*head, static_cast<uint32_t>(wakes), now_);
  const RelayBatch::ServerNews news = {head->from,
                                       arrival.restarted || arrival.returned || arrival.lost_wake,
                                       arrival.restarted ? kMissedTicks : 0};
  if (news.wakes_groups) OnServerEvent(news.server, news.silent_ticks);
  if (relay_.is_first() &&
      (news.wakes_groups || (link.heard() != now_ && !paired_.contains(news.server)))) {
    relay_.TellAll(news);
  }
  link.set_heard(now_);
  for (Record& record : *records) Deliver(head->from, record, arrival.current);
  if (relay_.has_batches()) AskForFlush();
}

void Node::OnCongested(ServerId server) {
  Link* const link = peers_->Find(server);
  if (link == nullptr) return;
  if (link->Silence(now_) >= kMissedTicks) OnServerEvent(server, 0);
  link->set_heard(now_);
  link->NoteCongested(now_);
  if (relay_.is_first() && !paired_.contains(server)) {
    relay_.TellAll({.server = server, .is_congested = true});
    AskForFlush();
  }
}

void Node::OnDisconnected(ServerId server) {
  SyncNow();  // an election needs it, and so does a commit without that server
  if (Link* link = peers_->Find(server)) link->set_closed(true);
  for (const auto& [id, group] : groups_) group->early_election_.OnDisconnected(server);
}

void Node::OnConnected(ServerId server) {
  if (Link* link = peers_->Find(server)) link->set_closed(false);
  for (const auto& [id, group] : groups_) group->early_election_.OnConnected(server);
}

void Node::DeliverMessage(Message& message) {
  if (Group* group = FindGroup(message.group)) {
    counters_.stale_messages += !group->inbox_.Receive(message);
  } else if (RelayBatch* batch = relay_.ToOwnerOf(message.group)) {
    batch->messages.push_back(std::move(message));
  } else {
    ++counters_.stale_messages;
  }
}

void Node::OnRelay(RelayBatch batch) {
  for (const auto& [group, is_open] : batch.groups) relay_.OnGroup(batch.from, group, is_open);
  for (const RelayBatch::ServerNews& news : batch.servers) {
    if (!peers_->HasRoomFor(news.server)) continue;
    Link& link = peers_->LinkTo(news.server);
    if (news.wakes_groups || link.Silence(now_) >= kMissedTicks)
      OnServerEvent(news.server, news.silent_ticks);
    link.set_heard(now_);
    if (news.is_congested) link.NoteCongested(now_);
  }
  for (Message& message : batch.messages) {
    relay_.is_first() ? Post(std::move(message)) : DeliverMessage(message);
  }
  for (const auto& [server, note] : batch.notes) SendNote(server, note);
  for (const auto& [id, member] : batch.unreachable) {
    if (Group* group = FindGroup(id)) group->OnUnreachable(member);
  }
}

void Node::AnnounceGroups() {
  for (const auto& [id, group] : groups_) relay_.To(0).groups.emplace_back(id, true);
  AskForFlush();
}

// Messages on the two ways may overtake each other, so no group should rest on what it has heard.
void Node::SetPaired(ServerId server, bool is_paired) {
  const bool changes = is_paired ? paired_.insert(server).second : paired_.erase(server) > 0;
  if (changes && !relay_.is_first()) OnServerEvent(server, 0);
}

void Node::Deliver(ServerId from, Record& record, bool current) {
  if (auto* message = std::get_if<Message>(&record)) {
    // A later frame may have revoked it.
    message->rests &= current;
    if (ServerOf(message->plain.from) == from) return DeliverMessage(*message);
    ++counters_.stale_messages;
  } else if (!current) {
    ++counters_.stale_messages;
  } else if (const auto* note = std::get_if<std::string_view>(&record)) {
    surroundings_.OnNote(from, *note);
  } else if (auto joined = peers_->LinkTo(from).Join(std::get<Piece>(record), now_)) {
    if (joined->size() == 1 && !std::holds_alternative<Piece>(joined->front())) {
      Deliver(from, joined->front(), true);
    } else {
      ++counters_.malformed_frames;
    }
  }
}

void Node::OnServerEvent(ServerId server, uint64_t silent_ticks) {
  for (const auto& [id, group] : groups_) group->timers_.OnServerEvent(server, silent_ticks);
}

void Node::SendNote(ServerId to, std::string_view note) {
  if (IsRelayed(to)) {
    relay_.To(0).notes.emplace_back(to, note);
  } else {
    peers_->LinkTo(to).AddNote(note);
  }
  AskForFlush();
}

void Node::Post(Message message) {
  const ServerId to = ServerOf(message.plain.to);
  // That is an earlier member of this server.
  if (to == self_) return;
  const bool can_wait = message.plain.kind == MessageKind::kCommit;
  if (IsRelayed(to)) {
    relay_.To(0).messages.push_back(std::move(message));
  } else if (can_wait) {
    peers_->LinkTo(to).AddCommit(std::move(message));
  } else {
    peers_->LinkTo(to).Add(std::move(message));
  }
  if (!can_wait) AskForFlush();
}

void Node::AskForFlush() {
  if (!std::exchange(asked_for_flush_, true)) surroundings_.WantFlush();
}

void Node::Tick() {
  ++now_;
  if (log_ != nullptr) {
    unanswered_ticks_ = is_writing() || has_writes() ? unanswered_ticks_ + 1 : 0;
    if (unanswered_ticks_ >= kDiskTimeoutTicks && disk_failure_.empty()) {
      SetDiskFailure("the disk has not answered for two seconds");
    }
    log_->Tick();
    TakeNewsOfLog();
  }
  // No group wakes another, so the list stays as it is meanwhile.
  for (Group* group : ticked_) {
    if (!group->rests()) group->timers_.Tick();
  }
  std::erase_if(ticked_, [](Group* group) { return group->timers_.UnlistIfResting(); });
  SIMULATOR_CHECK(std::ssize(ticked_) == std::ranges::count_if(groups_, [](const auto& it) {
                    return !it.second->rests();
                  }));
  bool has_frames = false;
  for (const auto& [server, link] : peers_->links()) {
    if (link->Silence(now_) == kMissedTicks) OnServerEvent(server, kMissedTicks);
    link->Tick(now_);
    has_frames |= link->has_frame() && !IsRelayed(server);
  }
  if (has_frames || relay_.has_batches() || has_writes() || has_held_writes()) AskForFlush();
}

void Node::Flush() {
  // What the owners do in `on_change` leaves with this flush.
  asked_for_flush_ = true;
  if (kept_bytes_ > tuning_.node_kept_bytes) LimitKeptEntries();
  for (const GroupId id : std::exchange(changed_, {})) {
    Group* group = FindGroup(id);
    if (group != nullptr && std::exchange(group->changed_, false) && group->on_change_) {
      group->on_change_();
    }
  }
  asked_for_flush_ = false;
  SendFrames();
  if (!changed_.empty()) AskForFlush();
  if (!is_writing() && has_writes() && !std::exchange(asked_for_write_, true)) {
    surroundings_.WantWrite();
  }
  if (log_ != nullptr && log_->has_waiting_changes()) surroundings_.WantSyncSoon();
}

void Node::SendFrames() {
  Link::Dropped dropped;
  for (const auto& it : peers_->links()) {
    // What such a link still has is dropped, and Raft repeats it.
    const bool is_relayed = IsRelayed(it.first);
    const auto send = [&](std::string_view frame, const base::SharedView& tail) {
      return !is_relayed && surroundings_.Send(it.first, frame, tail);
    };
    if (!it.second->Flush(now_, frame_, send, dropped) && !is_relayed) ++counters_.unsent_frames;
  }
  for (const auto& [id, member] : dropped) {
    if (Group* group = FindGroup(id)) {
      group->OnUnreachable(member);
    } else if (RelayBatch* batch = relay_.ToOwnerOf(id)) {
      batch->unreachable.emplace_back(id, member);
    }
  }
  for (auto& [shard, batch] : relay_.TakeBatches()) surroundings_.Relay(shard, std::move(batch));
}

// The groups that keep most give way, so that a member which is only a moment behind needs no copy.
void Node::LimitKeptEntries() {
  std::vector<Group*> keepers;
  for (const auto& [id, group] : groups_) {
    if (group->kept_.bytes() > 0) keepers.push_back(group.get());
  }
  std::ranges::sort(keepers, std::greater(), [](const Group* group) {
    return std::pair(group->kept_.bytes(), group->id());
  });
  for (Group* group : keepers) {
    if (kept_bytes_ <= tuning_.node_kept_bytes / 8 * 7) break;
    group->kept_.DropThrough(group->applied().index);
  }
}

bool Node::has_writes() const { return log_ != nullptr && now_ >= retry_at_ && log_->has_writes(); }

bool Node::is_writing() const { return log_ != nullptr && log_->is_writing(); }
bool Node::MayOverlap() const { return log_ != nullptr && log_->MayOverlap(); }

void Node::AllowOverlap(bool allowed) {
  if (log_ != nullptr) log_->AllowOverlap(allowed);
}

bool Node::WantsPreparation() const { return log_ != nullptr && log_->WantsPreparation(); }
void Node::Prepare() { log_->prepared().Extend(); }

void Node::Write() {
  CHECK(!is_writing() || MayOverlap());
  asked_for_write_ = false;
  if (log_ == nullptr || !log_->has_writes()) return;
  const bool written = log_->Write();
  ++counters_.writes;
  unanswered_ticks_ = 0;
  retry_at_ = written ? 0 : now_ + kDiskRetryTicks;
  std::string why = written ? "" : disk_->error();
  if (!written && why.empty()) why = "the disk has refused a write";
  SetDiskFailure(std::move(why));
  TakeNewsOfLog();
  if (has_writes()) AskForFlush();
}

void Node::SyncNow() {
  if (log_ == nullptr) return;
  log_->SyncNow();
  if (has_writes()) AskForFlush();
}

bool Node::has_held_writes() const { return log_ != nullptr && log_->held().has_writes(); }

void Node::WriteHeld() {
  log_->WriteHeld();
  TakeNewsOfLog();
  if (has_writes() || has_held_writes()) AskForFlush();
}

void Node::TakeNewsOfLog() {
  for (const GroupId id : log_->TakeNews()) {
    if (Group* group = FindGroup(id)) group->Settle();
  }
}

void Node::SetDiskFailure(std::string why) {
  const bool differs = why.empty() != disk_failure_.empty();
  disk_failure_ = std::move(why);
  if (!differs) return;
  for (const auto& [id, group] : groups_) {
    if (!group->in_memory_) group->OnFitnessChange();
  }
}

const std::string& Node::disk_failure() const { return disk_failure_; }
const Node::Counters& Node::counters() const { return counters_; }

}  // namespace martlet::raft
