// What the pages say about the remotes of a leaf node. Credentials are left out.
#pragma once

#include <string>
#include <vector>

#include "json/writer.h"
#include "monitor/diagnoses.h"
#include "monitor/snapshot.h"

namespace martlet::monitor {

/// Host and port of each valid one.
std::vector<std::string> HostsOf(const std::vector<std::string>& urls);
/// The member `remotes` of /varz, if there are any.
void WriteRemoteOptions(const std::vector<LeafRemoteOptions>& remotes, json::Writer& json);
/// Host and port of each URL, with commas between them.
std::string AddressesOf(const RemoteState& remote);
/// For /healthz, sorted: one for each remote that is not connected.
std::vector<std::string> RemoteErrors(const std::vector<RemoteState>& remotes);
void DiagnoseRemotes(const std::vector<RemoteState>& remotes, Diagnoses& out);

}  // namespace martlet::monitor
