#include "cluster/stream_host.h"

#include <algorithm>
#include <utility>

#include "cluster/stream_conflict.h"

namespace martlet::cluster {
namespace {

using base::LogLevel;
using Verdict = Founding::Verdict;

// A configured route is up within that time if its server is there.
constexpr uint64_t kDecisionMs = 2000;
// Servers that are started together need no warning about each other.
constexpr uint64_t kQuietMs = 1000;

}  // namespace

StreamHost::StreamHost(MeshCore& core)
    : core_(core),
      at_start_(core.settings().streams),
      neighbours_(core),
      founding_(at_start_.unverified ? at_start_.unverified->record : at_start_.store,
                at_start_.entropy) {
  if (at_start_.unverified) owner_check_.emplace(*at_start_.unverified);
}

void StreamHost::Start() {
  if (!at_start_.enabled) return;
  some_ = at_start_.some;
  if (owner_check_) return BeUndecided();
  if (founding_.verdict() == Verdict::kMember) return BeMember();
  if (some_) return BeHere();
  if (at_start_.elsewhere.empty()) return BeUndecided();
  role_ = Role::kElsewhere;
  elsewhere_ = at_start_.elsewhere;
  some_elsewhere_ = true;
  core_.Say(LogLevel::kWarning,
            "JetStream waits for server " + elsewhere_ +
                ", which has the streams of this cluster. If it is gone for good, remove " +
                at_start_.elsewhere_files + " and start again");
}

StreamHostView StreamHost::view() const {
  return {.decided = role_ != Role::kUndecided,
          .member = role_ == Role::kMember,
          .elsewhere = role_ == Role::kElsewhere ? elsewhere_ : std::string(),
          .conflict = conflict_};
}

uint64_t StreamHost::NextTimer() const {
  if (core_.stopped()) return UINT64_MAX;
  return std::min({role_ == Role::kUndecided ? decides_at_ms_ : UINT64_MAX, logs_at_ms_,
                   founding_.NextTimer(), owner_check_ ? owner_check_->NextTimer() : UINT64_MAX});
}

void StreamHost::OnOwnStreams(bool any) {
  if (role_ == Role::kMember) return;
  some_ = any;
  if (any && role_ != Role::kHere) BeHere();  // it was created just before the server stood aside
}

void StreamHost::OnRecordSaved() {
  founding_.OnSaved();
  const StoreRecord& record = founding_.record();
  if (record.cluster == 0 || role_ == Role::kMember) return;
  core_.Say(LogLevel::kInfo, std::string(record.founds ? "JetStream founds" : "JetStream joins") +
                                 " the replicated cluster " + std::to_string(record.cluster) +
                                 " as store " + std::to_string(record.store));
  owner_check_.reset();
  core_.Do(JoinCluster{record});
  BeMember();
}

void StreamHost::Check() {
  if (core_.stopped()) return;
  neighbours_.Update();
  if (role_ == Role::kOff) return Relay();
  if (owner_check_) CheckOwner();
  // Each depends on the other: the verdict lets a holder start, and a remembered one is in the
  // notice.
  StepFounding();
  Judge();
  StepFounding();
  Relay();
  TellEngine();
  neighbours_.Tell(role_ != Role::kHere ? Claim::kNone
                   : some_              ? Claim::kSome
                                        : Claim::kReady,
                   founding_.notice());
  LogWaiting();
}

// Saving the record also makes this server the owner.
void StreamHost::CheckOwner() {
  if (owner_check_->verdict() != OwnerCheck::Verdict::kWait) return;
  owner_check_->Step(neighbours_.ForFounding(), core_.now_ms());
  if (owner_check_->verdict() == OwnerCheck::Verdict::kVerified) {
    core_.Do(SaveStoreRecord{founding_.record()});
  }
}

void StreamHost::StepFounding() {
  const std::vector<Neighbour> others = neighbours_.ForFounding();
  const StoreId served = role_ == Role::kMember ? founding_.record().store : 0;
  const Settings& settings = core_.settings();
  const bool remembers = role_ == Role::kElsewhere && some_elsewhere_;
  founding_.Step({.id = settings.server_id,
                  .name = settings.server_name,
                  .replicates = at_start_.replicates,
                  .named = settings.server_name != settings.server_id,
                  .has_streams = some_,
                  .awaits = remembers ? elsewhere_ : std::string(),
                  .routes = neighbours_.ListedRoutes(),
                  .unverified = owner_check_.has_value(),
                  .testimony = Testify(served, others)},
                 others, core_.now_ms());
  if (auto record = founding_.TakeUnsaved()) core_.Do(SaveStoreRecord{*std::move(record)});
}

// The single holder -------------------------------------------------------------------------------

/// The one that is to have the streams, of all others: who has some or is a member, else the first
/// by its id.
const StreamNeighbours::Others::value_type* StreamHost::FirstHolder() const {
  const StreamNeighbours::Others::value_type* first = nullptr;
  for (const auto& one : neighbours_.all()) {
    if (one.second.claim == Claim::kNone) continue;
    if (one.second.claim == Claim::kSome || one.second.cluster() != 0) return &one;
    if (first == nullptr) first = &one;
  }
  return first;
}

void StreamHost::Judge() {
  if (role_ == Role::kMember || some_ || owner_check_) return;
  if (const auto* const first = FirstHolder()) {
    const auto& [id, other] = *first;
    const bool some = other.claim == Claim::kSome;
    const bool is_first = some || other.cluster() != 0;
    if (role_ == Role::kHere && !is_first && id > core_.settings().server_id) return;
    if (role_ == Role::kElsewhere) {
      const bool same_name = other.name == elsewhere_;
      if (same_name && some == some_elsewhere_) return;
      // Somebody who has not heard of the streams yet is not who has them.
      if (!is_first && !same_name && some_elsewhere_) return;
    }
    return StandAside(other.name, some);
  }
  // Streams come back with their server.
  if (role_ == Role::kElsewhere && !some_elsewhere_) BeUndecided();
  if (role_ != Role::kUndecided) return;
  if (founding_.verdict() != Verdict::kSingleHolder) return BeUndecided();
  decides_at_ms_ = std::min(decides_at_ms_, core_.now_ms() + kDecisionMs);
  if (core_.now_ms() >= decides_at_ms_) BeHere();
}

void StreamHost::BeUndecided() {
  role_ = Role::kUndecided;
  decides_at_ms_ = UINT64_MAX;
}

void StreamHost::BeHere() {
  role_ = Role::kHere;
  core_.set_jetstream(true);
  core_.Do(PlaceStreams{.here = true, .elsewhere = {}, .remember = false});
}

void StreamHost::BeMember() {
  role_ = Role::kMember;
  core_.set_jetstream(true);
}

void StreamHost::StandAside(const std::string& name, bool some) {
  const bool new_name = role_ != Role::kElsewhere || name != elsewhere_;
  role_ = Role::kElsewhere;
  elsewhere_ = name;
  some_elsewhere_ = some;
  core_.set_jetstream(false);
  core_.Do(PlaceStreams{.here = false, .elsewhere = name, .remember = some});
  if (!new_name) return;
  core_.Say(LogLevel::kWarning, "JetStream runs on server " + name +
                                    " of this cluster, and clients reach it from here; this "
                                    "server keeps no streams");
}

// What follows from it ----------------------------------------------------------------------------

void StreamHost::Relay() {
  const bool relays = role_ != Role::kMember && role_ != Role::kHere &&
                      std::ranges::any_of(neighbours_.all(), [](const auto& one) {
                        return one.second.kind == Neighbour::Kind::kForeign;
                      });
  if (std::exchange(relays_, relays) != relays) core_.Do(RelayStreamRequests{.on = relays});
}

void StreamHost::TellEngine() {
  const bool is_copy = owner_check_ && owner_check_->verdict() == OwnerCheck::Verdict::kCopy;
  std::string conflict =
      is_copy ? owner_check_->Explain()
              : StreamConflict(core_.settings().server_name, founding_.notice(), neighbours_.all());
  if (conflict != conflict_) {
    conflict_ = std::move(conflict);
    conflict_.empty() ? core_.Say(LogLevel::kInfo, "The servers agree about JetStream again")
                      : core_.Say(LogLevel::kError, conflict_);
  }
  const bool serves = role_ == Role::kMember || role_ == Role::kHere;
  neighbours_.Withhold(serves && !conflict_.empty());
  if (!serves) return;
  StreamRoutes routes = {.members = neighbours_.MemberRoutes(founding_.record()),
                         .obstacle = founding_.obstacle()};
  if (!conflict_.empty()) routes.only_from = neighbours_.MemberLinks(founding_.record());
  if (routes == told_engine_) return;
  told_engine_ = routes;
  core_.Do(std::move(routes));
}

void StreamHost::LogWaiting() {
  const bool lacks_witness = owner_check_ &&
                             owner_check_->verdict() == OwnerCheck::Verdict::kWait &&
                             owner_check_->NextTimer() == UINT64_MAX;
  const std::string obstacle = lacks_witness ? owner_check_->Explain() : founding_.obstacle();
  const bool waits = lacks_witness || founding_.is_stuck() ||
                     (role_ == Role::kUndecided && founding_.verdict() == Verdict::kWait);
  if (!waits || obstacle.empty() || obstacle == logged_obstacle_) {
    logs_at_ms_ = UINT64_MAX;
    return;
  }
  logs_at_ms_ = std::min(logs_at_ms_, core_.now_ms() + kQuietMs);
  if (core_.now_ms() < logs_at_ms_) return;
  logs_at_ms_ = UINT64_MAX;
  logged_obstacle_ = obstacle;
  std::string text = "JetStream waits for its cluster: " + obstacle;
  if (founding_.is_stuck()) {
    text +=
        ". If its store is gone for good, remove " + at_start_.record_files + " and start again";
  }
  core_.Say(LogLevel::kWarning, std::move(text));
}

// An upgrade --------------------------------------------------------------------------------------

void StreamHost::Export(handover::Writer& out) const {
  const handover::Writer::Group group(out);
  out.Enum(role_);
  out.Flag(some_);
  out.Text(elsewhere_);
  out.Flag(some_elsewhere_);
  out.Flag(relays_);
  out.Text(conflict_);
  out.Text(logged_obstacle_);
  neighbours_.Export(out);
  founding_.Export(out);
}

void StreamHost::Import(handover::Reader& in) {
  handover::Reader fields = in.Group();
  role_ = fields.Enum(Role::kMember);
  some_ = fields.Flag() || at_start_.some;
  elsewhere_ = fields.Text();
  some_elsewhere_ = fields.Flag();
  relays_ = fields.Flag();
  conflict_ = fields.Text();
  logged_obstacle_ = fields.Text();
  neighbours_.Import(fields);
  founding_.Import(fields);
  if (owner_check_ && role_ == Role::kMember) in.Fail("the store in use has another owner");
  if (at_start_.enabled == (role_ == Role::kOff)) in.Fail("JetStream was turned on or off");
}

void StreamHost::Resume() {
  if (relays_) core_.Do(RelayStreamRequests{.on = true});
  if (role_ == Role::kOff) return;
  if (owner_check_) return BeUndecided();
  if (founding_.verdict() == Verdict::kMember) return BeMember();
  if (some_ || role_ == Role::kHere) return BeHere();
  if (role_ == Role::kElsewhere) return StandAside(elsewhere_, some_elsewhere_);
  BeUndecided();
}

}  // namespace martlet::cluster
