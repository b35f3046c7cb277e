#include "jetstream/stream/offline_streams.h"

namespace martlet::jetstream {

std::string OfflineStream::Describe() const {
  const std::string label = name.empty() ? "in " + Label() : "'" + account + " > " + name + "'";
  return "JetStream stream " + label +
         (is_replica ? " is not current: " : " could not be recovered: ") + reason;
}

void OfflineStreams::Set(const OfflineStream& stream) {
  const std::lock_guard lock(mutex_);
  RemoveLocked(stream.id);
  streams_[keys_[stream.id] = {stream.account, stream.name, stream.id}] = stream;
  size_ = streams_.size();
}

void OfflineStreams::Remove(const std::string& id) {
  const std::lock_guard lock(mutex_);
  RemoveLocked(id);
  size_ = streams_.size();
}

void OfflineStreams::RemoveLocked(const std::string& id) {
  if (const auto key = keys_.extract(id)) streams_.erase(key.mapped());
}

bool OfflineStreams::Has(const std::string& id) const {
  const std::lock_guard lock(mutex_);
  return keys_.contains(id);
}

std::vector<OfflineStream> OfflineStreams::All() const {
  const std::lock_guard lock(mutex_);
  std::vector<OfflineStream> all;
  all.reserve(streams_.size());
  for (const auto& [key, stream] : streams_) all.push_back(stream);
  return all;
}

std::vector<OfflineStream> OfflineStreams::Of(const std::string& account) const {
  const std::lock_guard lock(mutex_);
  std::vector<OfflineStream> found;
  for (auto at = streams_.lower_bound(Key(account, "", ""));
       at != streams_.end() && at->second.account == account; ++at) {
    found.push_back(at->second);
  }
  return found;
}

std::optional<OfflineStream> OfflineStreams::Find(const std::string& account,
                                                  std::string_view name) const {
  const std::lock_guard lock(mutex_);
  auto at = streams_.lower_bound(Key(account, name, ""));
  if (at != streams_.end() && at->second.account == account && at->second.name == name) {
    return at->second;
  }
  for (at = streams_.begin(); at != streams_.end() && at->second.account.empty(); ++at) {
    if (at->second.may_have_any_name) return at->second;
  }
  return std::nullopt;
}

ApiError OfflineStreams::Check(const std::string& account, std::string_view name) const {
  const std::optional<OfflineStream> stream = Find(account, name);
  if (!stream) return {};
  const std::string doubt = stream->name.empty() ? "an unreadable stream may have this name: " : "";
  return {10194, "stream is offline: " + doubt + stream->reason, 500};
}

}  // namespace martlet::jetstream
