// Which subscription's subject fills the output of each client that is behind. Pure.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include <absl/container/flat_hash_map.h>

namespace martlet::delivery {

/// A majority vote by bytes: it names the subject that makes up more than half of a backlog, and
/// else one of the recent ones.
///
/// Bound: kSubjectBytesMax for each client that has been behind.
class BacklogSubjects {
 public:
  static constexpr size_t kSubjectBytesMax = 256;

  /// `episode` differs from one time that the client is behind to the next.
  [[gnu::cold]] void Note(uint64_t client, uint32_t episode, std::string_view subject,
                          uint64_t bytes) {
    subject = subject.substr(0, kSubjectBytesMax);
    Vote& vote = votes_[client];
    if (vote.episode != episode) vote.lead_bytes = 0;
    vote.episode = episode;
    if (vote.subject == subject) {
      vote.lead_bytes += bytes;
    } else if (vote.lead_bytes >= bytes) {
      vote.lead_bytes -= bytes;
    } else {
      vote.subject = subject;
      vote.lead_bytes = bytes - vote.lead_bytes;
    }
  }
  /// Empty: unknown.
  std::string_view Of(uint64_t client, uint32_t episode) const {
    const auto found = votes_.find(client);
    if (found == votes_.end() || found->second.episode != episode) return {};
    return found->second.subject;
  }
  void Forget(uint64_t client) { votes_.erase(client); }

 private:
  struct Vote {
    uint32_t episode = 0;
    uint64_t lead_bytes = 0;
    std::string subject;
  };
  absl::flat_hash_map<uint64_t, Vote> votes_;
};

}  // namespace martlet::delivery
