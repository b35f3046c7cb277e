// martlet: the companion of martlet-server for the command line.
#include <csignal>
#include <cstdio>
#include <exception>

#include "base/standard_streams.h"
#include "companion/cli/main_command.h"

int main(int argc, char** argv) {
  martlet::base::OpenStandardStreams();
  // A reader of our output that has had enough ends us quietly; a socket tells by its error.
  std::signal(SIGPIPE, SIG_DFL);
  try {
    return martlet::cli::Main(argc, argv);
  } catch (const std::exception& error) {
    std::fprintf(stderr, "martlet: error: %s\n", error.what());
    return 1;
  }
}
