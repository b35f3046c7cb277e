#include "jetstream/replication/follower_reads.h"

#include <string>
#include <vector>

#include "jetstream/account.h"
#include "jetstream/headers.h"
#include "jetstream/replication/cluster.h"
#include "jetstream/replication/replica.h"
#include "jetstream/strand.h"

namespace martlet::jetstream {

struct FollowerReads::Relay {
  static constexpr size_t kBytesMax = size_t{1} << 20;

  AccountId account = 0;
  std::vector<std::string> awaited;  // filters that the successor will subscribe to
  bool has_seen_successor = false;
  uint64_t ends = 0;
  std::optional<Inlet> requests;
  std::optional<Inlet> subjects;
  std::vector<note::Request> kept;
  size_t bytes = 0;
};

FollowerReads::FollowerReads(Replica& replica, Cluster& cluster, Strand& strand)
    : ReplicaPart(replica, cluster, strand) {}

FollowerReads::~FollowerReads() = default;

// A member that has lost touch would fall behind without a bound.
void FollowerReads::Offer() {
  if (relay_ != nullptr) FollowSuccessor();
  if (!strand_.settings.options.replica_reads || !replica_.store().config().allow_direct ||
      replica_.group().leader() == 0 || replica_.group().is_leader() ||
      replica_.group().applied().term != replica_.group().term() ||
      replica_.store().head().damaged || cluster_.hands_over() || !replica_.Unfitness().empty()) {
    direct_get_.reset();
  } else if (!direct_get_) {
    direct_get_.emplace(strand_, strand_.engine.find_account(replica_.key().account)->id());
  }
}

void FollowerReads::Stop() {
  direct_get_.reset();
  if (relay_ != nullptr) EndRelay(true);
}

void FollowerReads::AwaitSuccessor(uint64_t until) {
  const StreamConfig& config = replica_.store().config();
  relays_until_ = until;
  relay_ = std::make_unique<Relay>();
  relay_->account = strand_.stream->account_id();
  if (!config.subjects.empty()) relay_->awaited.push_back(config.subjects.back());
  if (!config.allow_direct) return;
  const std::string subject = std::string(kDirectPrefix) + strand_.name;
  const EngineContext::Receiver receiver = {.handler = Handler::Bind<&FollowerReads::Keep>(this),
                                            .context = &strand_,
                                            .is_shared = strand_.settings.options.replica_reads};
  relay_->requests.emplace(strand_.engine, relay_->account, subject, receiver);
  relay_->subjects.emplace(strand_.engine, relay_->account, subject + ".>", receiver);
  relay_->awaited.push_back(subject);
  relay_->awaited.push_back(subject + ".>");
}

void FollowerReads::FollowSuccessor() {
  constexpr uint64_t kLookMs = 2;
  // The other servers may hear of its subscriptions later than this one.
  constexpr uint64_t kSpreadMs = 20;
  const uint64_t now = replica_.now();
  if (!relay_->has_seen_successor) {
    std::erase_if(relay_->awaited, [this](const std::string& filter) {
      return strand_.host.HasRemoteFilter(relay_->account, filter);
    });
    relay_->has_seen_successor = relay_->awaited.empty();
    relay_->ends = relay_->has_seen_successor ? now + kSpreadMs : relays_until_;
  }
  if (now >= relay_->ends) return EndRelay(relay_->has_seen_successor);
  replica_.FollowAt(relay_->has_seen_successor ? relay_->ends : now + kLookMs);
}

void FollowerReads::EndRelay(bool is_answered) {
  const std::vector<note::Request> kept = std::move(relay_->kept);
  const AccountId account = relay_->account;
  relay_.reset();
  for (const note::Request& one : kept)
    PassOn({account, one.subject, one.reply, one.headers, one.body}, is_answered);
}

void FollowerReads::OnLate(const Incoming& message) {
  if (replica_.now() < relays_until_ && message.subject.starts_with(kDirectPrefix)) Keep(message);
}

// The successor may get a request as well. A client ignores a second answer, unless it has asked
// for several messages.
void FollowerReads::Keep(const Incoming& message) {
  if (message.reply.empty()) return;
  const auto has = [&](const char* key) { return message.body.find(key) != message.body.npos; };
  const bool may_repeat = !has("\"batch\"") && !has("\"multi_last\"");
  if (relay_ == nullptr) {
    if (may_repeat) PassOn(message, true);
    return;
  }
  const size_t bytes = sizeof(note::Request) + message.subject.size() + message.reply.size() +
                       message.headers.size() + message.body.size();
  if (may_repeat && relay_->bytes + bytes <= Relay::kBytesMax) {
    relay_->bytes += bytes;
    relay_->kept.push_back(CopyOf(*strand_.engine.find_account(replica_.key().account), message));
  } else if (!strand_.host.HasRemoteFilter(message.account,
                                           std::string(kDirectPrefix) + strand_.name)) {
    PassOn(message, false);
  }
}

void FollowerReads::PassOn(const Incoming& message, bool is_answered) {
  if (!is_answered) return strand_.Send(message.account, message.reply, StatusBlock("503"), {});
  strand_.outbox.Send({.account = message.account,
                       .subject = message.subject,
                       .reply = message.reply,
                       .headers = message.headers,
                       .body = message.body,
                       .purpose = Purpose::kEvent,
                       .is_request = true});
}

bool FollowerReads::Read(uint64_t sequence, store::StoredMessage& message) {
  const store::MessageLog& log = *replica_.store().log();
  if (log.Read(sequence, message)) return true;
  has_misread_ |= log.Has(sequence) && !log.read_refused() && replica_.damage.Repairs(sequence);
  return false;
}

}  // namespace martlet::jetstream
