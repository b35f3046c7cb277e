#include "jetstream/overview/shared_subjects.h"

#include <algorithm>
#include <charconv>
#include <utility>

#include "base/go_text.h"
#include "base/hash.h"
#include "jetstream/account.h"
#include "jetstream/commit_path.h"
#include "json/reader.h"
#include "json/writer.h"
#include "subject/cluster_scope.h"
#include "subject/subject.h"

namespace martlet::jetstream {
namespace {

// Whether a publish can reach such a subject of streams in two clusters, other than by design.
bool CanBeShared(std::string_view subject) {
  return !subject::IsClusterScoped(subject) && !subject::IsMqttCopy(subject);
}

constexpr std::string_view kBucketStreamPrefix = "KV_";
constexpr std::string_view kKeysRoot = "$KV.";

// Whether the stream is a bucket that takes its keys on this subject. A mirror has no subjects, so
// a write cannot change it by mistake.
bool IsBucketSubject(std::string_view stream, std::string_view subject) {
  if (!stream.starts_with(kBucketStreamPrefix) || !subject.starts_with(kKeysRoot)) return false;
  stream.remove_prefix(kBucketStreamPrefix.size());
  subject.remove_prefix(kKeysRoot.size());
  return subject.starts_with(stream) && subject.substr(stream.size()) == ".>";
}

// The answers to STREAM.NAMES, whose subjects end with the number of their question.
struct NamesAnswers {
  void Take(const Incoming& message) {
    const std::string_view last = message.subject.substr(message.subject.rfind('.') + 1);
    size_t number = SIZE_MAX;
    std::from_chars(last.data(), last.data() + last.size(), number);
    if (number >= first_names.size() || first_names[number] == nullptr) return;
    std::string& name = *std::exchange(first_names[number], nullptr);
    (void)json::ReadObject(message.body, [&](std::string_view field, const json::Value& list) {
      if (field != "streams") return;
      name.clear();
      (void)json::ReadArray(list.text, [&](const json::Value& one) {
        if (name.empty() && one.text.size() <= kNameBytesMax && IsAssetName(one.text))
          name = one.text;
      });
    });
    if (++answered < first_names.size()) return;
    engine.awaiting.WakeAll();
    engine.host.WantWork();
  }

  EngineContext& engine;
  std::vector<std::string*> first_names = {};  // null: it is answered
  size_t answered = 0;
};

}  // namespace

SharedSubjects::Findings SharedSubjects::FindOverlaps(Context& asker) {
  constexpr uint64_t kWalkMs = 1000;
  std::map<AccountId, const StreamCatalog*> listings;
  for (const Account* const account : asker.engine.enabled_accounts()) {
    if (account->listing().totals().streams > 0) listings[account->id()] = &account->listing();
  }
  Findings found;
  const uint64_t end_ms = asker.engine.timers.now() + kWalkMs;
  Slice slice(asker);
  for (uint32_t place = 0; !listings.empty();) {
    std::vector<GatewayFilter> filters;
    place = asker.interest.WalkGatewayInterest(place, filters);
    asker.steps += Interest::kWalkedFilters;
    for (const auto& [account, cluster, filter] : filters) {
      const auto listing = listings.find(account);
      const bool is_for_keys = filter.starts_with(kKeysRoot);
      if (listing == listings.end() || !(is_for_keys || CanBeShared(filter))) continue;
      for (const std::string& name : listing->second->Names(filter)) {
        const auto config = listing->second->Find(name).config;
        if (config == nullptr) continue;
        asker.steps += config->subjects.size();
        for (const std::string& own : config->subjects) {
          const bool matters = is_for_keys ? IsBucketSubject(name, own) : CanBeShared(own);
          if (found.size() < kSubjectsMax && matters && subject::Overlap(own, filter))
            found[{account, name, cluster, own}].interest += base::HashBytes(filter, 0);
        }
      }
    }
    slice.YieldIfUsed();
    if (place == 0 || asker.engine.closes || asker.engine.timers.now() > end_ms) break;
  }
  return found;
}

void SharedSubjects::Ask(Context& asker) {
  constexpr uint64_t kTimeoutMs = 1000;
  constexpr uint64_t kSoonestMs = 1000;
  constexpr uint64_t kLatestMs = 300'000;
  const uint64_t now_ms = asker.engine.timers.now();
  std::vector<Findings::value_type*> due;
  for (Findings::value_type& one : findings_) {
    if (one.second.due_ms <= now_ms) due.push_back(&one);
  }
  if (due.empty()) return;
  std::ranges::stable_sort(due, {}, [](auto* one) { return one->second.due_ms; });
  due.resize(std::min(due.size(), kQuestionsMax));

  NamesAnswers answers = {asker.engine};
  const EngineContext::Receiver receiver = {.handler = Handler::Bind<&NamesAnswers::Take>(&answers),
                                            .context = &asker,
                                            .is_client = true,
                                            .is_immediate = true};
  const std::string inbox = "$JSC.R." + asker.NewId() + ".";
  std::map<AccountId, Inlet> inlets;
  for (Findings::value_type* const one : due) {
    auto& [key, finding] = *one;
    // A new stream may have its interest before it is listed.
    finding.due_ms = now_ms + std::clamp(now_ms - finding.changed_ms, kSoonestMs, kLatestMs);
    const std::string request =
        subject::QualifiedFilter("$JS.API.STREAM.NAMES", subject::DomainOfCluster(key.cluster));
    if (!asker.interest.IsWanted(key.account, request, Audience::kAnybody, {})) continue;
    inlets.try_emplace(key.account, asker.engine, key.account, inbox + "*", receiver);
    std::string body = R"({"subject":)";
    json::AppendQuoted(key.subject, body);
    asker.outbox.Send({.account = key.account,
                       .subject = request,
                       .reply = inbox + std::to_string(answers.first_names.size()),
                       .body = body + "}",
                       .purpose = Purpose::kEvent,
                       .is_request = true});
    answers.first_names.push_back(&finding.theirs);
  }
  // The outbox would hold them until the turn ends.
  asker.commits->Commit();
  asker.outbox.Collect();
  asker.engine.Await(kTimeoutMs, [&] { return answers.answered == answers.first_names.size(); });
}

void SharedSubjects::Diagnose(Context& asker, std::vector<metrics::Diagnosis>& out) {
  const Findings before = std::exchange(findings_, FindOverlaps(asker));
  for (auto& [key, finding] : findings_) {
    const auto known = before.find(key);
    if (known != before.end() && known->second.interest == finding.interest) {
      finding = known->second;
    } else {
      finding.changed_ms = asker.engine.timers.now();
    }
  }
  Ask(asker);

  AccountNames names;
  for (const Account* const account : asker.engine.enabled_accounts())
    names[account->id()] = account->name();
  ReportSubjects(names, out);
  ReportBuckets(names, out);
}

void SharedSubjects::ReportSubjects(AccountNames& names,
                                    std::vector<metrics::Diagnosis>& out) const {
  constexpr auto kWarning = metrics::Diagnosis::Severity::kWarning;
  size_t count = 0;
  const Key* last = nullptr;
  for (const auto& [key, finding] : findings_) {
    const bool is_told = last != nullptr && last->account == key.account &&
                         last->stream == key.stream && last->cluster == key.cluster;
    if (finding.theirs.empty() || is_told || IsBucketSubject(key.stream, key.subject)) continue;
    last = &key;
    if (++count > kNamedMax) continue;
    out.push_back({"shared_subject", kWarning,
                   "The stream " + key.stream + " of account " + names[key.account] +
                       " and the stream " + finding.theirs + " in cluster " + key.cluster +
                       " both listen on subjects of " + base::GoQuote(key.subject) +
                       ". Both may store and acknowledge one message.",
                   "Give them different subjects, or make one a mirror of the other."});
  }
  if (count > kNamedMax) {
    out.push_back({"shared_subject", kWarning,
                   "More streams share subjects with another cluster: " +
                       std::to_string(count - kNamedMax) + ".",
                   "Give them different subjects."});
  }
}

// A bucket for each region is a sound design with other clients, so this is no warning.
void SharedSubjects::ReportBuckets(AccountNames& names,
                                   std::vector<metrics::Diagnosis>& out) const {
  constexpr auto kInfo = metrics::Diagnosis::Severity::kInfo;
  size_t count = 0;
  for (const auto& [key, finding] : findings_) {
    if (finding.theirs != key.stream || !IsBucketSubject(key.stream, key.subject)) continue;
    if (++count > kNamedMax) continue;
    out.push_back(
        {.kind = "same_bucket_name",
         .severity = kInfo,
         .text = "The bucket " + key.stream.substr(kBucketStreamPrefix.size()) + " of account " +
                 names[key.account] + " has a namesake in cluster " + key.cluster +
                 ". A client here that writes keys without their domain, as nats-py does, "
                 "changes this cluster's bucket even if it has opened the other one.",
         .fix = "Connect such writers to the bucket's cluster, or give the buckets different "
                "names.",
         .account = names[key.account],
         .stream = key.stream});
  }
  if (count > kNamedMax) {
    out.push_back({"same_bucket_name", kInfo,
                   "More buckets have a namesake in another cluster: " +
                       std::to_string(count - kNamedMax) + ".",
                   "Give them different names."});
  }
}

}  // namespace martlet::jetstream
