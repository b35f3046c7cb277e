#include "jetstream/overview/stop_check.h"

#include <utility>

namespace martlet::jetstream {
namespace {

void AddQuorumReason(std::string text, std::vector<metrics::Diagnosis>& out) {
  out.push_back(
      {"quorum", metrics::Diagnosis::Severity::kError, std::move(text),
       "Wait until those servers are back and current. Free any disk that is nearly full."});
}

void AddUnreplicatedReason(std::string text, std::vector<metrics::Diagnosis>& out) {
  out.push_back(
      {"unreplicated", metrics::Diagnosis::Severity::kWarning, std::move(text),
       "Use three servers and three replicas, move the stream, or accept the interruption."});
}

}  // namespace

void StopCheck::Add(const VotingGroup& group) {
  const size_t quorum = group.voters / 2 + 1;
  const std::string subject = "The " + group.label;
  if (group.voters < 3 && group.assigned >= 3) {
    if (++without_quorum_ > kListedMax) return;
    AddQuorumReason(subject + " needs this server until its new replicas have caught up.",
                    reasons_);
  } else if (group.voters - 1 < quorum) {
    if (++unreplicated_ > kListedMax) return;
    AddUnreplicatedReason(
        subject + (group.voters > 1
                       ? " has two replicas and needs both, so it would be unavailable."
                   : group.in_memory
                       ? " is only in the memory of this server, so its messages would be lost."
                       : " is only on this server, so it would be unavailable."),
        reasons_);
  } else if (const size_t left = group.voters - 1 - group.absences.size(); left < quorum) {
    if (++without_quorum_ > kListedMax) return;
    std::string text = subject + " needs " + std::to_string(quorum) + " of its " +
                       std::to_string(group.voters) + " replicas and would have " +
                       std::to_string(left) + ": ";
    for (const std::string& absence : group.absences)
      text += absence + (&absence == &group.absences.back() ? "." : ", ");
    AddQuorumReason(std::move(text), reasons_);
  }
}

std::vector<metrics::Diagnosis> StopCheck::Finish() {
  if (without_quorum_ > kListedMax) {
    AddQuorumReason("More streams would lose their quorum: " +
                        std::to_string(without_quorum_ - kListedMax) + ".",
                    reasons_);
  }
  if (unreplicated_ > kListedMax) {
    AddUnreplicatedReason("More streams have fewer than three replicas: " +
                              std::to_string(unreplicated_ - kListedMax) + ".",
                          reasons_);
  }
  return std::move(reasons_);
}

}  // namespace martlet::jetstream
