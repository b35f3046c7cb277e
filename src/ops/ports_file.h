// The file with the ports on which the server listens, for test suites and scripts.
#pragma once

#include <string>
#include <string_view>
#include <sys/types.h>
#include <vector>

#include <absl/status/status.h>

namespace martlet::ops {

/// The URLs of each listener. The file omits listeners without URLs.
struct Ports {
  std::vector<std::string> nats;
  std::vector<std::string> monitoring;
  std::vector<std::string> cluster;
  std::vector<std::string> profile;
  std::vector<std::string> websocket;
  std::vector<std::string> mqtt;
};

/// Returns the URLs of a listener that is bound to `host` and `port`: one, or for a wildcard host
/// one for each of `interface_addresses` (base::InterfaceAddresses()).
std::vector<std::string> ListenerUrls(std::string_view scheme, std::string_view host, int port,
                                      const std::vector<std::string>& interface_addresses);

/// `<directory>/<base name of argv0>_<pid>.ports`.
std::string PortsFilePath(std::string_view directory, std::string_view argv0, pid_t pid);

/// Returns the content: one line of JSON without a newline.
std::string PortsText(const Ports& ports);

/// Writes the file with mode 0666 minus the umask. Call it when all listeners are open. The error
/// texts are like those of pid_file.h, for the prefix `Error writing ports file (<path>): `.
absl::Status WritePortsFile(const std::string& path, const Ports& ports);

/// Call this before a normal exit. A missing file is not an error, but any other failure is.
absl::Status RemovePortsFile(const std::string& path);

}  // namespace martlet::ops
