#include "cluster/incarnation.h"

#include <absl/strings/str_cat.h>
#include <absl/strings/str_join.h>

#include "cluster/words.h"

namespace martlet::cluster {
namespace {

// Stores whose snapshots are taken together may still be on both sides of one step.
constexpr uint64_t kAgeTolerance = 1;
// More than this version writes, so that a later one can raise its bounds.
constexpr size_t kEntriesMax = 1024;

std::string TextOf(const Incarnation& one) {
  return absl::StrCat(one.number, " ", one.token, " ", one.age);
}

void AddNumberWord(std::string_view key, uint64_t number, std::vector<std::string>& words) {
  if (number != 0) words.push_back(std::string(key) + '=' + std::to_string(number));
}

void AddHistory(const History& history, std::vector<std::string>& words) {
  for (const Incarnation& one : history) words.push_back("incarnation=" + TextOf(one));
}

void AddTable(const char* key, const Incarnations& table, std::vector<std::string>& words) {
  for (const auto& [lineage, one] : table) {
    words.push_back(absl::StrCat(key, "=", lineage, " ", TextOf(one)));
  }
}

bool ReadIncarnation(std::string_view text, Incarnation& one) {
  return TakeNumber(text, one.number) && TakeNumber(text, one.token) && ReadNumber(text, one.age) &&
         one.number <= kCountMax && one.age <= kCountMax;
}

bool ReadHistoryEntry(std::string_view text, History& history) {
  Incarnation one;
  if (!ReadIncarnation(text, one)) return false;
  if (!history.empty() && one.number != history.back().number + 1) return false;
  history.push_back(one);
  return history.size() <= kEntriesMax;
}

bool ReadTableEntry(std::string_view text, Incarnations& table) {
  Lineage lineage = 0;
  return TakeNumber(text, lineage) && ReadIncarnation(text, table[lineage]) &&
         table.size() <= kEntriesMax;
}

template <class Enum>
bool TakeEnum(std::string_view& text, Enum last, Enum& value) {
  uint64_t number = 0;
  if (!TakeNumber(text, number) || number > static_cast<uint64_t>(last)) return false;
  value = static_cast<Enum>(number);
  return true;
}

bool ReadRecordWord(std::string_view key, std::string_view value, IncarnationRecord& record) {
  if (key == "lineage") return ReadNumber(value, record.lineage);
  if (key == "incarnation") return ReadHistoryEntry(value, record.history);
  if (key == "outdated") return ReadFlag(value, record.outdated);
  if (key == "chosen") return ReadFlag(value, record.chosen);
  if (key == "witnessed") return ReadFlag(value, record.witnessed);
  if (key == "seen") return ReadNumber(value, record.starts_seen);
  if (key == "new_holder") return ReadFlag(value, record.is_new_holder);
  return key != "other" || ReadTableEntry(value, record.others);
}

}  // namespace

bool Continues(const History& history, const Incarnation& known) {
  if (history.empty() || known.number > history.back().number) return false;
  // The witness has been away for longer than the history reaches.
  if (known.number < history.front().number) return true;
  const Incarnation& own = history[known.number - history.front().number];
  return own.token == known.token && known.age <= own.age + kAgeTolerance;
}

bool Continues(const History& history, Lineage lineage, const Incarnations& known) {
  const auto found = known.find(lineage);
  return found == known.end() || Continues(history, found->second);
}

// A word on each line. The name of the holder is last, because it may contain anything.
std::string EncodeIncarnationRecord(const IncarnationRecord& record) {
  std::vector<std::string> words;
  AddNumberWord("lineage", record.lineage, words);
  AddHistory(record.history, words);
  AddNumberWord("outdated", record.outdated ? 1 : 0, words);
  AddNumberWord("chosen", record.chosen ? 1 : 0, words);
  AddNumberWord("witnessed", record.witnessed ? 1 : 0, words);
  AddNumberWord("seen", record.starts_seen, words);
  AddNumberWord("new_holder", record.is_new_holder ? 1 : 0, words);
  AddTable("other", record.others, words);
  words.push_back(absl::StrCat("holder=", record.holder.lineage, " ", record.holder.name));
  return absl::StrJoin(words, "\n");
}

std::optional<IncarnationRecord> DecodeIncarnationRecord(std::string_view text) {
  constexpr std::string_view kLast = "holder=";
  IncarnationRecord record;
  while (!text.starts_with(kLast)) {
    const auto [word, rest] = SplitAt(text, '\n');
    const auto [key, value] = SplitAt(word, '=');
    if (rest.empty() || !ReadRecordWord(key, value, record)) return std::nullopt;
    text = rest;
  }
  text.remove_prefix(kLast.size());
  if (!TakeNumber(text, record.holder.lineage)) return std::nullopt;
  record.holder.name = text;
  return record;
}

void EncodeIncarnationNotice(const IncarnationNotice& notice, std::vector<std::string>& words) {
  AddNumberWord("witness", 1, words);  // 0.4.0 asks for it
  AddNumberWord("phase", static_cast<uint64_t>(notice.phase), words);
  AddNumberWord("lineage", notice.lineage, words);
  AddHistory(notice.history, words);
  AddNumberWord("moved", notice.moved ? 1 : 0, words);
  AddNumberWord("chosen", notice.chosen ? 1 : 0, words);
  AddNumberWord("seen", notice.starts_seen, words);
  AddTable("recorded", notice.recorded, words);
  AddTable("newer", notice.newer, words);
  for (const auto& [id, testimony] : notice.testimony) {
    words.push_back(absl::StrCat("testimony=", static_cast<int>(testimony), " ", id));
  }
}

bool DecodeIncarnationWord(std::string_view key, std::string_view value,
                           IncarnationNotice& notice) {
  if (key == "phase") return TakeEnum(value, StorePhase::kRefused, notice.phase);
  if (key == "lineage") return ReadNumber(value, notice.lineage);
  if (key == "incarnation") return ReadHistoryEntry(value, notice.history);
  if (key == "moved") return ReadFlag(value, notice.moved);
  if (key == "chosen") return ReadFlag(value, notice.chosen);
  if (key == "seen") return ReadNumber(value, notice.starts_seen);
  if (key == "recorded") return ReadTableEntry(value, notice.recorded);
  if (key == "newer") return ReadTableEntry(value, notice.newer);
  if (key != "testimony") return true;
  Testimony testimony = Testimony::kClear;
  if (!TakeEnum(value, Testimony::kCopy, testimony)) return false;
  notice.testimony[std::string(value)] = testimony;
  return notice.testimony.size() <= kEntriesMax;
}

}  // namespace martlet::cluster
