#include "session/mqtt/copy_interest.h"

#include <algorithm>
#include <string>

#include "mqtt/stream_api.h"
#include "mqtt/topic.h"
#include "session/mqtt/mqtt_limits.h"
#include "subject/cluster_scope.h"

namespace martlet::session {

CopyInterest::CopyInterest(ShardContext& context, MqttBus& bus) : context_(context), bus_(bus) {
  context.versions.ForEach([this](const accounts::Version& one) { Update(one.id); });
}

// The new ones are opened first, so that interest which stays has no gap.
void CopyInterest::Update(AccountId account) {
  const accounts::Version* const version = context_.versions.Find(account);
  if (version == nullptr || version->routing == nullptr) {
    inboxes_.erase(account);
    return;
  }
  Inboxes inboxes;
  for (const accounts::LinkPointer& link : version->routing->streams)
    Want(link->exporter(), mqtt::kMessagePrefix, link->remote(), inboxes);
  for (const accounts::LinkPointer& link : version->routing->services)
    Want(account, mqtt::kMessagePrefix, link->local(), inboxes);
  for (const MappingOptions& mapping : version->options().mappings) {
    Want(account, mqtt::kMessagePrefix, mapping.source, inboxes);
    Want(account, mqtt::kRetainedPrefix, mapping.source, inboxes);
  }
  inboxes_[account].swap(inboxes);
}

void CopyInterest::Want(AccountId account, std::string_view prefix, std::string_view filter,
                        Inboxes& inboxes) {
  // That is the filter by which a stream is recognized.
  if (filter == ">") {
    Want(account, prefix, "*", inboxes);
    return Want(account, prefix, "*.>", inboxes);
  }
  if (mqtt::IsServerSubject(filter) || !subject::IsValidFilter(filter) ||
      !mqtt_limits::FitsAsSubject(filter.size(), *context_.options))
    return;
  bus_.Open(inboxes.emplace_back(), account, std::string(prefix).append(filter));
}

bool IsWantedBeyondCopyInterest(ShardContext& context, AccountId account,
                                std::string_view subject) {
  const subject::MatchResult& match = context.cache.Match(account, subject);
  const auto is_other = [](const subject::Filter* one) {
    const std::string_view text = one->text();
    return text == "$MQTT.msgs.>" || text == "$MQTT.rmsgs.>" || !subject::IsMqttCopy(text);
  };
  return std::ranges::any_of(match.plain, is_other) ||
         std::ranges::any_of(match.remote, is_other) ||
         std::any_of(match.leaves.begin(), match.leaves.end(), is_other) || !match.groups.empty() ||
         match.crossings != 0;
}

}  // namespace martlet::session
