// The everyday verbs, with the arguments and the output of the `nats` command.
#pragma once

#include <string>

#include "companion/cli/cli11.h"
#include "companion/cli/program.h"

namespace martlet::cli {

/// Each function adds one subcommand. `program` must outlive the parsing.
void AddPubCommand(CLI::App& app, Program& program);
void AddSubCommand(CLI::App& app, Program& program);
void AddReqCommand(CLI::App& app, Program& program);
void AddReplyCommand(CLI::App& app, Program& program);
void AddStreamCommands(CLI::App& app, Program& program);
/// `domain` is where the parser puts --js-domain.
void AddRecallCommand(CLI::App& stream, Program& program, const std::string& domain);
void AddRedriveCommand(CLI::App& stream, Program& program, const std::string& domain);
void AddConsumerCommands(CLI::App& app, Program& program);
void AddRttCommand(CLI::App& app, Program& program);
void AddClusterCommand(CLI::App& app, Program& program);
void AddConfigCommand(CLI::App& app, Program& program);
void AddDiagnoseCommands(CLI::App& app, Program& program);
void AddDoctorCommand(CLI::App& app, Program& program);
void AddTuneCommand(CLI::App& app, Program& program);
void AddJetStreamCommand(CLI::App& app, Program& program);
void AddConfirmCommand(CLI::App& jetstream, Program& program);
void AddMigrateCommand(CLI::App& jetstream, Program& program);
void AddOffloadCommand(CLI::App& app, Program& program);

}  // namespace martlet::cli
