#include "companion/migrate/survey.h"

#include <algorithm>
#include <utility>

namespace martlet::migrate {
namespace {

// `page` is the answer for offset 0.
absl::StatusOr<std::vector<std::string>> ReadNames(Api& api, const std::string& verb,
                                                   std::string_view member, Answer page) {
  constexpr int kRestartsMax = 10;
  std::vector<std::string> names;
  uint64_t total = 0;
  for (int restarts = 0; restarts < kRestartsMax;) {
    if (!page.status.ok()) return page.status;
    const std::optional<uint64_t> now = page.body.Count("total");
    if (!now) return absl::DataLossError(verb + ": the answer has no total");
    const std::vector<std::string> listed = page.body.List(member);
    // A name that goes between two pages hides another one.
    if ((!names.empty() && *now != total) || (listed.empty() && *now > 0)) {
      names.clear();
      ++restarts;
    } else {
      total = *now;
      names.insert(names.end(), listed.begin(), listed.end());
      if (names.size() >= total) {
        std::sort(names.begin(), names.end());
        names.erase(std::unique(names.begin(), names.end()), names.end());
        return names;
      }
    }
    page = api.AskAll({{verb, "{\"offset\":" + std::to_string(names.size()) + "}"}}, 1).front();
  }
  return absl::AbortedError(verb + ": the list keeps changing");
}

absl::StatusOr<std::vector<std::string>> ReadNames(Api& api, const std::string& verb,
                                                   std::string_view member) {
  return ReadNames(api, verb, member, api.AskAll({{verb}}, 1).front());
}

}  // namespace

absl::StatusOr<std::vector<std::string>> ReadStreamNames(Api& api) {
  return ReadNames(api, "STREAM.NAMES", "streams");
}

absl::StatusOr<std::vector<StreamFacts>> ReadStreams(Api& api,
                                                     const std::vector<std::string>& names,
                                                     bool with_gaps) {
  std::vector<Request> requests;
  requests.reserve(names.size());
  for (const std::string& name : names) {
    requests.push_back({"STREAM.INFO." + name, with_gaps ? R"({"deleted_details":true})" : ""});
  }
  std::vector<StreamFacts> streams;
  for (const Answer& answer : api.AskAll(requests, Api::kWindowMax)) {
    absl::StatusOr<StreamFacts> stream = ReadStream(answer);
    if (!stream.ok()) return stream.status();
    if (stream->name != names[streams.size()]) {
      return absl::DataLossError("the info of " + names[streams.size()] + " has another name");
    }
    streams.push_back(*std::move(stream));
  }
  return streams;
}

absl::Status ReadConsumers(Api& api, std::vector<StreamFacts>& streams) {
  std::vector<Request> lists;
  lists.reserve(streams.size());
  for (const StreamFacts& stream : streams) lists.push_back({"CONSUMER.NAMES." + stream.name});
  std::vector<Answer> pages = api.AskAll(lists, Api::kWindowMax);
  std::vector<Request> infos;
  std::vector<size_t> owners;
  for (size_t i = 0; i < streams.size(); ++i) {
    const auto names = ReadNames(api, lists[i].verb, "consumers", std::move(pages[i]));
    if (!names.ok()) return names.status();
    for (const std::string& name : *names) {
      infos.push_back({"CONSUMER.INFO." + streams[i].name + "." + name});
      owners.push_back(i);
    }
  }
  const std::vector<Answer> answers = api.AskAll(infos, Api::kWindowMax);
  for (size_t i = 0; i < answers.size(); ++i) {
    if (answers[i].error == kConsumerNotFound) {
      // Ephemeral ones come and go, but a server that has just started also says this.
      const auto names = ReadNames(api, lists[owners[i]].verb, "consumers");
      if (!names.ok()) return names.status();
      const std::string name = infos[i].verb.substr(infos[i].verb.rfind('.') + 1);
      if (!std::binary_search(names->begin(), names->end(), name)) continue;
      return absl::AbortedError(answers[i].status.message());
    }
    absl::StatusOr<ConsumerFacts> consumer = ReadConsumer(answers[i]);
    if (!consumer.ok()) return consumer.status();
    streams[owners[i]].consumers.push_back(*std::move(consumer));
  }
  return absl::OkStatus();
}

absl::Status PerformAll(Api& api, const std::vector<Request>& requests, uint64_t harmless) {
  for (const Answer& answer : api.AskAll(requests, Api::kWindowMax)) {
    if (!answer.status.ok() && (harmless == 0 || answer.error != harmless)) return answer.status;
  }
  return absl::OkStatus();
}

}  // namespace martlet::migrate
