#include "companion/cli/configured_bucket.h"

#include <utility>

#include "config/config.h"
#include "config/system_environment.h"

namespace martlet::cli {

absl::StatusOr<JetStreamOptions> ReadJetStreamOptions(const std::string& config_file) {
  config::SystemEnvironment environment;
  const absl::StatusOr<config::ReadResult> read = config::ReadConfig(config_file, environment);
  if (!read.ok()) return read.status();
  if (!read->problems.errors().empty())
    return absl::InvalidArgumentError(read->problems.text() + config_file + " cannot be used");
  return read->config.options.jetstream;
}

absl::StatusOr<ConfiguredBucket> OpenConfiguredBucket(const std::string& config_file) {
  static const bucket::Cancelled kNever = false;
  const absl::StatusOr<JetStreamOptions> read = ReadJetStreamOptions(config_file);
  if (!read.ok()) return read.status();
  const JetStreamOptions& options = *read;
  if (options.offload.url.empty())
    return absl::InvalidArgumentError(config_file + " has no jetstream.offload");
  absl::StatusOr<std::unique_ptr<bucket::Bucket>> opened = bucket::Open(options.offload, kNever);
  if (!opened.ok()) return opened.status();
  return ConfiguredBucket{options, *std::move(opened)};
}

}  // namespace martlet::cli
