#include "jetstream/supercluster/exchange.h"

#include <algorithm>
#include <utility>

namespace martlet::jetstream {

// Another cluster's part of the directory, as it will be after the messages of this round.
class DirectoryExchange::Copy {
 public:
  explicit Copy(const StreamDirectory::OfCluster& stored) : stored_(stored) {}

  uint64_t version() const { return record_.version; }
  uint64_t digest() const { return digest_; }

  /// False: there is no room for all its entries.
  bool Take(SyncMessage& message) {
    if (message.keys) KeepOnly(*message.keys);
    bool has_all = true;
    for (DirectoryEntry& entry : message.entries) has_all &= Put(std::move(entry));
    const uint64_t before = record_.complete_version;
    record_ = message.sender;
    record_.is_forgotten = false;
    record_.complete_version = digest_ == message.digest  ? record_.version
                               : before < record_.version ? before
                                                          : 0;
    return has_all;
  }

  void AddTo(DirectoryChange& change) {
    if (record_ != stored_.record) change.clusters.push_back(record_);
    for (auto& [key, entry] : changed_) change.entries.push_back(std::move(entry));
  }

 private:
  const DirectoryEntry* Find(const StreamKey& key) const {
    for (const auto* const entries : {&changed_, &stored_.entries}) {
      if (const auto found = entries->find(key); found != entries->end())
        return found->second.is_removed() ? nullptr : &found->second;
    }
    return nullptr;
  }

  bool Put(DirectoryEntry entry) {
    const DirectoryEntry* const before = Find(entry.key);
    if (before == nullptr ? entry.is_removed() : *before == entry) return true;
    const size_t bytes = bytes_ - (before != nullptr ? before->bytes() : 0) +
                         (entry.is_removed() ? 0 : entry.bytes());
    // The rest is for entries whose removal has not arrived.
    if (bytes > 2 * StreamDirectory::kClusterBytesMax) return false;
    bytes_ = bytes;
    digest_ ^= DigestOf(before) ^ DigestOf(&entry);
    DirectoryEntry& place = changed_[entry.key];
    place = std::move(entry);
    return true;
  }

  void KeepOnly(std::vector<uint64_t>& keys) {
    std::ranges::sort(keys);
    for (const auto* const entries : {&std::as_const(changed_), &stored_.entries}) {
      for (const auto& [key, entry] : *entries) {
        if (!std::ranges::binary_search(keys, HashOfKey(key))) Put({entry.cluster, key});
      }
    }
  }

  const StreamDirectory::OfCluster& stored_;
  ClusterRecord record_ = stored_.record;
  uint64_t digest_ = stored_.digest;
  size_t bytes_ = stored_.bytes;
  std::map<StreamKey, DirectoryEntry> changed_;
};

DirectoryChange DirectoryExchange::Receive(std::vector<SyncMessage> messages, uint64_t now) {
  std::map<std::string, Copy> copies;
  for (SyncMessage& message : messages) {
    const std::string& name = message.sender.name;
    if (name == self_ ||
        (!directory_.clusters().contains(name) &&
         directory_.clusters().size() + copies.size() >= StreamDirectory::kClustersMax))
      continue;
    OtherCluster& peer = peers_[name];
    peer.is_owed_reply |= message.wants_reply;
    Copy& copy = copies.try_emplace(name, directory_.Of(name)).first->second;
    if (message.sender.version < copy.version()) continue;
    if (copy.Take(message)) std::ranges::move(message.queries, std::back_inserter(peer.queries));
    peer.mismatch = message.has_more || copy.digest() == message.digest ? 0 : message.serial;
    TakeReply(message, peer, now);
  }
  DirectoryChange change;
  for (auto& [name, copy] : copies) copy.AddTo(change);
  return change;
}

void DirectoryExchange::TakeReply(SyncMessage& message, OtherCluster& peer, uint64_t now) {
  peer.has_page_out = false;
  peer.complete_version = 0;
  for (const ClusterRecord& record : message.others) {
    if (record.name != self_) continue;
    peer.complete_version = record.complete_version;
    highest_version_ = std::max(highest_version_, record.version);
  }
  const bool is_repeated = peer.repaired_version == peer.complete_version;
  if (message.mismatch > peer.repaired_serial && !peer.sends_keys &&
      (!is_repeated || now >= peer.repairs_at)) {
    peer.sends_keys = true;
    peer.repaired_version = peer.complete_version;
    peer.repairs_at = now + kRepeatMs;
    for (const auto& [key, entry] : directory_.Of(self_).entries) {
      if (is_repeated || entry.version > peer.complete_version) peer.unsent.insert(key);
    }
  }
  message.others.push_back(message.sender);
  const auto members = std::make_shared<std::vector<ClusterRecord>>(std::move(message.others));
  for (NameAnswer& answer : message.answers) {
    if (const auto poll = polls_.find(answer.id); poll != polls_.end())
      poll->second.votes[message.sender.name] = {members, std::move(answer.conflicts)};
  }
}

bool DirectoryExchange::owes_answers() const {
  return std::ranges::any_of(peers_, [](const auto& one) { return !one.second.queries.empty(); });
}

void DirectoryExchange::OnOwnEntry(const StreamKey& key) {
  for (auto& [name, peer] : peers_) peer.unsent.insert(key);
}

void DirectoryExchange::AddEntry(const StreamKey& key, SyncMessage& message) const {
  const DirectoryEntry* const entry = directory_.Find(self_, key);
  message.entries.push_back(entry != nullptr ? *entry : DirectoryEntry{self_, key});
}

// Also to a cluster that has answered, since its vote may not have counted yet.
void DirectoryExchange::AddQueries(const std::string& cluster, uint64_t now, SyncMessage& message) {
  size_t bytes = 0;
  for (auto& [id, poll] : polls_) {
    uint64_t& due = poll.repeats_at[cluster];
    if (now < due || bytes > kPageBytes) continue;
    due = now + kRepeatMs;
    message.queries.push_back(poll.query);
    peers_[cluster].unsent.erase(poll.query.key);
    AddEntry(poll.query.key, message);
    bytes += message.entries.back().bytes();
    for (const std::string& subject : poll.query.subjects) bytes += subject.size();
  }
}

void DirectoryExchange::AddAnswers(const std::string& cluster, SyncMessage& message) {
  size_t bytes = 0;
  for (const NameQuery& query : std::exchange(peers_[cluster].queries, {})) {
    if (bytes > kPageBytes) return;
    message.answers.push_back({query.id, directory_.Conflicts(cluster, query.key, query.subjects)});
    for (const DirectoryEntry& entry : message.answers.back().conflicts) bytes += entry.bytes();
  }
}

std::optional<SyncMessage> DirectoryExchange::Next(const std::string& cluster, uint64_t now) {
  const StreamDirectory::OfCluster& own = directory_.Of(self_);
  OtherCluster& peer = peers_[cluster];
  SyncMessage message;
  AddQueries(cluster, now, message);
  AddAnswers(cluster, message);
  const bool is_repair = peer.sends_keys;
  for (size_t bytes = 0; !peer.has_page_out && !peer.unsent.empty();) {
    AddEntry(peer.unsent.extract(peer.unsent.begin()).value(), message);
    bytes += message.entries.back().bytes();
    peer.has_page_out = bytes > kPageBytes;
  }
  message.has_more = !peer.unsent.empty();
  if (!message.has_more && std::exchange(peer.sends_keys, false)) {
    message.keys.emplace();
    for (const auto& [key, entry] : own.entries) message.keys->push_back(HashOfKey(key));
  }
  const ClusterRecord& theirs = directory_.Of(cluster).record;
  const bool is_open =
      peer.complete_version != own.record.version || theirs.complete_version != theirs.version;
  message.wants_reply = !message.entries.empty() || message.keys ||
                        peer.sent_version != own.record.version ||
                        (is_open && now >= peer.repeats_at);
  if (!std::exchange(peer.is_owed_reply, false) && !message.wants_reply) return std::nullopt;
  if (message.wants_reply) peer.repeats_at = now + kRepeatMs;
  if (is_repair) peer.repaired_serial = serial_;
  peer.sent_version = own.record.version;
  message.serial = ++serial_;
  message.sender = own.record;
  message.digest = own.digest;
  message.mismatch = peer.mismatch;
  message.others = MembersOf(directory_);
  std::erase_if(message.others, [&](const ClusterRecord& one) { return one.name == self_; });
  return message;
}

uint64_t DirectoryExchange::Ask(const StreamKey& key, const std::vector<std::string>& subjects) {
  ++serial_;
  polls_[serial_].query = {serial_, key, subjects};
  return serial_;
}

NameVotes DirectoryExchange::Votes(uint64_t query) const {
  const Poll& poll = polls_.at(query);
  NameVotes votes = poll.votes;
  votes[self_] = {std::make_shared<std::vector<ClusterRecord>>(MembersOf(directory_)),
                  directory_.Conflicts(self_, poll.query.key, poll.query.subjects)};
  return votes;
}

}  // namespace martlet::jetstream
