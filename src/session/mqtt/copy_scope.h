// Applies the deny rules of routes and uplinks to copies in a stream that both sides share.
//
// Such a copy has to cross, or the devices on its own side would not get it either. So it names its
// side, and the server of each device decides as the route or link would have.
#pragma once

#include <string>
#include <string_view>

#include <martlet/options.h>

namespace martlet::session {

class MqttAccount;

inline bool HasLeafLinks(const Options& options) {
  return options.leafnodes.port != 0 || !options.leafnodes.remotes.empty();
}

/// The headers with which a copy is sent to `stored_subject`. They may lie in `buffer`.
std::string_view WithCopyScope(MqttAccount& account, std::string_view stored_subject,
                               std::string_view headers, size_t body_bytes, std::string& buffer);
/// The headers of a copy that is only for the devices of that leaf cluster.
std::string ConfineCopy(std::string_view headers, std::string_view leaf_cluster);
/// Whether it is only for the devices on its publisher's side.
bool IsConfinedCopy(std::string_view headers);
/// Whether the devices of this server may get a stored message.
bool IsCopyInScope(MqttAccount& account, std::string_view subject, std::string_view headers,
                   bool is_retained);

}  // namespace martlet::session
