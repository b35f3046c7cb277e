#include "companion/tune/journal.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include <absl/status/statusor.h>
#include <absl/strings/str_cat.h>

#include "host/kernel_text.h"
#include "json/reader.h"
#include "json/writer.h"

namespace martlet::tune {
namespace {

// FNV-1a. It detects damage; the file's owner and mode protect against intent.
uint64_t Checksum(std::string_view text) {
  uint64_t sum = 0xcbf29ce484222325;
  for (const char c : text) sum = (sum ^ static_cast<unsigned char>(c)) * 0x100000001b3;
  return sum;
}

using Members = std::map<std::string, std::string>;

std::string LineOf(const Members& members) {
  std::string line;
  json::Writer json(line);
  json.BeginObject();
  for (const auto& [name, value] : members) json.Member(name, value);
  json.EndObject();
  return line + "\n";
}

}  // namespace

std::string FormatJournal(const Journal& journal) {
  const Origin& origin = journal.origin;
  std::string text = LineOf({{"version", "1"},
                             {"machine", origin.machine},
                             {"boot", origin.boot},
                             {"network_namespace", origin.network_namespace}});
  for (const Entry& entry : journal.entries) {
    Members members = {{"path", entry.path}, {"after", entry.after}};
    if (entry.before) members["before"] = *entry.before;
    text += LineOf(members);
  }
  return absl::StrCat(text, "checksum ", absl::Hex(Checksum(text)));
}

absl::StatusOr<Journal> ParseJournal(std::string_view text) {
  Journal journal;
  for (const std::string& line : host::Split(text, "\n")) {
    Members members;
    const auto keep = [&](std::string_view name, const json::Value& value) {
      members.emplace(name, value.text);
    };
    if (!json::ReadObject(line, keep).ok()) break;
    if (members.contains("version")) {
      journal.origin = {members["machine"], members["boot"], members["network_namespace"]};
      continue;
    }
    journal.entries.push_back({.path = members["path"], .after = members["after"]});
    if (members.contains("before")) journal.entries.back().before = members["before"];
  }
  const auto escapes = [](const Entry& entry) {
    return !entry.path.starts_with('/') || host::Mentions(entry.path, "/..");
  };
  if (FormatJournal(journal) != text || std::ranges::any_of(journal.entries, escapes)) {
    return absl::DataLossError(
        "is damaged: restore the values that it lists by hand, then remove it");
  }
  return journal;
}

absl::StatusOr<Journal> Adopt(Journal journal, const Origin& here) {
  if (journal.origin.machine != here.machine)
    return absl::FailedPreconditionError("was written on another machine: remove it");
  if (journal.origin.boot != here.boot) {
    std::erase_if(journal.entries,
                  [](const Entry& entry) { return !entry.path.starts_with("/etc/"); });
  } else if (journal.origin != here) {
    return absl::FailedPreconditionError(
        "was written in another network namespace: run this there, or use --journal");
  }
  journal.origin = here;
  return journal;
}

}  // namespace martlet::tune
