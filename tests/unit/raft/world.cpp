#include "world.h"

#include <algorithm>

#include "base/check.h"
#include "raft/log_batch.h"
#include "raft/shard_logs.h"
#include "s2/crc32c.h"
#include "store/checkpoint.h"

namespace martlet::raft {

void Replica::Save() {
  saved = state();
  group->Checkpointed(saved.position);
}

Server::Server(World& world, ServerId server_id)
    : id(server_id), disk(world.random.Next()), world_(world) {
  disk.wait = [this] {
    if (stopping_ || base::Fiber::Current() == nullptr || (disk_ms == 0 && !disk_hangs)) return;
    disk_done_at_ = world_.now + world_.random.Below(disk_ms + 1);
    disk_queue_.Wait();
  };
  disk.on_durable = [this](const std::string& path, uint64_t offset) { NoteDurable(path, offset); };
}

// Reads what the disk really has, and does not ask the node.
void Server::NoteDurable(const std::string& path, uint64_t offset) {
  std::string text;
  if (!secret_) {
    store::SimulatedDisk healthy(1);
    healthy.CopyFiles(disk.files);
    healthy.set_cipher(disk.cipher() == nullptr ? nullptr : disk.cipher()->Clone());
    store::Checkpoint(healthy, "raft/state").Load(text);
    secret_ = LogState::Parse(text).value().secret;
  }
  CHECK(disk.files.Open(path, store::Disk::Mode::kExisting)->Read(0, SIZE_MAX / 2, text));
  const BatchPlace place{*secret_, std::stoull(path.substr(path.find('/') + 1)), offset};
  const LogBatch batch = DecodeBatch(text, place, disk.cipher()).value();
  for (const LogRecord& record : batch.records) {
    const auto found = replicas.find(record.group);
    if (found == replicas.end() || found->second.id != record.member) continue;
    for (const EntryPtr& entry : record.entries) {
      found->second.durable_terms[entry->index] = entry->term;
    }
  }
}

bool Server::Start() {
  node = std::make_unique<Node>(*this, &disk, kCluster, id, world_.random.Next(), world_.tuning);
  if (!NoticeLostCache(disk, 1) || !node->Load()) {
    node.reset();
    return false;
  }
  std::vector<ServerId> ids;
  ids.reserve(world_.servers.size());
  for (const auto& [other, server] : world_.servers) ids.push_back(other);
  node->SetServers(ids);
  std::erase_if(replicas, [](const auto& it) { return it.second.in_memory; });
  for (const auto& [group_id, replica] : replicas) Open(group_id);
  node->ForgetAllBut({});
  tick_at_ = world_.now + world_.random.Below(Node::kTickMs);
  return true;
}

void Server::Stop(bool crash) {
  stopping_ = true;
  disk.files.FailAfter(0);
  disk_queue_.WakeAll();
  fibers_.RunReady([] { return true; });
  holder_.RunReady([] { return true; });
  disk.files.Heal();
  if (crash) disk.files.Crash();
  disk.boots += crash;
  node.reset();
  secret_.reset();
  for (auto& [group_id, replica] : replicas) replica.group = nullptr;
  stopping_ = paused = wants_flush_ = wants_write_ = disk_hangs = false;
}

Replica& Server::Create(GroupId group, MemberId member, const Position& start, bool in_memory) {
  replicas[group] = Replica{member, in_memory, {start}};
  if (node != nullptr) Open(group);
  return replicas[group];
}

void Server::Open(GroupId group) {
  Replica& replica = replicas.at(group);
  replica.hash = replica.saved.hash;
  replica.reads.clear();
  replica.copy.reset();
  replica.group = &node->Open({.id = group,
                               .self = replica.id,
                               .start = replica.saved.position,
                               .in_memory = replica.in_memory,
                               .on_change =
                                   [&replica] {
                                     replica.looks = true;
                                     ++replica.changes;
                                   },
                               .loss_mark = kLossMark});
  replica.group->holding.Allow(holds);
}

void Server::Forget(GroupId group) {
  if (Group* open = replicas.at(group).group) node->Close(*open, true);
  replicas.erase(group);
}

bool Server::Send(ServerId to, std::string_view frame, const base::SharedView& tail) {
  return world_.Send(id, to, std::string(frame).append(tail.bytes));
}

void Server::Receive(std::string_view frame) {
  node->OnFrame(frame);
  world_.Check(*this);
}

void Server::Step() {
  if (!runs()) return;
  if (world_.now >= tick_at_) {
    tick_at_ = world_.now + Node::kTickMs;
    node->Tick();
  }
  if (world_.now >= disk_done_at_ && !disk_hangs && disk_queue_.WakeOne()) {
    fibers_.RunReady([] { return true; });
    holder_.RunReady([] { return true; });
  }
  world_.Check(*this);
  for (auto& [group_id, replica] : replicas) {
    if (replica.group != nullptr && replica.looks) Own(group_id, replica);
  }
  if (holder_.busy() == 0 && node->has_held_writes())
    holder_.Start(this, [this] { node->WriteHeld(); });
  if (std::exchange(wants_flush_, false)) node->Flush();
  if (fibers_.busy() == 0 && std::exchange(wants_write_, false)) {
    fibers_.Start(this, [this] { node->Write(); });
    world_.Check(*this);
  }
}

void Server::Own(GroupId group_id, Replica& replica) {
  Group& group = *replica.group;
  while (applies && group.has_next()) {
    const EntryPtr entry = group.Next();
    replica.hash =
        base::Random(replica.hash ^ entry->term << 32U ^ s2::ExtendCrc32c(0, entry->data)).Next();
    world_.NoteApplied(group_id, replica.state());
    if (entry->kind == Entry::Kind::kMembers) world_.Check(*this);
  }
  std::erase_if(replica.reads, [&](const Replica::Read& read) {
    if (read.term != group.term()) return true;
    if (read.round > group.confirmed_read()) return false;
    if (read.stale) world_.Violate("a stale read");
    ++world_.confirmed_reads;
    return true;
  });
  if (saves_on_request && group.wants_checkpoint()) replica.Save();
  if (copies) Copy(group_id, replica);
  replica.looks = group.has_next() || group.needs_copy() || replica.copy;
}

void Server::Copy(GroupId group_id, Replica& replica) {
  Group& group = *replica.group;
  if (replica.copy && world_.now >= replica.copy_done_at) {
    const State copy = *std::exchange(replica.copy, std::nullopt);
    if (copy.position.index < group.applied().index) return;
    replica.saved = copy;
    replica.hash = copy.hash;
    ++replica.copies;
    group.Install(copy.position);
  } else if (!replica.copy && group.needs_copy()) {
    const auto leader = world_.servers.find(ServerOf(group.leader()));
    if (leader == world_.servers.end() || !leader->second->runs()) return;
    const auto source = leader->second->replicas.find(group_id);
    if (source == leader->second->replicas.end()) return;
    const Members& members = source->second.group->applied().members;
    if (std::ranges::count(members.voters, replica.id) +
            std::ranges::count(members.learners, replica.id) ==
        0)
      return;
    replica.copy = source->second.state();
    replica.copy_done_at = world_.now + world_.random.Below(300);
  }
}

World::World(size_t count, uint64_t seed, const Tuning& limits) : tuning(limits), random(seed) {
  while (servers.size() < count) AddServer();
}

Server& World::AddServer() {
  const ServerId id = ++last_id_;
  servers[id] = std::make_unique<Server>(*this, id);
  servers[id]->Start();
  std::vector<ServerId> ids;
  ids.reserve(servers.size());
  for (const auto& [other, server] : servers) ids.push_back(other);
  for (const auto& [other, server] : servers) {
    if (server->node != nullptr) server->node->SetServers(ids);
  }
  return *servers[id];
}

void World::Found(const std::vector<ServerId>& voters, GroupId group, bool in_memory) {
  Position start{1, 1};
  for (const ServerId id : voters) start.members.voters.push_back(MemberOf(id, 1));
  std::ranges::sort(start.members.voters);
  histories[group] = {.committed = 1, .newest = start};
  for (const ServerId id : voters) servers.at(id)->Create(group, MemberOf(id, 1), start, in_memory);
}

Group& World::FoundAndElect(const std::vector<ServerId>& voters, GroupId group) {
  Found(voters, group);
  Group& first = servers.at(voters.front())->group(group);
  first.Campaign();
  if (!RunUntil([&] { return first.applied().index == 2 && HasConverged(group); })) {
    Violate("no first leader");
  }
  return first;
}

bool World::Send(ServerId from, ServerId to, std::string_view frame) {
  if (frame.size() > tuning.frame_bytes) Violate("a frame is too long");
  if (filter && !filter(from, to, frame)) return false;
  ++frames;
  trace = s2::ExtendCrc32c(trace + static_cast<uint32_t>(now), frame);
  if (cuts.contains({from, to}) || random.Below(100) < loss_percent) return random.Below(2) == 0;
  flying_.emplace(now + random.Below(delay_ms + 1), std::pair(to, frame));
  if (delay_ms > 0 && random.Below(50) == 0) {
    flying_.emplace(now + random.Below(20 * delay_ms), std::pair(to, frame));
  }
  return true;
}

void World::Step() {
  now += kStepMs;
  while (!flying_.empty() && flying_.begin()->first <= now) {
    auto flight = flying_.extract(flying_.begin());
    const auto found = servers.find(flight.mapped().first);
    if (found == servers.end() || found->second->node == nullptr) continue;
    if (found->second->paused) {
      flight.key() = now + 200;
      flying_.insert(std::move(flight));
    } else {
      found->second->Receive(flight.mapped().second);
    }
  }
  for (const auto& [id, server] : servers) server->Step();
}

void World::Run(uint64_t ms) {
  RunUntil([] { return false; }, ms);
}

bool World::RunUntil(const std::function<bool()>& done, uint64_t ms_max) {
  for (const uint64_t end = now + ms_max; !done(); Step()) {
    if (now >= end) return false;
  }
  return true;
}

Server* World::Leader(GroupId group) {
  Server* leader = nullptr;
  for (const auto& [id, server] : servers) {
    const auto found = server->replicas.find(group);
    if (!server->runs() || found == server->replicas.end() || found->second.group == nullptr)
      continue;
    const Group& member = *found->second.group;
    if (member.is_leader() && (leader == nullptr || member.term() > leader->group(group).term())) {
      leader = server.get();
    }
  }
  return leader;
}

bool World::Commit(const std::string& data, GroupId group) {
  uint64_t index = 0;
  uint64_t term = 0;
  return RunUntil([&] {
    Server* leader = Leader(group);
    if (leader == nullptr) return false;
    Group& member = leader->group(group);
    if (index == 0 || term != member.term()) {
      index = member.Propose(data);
      term = member.term();
    }
    return index != 0 && member.applied().index >= index;
  });
}

bool World::Change(raft::Change change, MemberId member, GroupId group) {
  if (change == Change::kAddLearner) servers.at(ServerOf(member))->Create(group, member);
  return RunUntil([&] {
    Server* leader = Leader(group);
    if (leader == nullptr) return false;
    Members members = leader->group(group).applied().members;
    if (!MemberChange{change, member}.ApplyTo(members)) return true;
    leader->group(group).Propose(change, member);
    return false;
  });
}

bool World::HasConverged(GroupId group) {
  return std::ranges::all_of(servers, [&](const auto& it) {
    const auto found = it.second->replicas.find(group);
    return !it.second->runs() || found == it.second->replicas.end() ||
           found->second.group->applied().index == histories[group].committed;
  });
}

void World::BeginRead(Server& server, GroupId group) {
  Replica& replica = server.replicas.at(group);
  const bool stale = replica.group->committed() < histories[group].committed;
  if (const uint64_t round = replica.group->BeginRead(); round != 0) {
    replica.reads.push_back({round, replica.group->term(), stale});
  }
}

void World::Isolate(ServerId id) {
  for (const auto& [other, server] : servers) cuts.insert({{id, other}, {other, id}});
}

void World::Check(Server& server) {
  for (const auto& [id, replica] : server.replicas) {
    if (replica.group == nullptr) continue;
    const Group& group = *replica.group;
    if (!group.failure().empty() && !may_fail.contains(replica.id)) Violate(group.failure());
    if (!group.is_leader()) continue;
    History& history = histories[id];
    if (history.leaders.emplace(group.term(), replica.id).first->second != replica.id) {
      Violate("two leaders in one term");
    }
    if (group.committed() <= history.committed) continue;
    history.committed = group.committed();
    if (!replica.in_memory) CheckCommit(id, group);
  }
}

void World::CheckCommit(GroupId id, const Group& group) {
  const std::vector<MemberId>& voters = group.applied().members.voters;
  const auto has_it = [&](MemberId voter) {
    const auto server = servers.find(ServerOf(voter));
    // What was wiped cannot be asked any more.
    if (server == servers.end() || may_fail.contains(voter)) return true;
    const auto found = server->second->replicas.find(id);
    if (found == server->second->replicas.end() || found->second.id != voter) return true;
    const auto term = found->second.durable_terms.find(group.committed());
    return found->second.saved.position.index >= group.committed() ||
           (term != found->second.durable_terms.end() && term->second >= group.term());
  };
  if (static_cast<size_t>(std::ranges::count_if(voters, has_it)) <= voters.size() / 2) {
    Violate("a commit without a durable majority");
  }
}

void World::NoteApplied(GroupId group, const State& state) {
  History& history = histories[group];
  if (history.hashes.emplace(state.position.index, state.hash).first->second != state.hash) {
    Violate("members apply different entries");
  }
  if (state.position.index > history.newest.index) history.newest = state.position;
}

void World::Violate(const std::string& what) {
  if (violation.empty()) violation = what + " at " + std::to_string(now) + " ms";
}

std::vector<Message> MessagesOf(std::string_view frame) {
  std::vector<Message> messages;
  const auto records = ParseRecords(frame.substr(FrameHead::kBytes));
  for (const Record& record : records.value()) {
    if (const auto* message = std::get_if<Message>(&record)) messages.push_back(*message);
  }
  return messages;
}

}  // namespace martlet::raft
