// martlet-server: the drop-in server. Command line in, exit code out; all else is server/.
#include <cstddef>
#include <cstdio>
#include <cstdlib>
#include <span>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "base/exceptions.h"
#include "base/out_of_memory.h"
#include "base/redaction.h"
#include "base/standard_streams.h"
#include "config/system_environment.h"
#include "ops/hidden_arguments.h"
#include "ops/signals.h"
#include "server/startup.h"
#include "server/successor.h"
#include "transport/tls_context.h"

namespace {

int Run(std::span<char* const> argv) {
  const std::vector<std::string_view> arguments(argv.begin() + 1, argv.end());
  martlet::config::SystemEnvironment environment;
  auto prepared = martlet::server::Prepare(arguments, environment);
  if (const auto* exit = std::get_if<martlet::ops::ExitNow>(&prepared)) {
    std::fwrite(exit->out.data(), 1, exit->out.size(), stdout);
    const std::string err = martlet::base::WithoutSecrets(exit->err);
    std::fwrite(err.data(), 1, err.size(), stderr);  // it may quote a NUL of the file
    return exit->code;
  }
  auto& start = std::get<martlet::server::Start>(prepared);
  start.program = martlet::handover::Program::OfThisProcess(argv);
  martlet::ops::HideSecrets(argv.subspan(1));
  start.program.shown.assign(argv.begin(), argv.end());
  std::fputs(start.warnings.c_str(), stderr);
  return martlet::server::Serve(std::move(start), argv[0]);
}

}  // namespace

int main(int argc, char** argv) {
  martlet::ops::DeferSignals();
  martlet::base::OpenStandardStreams();
  martlet::base::EndWhenMemoryRunsOut();
  martlet::transport::KeepOpensslAtExit();
  // NOLINTNEXTLINE(concurrency-mt-unsafe): there is one thread
  if (const char* const role = std::getenv(martlet::handover::Role::kVariable))
    return martlet::server::RunInRole(role, argv);
  return martlet::base::EndOnException([=] { return Run({argv, static_cast<std::size_t>(argc)}); });
}
