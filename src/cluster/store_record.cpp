#include "cluster/store_record.h"

#include <utility>

#include "cluster/words.h"

namespace martlet::cluster {
namespace {

constexpr size_t kListedRoutesMax = 1024;

bool ReadNoticeWord(std::string_view key, std::string_view value, StoreNotice& notice) {
  if (key == "sequence") return ReadNumber(value, notice.sequence);
  if (key == "store") return ReadNumber(value, notice.store);
  if (key == "cluster") return ReadNumber(value, notice.cluster);
  if (key == "replicates") return ReadFlag(value, notice.replicates);
  if (key == "named") return ReadFlag(value, notice.named);
  if (key == "streams") return ReadFlag(value, notice.has_streams);
  if (key == "round") return ReadNumber(value, notice.round);
  if (key == "asks") return ReadFlag(value, notice.asks);
  if (key == "wanted") return ReadFlag(value, notice.wanted);
  if (key == "candidate") return ReadNumber(value, notice.grant.candidate);
  if (key == "candidate_round") return ReadNumber(value, notice.grant.round);
  if (key == "unverified") return ReadFlag(value, notice.unverified);
  if (key == "skips_missing") return ReadFlag(value, notice.skips_missing);
  if (key == "awaits_lineage") return ReadNumber(value, notice.awaits_lineage);
  if (key == "awaits") notice.awaits = value;
  if (key == "route") {
    const auto [address, server_id] = SplitAt(value, ' ');
    notice.routes.push_back({std::string(address), std::string(server_id)});
  }
  return notice.routes.size() <= kListedRoutesMax &&
         DecodeIncarnationWord(key, value, notice.copies);
}

}  // namespace

// The name is last, because it may contain anything.
std::string EncodeStoreRecord(const StoreRecord& record) {
  std::string text;
  for (const uint64_t number : {record.store, record.cluster, uint64_t{record.founds}, record.round,
                                record.grant.candidate, record.grant.round}) {
    text += std::to_string(number) + ' ';
  }
  return text + record.candidate_name;
}

std::optional<StoreRecord> DecodeStoreRecord(std::string_view text) {
  StoreRecord record;
  uint64_t founds = 0;
  for (uint64_t* const number : {&record.store, &record.cluster, &founds, &record.round,
                                 &record.grant.candidate, &record.grant.round}) {
    if (!TakeNumber(text, *number)) return std::nullopt;
  }
  if (record.store == 0 || record.store > kStoreIdMax || founds > 1) return std::nullopt;
  record.founds = founds == 1;
  record.candidate_name = text;
  return record;
}

std::vector<std::string> EncodeStoreNotice(const StoreNotice& notice) {
  const std::pair<std::string_view, uint64_t> numbers[] = {
      {"sequence", notice.sequence},
      {"store", notice.store},
      {"cluster", notice.cluster},
      {"replicates", notice.replicates},
      {"named", notice.named},
      {"streams", notice.has_streams},
      {"round", notice.round},
      {"asks", notice.asks},
      {"wanted", notice.wanted},
      {"candidate", notice.grant.candidate},
      {"candidate_round", notice.grant.round},
      {"unverified", notice.unverified},
      {"awaits_lineage", notice.awaits_lineage},
      {"skips_missing", notice.skips_missing},
  };
  std::vector<std::string> words;
  for (const auto& [key, number] : numbers) {
    if (number != 0) words.push_back(std::string(key) + '=' + std::to_string(number));
  }
  if (!notice.awaits.empty()) words.push_back("awaits=" + notice.awaits);
  for (const ListedRoute& route : notice.routes) {
    words.push_back("route=" + route.address + ' ' + route.server_id);
  }
  EncodeIncarnationNotice(notice.copies, words);
  return words;
}

std::optional<StoreNotice> DecodeStoreNotice(const std::vector<std::string>& words) {
  StoreNotice notice;
  for (const std::string& word : words) {
    const auto [key, value] = SplitAt(word, '=');
    if (!ReadNoticeWord(key, value, notice)) return std::nullopt;
  }
  if (notice.store == 0 || notice.store > kStoreIdMax) return std::nullopt;
  return notice;
}

}  // namespace martlet::cluster
