#include "jetstream/supercluster/messages.h"

#include <algorithm>

#include "jetstream/shared/wire.h"
#include "subject/subject.h"

namespace martlet::jetstream {
namespace {

constexpr size_t kClusterMessageBytesMax = size_t{16} << 20;

bool AreFilters(const std::vector<std::string>& subjects) {
  return std::ranges::all_of(subjects, [](const auto& one) { return subject::IsValidFilter(one); });
}

bool IsValidEntry(const DirectoryEntry& entry) {
  return !entry.key.name.empty() && (!entry.move || entry.move->stage <= MoveStage::kArrived) &&
         AreFilters(entry.subjects) && AreFilters(entry.claimed_subjects);
}

bool IsValidRecord(const ClusterRecord& record) {
  return !record.name.empty() && record.is_member() && record.version < INT64_MAX &&
         record.voters.size() <= StreamDirectory::kClustersMax &&
         record.given_up.size() <= StreamDirectory::kClustersMax;
}

}  // namespace

std::optional<SyncMessage> ReadSyncMessage(std::string_view bytes) {
  using std::ranges::all_of;
  SyncMessage message;
  const auto is_own = [&](const DirectoryEntry& one) {
    return one.cluster == message.sender.name && IsValidEntry(one);
  };
  const bool is_valid =
      bytes.size() <= kClusterMessageBytesMax && FromWire(bytes, message) &&
      IsValidRecord(message.sender) && message.others.size() <= StreamDirectory::kClustersMax &&
      all_of(message.others, &IsValidRecord) && all_of(message.entries, is_own) &&
      all_of(message.queries, &AreFilters, &NameQuery::subjects) &&
      all_of(message.answers,
             [](const NameAnswer& one) { return all_of(one.conflicts, &IsValidEntry); });
  if (!is_valid) return std::nullopt;
  return message;
}

std::optional<CallMessage> ReadCallMessage(std::string_view bytes) {
  CallMessage message;
  if (bytes.size() > kClusterMessageBytesMax || !FromWire(bytes, message) ||
      message.kind > CallMessage::Kind::kPurge ||
      (message.kind == CallMessage::Kind::kNames && message.texts.size() != 1))
    return std::nullopt;
  return message;
}

std::optional<UsageMessage> ReadUsageMessage(std::string_view bytes) {
  UsageMessage message;
  const auto is_count = [](const auto& one) {
    return one.memory >= 0 && one.store >= 0 && one.consumers >= 0;
  };
  const auto is_valid = [&](const note::AccountUsage& one) {
    return is_count(one) && one.tiers.size() <= kTiers && std::ranges::all_of(one.tiers, is_count);
  };
  if (bytes.size() > kClusterMessageBytesMax || !FromWire(bytes, message) ||
      !std::ranges::all_of(message.accounts, is_valid))
    return std::nullopt;
  return message;
}

}  // namespace martlet::jetstream
