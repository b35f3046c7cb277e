#include "cluster/membership_audit.h"

#include <utility>

#include <martlet/version.h>

#include "base/hash.h"

namespace martlet::cluster {
namespace {

constexpr uint64_t kCheckMs = 10'000;
// Sooner after the one before it is no honest one.
constexpr uint64_t kCheckAtLeastMs = 5000;
// A difference that telling does not mend: the first, second, fourth... check, and then one of so
// many.
constexpr uint64_t kSeldom = 32;

bool IsTimeToTell(uint64_t checks) {
  return checks < kSeldom ? (checks & (checks - 1)) == 0 : checks % kSeldom == 0;
}

}  // namespace

uint64_t MembershipAudit::Sum() const {
  uint64_t sum = base::HashBytes(core_.settings().server_id, 0);
  for (const auto& [id, peer] : core_.peers().all()) {
    if (peer.known()) sum += base::HashBytes(id, 0);
  }
  return sum;
}

void MembershipAudit::Begin(const Link& link) {
  if (link.info.martlet_checks != proto::kMartletChecks) return;
  due_.Set(link.peer_id, core_.now_ms() + kCheckMs);
}

void MembershipAudit::Resume(const Link& link) {
  if (link.info.martlet_checks == proto::kMartletChecks) TellSum(link.peer_id);
}

void MembershipAudit::OnTimer() {
  while (const auto peer_id = due_.TakeDue(core_.now_ms())) TellSum(*peer_id);
}

void MembershipAudit::TellSum(const std::string& peer_id) {
  const Peer* peer = core_.peers().Find(peer_id);
  const Link* link = peer == nullptr ? nullptr : core_.links().Find(peer->AnyLink());
  if (link == nullptr) return;
  Begin(*link);
  std::string line;
  proto::WriteMembersCheck(static_cast<int64_t>(core_.peers().known() + 1),
                           base::Hexadecimal(Sum()), kVersion, line);
  core_.SendTo(*link, std::move(line));
}

void MembershipAudit::OnSum(const Link& link, const proto::RouteInfo& info) {
  Peer* peer = core_.peers().Find(link.peer_id);
  if (peer == nullptr || !peer->known()) return;
  // An upgrade in place keeps the routes, so the version of their first INFO goes out of date.
  if (!info.martlet_version.empty()) peer->info.martlet_version = info.martlet_version;
  Findings& findings = findings_[link.peer_id];
  if (core_.now_ms() < findings.next_check_ms) return;
  findings.next_check_ms = core_.now_ms() + kCheckAtLeastMs;
  const std::string own = base::Hexadecimal(Sum());
  if (info.martlet_sum == own) {
    missing_.Clear();
    return findings.difference.clear();
  }
  // While somebody comes or goes, one knows it before the other.
  std::string difference = own + " " + info.martlet_sum;
  if (findings.difference != difference) {
    findings.difference = std::move(difference);
    findings.repeated = 0;
    return;
  }
  if (!IsTimeToTell(++findings.repeated)) return;
  ++differences_;
  core_.Say(base::LogLevel::kWarning,
            link.peer_name + " knows " + std::to_string(info.martlet_members) +
                " servers of the cluster, this server knows " +
                std::to_string(core_.peers().known() + 1) +
                "; the lists differ, announcing all servers again" + missing_.Description());
  gossip_.Repeat(*peer);
}

void MembershipAudit::Export(handover::Writer& out) const {
  const handover::Writer::Group group(out);
  out.Number(differences_);
}

void MembershipAudit::Import(handover::Reader& in) { differences_ = in.Group().Number(); }

}  // namespace martlet::cluster
