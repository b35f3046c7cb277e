// `martlet stream recall`: the offloaded messages of a stream come back to its disks.
#include <CLI/CLI.hpp>
#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <thread>
#include <utility>

#include <absl/status/status.h>
#include <absl/status/statusor.h>
#include <absl/strings/str_cat.h>

#include "base/go_text.h"
#include "companion/cli/interrupt.h"
#include "companion/cli/log.h"
#include "companion/cli/redrive_api.h"
#include "companion/cli/verbs.h"
#include "companion/migrate/json_object.h"
#include "companion/redrive/dead_letter.h"

namespace martlet::cli {
namespace {

class Recall {
 public:
  Recall(RedriveApi& api, const std::string& domain, std::string stream)
      : api_(api),
        prefix_(domain.empty() ? "$JS.API.STREAM." : "$JS." + domain + ".API.STREAM."),
        stream_(std::move(stream)) {}

  absl::StatusOr<int> Run() {
    constexpr std::chrono::milliseconds kPoll(500);
    redrive::Answer info = Ask("INFO.");
    if (info.status.ok() && info.body.Has("martlet_offload")) info = SetRecall(info, true);
    for (std::string shown; info.status.ok() && info.body.Has("martlet_offload");
         info = Ask("INFO.")) {
      if (!IsRecalling(info))
        return absl::AbortedError("an update of the stream has ended the recall");
      if (const std::string line = Progress(info.body); std::exchange(shown, line) != line)
        Log(line);
      std::this_thread::sleep_for(kPoll);
      if (api_.IsInterrupted()) {
        Log("Interrupted; the servers go on. Run the command again to finish");
        return kInterruptedStatus;
      }
    }
    if (info.status.ok() && IsRecalling(info)) info = SetRecall(info, false);
    if (!info.status.ok()) return info.status;
    Print(absl::StrCat("All ", info.body.Number("state.messages"), " messages of ", stream_,
                       " are local\n"));
    return 0;
  }

 private:
  static constexpr const char* kKey = "martlet.offload_recall";

  static bool IsRecalling(const redrive::Answer& info) {
    return info.body.Has(absl::StrCat("config.metadata.", kKey));
  }

  static std::string Progress(const client::Members& info) {
    constexpr int64_t kMiB = 1 << 20;
    std::string line = absl::StrCat(info.Number("martlet_offload.local_bytes") / kMiB, " of ",
                                    info.Number("state.bytes") / kMiB, " MiB are local");
    if (const std::string_view server = info.Text("martlet_offload.awaited_server");
        !server.empty())
      line += "; waiting for the replica on " + base::GoQuote(server);
    if (const std::string_view error = info.Text("martlet_offload.error"); !error.empty())
      line += "; retrying after " + base::GoQuote(error);
    return line;
  }

  redrive::Answer Ask(const char* operation, std::string body = {}) {
    return api_.AskAll({{prefix_ + operation + stream_, std::move(body)}}).front();
  }

  redrive::Answer SetRecall(const redrive::Answer& info, bool is_on) {
    std::optional<migrate::JsonObject> config = migrate::JsonObject::Read(info.body.Json("config"));
    if (!config) return {absl::InternalError("the stream's info has no configuration")};
    migrate::JsonObject metadata = config->Object("metadata");
    metadata.EraseWithPrefix("martlet.offload_");
    if (is_on) metadata.SetText(kKey, "true");
    config->SetJson("metadata", metadata.Write());
    return Ask("UPDATE.", config->Write());
  }

  RedriveApi& api_;
  const std::string prefix_;
  const std::string stream_;
};

absl::StatusOr<int> RunRecall(const std::string& name, const std::string& domain,
                              const ConnectionFlags& connection) {
  constexpr std::chrono::seconds kWait(30);
  if (!redrive::IsStreamName(name))
    return absl::InvalidArgumentError("invalid stream name " + base::GoQuote(name));
  bool is_interrupted = false;
  RedriveApi api(connection, kWait, is_interrupted);
  if (absl::Status connected = api.Connect(); !connected.ok()) return connected;
  return Recall(api, domain, name).Run();
}

}  // namespace

void AddRecallCommand(CLI::App& stream, Program& program, const std::string& domain) {
  auto name = std::make_shared<std::string>();
  CLI::App& command = *stream.add_subcommand(
      "recall", "Stop offloading a stream, and bring its messages back from the bucket");
  command.fallthrough();
  command.add_option("stream", *name, "Name of the stream")->required();
  command.callback([&program, &domain, name] {
    program.run = [&program, &domain, name] {
      return RunRecall(*name, domain, program.connection);
    };
  });
}

}  // namespace martlet::cli
