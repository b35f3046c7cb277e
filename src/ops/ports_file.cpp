#include "ops/ports_file.h"

#include <cerrno>
#include <cstdio>
#include <fcntl.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/go_text.h"
#include "base/net_address.h"
#include "base/unique_fd.h"
#include "json/writer.h"

namespace martlet::ops {
namespace {

void WriteUrls(std::string_view name, const std::vector<std::string>& urls, json::Writer& json) {
  if (urls.empty()) return;
  json.Key(name);
  json.BeginArray();
  for (const std::string& url : urls) json.Value(url);
  json.EndArray();
}

}  // namespace

std::vector<std::string> ListenerUrls(std::string_view scheme, std::string_view host, int port,
                                      const std::vector<std::string>& interface_addresses) {
  const auto url = [&](std::string_view address) {
    return std::string(scheme) + "://" + base::JoinHostPort(address, port);
  };
  if (!base::IsWildcardHost(host)) return {url(host)};
  std::vector<std::string> urls;
  urls.reserve(interface_addresses.size());
  for (const std::string& address : interface_addresses) urls.push_back(url(address));
  return urls;
}

std::string PortsFilePath(std::string_view directory, std::string_view argv0, pid_t pid) {
  std::string path(directory);
  if (!path.ends_with('/')) path += '/';
  path += argv0.substr(argv0.rfind('/') + 1);  // npos + 1 is 0: all of it
  return path + "_" + std::to_string(pid) + ".ports";
}

std::string PortsText(const Ports& ports) {
  std::string out;
  json::Writer json(out);
  json.BeginObject();
  WriteUrls("nats", ports.nats, json);
  WriteUrls("monitoring", ports.monitoring, json);
  WriteUrls("cluster", ports.cluster, json);
  WriteUrls("profile", ports.profile, json);
  WriteUrls("websocket", ports.websocket, json);
  WriteUrls("mqtt", ports.mqtt, json);
  json.EndObject();
  return out;
}

// Written beside its place and then moved there: whoever sees it sees all of it, and a link that
// another user has put there is replaced, not followed.
absl::Status WritePortsFile(const std::string& path, const Ports& ports) {
  const auto failed = [&path](const char* call) {
    return absl::UnavailableError(std::string(call) + " " + path + ": " + base::GoErrno(errno));
  };
  const std::string text = PortsText(ports);
  const std::string beside = path + "." + std::to_string(base::MonotonicNanoseconds());
  base::UniqueFd fd(::open(beside.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0666));
  if (!fd) return failed("open");
  const ssize_t written = ::write(fd.get(), text.data(), text.size());
  if (written == static_cast<ssize_t>(text.size()) && ::rename(beside.c_str(), path.c_str()) == 0) {
    return absl::OkStatus();
  }
  if (written >= 0 && written < static_cast<ssize_t>(text.size())) errno = ENOSPC;
  absl::Status status = failed("write");
  ::unlink(beside.c_str());
  return status;
}

absl::Status RemovePortsFile(const std::string& path) {
  if (::unlink(path.c_str()) == 0 || errno == ENOENT) return absl::OkStatus();
  return absl::UnavailableError("remove " + path + ": " + base::GoErrno(errno));
}

}  // namespace martlet::ops
