#include "companion/redrive/redrive.h"

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include <absl/strings/str_cat.h>

#include "companion/redrive/copy_reader.h"
#include "companion/redrive/dead_letter.h"
#include "companion/redrive/origin.h"
#include "subject/subject.h"

namespace martlet::redrive {
namespace {

absl::Status Within(const std::string& context, const absl::Status& status) {
  return {status.code(), absl::StrCat(context, ": ", status.message())};
}

std::string ApiSubject(const std::string& domain, const char* verb, const std::string& stream) {
  return absl::StrCat("$JS.", domain, domain.empty() ? "" : ".", "API.", verb, ".", stream);
}

// A copy that may be published.
struct Admitted {
  uint64_t sequence;
  std::string origin;
};

// From a message's origin up to the stream to publish to.
using Path = std::vector<Hop>;
constexpr size_t kHopsMax = 8;

class Run {
 public:
  Run(Api& holder, Api& origins, const Options& options)
      : holder_api_(holder), origin_api_(origins), options_(options) {}

  absl::StatusOr<Outcome> ToEnd();

 private:
  std::string HolderSubject(const char* verb) const {
    return ApiSubject(options_.domain, verb, options_.stream);
  }
  absl::Status CheckSameHolder();
  void ListConsumers(const std::string& stream, Origin& origin);
  absl::Status CheckHolder(const Answer& info);
  absl::Status Handle(std::vector<Copy> copies);
  void Examine(const std::vector<absl::StatusOr<DeadLetter>>& letters);
  std::map<std::string, Answer> AskInfos(const std::set<std::string>& streams, bool waits);
  absl::StatusOr<Path> FindPath(const DeadLetter& letter) const;
  /// Returns the stream that is to acknowledge the message, and the subject to publish on.
  absl::StatusOr<Hop> Admit(const DeadLetter& letter, size_t body_bytes);
  absl::Status Send(const std::vector<Admitted>& admitted, const std::vector<Request>& messages);
  absl::Status Delete(std::vector<uint64_t> sequences);
  absl::Status DeleteOnce(std::vector<uint64_t>& sequences);

  Api& holder_api_;
  Api& origin_api_;
  const Options& options_;
  std::string holder_created_;
  std::map<std::string, Origin> origins_;
  Tally tally_;
};

absl::StatusOr<Outcome> Run::ToEnd() {
  const Answer info = holder_api_.AskAll({{HolderSubject("STREAM.INFO")}}).front();
  if (absl::Status usable = CheckHolder(info); !usable.ok()) {
    if (holder_api_.IsInterrupted()) return Outcome::kInterrupted;
    return Within("stream " + options_.stream, usable);
  }
  holder_created_ = info.body.Text("created");
  const auto first = static_cast<uint64_t>(info.body.Number("state.first_seq"));
  // Messages that die again get later sequences, and must not keep this run going.
  const auto last = static_cast<uint64_t>(std::max<int64_t>(info.body.Number("state.last_seq"), 0));
  const bool is_over_link = !options_.domain.empty() && options_.domain != holder_api_.domain();
  CopyReader reader(holder_api_, HolderSubject("STREAM.MSG.GET"), is_over_link, options_.filter,
                    first, last);
  absl::Status status;
  while (status.ok() && !holder_api_.IsInterrupted()) {
    absl::StatusOr<std::vector<Copy>> copies = reader.Next(options_.batch);
    if (!copies.ok()) status = Within("cannot read " + options_.stream, copies.status());
    if (!copies.ok() || copies->empty()) break;
    const uint64_t passed = copies->back().sequence - first + 1;
    status = Handle(*std::move(copies));
    options_.progress(tally_, static_cast<double>(passed) / static_cast<double>(last - first + 1));
  }
  for (const std::string& line : tally_.Summary(options_.is_dry_run)) options_.print(line);
  if (!status.ok()) return status;
  if (holder_api_.IsInterrupted()) return Outcome::kInterrupted;
  return tally_.skipped() + tally_.reordered() > 0 ? Outcome::kWarnings : Outcome::kComplete;
}

// A copy that cannot be deleted would be sent again by every run, so nothing is sent then.
absl::Status Run::CheckHolder(const Answer& info) {
  if (!info.status.ok()) return info.status;
  if (!info.body.Text("config.mirror.name").empty()) {
    return absl::FailedPreconditionError("it is a mirror; name the stream that it mirrors");
  }
  if (info.body.IsTrue("config.deny_delete") || info.body.IsTrue("config.sealed")) {
    return absl::FailedPreconditionError("it denies deletes, so nothing is sent");
  }
  const std::vector<std::string> subjects = info.body.List("config.subjects");
  const bool has_other_subjects =
      info.body.Has("config.sources") || !info.body.Text("config.subject_transform.dest").empty();
  if (!has_other_subjects && std::ranges::none_of(subjects, [&](const std::string& own) {
        return subject::Overlap(own, options_.filter);
      })) {
    return absl::InvalidArgumentError(
        "the filter matches none of its subjects; a copy is on $DLQ.STREAM.CONSUMER.SUBJECT");
  }
  if (options_.is_dry_run) return absl::OkStatus();
  // Without a body this is a bad request, which only a user with the permission gets to hear.
  const Answer probe = holder_api_.AskAll({{HolderSubject("STREAM.MSG.DELETE")}}).front();
  if (probe.status.ok() || probe.error != 0) return absl::OkStatus();
  return Within("cannot delete from it, so nothing is sent", probe.status);
}

// In another stream of that name, the same sequences are other messages.
absl::Status Run::CheckSameHolder() {
  const Answer info = holder_api_.AskAll({{HolderSubject("STREAM.INFO")}}).front();
  if (!info.status.ok() || info.body.Text("created") == holder_created_) return info.status;
  return absl::FailedPreconditionError("the stream was deleted and created again");
}

absl::Status Run::Handle(std::vector<Copy> copies) {
  std::vector<absl::StatusOr<DeadLetter>> letters;
  letters.reserve(copies.size());
  for (const Copy& copy : copies) {
    absl::StatusOr<DeadLetter>& letter =
        letters.emplace_back(ReadDeadLetter(options_.stream, copy));
    if (letter.ok() && !letter->is_verified && !options_.takes_unverified) {
      letter = absl::PermissionDeniedError(
          "no server is known to have written it; --unverified sends it anyway");
    }
    if (letter.ok() && options_.takes_any_origin) letter->stream_created.clear();
  }
  Examine(letters);
  if (holder_api_.IsInterrupted()) return absl::OkStatus();
  std::vector<Admitted> admitted;
  std::vector<Request> messages;
  for (size_t i = 0; i < copies.size(); ++i) {
    Copy& copy = copies[i];
    const absl::StatusOr<DeadLetter>& letter = letters[i];
    const absl::StatusOr<Hop> target =
        letter.ok() ? Admit(*letter, copy.body.size()) : letter.status();
    if (const absl::Status& verdict = target.status(); !verdict.ok()) {
      tally_.Skipped(copy.sequence, std::string(verdict.message()));
      if (!options_.is_dry_run) continue;
      options_.print(absl::StrCat("#", copy.sequence, " stays: ", verdict.message()));
    } else if (options_.is_dry_run) {
      tally_.Sent(target->stream, 0, false);
      options_.print(absl::StrCat("#", copy.sequence, " goes to ", target->stream, " on ",
                                  target->subject, " (", letter->consumer, ", ", letter->reason,
                                  ")"));
    } else {
      admitted.push_back({copy.sequence, target->stream});
      messages.push_back({.subject = target->subject,
                          .body = std::move(copy.body),
                          .headers = letter->headers,
                          .is_message = true});
    }
  }
  return Send(admitted, messages);
}

// Workers make room and operators change subjects, so each batch asks again. In a dry run the
// answer would lack the messages that were admitted.
void Run::Examine(const std::vector<absl::StatusOr<DeadLetter>>& letters) {
  std::set<std::string> seen;
  std::set<std::string> names;
  const auto want = [&](const std::string& name) {
    const auto [known, is_new] = origins_.try_emplace(name, name, origin_api_.max_payload());
    if (seen.insert(name).second && (is_new || (!options_.is_dry_run && known->second.is_usable())))
      names.insert(name);
  };
  for (const absl::StatusOr<DeadLetter>& letter : letters) {
    if (letter.ok()) want(letter->stream);
  }
  for (size_t hops = 1; !names.empty(); ++hops) {
    for (const auto& [name, info] : AskInfos(std::exchange(names, {}), true)) {
      Origin& origin = origins_.at(name);
      origin.Update(info);
      ListConsumers(name, origin);
      if (options_.uses_sources && hops < kHopsMax)
        std::ranges::for_each(origin.SourceNames(), want);
    }
  }
}

std::map<std::string, Answer> Run::AskInfos(const std::set<std::string>& streams, bool waits) {
  std::vector<Request> requests;
  requests.reserve(streams.size());
  for (const std::string& name : streams) {
    requests.push_back({.subject = ApiSubject(options_.origin_domain, "STREAM.INFO", name),
                        .is_repeatable = waits});
  }
  std::map<std::string, Answer> infos;
  if (requests.empty()) return infos;
  auto name = streams.begin();
  for (Answer& info : origin_api_.AskAll(requests)) infos.emplace(*name++, std::move(info));
  return infos;
}

// A copy does not say which source its message came from, so only one may fit.
absl::StatusOr<Path> Run::FindPath(const DeadLetter& letter) const {
  constexpr size_t kPathsMax = 4096;
  const Origin& origin = origins_.at(letter.stream);
  absl::Status direct = origin.PublishSubject(letter.subject).status();
  const auto refuse = [&](const std::string& why) {
    return absl::FailedPreconditionError(absl::StrCat(direct.message(), "; ", why));
  };
  std::vector<Path> paths = {Path{Hop{letter.stream, letter.subject}}};
  if (direct.ok()) return paths.front();
  if (origin.SourceNames().empty()) return direct;
  if (!options_.uses_sources) return refuse("--via-source sends to the stream that it copies");
  std::vector<Path> found;
  absl::Status obstacle;
  for (size_t i = 0; i < paths.size(); ++i) {
    if (paths.size() > kPathsMax) return refuse("it has too many sources");
    const Path path = paths[i];
    const auto known = origins_.find(path.back().stream);
    if (known == origins_.end() || known->first == options_.stream) continue;
    obstacle.Update(known->second.CheckIdentity({}));
    if (known->second.PublishSubject(path.back().subject).ok()) {
      found.push_back(path);
      continue;
    }
    for (const Hop& hop : known->second.SourcesOf(path.back().subject)) {
      if (std::ranges::count(path, hop.stream, &Hop::stream) == 0)
        paths.emplace_back(path).push_back(hop);
    }
  }
  if (found.size() == 1) return found.front();
  if (!found.empty()) return refuse("several of its sources fit the subject");
  return refuse(obstacle.ok() ? "none of its sources fits the subject"
                              : std::string(obstacle.message()));
}

absl::StatusOr<Hop> Run::Admit(const DeadLetter& letter, size_t body_bytes) {
  if (absl::Status same = origins_.at(letter.stream).CheckIdentity(letter.stream_created);
      !same.ok())
    return same;
  const absl::StatusOr<Path> path = FindPath(letter);
  if (!path.ok()) return path.status();
  const Hop& first = path->back();
  for (const Hop& hop : *path) {
    absl::Status fits = origins_.at(hop.stream)
                            .Admit(hop.subject, letter.headers.size() + body_bytes, &hop != &first);
    if (!fits.ok()) return fits;
  }
  return Hop{first.stream, *origins_.at(first.stream).PublishSubject(first.subject)};
}

void Run::ListConsumers(const std::string& stream, Origin& origin) {
  while (const std::optional<int64_t> offset = origin.wanted_consumers()) {
    const Request request = {ApiSubject(options_.origin_domain, "CONSUMER.LIST", stream),
                             absl::StrCat(R"({"offset":)", *offset, "}")};
    origin.AddConsumers(origin_api_.AskAll({request}).front());
  }
}

absl::Status Run::Send(const std::vector<Admitted>& admitted,
                       const std::vector<Request>& messages) {
  if (messages.empty()) return absl::OkStatus();
  const std::vector<Answer> acks = origin_api_.AskAll(messages);
  std::set<std::string> answering;
  std::set<std::string> silent;
  for (size_t i = 0; i < acks.size(); ++i)
    (acks[i].status.ok() ? answering : silent).insert(admitted[i].origin);
  // If a namesake has answered first, the origin's own answer arrives while these are awaited.
  std::map<std::string, Answer> infos = AskInfos(answering, true);
  // The others have had their wait, and may have been deleted.
  infos.merge(AskInfos(silent, false));
  std::vector<std::vector<Answer>> answers = origin_api_.TakeFurtherAnswers();
  std::vector<uint64_t> stored;
  absl::Status unanswered;
  for (size_t i = 0; i < acks.size(); ++i) {
    const auto& [sequence, origin] = admitted[i];
    const Answer& info = infos.at(origin);
    if (const absl::Status& status = acks[i].status.ok() ? info.status : acks[i].status;
        absl::IsUnavailable(status) && info.error != kStreamNotFound) {
      unanswered.Update(Within(absl::StrCat("stream ", origin, " has not acknowledged #", sequence,
                                            "; run the command again"),
                               status));
      continue;
    }
    answers[i].insert(answers[i].begin(), acks[i]);
    const absl::StatusOr<const Answer*> ack = origins_.at(origin).FindAck(answers[i], info);
    if (!ack.ok()) {
      tally_.Skipped(sequence, std::string(ack.status().message()));
      continue;
    }
    tally_.Sent(origin, static_cast<uint64_t>((*ack)->body.Number("seq")),
                (*ack)->body.IsTrue("duplicate"));
    stored.push_back(sequence);
  }
  absl::Status status = Delete(std::move(stored));
  status.Update(unanswered);
  return status;
}

// Only the check waits for servers that are away, so that each delete follows one at once.
absl::Status Run::Delete(std::vector<uint64_t> sequences) {
  constexpr int kFruitlessMax = 5;
  absl::Status status;
  for (int fruitless = 0; !sequences.empty() && fruitless < kFruitlessMax;) {
    const size_t before = sequences.size();
    status = CheckSameHolder();
    if (!status.ok()) break;
    status = DeleteOnce(sequences);
    if (!absl::IsUnavailable(status)) break;
    fruitless = sequences.size() < before ? 0 : fruitless + 1;
  }
  if (sequences.empty()) return absl::OkStatus();
  return absl::AbortedError(absl::StrCat("#", sequences.front(), " was sent, but not deleted from ",
                                         options_.stream, ": ", status.message()));
}

// Leaves those that are not deleted, and returns why the first is not.
absl::Status Run::DeleteOnce(std::vector<uint64_t>& sequences) {
  std::vector<Request> requests;
  requests.reserve(sequences.size());
  // Overwriting the bytes on disk would cost much and hide nothing: the origin has them again.
  for (const uint64_t sequence : sequences) {
    requests.push_back({.subject = HolderSubject("STREAM.MSG.DELETE"),
                        .body = absl::StrCat(R"({"no_erase":true,"seq":)", sequence, "}"),
                        .is_repeatable = false});
  }
  absl::Status status;
  const std::vector<uint64_t> asked = std::exchange(sequences, {});
  auto sequence = asked.begin();
  for (const Answer& answer : holder_api_.AskAll(requests)) {
    if (IsDeleted(answer)) {
      tally_.Deleted();
    } else {
      status.Update(answer.status.ok() ? absl::UnknownError("no success") : answer.status);
      sequences.push_back(*sequence);
    }
    ++sequence;
  }
  return status;
}

}  // namespace

absl::StatusOr<Outcome> Redrive(Api& holder, Api& origins, const Options& options) {
  return Run(holder, origins, options).ToEnd();
}

}  // namespace martlet::redrive
