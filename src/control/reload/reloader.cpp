#include "control/reload/reloader.h"

#include <utility>

#include "config/config.h"
#include "config/validate.h"
#include "preflight/path_checks.h"

namespace martlet::control {
namespace {

absl::Status Refused(const std::string& text) { return absl::FailedPreconditionError(text); }

}  // namespace

absl::StatusOr<Reloader::Next> Reloader::Read(const Options& running) const {
  if (invocation_.config_file.empty()) {
    return Refused("can only reload config when a file is provided using -c or --config");
  }
  config::RecordedFiles files;
  config::RecordingEnvironment recording(environment_, files);
  absl::StatusOr<config::ReadResult> read = config::ReadConfig(invocation_.config_file, recording);
  if (!read.ok()) return read.status();
  if (!read->problems.errors().empty()) return Refused(read->problems.lines());
  config::Config& config = read->config;
  if (std::string missing = config::MissingFeatures(config); !missing.empty()) {
    missing.pop_back();
    return Refused(missing);
  }
  if (const std::string wrong = invocation_.Problem(config.options); !wrong.empty()) {
    return Refused(wrong);
  }
  config.options = invocation_.Over(std::move(config.options));
  // A default stays as it was chosen at the start.
  if (!config.has_stream_shards && running.cluster.port != 0)
    config.options.jetstream.shards = running.jetstream.shards;
  if (const std::string wrong = config::Validate(config, &running); !wrong.empty())
    return Refused(wrong);
  absl::StatusOr<Next> next = Accept(running, std::move(config.options));
  if (!next.ok()) return next;
  next->digest = std::move(config.digest);
  next->ignored = std::move(config.ignored);
  next->warnings = read->problems.lines();
  // Only for a new limit, because a disk that hangs must not hold up other reloads.
  if (next->options.jetstream.max_store_bytes != running.jetstream.max_store_bytes) {
    if (std::string text = preflight::CheckVolumeSize(next->options.jetstream); !text.empty())
      next->ignored.push_back(std::move(text));
  }
  next->files = std::move(files);
  return next;
}

absl::StatusOr<Reloader::Next> Reloader::Accept(const Options& running, Options wanted) {
  Next next{.options = std::move(wanted)};
  next.preload = std::exchange(next.options.resolver.preload, {});
  next.plan = config::Compare(running, next.options);
  if (const std::string refusal = next.plan.Refusal(); !refusal.empty()) return Refused(refusal);
  if (const std::string wrong = config::CheckMonitor(next.options); !wrong.empty()) {
    return Refused(wrong);
  }
  return next;
}

}  // namespace martlet::control
