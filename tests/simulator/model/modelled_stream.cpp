#include "model/modelled_stream.h"

#include <absl/strings/match.h>
#include <absl/strings/str_cat.h>
#include <absl/strings/str_split.h>
#include <absl/strings/substitute.h>

#include "os/trace.h"
#include "store_files.h"
#include "workloads/workloads.h"

namespace martlet::simulator {
namespace {

void NoteSequence(uint64_t& known, uint64_t sequence) {
  if (known != 0 && known != sequence)
    Fail("a message is stored twice", absl::StrCat("MODEL ", known, " and ", sequence));
  known = sequence;
}

}  // namespace

ModelledStream::ModelledStream(World& world, Chance& chance, bool is_long, int replicas)
    : world_(world), chance_(chance), client_(world, chance, "modeller"), is_long_(is_long) {
  const bool compresses = storage_.ends_with("file\"") && chance.OneIn(4);
  std::string fields = absl::Substitute(
      R"("subjects":["m.>"],"allow_direct":true,$0,"max_msgs":$1,"max_bytes":$2,)"
      R"("max_msgs_per_subject":$3,"max_age":$4,"duplicate_window":$5,"allow_msg_ttl":$6,)"
      R"("allow_rollup_hdrs":$7,"compression":"$8")",
      storage_, limits_.messages, limits_.bytes, limits_.per_subject, max_age_,
      max_age_ != 0 ? max_age_ : 3600 * kSecond, expires_, allows_rollups_,
      compresses ? "s2" : "none");
  if (republishes_) {
    fields += R"(,"republish":{"src":"m.>","dest":"again.>"})";
    // A copy of a message that a crash then takes back would name a sequence that changes.
    client_.Subscribe("again.>", [this](const Message& copy) {
      CheckContent(ToNumber(copy.Header("Nats-Sequence")), copy.Header("Nats-Subject"), copy);
    });
  }
  Trace("plan", fields);
  CreateStream(world, chance, {"MODEL", fields}, replicas);
  client_.Idle(kInterestTime);
}

StreamModel::Limits ModelledStream::PickLimits() {
  const auto pick = [&](int64_t low, int64_t high) {
    return !expires_ && chance_.OneIn(3) ? chance_.Spread(low, high) : -1;
  };
  if (is_long_) return {.messages = pick(2000, 4000)};
  return {pick(3, 300), pick(110'000, 1'000'000), pick(1, 100)};
}

std::string ModelledStream::PickSubject() {
  const char* const kind = chance_.Pick({"a", "b", "c"});
  return absl::StrCat("m.", kind, ".", 100 + chance_.Between(1, keys_));
}

std::string ModelledStream::PickFilter() {
  return chance_.OneIn(2) ? PickSubject() : chance_.Pick({"m.>", "m.a.*", "m.b.*"});
}

uint64_t ModelledStream::PickSequence() {
  return model_.last() - chance_.Bits() % std::min(model_.last(), chance_.Pick({10UL, UINT64_MAX}));
}

std::vector<Message> ModelledStream::AskAll(const std::vector<Request>& requests,
                                            const NatsClient::Errors& expected) {
  std::vector<uint64_t> ids;
  ids.reserve(requests.size());
  for (const auto& [subject, body, headers] : requests) {
    if (headers.empty()) Trace(client_.Label(), absl::StrCat("asks ", subject, " ", body));
    ids.push_back(client_.StartRequest(subject, body, headers));
  }
  std::vector<Message> answers;
  for (const auto& [subject, body, headers] : requests) {
    const std::optional<Message> answer = client_.FinishRequest(ids[answers.size()], expected);
    answers.push_back(answer ? *answer : client_.Retry(subject, body, expected, headers));
  }
  return answers;
}

void ModelledStream::RunRound() {
  if (chance_.OneIn(30)) client_.Reconnect();
  if (model_.last() == 0) return PublishSome();
  if (chance_.OneIn(removal_odds_)) return RemoveSome();
  if (!chance_.OneIn(3)) return PublishSome();
  chance_.OneIn(3) ? CheckState() : GetSome();
}

ModelledStream::Publish& ModelledStream::NewPublish() {
  const std::string id = absl::StrCat("m", published_.size());
  Publish& publish =
      published_[id] = {{PickSubject(), (is_long_ ? id + " " : Padded(id, chance_)) + id,
                         "Nats-Msg-Id: " + id + "\r\n"},
                        max_age_};
  if (expires_ && chance_.OneIn(2)) {
    publish.lifetime = chance_.Between(1, max_age_ != 0 ? max_age_ / kSecond : 40) * kSecond;
    absl::StrAppend(&publish.headers, "Nats-TTL: ", publish.lifetime / kSecond, "\r\n");
  }
  if (allows_rollups_ && chance_.OneIn(10)) {
    publish.rolls_up = chance_.OneIn(10) ? ">" : publish.subject;
    publish.headers += publish.rolls_up == ">" ? "Nats-Rollup: all\r\n" : "Nats-Rollup: sub\r\n";
  }
  Trace(client_.Label(), absl::StrCat("publishes ", publish.subject, " ", publish.headers));
  return publish;
}

void ModelledStream::PublishSome() {
  const Time began = Now();
  std::vector<Publish*> window;
  // An application repeats an old one, whose message may be long gone.
  if (max_age_ == 0 && !published_.empty() && chance_.OneIn(3) &&
      std::ranges::none_of(world_.deployment.all, &Node::has_dropped_ids))
    window.push_back(&published_.at(absl::StrCat("m", chance_.Bits() % published_.size())));
  if (!window.empty()) Trace(client_.Label(), "publishes again " + window.front()->headers);
  const bool floods = is_long_ && model_.last() < 4000;
  for (int64_t left = floods ? chance_.Between(100, 400) : chance_.Spread(1, 6); left > 0; --left)
    window.push_back(&NewPublish());
  std::vector<Request> requests(window.size());
  std::ranges::transform(window, requests.begin(), [](const Request* one) { return *one; });
  const bool has_old = window.front()->sequence != 0;
  for (auto publish = window.begin(); const Message& ack : AskAll(requests))
    NoteSequence((*publish++)->sequence, ack.Number("seq"));
  if (has_old) window.erase(window.begin());
  if (!world_.IsCalmSince(began)) std::ranges::sort(window, {}, &Publish::sequence);
  for (const Publish* const publish : window) Enter(*publish, began);
}

void ModelledStream::Enter(const Publish& publish, Time began) {
  while (publish.sequence > model_.last() + 1 && world_.MayHaveGaps()) model_.Skip();
  if (publish.sequence != model_.last() + 1)
    Fail("a publish has a wrong sequence",
         absl::StrCat(publish.sequence, " after ", model_.last()));
  // What nats-server counts for a message, and the first and last line of its headers.
  const int64_t overhead = (storage_.ends_with("file\"") ? 34 : 16) + 12;
  StreamModel::Stored stored = {
      publish.subject,
      overhead + std::ssize(publish.subject + publish.headers) + std::ssize(publish.body)};
  if (publish.lifetime != 0) {
    const Time skew = world_.has_failures() ? 2 * kClockJumpMax : 0;
    stored.stays_until = began + publish.lifetime - skew;
    stored.gone_from = Now() + publish.lifetime + skew;
  }
  model_.Append(std::move(stored), Now());
  if (!publish.rolls_up.empty()) model_.Purge(publish.rolls_up, publish.sequence, 0, Now());
}

void ModelledStream::RemoveSome() {
  const std::string filter = PickFilter();
  const auto purge = [&](const char* field, auto value) {
    return Request{"$JS.API.STREAM.PURGE.MODEL",
                   absl::Substitute(R"({"filter":"$0","$1":$2})", filter, field, value)};
  };
  // A late copy of this one would remove more.
  if (!world_.has_failures() && !expires_ && chance_.OneIn(6)) {
    const int64_t keep = chance_.Between(0, 5);
    AskAll({purge("keep", keep)});
    return model_.Purge(filter, UINT64_MAX, keep, Now());
  }
  std::vector<Request> requests;
  const uint64_t below = chance_.OneIn(is_long_ ? 6 : 2) ? PickSequence() + 1 : 0;
  // The commit of a deletion would cover the purge too.
  const bool purges_alone = below != 0 && chance_.OneIn(2);
  std::vector<uint64_t> deleted(purges_alone ? 0 : static_cast<size_t>(chance_.Between(1, 3)));
  std::vector<bool> erases;
  for (uint64_t& sequence : deleted) {
    sequence = PickSequence();
    erases.push_back(chance_.OneIn(4));
    requests.push_back({"$JS.API.STREAM.MSG.DELETE.MODEL",
                        absl::Substitute(R"({"seq":$0,"no_erase":$1})", sequence, !erases.back())});
  }
  if (below != 0) requests.push_back(purge("seq", below));
  const std::vector<Message> answers = AskAll(requests, /*it is not there*/ {10043, 10057});
  for (size_t at = 0; at < deleted.size(); ++at) {
    model_.Remove(deleted[at], Now());
    if (erases[at] && JsonField(answers[at].body, "success") == "true") erased_.insert(deleted[at]);
    if (!world_.has_failures() && absl::StrContains(answers[at].body, "not yet erased"))
      Fail("an erasure takes too long", answers[at].body);
  }
  model_.Purge(filter, below, 0, Now());
  if (world_.faults == Faults::kNone && !world_.moved_streams.contains("MODEL")) CheckErased();
}

// Republished copies and dead letters have further headers, so they are not found.
void ModelledStream::CheckErased() {
  if (erased_.empty()) return;
  std::vector<std::pair<std::string, const Publish*>> wanted;
  for (const auto& [id, publish] : published_) {
    if (erased_.contains(publish.sequence))
      wanted.emplace_back("NATS/1.0\r\n" + publish.headers + "\r\n", &publish);
  }
  erased_.clear();
  for (Node* const node : world_.deployment.all) {
    if (node->is_gone) continue;
    for (const auto& file : FindFiles(node->host, "/store", [](auto) { return true; })) {
      const std::string text = ContentOf(node->host, file);
      for (const auto& [headers, publish] : wanted) {
        for (size_t at = 0; (at = text.find(headers, at)) != text.npos;) {
          at += headers.size();
          // An entry has the size of the body in between.
          const std::string_view behind =
              std::string_view(text).substr(at, publish->body.size() + 4);
          if (behind.contains(publish->body))
            Fail("an erased message is in a file",
                 absl::StrCat(publish->sequence, " in ", file.name, " of ", node->host.name));
        }
      }
    }
  }
}

void ModelledStream::CheckContent(uint64_t sequence, const std::string& subject,
                                  const Message& message) {
  const auto found = published_.find(message.Id());
  if (found == published_.end() || found->second.subject != subject ||
      found->second.body != message.body)
    Fail("a message has changed", absl::StrCat(sequence, " ", message.Describe()));
  NoteSequence(found->second.sequence, sequence);
}

void ModelledStream::GetSome() {
  const Time began = Now();
  const uint64_t from = PickSequence();
  const std::string filter = PickFilter();
  const std::string get = "$JS.API.DIRECT.GET.MODEL";
  const std::vector<Message> answers =
      AskAll({{get, absl::Substitute(R"({"seq":$0})", from)},
              {get, absl::Substitute(R"({"seq":$0,"next_by_subj":"$1"})", from, filter)},
              {get, absl::Substitute(R"({"last_by_subj":"$0"})", filter)}},
             {404});
  // The answer must be the first of the candidates that has not expired.
  const auto check = [&](const Message& answer, const std::vector<uint64_t>& candidates) {
    const uint64_t got = ToNumber(answer.Header("Nats-Sequence"));
    if (got != 0) CheckContent(got, answer.Header("Nats-Subject"), answer);
    const auto wanted = std::ranges::find_if(
        candidates, [&](uint64_t one) { return one == got || model_.MustHave(one, Now()); });
    if (got != (wanted == candidates.end() ? 0 : *wanted) || model_.MustLack(got, began))
      Fail("a get differs from the model", absl::StrCat(answer.subject, " has ", got));
  };
  std::vector<uint64_t> matching;
  for (const auto& [sequence, message] : model_.messages()) {
    if (Matches(filter, message.subject)) matching.push_back(sequence);
  }
  check(answers[0], {from});
  check(answers[1], {std::ranges::lower_bound(matching, from), matching.end()});
  check(answers[2], {matching.rbegin(), matching.rend()});
}

void ModelledStream::CheckState() {
  const Time began = Now();
  const Message info = client_.Retry("$JS.API.STREAM.INFO.MODEL", R"({"subjects_filter":">"})");
  // Without a leader, any replica answers with what it has.
  if (!world_.IsCalmSince(began) && !JsonField(info.body, "cluster").empty() &&
      JsonField(info.body, "cluster.leader").empty())
    return;
  const auto& messages = model_.messages();
  std::set<std::string_view> subjects;
  for (const auto& [sequence, message] : messages) subjects.insert(message.subject);
  std::map<std::string, uint64_t> expected = {{"last_seq", model_.last()}};
  if (!expires_) {
    expected.insert(
        {{"messages", messages.size()},
         {"bytes", model_.bytes()},
         {"num_subjects", subjects.size()},
         {"first_seq", messages.empty() ? model_.last() + 1 : messages.begin()->first}});
  }
  for (const auto& [field, value] : expected) {
    if (const uint64_t got = info.Number("state." + field); got != value)
      Fail("a state differs from the model",
           absl::StrCat("MODEL ", field, " is ", got, ", not ", value));
  }
  if (const std::string lost = JsonField(info.body, "state.lost.msgs");
      lost.starts_with('[') && std::ranges::none_of(world_.deployment.all, &Node::has_torn_commit))
    Fail("a loss is reported", lost);
}

std::set<uint64_t> ModelledStream::Replay(const std::string& reader, const std::string& fields) {
  std::set<uint64_t> found;
  for (const Message& message : ReadStream(world_, chance_, "MODEL", reader, fields)) {
    CheckContent(message.StreamSequence(), message.subject, message);
    found.insert(message.StreamSequence());
  }
  return found;
}

// As a watcher of a bucket, and as a reader that begins in the middle.
void ModelledStream::CheckSelections(const std::string& reader) {
  const std::string filter = PickFilter();
  const uint64_t from = PickSequence();
  const bool is_watcher = chance_.OneIn(2);
  std::map<std::string, uint64_t> last_of;
  std::set<uint64_t> expected;
  for (const auto& [sequence, message] : model_.messages()) {
    if (!Matches(filter, message.subject) || (!is_watcher && sequence < from)) continue;
    if (is_watcher) expected.erase(std::exchange(last_of[message.subject], sequence));
    expected.insert(sequence);
  }
  const std::string fields =
      absl::Substitute(R"(,"filter_subject":"$0","deliver_policy":$1)", filter,
                       is_watcher ? R"("last_per_subject")"
                                  : absl::StrCat(R"("by_start_sequence","opt_start_seq":)", from));
  const std::string counter = reader + "-count";
  client_.CreateConsumer("MODEL", counter, R"("ack_policy":"none")" + fields);
  const uint64_t pending =
      client_.Retry("$JS.API.CONSUMER.INFO.MODEL." + counter, "").Number("num_pending");
  if (pending != expected.size() || Replay(reader + "-some", fields) != expected)
    Fail("a selection differs from the model",
         absl::StrCat(fields, " has ", pending, " of ", expected.size()));
}

void ModelledStream::CheckLossIsReported() {
  client_.Reconnect();
  std::set<uint64_t> known = Replay("damaged");
  const Message info = client_.Retry("$JS.API.STREAM.INFO.MODEL", "");
  for (const auto lost :
       absl::StrSplit(JsonField(info.body, "state.lost.msgs"), absl::ByAnyChar("[,]")))
    known.insert(ToNumber(std::string(lost)));
  // docs/failures.md: a removed "message returns, and the stream's limits may remove older ones".
  uint64_t last_returned = 0;
  for (const uint64_t sequence : known) {
    if (model_.has_limits() && !model_.messages().contains(sequence)) last_returned = sequence;
  }
  for (const auto& [sequence, message] : model_.messages()) {
    if (model_.MustHave(sequence, Now()) && !known.contains(sequence) && sequence > last_returned)
      Fail("a loss is not reported", absl::StrCat(sequence));
  }
  if (info.Number("state.last_seq") < model_.last())
    Fail("sequences would be used again", JsonField(info.body, "state.last_seq"));
}

void ModelledStream::CheckAll(const std::string& reader) {
  client_.Reconnect();
  CheckState();
  const Time began = Now();
  const std::set<uint64_t> found = Replay(reader);
  for (uint64_t sequence = 1; sequence <= model_.last(); ++sequence) {
    if (found.contains(sequence) ? model_.MustLack(sequence, began)
                                 : model_.MustHave(sequence, Now()))
      Fail("a replay differs from the model", absl::StrCat(reader, " at ", sequence));
  }
  if (!expires_ && model_.last() != 0) CheckSelections(reader);
}

}  // namespace martlet::simulator
