// The command `martlet` with all its verbs.
#pragma once

namespace martlet::cli {

/// Reads the command line, runs its verb and returns the exit status. Errors go to standard error.
int Main(int argc, char** argv);

}  // namespace martlet::cli
