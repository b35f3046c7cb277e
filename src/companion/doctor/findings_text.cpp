#include "companion/doctor/findings_text.h"

#include <algorithm>
#include <cstddef>
#include <set>
#include <string>
#include <vector>

#include <absl/strings/str_cat.h>
#include <absl/strings/str_format.h>
#include <absl/strings/str_join.h>
#include <absl/strings/str_replace.h>

#include "base/cpu_list.h"
#include "companion/doctor/checks.h"
#include "companion/doctor/settings.h"
#include "companion/doctor/setup_file.h"
#include "json/writer.h"

namespace martlet::doctor {
namespace {

struct StateLook {
  State state;
  const char* name;
  int colour;
};
constexpr StateLook kLooks[] = {{State::kBad, "bad", 31},         {State::kWarn, "warn", 33},
                                {State::kUnknown, "unknown", 35}, {State::kNote, "note", 36},
                                {State::kGood, "good", 32},       {State::kSkipped, "skipped", 2}};

const StateLook& LookOf(State state) {
  return *std::ranges::find(kLooks, state, &StateLook::state);
}

Texts IdsIn(const Results& results, State state) {
  Texts ids;
  for (const Result& result : results) {
    if (result.finding.state == state) ids.emplace_back(result.check->id);
  }
  return ids;
}

std::string CostText(const Check& check) {
  const auto [from, to] = check.cost_us;
  if (to == 0) return "";
  return to < 1000 ? absl::StrCat(from, "-", to, " us")
                   : absl::StrCat(from / 1000, "-", to / 1000, " ms");
}

std::string TuneCommand(const Result& result, const std::string& flags) {
  const bool pauses = std::ranges::any_of(result.finding.changes, PausesLink);
  return absl::StrCat("martlet tune --apply", flags, pauses ? " --link-may-pause" : "", " --only ",
                      result.check->id);
}

Texts StepsNow(const Result& result, const std::string& flags, size_t commands_max) {
  const std::vector<host::Change>& changes = result.finding.changes;
  Texts steps;
  if (changes.size() > commands_max || (!changes.empty() && IsOwnFile(changes[0].path))) {
    steps = {TuneCommand(result, flags)};
  } else {
    for (const host::Change& change : changes) steps.push_back(CommandFor(change));
  }
  for (const std::string& step : result.finding.advice)
    steps.push_back(absl::StrReplaceAll(step, {{" --only", flags + " --only"}}));
  return steps;
}

Texts StepsForGood(const Result& result, const std::string& flags) {
  Texts steps = result.finding.lasting_advice;
  if (!result.finding.changes.empty() ||
      (result.check->is(kInUnit) && result.finding.state >= State::kWarn)) {
    steps.insert(steps.begin(), TuneCommand(result, " --persist" + flags));
  }
  return steps;
}

std::string Labelled(const char* label, const Texts& lines) {
  std::string text;
  for (const std::string& line : lines)
    text += absl::StrFormat("%25s%-10s%s\n", "", text.empty() ? label : "", line);
  return text;
}

std::string ResultText(const Result& result, const std::string& flags, TextStyle style) {
  const StateLook& look = LookOf(result.finding.state);
  std::string text = absl::StrFormat("%-8s", look.name);
  if (style.colour) text = absl::StrCat("\x1b[", look.colour, "m", text, "\x1b[0m");
  text += absl::StrFormat("%-17s%s\n", result.check->id, result.finding.found);
  if (look.state < State::kWarn && !(style.all && look.state == State::kNote)) return text;
  const std::string cost = CostText(*result.check);
  return text +
         Labelled("why", {result.check->why + (cost.empty() ? "" : " (about " + cost + ")")}) +
         Labelled("now", StepsNow(result, flags, style.all ? SIZE_MAX : 4)) +
         Labelled("for good", StepsForGood(result, flags));
}

template <class List>
void WriteList(json::Writer& json, const char* name, const List& list) {
  json.Key(name);
  json.BeginArray();
  for (const auto& value : list) json.Value(value);
  json.EndArray();
}

void WriteResult(json::Writer& json, const Result& result, const std::string& flags) {
  const bool skipped = result.finding.state == State::kSkipped;
  json.BeginObject();
  json.Member("id", result.check->id);
  json.Member("state", LookOf(result.finding.state).name);
  json.Member("found", skipped ? "" : result.finding.found);
  json.Member("wanted", result.check->wanted);
  json.Member("why", result.check->why);
  WriteList(json, "cost_us", result.check->cost_us);
  WriteList(json, "now", StepsNow(result, flags, SIZE_MAX));
  WriteList(json, "persist", StepsForGood(result, flags));
  json.Member("skipped", skipped ? result.finding.found : "");
  json.EndObject();
}

}  // namespace

std::string FindingsText(const Results& results, const host::Setup& setup, const std::string& flags,
                         TextStyle style) {
  std::string text = absl::StrCat(
      setup.pid == 0 ? "For a server" : absl::StrCat("For server ", setup.pid),
      " with the profile ", ProfileName(setup.profile), ", shards on CPUs ",
      base::FormatCpuList(setup.UsedCpus()),
      ", cards: ", setup.cards.empty() ? "none" : absl::StrJoin(setup.cards, ", "), "\n");
  Texts counts;
  std::set<std::string> reasons;
  for (const StateLook& look : kLooks) {
    for (const Result& result : results) {
      if (result.finding.state != look.state) continue;
      if (style.all || look.state > State::kGood) text += ResultText(result, flags, style);
      if (look.state == State::kSkipped) reasons.insert(result.finding.found);
    }
    if (const size_t count = IdsIn(results, look.state).size())
      counts.push_back(absl::StrCat(count, " ", look.name));
  }
  return absl::StrCat(text, absl::StrJoin(counts, ", "), reasons.empty() ? "" : ": ",
                      absl::StrJoin(reasons, "; "), "\n");
}

std::string FindingsJson(const Results& results, const host::Setup& setup, const std::string& flags,
                         host::Tree& tree) {
  std::string text;
  json::Writer json(text, json::Writer::Layout::kIndented);
  json.BeginObject();
  json.Member("version", 1);
  json.Key("machine");
  json.BeginObject();
  json.Member("virtual", host::IsVirtualMachine(tree));
  json.Member("container", host::IsContainer(tree));
  json.Member("profile", ProfileName(setup.profile));
  json.Member("shard_cpus", base::FormatCpuList(setup.shard_cpus));
  json.Member("control_cpus", base::FormatCpuList(setup.control_cpus));
  json.Member("pid", setup.pid);
  WriteList(json, "cards", setup.cards);
  json.EndObject();
  json.Key("checks");
  json.BeginArray();
  for (const Result& result : results) WriteResult(json, result, flags);
  json.EndArray();
  json.Key("summary");
  json.BeginObject();
  for (const StateLook& look : kLooks) json.Member(look.name, IdsIn(results, look.state).size());
  json.EndObject();
  json.EndObject();
  return text + "\n";
}

std::string VerdictText(const Results& results) {
  Texts parts;
  for (const StateLook& look : kLooks) {
    const Texts ids = IdsIn(results, look.state);
    if (look.state > State::kGood && !ids.empty())
      parts.push_back(absl::StrCat(look.name, ": ", absl::StrJoin(ids, ", ")));
  }
  return parts.empty() ? "no findings" : absl::StrJoin(parts, "; ");
}

int ExitStatus(const Results& results) {
  State worst = State::kGood;
  for (const Result& result : results) worst = std::max(worst, result.finding.state);
  if (worst == State::kBad) return 1;
  return worst >= State::kUnknown ? 2 : 0;
}

std::string ChecksMarkdown(const Checks& checks) {
  std::string text =
      "| Check | Wants | Otherwise | Estimated delay | Only |\n|---|---|---|---|---|\n";
  for (const Check* check : checks) {
    Texts only;
    if (check->is(kForLatency)) only.emplace_back("latency");
    if (check->is(kMetalOnly)) only.emplace_back("metal");
    if (check->is(kGuestOnly)) only.emplace_back("guest");
    if (check->is(kHostWide)) only.emplace_back("host");
    absl::StrAppend(&text, "| `", check->id, "` | ", check->wanted, " | ", check->why, " | ",
                    CostText(*check), " | ", absl::StrJoin(only, ", "), " |\n");
  }
  return text;
}

}  // namespace martlet::doctor
