#include "jetstream/replication/replica/dropped_publishes.h"

#include <algorithm>
#include <string>
#include <utility>

#include <absl/container/flat_hash_map.h>
#include <absl/container/flat_hash_set.h>

#include "base/hash.h"
#include "jetstream/replication/cluster.h"
#include "jetstream/replication/replica/replica.h"
#include "jetstream/strand.h"
#include "jetstream/stream/stream.h"

namespace martlet::jetstream {
namespace {

// Equal keys of different publishes only leave one unanswered, or uncounted.
uint32_t KeyOfReply(std::string_view reply) {
  return static_cast<uint32_t>(base::HashBytes(reply, 0));
}

uint32_t KeyOfContent(std::string_view subject, std::string_view body) {
  constexpr size_t kHashedBytes = 256;
  return static_cast<uint32_t>(
      base::HashBytes(body.substr(0, kHashedBytes), base::HashBytes(subject, body.size())));
}

}  // namespace

PublishWitness::Verdict PublishWitness::Judge(const note::Dropped& list) const {
  if (list.term >= term || list.term < last_data_term || list.config_version != config_version)
    return {};
  const auto is_rolled_back = [&](uint64_t sequence) {
    return sequence == 0 || sequence > last_sequence;
  };
  const auto key_of = [](const note::Dropped::Publish& one) {
    return one.reply.empty() ? static_cast<uint32_t>(one.key) : KeyOfReply(one.reply);
  };
  absl::flat_hash_map<uint32_t, uint64_t> copies;
  for (const note::Dropped::Publish& one : list.publishes) copies[key_of(one)] = 0;
  for (const uint32_t key : arrived) {
    if (const auto found = copies.find(key); found != copies.end()) ++found->second;
  }
  Verdict verdict;
  for (const note::Dropped::Publish& one : list.publishes) {
    if (!is_rolled_back(one.sequence)) continue;
    uint64_t& stored = copies[key_of(one)];
    if (one.reply.empty()) {
      stored > 0 ? --stored : ++verdict.lost;
    } else if (stored == 0) {
      verdict.refused.emplace_back(one.reply);
    }
  }
  return verdict;
}

struct DroppedPublishes::Own {
  note::Dropped list;
  size_t bytes = 0;
  uint64_t since = kNotDue;  // it has resigned
  // They stay until the routes have brought what was sent while it seemed to lead.
  std::vector<std::unique_ptr<Inlet>> inlets = {};
  uint64_t fence = 0;
};

struct DroppedPublishes::Received {
  note::Dropped list;
  uint64_t fence = 0;  // each copy of a listed publish arrives ahead of it
  uint64_t since = 0;
};

DroppedPublishes::DroppedPublishes(Replica& replica, Cluster& cluster, Strand& strand)
    : ReplicaPart(replica, cluster, strand) {}

DroppedPublishes::~DroppedPublishes() = default;

// The publisher of a fast batch learns of a gap from the next leader.
bool DroppedPublishes::HasAnswer(std::string_view reply) const {
  return !reply.empty() && !replica_.store().config().no_ack &&
         !reply.ends_with(kFastBatchSuffix) && subject::MaySend(Purpose::kResponse, reply);
}

DroppedPublishes::Own* DroppedPublishes::ListWithRoom(size_t bytes) {
  if (own_ == nullptr) own_ = std::make_unique<Own>();
  own_->bytes += sizeof(note::Dropped::Publish) + bytes;
  return own_->bytes <= kListBytesMax ? own_.get() : nullptr;
}

void DroppedPublishes::Add(const Incoming& message) {
  if (Own* const own = ListWithRoom(message.reply.size())) {
    own->list.publishes.push_back(
        HasAnswer(message.reply)
            ? note::Dropped::Publish{.reply = std::string(message.reply)}
            : note::Dropped::Publish{.key = KeyOfContent(message.subject, message.body)});
  }
}

void DroppedPublishes::OnResigning() {
  const raft::Group& group = replica_.group();
  if (replica_.transfers() || strand_.engine.closes || strand_.engine.is_held || hears_hub_ ||
      !replica_.has_other_voters() || replica_.store().config().move)
    return;
  ListUncommitted();
  if (own_ == nullptr) own_ = std::make_unique<Own>();
  own_->list.key = replica_.key();
  own_->list.group = group.id();
  own_->list.term = replica_.leadership.term();
  own_->list.config_version = replica_.leadership.config_version();
  own_->since = replica_.now();
  own_->inlets = strand_.stream->intake().HandOver(Handler::Bind<&DroppedPublishes::Add>(this));
  // Without a successor, publishers are better off with no responder. Its input is still listed.
  if (group.term() > own_->list.term) own_->fence = strand_.host.FenceRoutes();
}

void DroppedPublishes::OnLeadershipEnded() {
  witness_.reset();
  if (own_ != nullptr && own_->since == kNotDue) own_.reset();
}

void DroppedPublishes::ListUncommitted() {
  const Stream& stream = *strand_.stream;
  absl::flat_hash_set<uint64_t> with_reply;
  strand_.outbox.Drop([&](const Outgoing& message) {
    const std::optional<uint64_t> sequence = strand_.stream->intake().SequenceIn(message);
    if (!sequence || !HasAnswer(message.subject)) return;
    with_reply.insert(*sequence);
    if (Own* const own = ListWithRoom(message.subject.size()))
      own->list.publishes.push_back({std::string(message.subject), *sequence});
  });
  // Other messages may not be stored as they were published, or come from the server itself.
  if (stream.config().transform || stream.config().subjects.empty()) return;
  store::StoredMessage message;
  for (uint64_t sequence = replica_.store().head().totals.last_sequence + 1;
       sequence <= stream.log().state().last_sequence; ++sequence) {
    if (with_reply.contains(sequence) || !stream.log().Read(sequence, message) ||
        !message.headers.empty())
      continue;
    Own* const own = ListWithRoom(0);
    if (own == nullptr) return;
    own->list.publishes.push_back({{}, sequence, KeyOfContent(message.subject, message.body)});
  }
}

void DroppedPublishes::OnLeading() {
  if (own_ != nullptr) SendList();
  // A transfer brings publishes of its own. And in its second term a group has had no other leader.
  if (replica_.transfers() || !replica_.has_other_voters() || replica_.group().term() <= 2) return;
  witness_ = std::make_unique<PublishWitness>(
      PublishWitness{.term = replica_.group().term(),
                     .config_version = replica_.store().head().config_version,
                     .last_sequence = replica_.store().log()->state().last_sequence,
                     .last_data_term = last_data_term_});
  witnesses_until_ = replica_.now() + kKeptMs;
}

void DroppedPublishes::Witness(const Incoming& message) {
  if (witness_->arrived.size() >= kArrivalsMax) return witness_.reset();
  witness_->arrived.push_back(HasAnswer(message.reply)
                                  ? KeyOfReply(message.reply)
                                  : KeyOfContent(message.subject, message.body));
}

void DroppedPublishes::OnNote(note::Dropped list) {
  if (received_ != nullptr || list.group != replica_.group().id() || !replica_.group().is_leader())
    return;
  received_ = std::make_unique<Received>(
      Received{std::move(list), strand_.host.FenceRoutes(), replica_.now()});
  replica_.Poke();
}

void DroppedPublishes::SendList() {
  const std::unique_ptr<Own> own = std::move(own_);
  const ServerId leader = raft::ServerOf(replica_.group().leader());
  const note::Status* const status = cluster_.servers().StatusOf(leader);
  if (!own->list.publishes.empty() && !hears_hub_ && status != nullptr)
    cluster_.notes().Send(leader, std::move(own->list));
}

// The refusals wait in the outbox, until a majority has confirmed that no later leader has begun.
void DroppedPublishes::AnswerList() {
  const std::unique_ptr<Received> received = std::move(received_);
  const PublishWitness::Verdict verdict = witness_->Judge(received->list);
  for (const std::string_view reply : verdict.refused)
    strand_.stream->intake().RefuseDropped(reply);
  if (verdict.refused.empty() && verdict.lost == 0) return;
  strand_.host.CountLostPublishes(verdict.lost);
  replica_.Report(base::LogLevel::kWarning,
                  "has not stored publishes that only its former leader had: " +
                      std::to_string(verdict.refused.size()) + " are refused" +
                      (verdict.lost == 0 ? ""
                                         : ", and at least " + std::to_string(verdict.lost) +
                                               " without a reply subject are lost"));
}

void DroppedPublishes::Work() {
  constexpr uint64_t kFenceTimeoutMs = 1000;
  const uint64_t now = replica_.now();
  // During an upgrade, publishes wait outside of the engine.
  if (now >= witnesses_until_ || strand_.engine.is_held || replica_.transfers()) witness_.reset();
  if (received_ != nullptr) {
    if (witness_ != nullptr && strand_.host.HasPassed(received_->fence)) {
      AnswerList();
    } else if (now >= received_->since + kKeptMs || !replica_.group().is_leader() ||
               (witness_ == nullptr && replica_.leads())) {
      received_.reset();
    }
  }
  if (own_ == nullptr || own_->since == kNotDue) return;
  const bool has_all =
      (own_->fence == 0 || strand_.host.HasPassed(own_->fence)) && strand_.queued_bytes() == 0;
  if (!has_all && now < own_->since + kFenceTimeoutMs) return;
  own_->inlets.clear();
  if (replica_.group().leader() != 0 && replica_.group().term() > own_->list.term) {
    SendList();
  } else if (own_->list.publishes.empty() || now >= own_->since + kKeptMs) {
    own_.reset();
  }
}

uint64_t DroppedPublishes::due() const {
  constexpr uint64_t kLookMs = 5;
  if (received_ != nullptr || (own_ != nullptr && !own_->inlets.empty()))
    return replica_.now() + kLookMs;
  // A new leader brings a turn too.
  if (own_ != nullptr && own_->since != kNotDue) return own_->since + kKeptMs;
  return witness_ != nullptr ? witnesses_until_ : kNotDue;
}

}  // namespace martlet::jetstream
