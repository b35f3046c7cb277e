#include "cluster/stream_host.h"

#include <algorithm>
#include <utility>

#include "cluster/holder_memory.h"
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
      founding_(at_start_.store, at_start_.entropy),
      owner_(at_start_.ownership, founding_.record().store, ~at_start_.entropy) {}

void StreamHost::Start() {
  if (!at_start_.enabled) return;
  some_ = at_start_.some;
  if (NeedsCheck()) {
    is_verified_ = false;
    owner_.Check();
    core_.set_jetstream(at_start_.ownership.may_load());
    return BeUndecided();
  }
  if (some_) return BeHere();
  if (at_start_.elsewhere.empty()) return BeUndecided();
  role_ = Role::kElsewhere;
  elsewhere_ = at_start_.elsewhere;
  some_elsewhere_ = true;
}

StreamHostView StreamHost::view() const {
  return {.decided = role_ != Role::kUndecided,
          .member = role_ == Role::kMember,
          .elsewhere = role_ == Role::kElsewhere ? elsewhere_ : std::string(),
          .conflict = owner_.is_blocked() ? owner_.Explain() : conflict_,
          .waiting = IsHolderAway() || (!logged_obstacle_.empty() && !owner_.is_blocked())
                         ? WaitingReason()
                         : std::string()};
}

uint64_t StreamHost::NextTimer() const {
  if (core_.stopped()) return UINT64_MAX;
  return std::min({role_ == Role::kUndecided ? decides_at_ms_ : UINT64_MAX, logs_at_ms_,
                   founding_.NextTimer(), owner_.NextTimer()});
}

void StreamHost::OnOwnStreams(bool any) {
  if (role_ == Role::kMember || !is_verified_) return;
  if (any && !some_) owner_.SetNewHolder();
  some_ = any;
  if (any && role_ != Role::kHere) BeHere();  // it was created just before the server stood aside
}

void StreamHost::OnRecordSaved() {
  founding_.OnSaved();
  const StoreRecord& record = founding_.record();
  if (record.cluster == 0 || role_ == Role::kMember) return;
  if (!is_verified_ && owner_.phase() != StorePhase::kServing) return;
  core_.Say(LogLevel::kInfo, std::string(record.founds ? "JetStream founds" : "JetStream joins") +
                                 " the replicated cluster " + std::to_string(record.cluster) +
                                 " as store " + std::to_string(record.store));
  Serve();
}

void StreamHost::Check() {
  if (core_.stopped()) return;
  neighbours_.Update();
  if (role_ == Role::kOff) {
    RemindOfHolder();
    return Relay();
  }
  CheckOwner();
  // Each depends on the other: the verdict lets a holder start, and a remembered one is in the
  // notice.
  StepFounding();
  Judge();
  StepFounding();
  LogWaiting();
  Relay();
  TellEngine();
  // While a holder waits for its witnesses, nobody may take its place.
  const bool is_holder = role_ == Role::kHere || (some_ && !is_verified_);
  neighbours_.Tell(!is_holder ? Claim::kNone
                   : some_    ? Claim::kSome
                              : Claim::kReady,
                   founding_.notice());
}

void StreamHost::StepFounding() {
  const Settings& settings = core_.settings();
  const bool remembers = role_ == Role::kElsewhere && some_elsewhere_;
  const KnownHolder& holder = owner_.holder();
  founding_.Step({.id = settings.server_id,
                  .name = settings.server_name,
                  .replicates = at_start_.replicates,
                  .named = settings.server_name != settings.server_id,
                  .has_streams = some_,
                  .awaits = remembers ? elsewhere_ : std::string(),
                  .awaits_lineage = remembers && holder.name == elsewhere_ ? holder.lineage : 0,
                  .routes = neighbours_.ListedRoutes(),
                  .unverified = !is_verified_,
                  .copies = owner_.notice(),
                  .is_empty = !some_ && owner_.record().history.empty(),
                  .is_new_holder = owner_.is_new_holder(),
                  .may_be_alone = settings.has_uplinks,
                  .confirms_stores = at_start_.ownership.confirms_stores,
                  .skips_missing = at_start_.ownership.skips_missing,
                  .confirm_command = at_start_.ownership.confirm_command},
                 neighbours_.ForFounding(), core_.now_ms());
  if (auto record = founding_.TakeUnsaved()) core_.Do(SaveStoreRecord{*std::move(record)});
}

// Copies of the store -----------------------------------------------------------------------------

// A holder that never had a witness would wait for nobody at each start.
bool StreamHost::NeedsCheck() const {
  return !at_start_.ownership.may_load() || founding_.record().cluster != 0 ||
         (some_ && owner_.record().witnessed);
}

void StreamHost::CheckOwner() {
  if (role_ == Role::kMember || some_ || !owner_.record().history.empty()) owner_.Serve();
  for (const auto& [id, other] : neighbours_.all()) {
    if (other.claim == Claim::kSome && other.lineage() != 0) {
      owner_.RememberHolder({other.lineage(), other.name});
      break;
    }
  }
  if (founding_.record().cluster != 0) owner_.SetMember();
  owner_.Step(core_.settings().server_id, neighbours_.ForFounding(), core_.now_ms());
  if (owner_.is_blocked()) {
    StopServing();
  } else if (!is_verified_ && owner_.phase() == StorePhase::kServing) {
    if (!at_start_.ownership.moved) {
      Serve();
    } else if (!std::exchange(records_move_, true)) {
      core_.Do(SaveStoreRecord{founding_.record()});  // which also makes this server the owner
    }
  }
  if (auto record = owner_.TakeUnsaved()) core_.Do(SaveIncarnations{*std::move(record)});
}

void StreamHost::Serve() {
  is_verified_ = true;
  if (std::exchange(is_stopped_, false)) some_ = at_start_.some;
  if (founding_.record().cluster == 0) return BeHere();
  role_ = Role::kMember;
  core_.set_jetstream(true);
  core_.Do(JoinCluster{founding_.record()});
}

void StreamHost::StopServing() {
  if (std::exchange(is_stopped_, true)) return;
  is_verified_ = some_ = false;
  BeUndecided();
  told_engine_.reset();
  core_.set_jetstream(false);
  core_.Do(StopStreams{});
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
  if (role_ == Role::kMember || some_ || !is_verified_) return;
  if (const auto* const first = FirstHolder()) {
    const auto& [id, other] = *first;
    const bool some = other.claim == Claim::kSome;
    const bool is_first = some || other.cluster() != 0;
    if (role_ == Role::kHere && !is_first && id > core_.settings().server_id) return;
    if (role_ == Role::kElsewhere) {
      if (other.name == elsewhere_ && some == some_elsewhere_) return;
      const KnownHolder& holder = owner_.holder();
      const bool is_same =
          IsHolder(holder.name == elsewhere_ ? holder : KnownHolder{0, elsewhere_}, other);
      // Somebody who has not heard of the streams yet is not who has them.
      if (!is_first && !is_same && some_elsewhere_) return;
    }
    return StandAside(other.name, some);
  }
  // Streams come back with their server.
  if (role_ == Role::kElsewhere && !some_elsewhere_) BeUndecided();
  if (role_ != Role::kUndecided) return;
  if (!founding_.may_hold()) return BeUndecided();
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

// A server without JetStream may be the only one left that knows of the streams. It has no disk, so
// it remembers them as long as it runs.
void StreamHost::RemindOfHolder() {
  owner_.RememberHolder(FollowHolder(owner_.holder(), neighbours_.all()));
  const KnownHolder& holder = owner_.holder();
  if (holder.name.empty() && founding_.notice().sequence == 0) return;
  founding_.Announce(
      {.id = {}, .name = {}, .awaits = holder.name, .awaits_lineage = holder.lineage});
  neighbours_.Tell(Claim::kNone, founding_.notice());
}

// What follows from it ----------------------------------------------------------------------------

void StreamHost::Relay() {
  const bool relays = role_ != Role::kMember && role_ != Role::kHere &&
                      std::ranges::any_of(neighbours_.all(), [](const auto& one) {
                        return one.second.kind == Neighbour::Kind::kForeign;
                      });
  const RelayStreamRequests relay = {.on = relays, .refusal = Refusal()};
  if (std::exchange(relay_, relay) != relay) core_.Do(relay);
}

// Clients hear the cause, but no paths or addresses.
std::string StreamHost::Refusal() const {
  const bool is_served = std::ranges::any_of(neighbours_.all(), [](const auto& one) {
    return one.second.cluster() != 0 || one.second.claim != Claim::kNone;
  });
  if (role_ != Role::kUndecided || is_served) return {};
  if (owner_.is_blocked())
    return "the store of this server is not served, because " + owner_.Reason();
  const bool waits =
      is_verified_ && founding_.verdict() == Verdict::kWait && !logged_obstacle_.empty();
  return waits ? "this server waits for the other servers of its cluster" : "";
}

void StreamHost::TellEngine() {
  std::string conflict =
      owner_.phase() == StorePhase::kRefused
          ? owner_.Explain()
          : StreamConflict(core_.settings().server_name, founding_.notice(), neighbours_.all());
  if (conflict != conflict_) {
    conflict_ = std::move(conflict);
    conflict_.empty() ? core_.Say(LogLevel::kInfo, "The servers agree about JetStream again")
                      : core_.Say(LogLevel::kError, conflict_);
  }
  const bool serves = role_ == Role::kMember || role_ == Role::kHere;
  neighbours_.Withhold(serves && !conflict_.empty(), founding_.record());
  if (!serves) return;
  StreamRoutes routes = {.members = neighbours_.MemberRoutes(founding_.record(), owner_.witness()),
                         .obstacle = founding_.obstacle()};
  if (!conflict_.empty()) routes.only_from = neighbours_.MemberLinks(founding_.record());
  if (routes == told_engine_) return;
  told_engine_ = routes;
  core_.Do(std::move(routes));
}

bool StreamHost::IsHolderAway() const {
  return role_ == Role::kElsewhere && std::ranges::none_of(neighbours_.all(), [&](const auto& one) {
           return one.second.name == elsewhere_ && one.second.claim != Claim::kNone;
         });
}

// Empty: it does not wait, or only for a moment.
std::string StreamHost::WaitingReason() const {
  const std::string way_out =
      "run '" + at_start_.ownership.confirm_command + " --without-missing' and restart this server";
  const std::string waits = "JetStream waits for its cluster: ";
  if (owner_.is_blocked())
    return owner_.phase() == StorePhase::kRefused ? "" : waits + owner_.Explain();
  if (founding_.is_stuck())
    return waits + founding_.obstacle() + ". If its store is gone for good, " + way_out;
  if (IsHolderAway()) {
    return "JetStream waits for server " + elsewhere_ +
           ", which has the streams of this cluster. If it is gone for good, " + way_out +
           ": the cluster then begins without streams";
  }
  const bool has_obstacle = role_ == Role::kUndecided && founding_.verdict() == Verdict::kWait &&
                            !founding_.obstacle().empty();
  return has_obstacle ? waits + founding_.obstacle() : "";
}

void StreamHost::LogWaiting() {
  std::string reason = WaitingReason();
  // The next absence of the holder is logged too.
  if (reason.empty() && role_ != Role::kUndecided) logged_obstacle_.clear();
  if (reason.empty() || reason == logged_obstacle_) {
    logs_at_ms_ = UINT64_MAX;
    return;
  }
  logs_at_ms_ = std::min(logs_at_ms_, core_.now_ms() + kQuietMs);
  if (core_.now_ms() < logs_at_ms_) return;
  logs_at_ms_ = UINT64_MAX;
  logged_obstacle_ = reason;
  core_.Say(LogLevel::kWarning, std::move(reason));
}

// An upgrade --------------------------------------------------------------------------------------

void StreamHost::Export(handover::Writer& out) const {
  const handover::Writer::Group group(out);
  out.Enum(role_);
  out.Flag(some_);
  out.Text(elsewhere_);
  out.Flag(some_elsewhere_);
  out.Flag(relay_.on);
  out.Text(conflict_);
  out.Text(logged_obstacle_);
  neighbours_.Export(out);
  founding_.Export(out);
  out.Number(owner_.holder().lineage);
  out.Text(owner_.holder().name);
}

void StreamHost::Import(handover::Reader& in) {
  handover::Reader fields = in.Group();
  role_ = fields.Enum(Role::kMember);
  some_ = fields.Flag() || at_start_.some;
  elsewhere_ = fields.Text();
  some_elsewhere_ = fields.Flag();
  relay_.on = fields.Flag();
  conflict_ = fields.Text();
  logged_obstacle_ = fields.Text();
  neighbours_.Import(fields);
  founding_.Import(fields);
  const Lineage lineage = fields.Number();
  if (const std::string_view name = fields.Text(); !name.empty()) {
    owner_.RememberHolder({lineage, std::string(name)});
  }
  if (role_ == Role::kUndecided && NeedsCheck()) {
    is_verified_ = false;
    owner_.Check();
  } else if (role_ != Role::kOff && !at_start_.ownership.may_load()) {
    in.Fail("the store in use has another owner");
  } else {
    for (const auto& [id, other] : neighbours_.all()) {
      if (other.cluster() != 0) owner_.witness().Admit(id);
    }
  }
  if (at_start_.enabled == (role_ == Role::kOff)) in.Fail("JetStream was turned on or off");
}

void StreamHost::Resume() {
  if (relay_.on) core_.Do(relay_);
  if (role_ == Role::kOff) return;
  if (!is_verified_) return BeUndecided();
  if (founding_.verdict() == Verdict::kMember) return Serve();
  if (some_ || role_ == Role::kHere) return BeHere();
  if (role_ == Role::kElsewhere) return StandAside(elsewhere_, some_elsewhere_);
  BeUndecided();
}

}  // namespace martlet::cluster
