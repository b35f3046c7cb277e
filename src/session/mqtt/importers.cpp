#include "session/mqtt/importers.h"

#include <algorithm>
#include <string>

#include "mqtt/stream_api.h"
#include "mqtt/topic.h"
#include "session/mqtt/mqtt_limits.h"

namespace martlet::session {

void Importers::Index() {
  is_indexed_ = true;
  context_.versions.ForEach([&](const accounts::Version& version) {
    if (version.routing == nullptr) return;
    for (const accounts::LinkPointer& link : version.routing->streams) {
      auto& tree = by_exporter_[link->exporter()];
      if (tree == nullptr) tree = std::make_unique<subject::FilterTree<Importer>>();
      tree->Add(link->remote(), {version.id, link.get()});
    }
  });
}

// A stream without a leader has no subscription, so one that was seen once is waited for.
bool Importers::UsesMqtt(const Copy& copy) {
  if (with_streams_.contains(copy.account)) return true;
  const std::string subject = std::string(mqtt::kMessagePrefix) + copy.subject;
  if (!bus_.HasInterest(copy.account, subject, "$MQTT.msgs.>")) return false;
  with_streams_.insert(copy.account);
  return true;
}

void Importers::ForEachCopy(AccountId account, std::string_view subject, Visit visit) {
  constexpr size_t kServiceCopiesMax = 64;
  const bool exports = context_.versions.ExportsStreams(account);
  const accounts::Routing* const own = context_.versions.RoutingOf(account);
  if (!exports && (own == nullptr || own->services.empty())) return;

  // Service imports lead on to further ones. Stream imports do not, nor do they show what has come
  // through a service import.
  std::string buffer;
  std::vector<Copy> copies = {{account, std::string(subject)}};
  for (size_t i = 0; i < copies.size() && copies.size() < kServiceCopiesMax; ++i) {
    const Copy from = copies[i];
    const accounts::Routing* const routing = context_.versions.RoutingOf(from.account);
    if (routing == nullptr || routing->services.empty()) continue;
    for (const uint32_t place : context_.cache.Match(from.account, from.subject).imports) {
      const accounts::Link& link = *routing->services[place];
      Copy copy = {link.exporter(), std::string(link.ToRemote(from.subject, buffer))};
      if (std::ranges::find(copies, copy) == copies.end()) copies.push_back(std::move(copy));
    }
  }
  if (exports && !is_indexed_) Index();
  if (const auto found = by_exporter_.find(account); exports && found != by_exporter_.end()) {
    found->second->ForEachMatching(subject, [&](const Importer& importer) {
      copies.push_back({importer.account, std::string(importer.link->ToLocal(subject, buffer))});
      return true;
    });
  }
  for (const Copy& copy : std::span(copies).subspan(1)) {
    if (!copy.subject.empty() && !mqtt::IsServerSubject(copy.subject) &&
        mqtt_limits::FitsAsSubject(copy.subject.size(), *context_.options) && UsesMqtt(copy)) {
      visit(copy.account, copy.subject);
    }
  }
}

}  // namespace martlet::session
