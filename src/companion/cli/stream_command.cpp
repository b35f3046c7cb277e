// `martlet stream` and `martlet consumer`.
#include <CLI/CLI.hpp>
#include <algorithm>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "base/go_text.h"
#include "companion/cli/indented_json.h"
#include "companion/cli/jetstream_text.h"
#include "companion/cli/log.h"
#include "companion/cli/requests.h"
#include "companion/cli/verbs.h"
#include "companion/report/number.h"
#include "json/writer.h"

namespace martlet::cli {
namespace {

struct InfoFlags {
  std::string stream;
  std::string consumer;
  std::string domain;
  std::string subject;  // only streams that take messages on it
  bool names = false;
  bool json = false;
  bool all = false;
  bool only_state = false;
  bool no_select = false;  // it never asks; kept for the `nats` command's sake
};

/// Names stand in subjects, where these characters mean something else.
absl::Status CheckName(const std::string& name, const char* what) {
  if (!name.empty() && IsPlainSubject(name) && name.find_first_of(".*>/\\") == name.npos) {
    return absl::OkStatus();
  }
  return absl::InvalidArgumentError("invalid " + std::string(what) + " name " +
                                    base::GoQuote(name));
}

void PrintNames(std::vector<std::string> names, bool json) {
  std::sort(names.begin(), names.end());
  std::string out;
  if (json) {
    json::Writer writer(out, json::Writer::Layout::kIndented);
    writer.BeginArray();
    for (const std::string& name : names) writer.Value(name);
    writer.EndArray();
    out += "\n";
  } else {
    for (const std::string& name : names) out += report::Printable(name) + "\n";
  }
  Print(out);
}

std::string SubjectFilter(const std::string& subject) {
  if (subject.empty()) return {};
  std::string filter = "\"subject\":";
  json::AppendQuoted(subject, filter);
  return filter;
}

/// All elements of a list that are objects.
absl::StatusOr<std::vector<client::Members>> AskForInfos(Requests& requests,
                                                         const std::string& verb,
                                                         std::string_view member,
                                                         std::string_view filter) {
  std::vector<client::Members> infos;
  absl::Status asked = requests.AskForAll(verb, member, filter, [&](const std::string& element) {
    if (auto info = client::Members::Read(element); info.ok()) infos.push_back(*std::move(info));
  });
  if (!asked.ok()) return asked;
  return infos;
}

absl::StatusOr<int> ListStreams(Requests& requests, const InfoFlags& flags) {
  const std::string filter = SubjectFilter(flags.subject);
  std::vector<std::string> names;
  if (flags.names || flags.json) {
    absl::Status asked =
        requests.AskForAll("STREAM.NAMES", "streams", filter, [&](const std::string& name) {
          if (flags.names || flags.all || !IsSystemStream(name)) names.push_back(name);
        });
    if (!asked.ok()) return asked;
    PrintNames(std::move(names), flags.json);
    return 0;
  }
  const auto infos = AskForInfos(requests, "STREAM.LIST", "streams", filter);
  if (!infos.ok()) return infos.status();
  std::vector<std::vector<std::string>> rows;
  for (const client::Members& info : *infos) {
    if (flags.all || !IsSystemStream(info.Text("config.name"))) rows.push_back(StreamRow(info));
  }
  if (rows.empty()) {
    Print(infos->empty() ? "No Streams defined\n"
                         : "No Streams defined, pass -a to include system streams\n");
    return 0;
  }
  std::sort(rows.begin(), rows.end());
  constexpr size_t kFirstNumber = 3;
  Print(TableText("Streams", {"Name", "Description", "Created", "Messages", "Size", "Last Message"},
                  rows, kFirstNumber));
  return 0;
}

absl::StatusOr<int> ListConsumers(Requests& requests, const InfoFlags& flags) {
  if (absl::Status name = CheckName(flags.stream, "stream"); !name.ok()) return name;
  if (flags.names || flags.json) {
    std::vector<std::string> names;
    absl::Status asked =
        requests.AskForAll("CONSUMER.NAMES." + flags.stream, "consumers", "",
                           [&](const std::string& name) { names.push_back(name); });
    if (!asked.ok()) return asked;
    PrintNames(std::move(names), flags.json);
    return 0;
  }
  const auto infos = AskForInfos(requests, "CONSUMER.LIST." + flags.stream, "consumers", "");
  if (!infos.ok()) return infos.status();
  if (infos->empty()) {
    Print("No Consumers defined\n");
    return 0;
  }
  std::vector<std::vector<std::string>> rows;
  for (const client::Members& info : *infos) rows.push_back(ConsumerRow(info));
  std::sort(rows.begin(), rows.end());
  constexpr size_t kFirstNumber = 3;
  Print(TableText("Consumers of " + flags.stream,
                  {"Name", "Description", "Created", "Ack Pending", "Unprocessed", "Last Delivery"},
                  rows, kFirstNumber));
  return 0;
}

absl::StatusOr<int> ShowStream(Requests& requests, const InfoFlags& flags) {
  if (absl::Status name = CheckName(flags.stream, "stream"); !name.ok()) return name;
  const auto answer = requests.AskApi("STREAM.INFO." + flags.stream, "");
  if (!answer.ok()) return answer.status();
  const auto info = client::Members::Read(*answer);
  if (!info.ok()) return info.status();
  Print(flags.json ? IndentedJson(*answer) : StreamText(*info, flags.only_state));
  return 0;
}

absl::StatusOr<int> ShowConsumer(Requests& requests, const InfoFlags& flags) {
  if (absl::Status name = CheckName(flags.stream, "stream"); !name.ok()) return name;
  if (absl::Status name = CheckName(flags.consumer, "consumer"); !name.ok()) return name;
  const auto answer = requests.AskApi("CONSUMER.INFO." + flags.stream + "." + flags.consumer, "");
  if (!answer.ok()) return answer.status();
  const auto info = client::Members::Read(*answer);
  if (!info.ok()) return info.status();
  Print(flags.json ? IndentedJson(*answer) : ConsumerText(*info, flags.only_state));
  return 0;
}

using Action = absl::StatusOr<int> (*)(Requests& requests, const InfoFlags& flags);

CLI::App& AddAction(CLI::App& verb, Program& program, const std::string& name,
                    const std::string& help, const std::shared_ptr<InfoFlags>& flags,
                    Action action) {
  CLI::App& command = *verb.add_subcommand(name, help)->fallthrough();
  command.add_flag("-j,--json", flags->json, "Print JSON");
  command.callback([&program, flags, action] {
    program.run = [&program, flags, action]() -> absl::StatusOr<int> {
      const auto session = Session::Open(program.connection, Session::WhenLost::kFail);
      if (!session.ok()) return session.status();
      Requests requests(**session, flags->domain);
      return action(requests, *flags);
    };
  });
  return command;
}

void AddListFlags(CLI::App& list, const std::shared_ptr<InfoFlags>& flags) {
  list.alias("list");
  list.add_flag("-n,--names", flags->names, "Print only the names");
}

void AddInfoFlags(CLI::App& info, const std::shared_ptr<InfoFlags>& flags) {
  info.alias("nfo");
  info.add_flag("--state", flags->only_state, "Print only the state");
  info.add_flag("--no-select", flags->no_select)->group("");
}

CLI::App& AddVerb(CLI::App& app, const std::string& name, const std::string& help,
                  std::initializer_list<const char*> aliases,
                  const std::shared_ptr<InfoFlags>& flags) {
  CLI::App& verb = *app.add_subcommand(name, help);
  for (const char* alias : aliases) verb.alias(alias);
  verb.require_subcommand(1);
  verb.add_flag("-a,--all", flags->all, "Also streams of buckets and other systems");
  verb.add_option("--js-domain", flags->domain, "JetStream domain to ask")->type_name("DOMAIN");
  return verb;
}

}  // namespace

void AddStreamCommands(CLI::App& app, Program& program) {
  const auto flags = std::make_shared<InfoFlags>();
  CLI::App& verb =
      AddVerb(app, "stream", "Show and recall JetStream streams, and redrive dead letters",
              {"str", "st", "ms", "s"}, flags);
  verb.footer("  martlet stream ls\n  martlet stream info ORDERS");
  CLI::App& list = AddAction(verb, program, "ls", "List all streams", flags, &ListStreams);
  AddListFlags(list, flags);
  list.alias("l");
  list.add_option("--subject", flags->subject, "Only streams that take messages on this subject")
      ->type_name("SUBJECT");
  CLI::App& info =
      AddAction(verb, program, "info", "Show settings, limits and state", flags, &ShowStream);
  AddInfoFlags(info, flags);
  info.alias("i");
  info.add_option("stream", flags->stream, "Name of the stream")->required();
  AddRecallCommand(verb, program, flags->domain);
  AddRedriveCommand(verb, program, flags->domain);
}

void AddConsumerCommands(CLI::App& app, Program& program) {
  const auto flags = std::make_shared<InfoFlags>();
  CLI::App& verb =
      AddVerb(app, "consumer", "Show consumers of a stream", {"con", "obs", "c"}, flags);
  verb.footer("  martlet consumer ls ORDERS\n  martlet consumer info ORDERS billing");
  CLI::App& list =
      AddAction(verb, program, "ls", "List the consumers of a stream", flags, &ListConsumers);
  AddListFlags(list, flags);
  list.add_option("stream", flags->stream, "Name of the stream")->required();
  list.add_flag("--no-select", flags->no_select)->group("");
  CLI::App& info =
      AddAction(verb, program, "info", "Show settings and progress", flags, &ShowConsumer);
  AddInfoFlags(info, flags);
  info.add_option("stream", flags->stream, "Name of the stream")->required();
  info.add_option("consumer", flags->consumer, "Name of the consumer")->required();
}

}  // namespace martlet::cli
