#include "jetstream/stream/offline_streams.h"

namespace martlet::jetstream {

std::string OfflineStream::Describe() const {
  const std::string label = name.empty() ? "in " + Label() : "'" + account + " > " + name + "'";
  return "JetStream stream " + label + " could not be recovered: " + reason;
}

std::vector<OfflineStream> OfflineStreams::All() const {
  std::vector<OfflineStream> all;
  all.reserve(size());
  for (const auto& [key, stream] : streams_) all.push_back(stream);
  return all;
}

std::vector<const OfflineStream*> OfflineStreams::Of(const std::string& account) const {
  std::vector<const OfflineStream*> found;
  for (auto at = streams_.lower_bound(Key(account, "", ""));
       at != streams_.end() && at->second.account == account; ++at) {
    found.push_back(&at->second);
  }
  return found;
}

const OfflineStream* OfflineStreams::Find(const std::string& account, std::string_view name) const {
  if (streams_.empty()) return nullptr;
  const auto at = streams_.lower_bound(Key(account, name, ""));
  if (at != streams_.end() && at->second.account == account && at->second.name == name) {
    return &at->second;
  }
  for (const OfflineStream* const stream : Of({})) {
    if (stream->may_have_any_name) return stream;
  }
  return nullptr;
}

ApiError OfflineStreams::Check(const std::string& account, std::string_view name) const {
  const OfflineStream* const stream = Find(account, name);
  if (stream == nullptr) return {};
  const std::string doubt = stream->name.empty() ? "an unreadable stream may have this name: " : "";
  return {10194, "stream is offline: " + doubt + stream->reason, 500};
}

}  // namespace martlet::jetstream
