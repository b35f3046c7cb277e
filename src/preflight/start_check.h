// Whether a server would start on this host, and could then be used.
#pragma once

#include <string>
#include <vector>

#include <martlet/options.h>

#include "metrics/diagnosis.h"

namespace martlet::preflight {

/// The server that would make way for the start.
struct Predecessor {
  Options options;                       // what it holds is no obstacle
  std::vector<std::string> route_hosts;  // by which its routes name itself
};

struct Findings {
  std::vector<std::string> errors;           // each stops the start
  std::vector<metrics::Diagnosis> warnings;  // it starts, but clients or servers would refuse it
};

/// With this process's user and directory. It creates nothing, asks no resolver or OCSP responder,
/// and blocks on the disk and on name look-ups. `predecessor` may be null.
/// REQUIRES: the options were read without errors.
Findings CheckStart(const Options& options, const Predecessor* predecessor);

}  // namespace martlet::preflight
