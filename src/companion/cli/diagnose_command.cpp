// `martlet diagnose` and `martlet can-stop`.
#include <CLI/CLI.hpp>
#include <algorithm>
#include <array>
#include <chrono>
#include <ctime>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include <openssl/err.h>
#include <openssl/http.h>

#include "base/clock.h"
#include "base/redaction.h"
#include "companion/cli/interrupt.h"
#include "companion/cli/log.h"
#include "companion/cli/requests.h"
#include "companion/cli/session.h"
#include "companion/cli/text.h"
#include "companion/cli/verbs.h"
#include "companion/report/number.h"
#include "json/reader.h"
#include "transport/openssl.h"

namespace martlet::cli {
namespace {

// 1 is the status of an error.
constexpr int kHasProblems = 2;
constexpr int kNotNow = 2;
constexpr int kUnreplicated = 3;
constexpr int kWouldNotReturn = 4;

struct DiagnoseFlags {
  std::string monitor;
  std::string wait = "0s";
  bool json = false;
  bool allow_unreplicated = false;
  bool ignore_restart = false;
};

struct Sentence {
  std::string kind, severity, text, fix;
};

struct Diagz {
  std::string json;
  std::string server;
  std::vector<Sentence> diagnoses;
  std::vector<Sentence> stop_reasons;
  std::optional<std::vector<Sentence>>
      restart_reasons;  // none: not asked for, or an earlier release
};

absl::StatusOr<std::string> GetOverHttp(std::string url, bool checks_restart) {
  constexpr int kTimeoutSeconds =
      15;  // the server waits four for its files, and five for its streams
  constexpr size_t kBytesMax = size_t{4} << 20;
  if (url.find("://") == url.npos) url.insert(0, "http://");
  if (!url.starts_with("http://")) {
    return absl::InvalidArgumentError(
        "--monitor takes an http:// URL; for TLS, leave it out and log in to the system account");
  }
  url += url.ends_with('/') ? "diagz" : "/diagz";
  if (checks_restart) url += "?restart=true";
  ::ERR_clear_error();
  // The empty proxy: a monitoring port is internal, whatever the environment says.
  const transport::OpensslPtr<BIO> body(::OSSL_HTTP_get(url.c_str(), "", nullptr, nullptr, nullptr,
                                                        nullptr, nullptr, 0, nullptr, nullptr, 0,
                                                        kBytesMax, kTimeoutSeconds));
  if (body == nullptr) {
    return absl::UnavailableError("no answer from " + base::WithoutUserInfo(url) +
                                  "; is it the monitoring port of a Martlet that has /diagz?");
  }
  std::string text;
  std::array<char, 16384> piece;
  while (text.size() < kBytesMax) {
    const int bytes = ::BIO_read(body.get(), piece.data(), piece.size());
    if (bytes > 0) {
      text.append(piece.data(), static_cast<size_t>(bytes));
    } else if (!BIO_should_retry(body.get()) ||
               ::BIO_wait(body.get(), std::time(nullptr) + kTimeoutSeconds, 10) <= 0) {
      break;
    }
  }
  return text;
}

absl::StatusOr<std::string> GetOverNats(const ConnectionFlags& connection, bool checks_restart) {
  const auto session = Session::Open(connection, Session::WhenLost::kFail);
  if (!session.ok()) return session.status();
  const std::string subject =
      "$SYS.REQ.SERVER." + (*session)->connection().server().server_id + ".DIAGZ";
  const absl::StatusOr<Received> answer =
      Requests(**session).Ask(subject, {}, checks_restart ? R"({"restart":true})" : "");
  if (!answer.ok()) {
    return absl::UnavailableError(std::string(answer.status().message()) +
                                  "; log in to the system account of a Martlet, or use --monitor");
  }
  std::string data;
  (void)json::ReadObject(answer->payload, [&](std::string_view name, const json::Value& value) {
    if (name == "data") data = value.text;
  });
  if (data.empty())
    return absl::UnavailableError("the server answers " + answer->payload.substr(0, 1000));
  return data;
}

std::vector<Sentence> ReadSentences(std::string_view array) {
  std::vector<Sentence> sentences;
  (void)json::ReadArray(array, [&](const json::Value& element) {
    Sentence& one = sentences.emplace_back();
    (void)json::ReadObject(element.text, [&](std::string_view name, const json::Value& value) {
      if (name == "kind") one.kind = value.text;
      if (name == "severity") one.severity = value.text;
      if (name == "text") one.text = value.text;
      if (name == "fix") one.fix = value.text;
    });
  });
  return sentences;
}

absl::StatusOr<Diagz> ReadDiagz(const DiagnoseFlags& flags, const ConnectionFlags& connection,
                                bool checks_restart) {
  absl::StatusOr<std::string> text = flags.monitor.empty()
                                         ? GetOverNats(connection, checks_restart)
                                         : GetOverHttp(flags.monitor, checks_restart);
  if (!text.ok()) return text.status();
  Diagz diagz = {.json = *std::move(text)};
  std::optional<bool> can_stop;
  const auto read =
      json::ReadObject(diagz.json, [&](std::string_view name, const json::Value& value) {
        if (name == "server_name") diagz.server = report::Printable(std::string(value.text));
        if (name == "diagnoses") diagz.diagnoses = ReadSentences(value.text);
        if (name == "stop_reasons") diagz.stop_reasons = ReadSentences(value.text);
        if (name == "restart_reasons") diagz.restart_reasons = ReadSentences(value.text);
        if (name == "can_stop") can_stop = value.boolean;
      });
  // Some other page must not pass for a server without problems.
  if (!read.ok() || can_stop != diagz.stop_reasons.empty()) {
    return absl::DataLossError("the answer is not that of a Martlet's /diagz");
  }
  return diagz;
}

void PrintSentences(const std::vector<Sentence>& sentences) {
  for (const Sentence& one : sentences) {
    Print(report::Printable(one.severity + ": " + one.text) + "\n  " + report::Printable(one.fix) +
          "\n");
  }
}

absl::StatusOr<int> Diagnose(const DiagnoseFlags& flags, const ConnectionFlags& connection) {
  const absl::StatusOr<Diagz> diagz = ReadDiagz(flags, connection, /*checks_restart=*/false);
  if (!diagz.ok()) return diagz.status();
  if (flags.json) {
    Print(diagz->json + "\n");
  } else if (diagz->diagnoses.empty()) {
    Print(diagz->server + " has found no problems.\n");
  } else {
    PrintSentences(diagz->diagnoses);
  }
  const auto is_info = [](const Sentence& one) { return one.severity == "info"; };
  return std::ranges::all_of(diagz->diagnoses, is_info) ? 0 : kHasProblems;
}

int StopStatus(const Diagz& diagz, const DiagnoseFlags& flags) {
  if (diagz.restart_reasons && !diagz.restart_reasons->empty()) {
    const auto passes = [](const Sentence& one) {
      return one.kind == "seeds_down" || one.kind == "unknown";
    };
    return std::ranges::all_of(*diagz.restart_reasons, passes) ? kNotNow : kWouldNotReturn;
  }
  const auto is_unreplicated = [](const Sentence& one) { return one.kind == "unreplicated"; };
  if (!std::ranges::all_of(diagz.stop_reasons, is_unreplicated)) return kNotNow;
  return diagz.stop_reasons.empty() || flags.allow_unreplicated ? 0 : kUnreplicated;
}

absl::StatusOr<int> CanStop(const DiagnoseFlags& flags, const ConnectionFlags& connection) {
  const absl::StatusOr<std::chrono::nanoseconds> wait = ParseDuration(flags.wait);
  if (!wait.ok()) return wait.status();
  const uint64_t deadline_ns = DeadlineIn(*wait);
  absl::StatusOr<Diagz> diagz = ReadDiagz(flags, connection, !flags.ignore_restart);
  while (
      (diagz.ok() ? StopStatus(*diagz, flags) == kNotNow : absl::IsUnavailable(diagz.status())) &&
      base::MonotonicNanoseconds() < deadline_ns && !Interrupted()) {
    std::this_thread::sleep_for(std::chrono::milliseconds(500));
    diagz = ReadDiagz(flags, connection, !flags.ignore_restart);
  }
  if (!diagz.ok()) return diagz.status();
  const int status = StopStatus(*diagz, flags);
  Print(diagz->server + (status == 0 ? " can stop now.\n" : " cannot stop now.\n"));
  PrintSentences(diagz->stop_reasons);
  if (diagz->restart_reasons) {
    PrintSentences(*diagz->restart_reasons);
    return status;
  }
  if (!flags.ignore_restart)
    Log("This version of the server does not check whether it would start again");
  // With these it may not come back.
  std::erase_if(diagz->diagnoses, [](const Sentence& one) {
    return one.kind != "route_credentials" && one.kind != "reload";
  });
  PrintSentences(diagz->diagnoses);
  return status;
}

}  // namespace

void AddDiagnoseCommands(CLI::App& app, Program& program) {
  const auto flags = std::make_shared<DiagnoseFlags>();
  const auto add = [&](const char* name, const char* help, auto run) {
    CLI::App* const verb = app.add_subcommand(name, help);
    verb->add_option(
        "-m,--monitor", flags->monitor,
        "Address of the server's monitoring port; without it, log in to the system account");
    verb->callback([&program, flags, run] {
      program.run = [&program, flags, run] { return run(*flags, program.connection); };
    });
    return verb;
  };
  CLI::App* const diagnose =
      add("diagnose", "Explain what is wrong with a running server", &Diagnose);
  diagnose->add_flag("-j,--json", flags->json, "Print JSON");
  diagnose->footer(
      "Exit status: 0 no problems, 1 no answer, 2 problems.\n\n  martlet diagnose -m "
      "localhost:8222");
  CLI::App* const can_stop =
      add("can-stop",
          "Check that a server can stop without a stream losing its quorum, and would return",
          &CanStop);
  can_stop->add_option("--wait", flags->wait, "Ask again for this long until it can");
  can_stop->add_flag("--allow-unreplicated", flags->allow_unreplicated,
                     "Accept that streams with fewer than three replicas are interrupted");
  can_stop->add_flag("--ignore-restart", flags->ignore_restart,
                     "Do not check whether it would start and rejoin");
  can_stop->footer(
      "Exit status: 0 yes, 1 no answer, 2 not now, 3 it has streams with fewer than three "
      "replicas, 4 it would not return.\n\n"
      "  martlet can-stop -m localhost:8222 --wait 5m && systemctl restart martlet-server");
}

}  // namespace martlet::cli
