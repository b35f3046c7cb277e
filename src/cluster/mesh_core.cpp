#include "cluster/mesh_core.h"

namespace martlet::cluster {

void MeshCore::SetName(const std::string& name, bool dynamic) {
  settings_.name = name;
  settings_.name_dynamic = dynamic;
}

void MeshCore::Dial(Target target, uint64_t delay_ms) {
  if (stopped_ || (apart_ && !target.configured)) return;
  dialer_.Start(std::move(target), delay_ms, now_ms_, *out_);
}

void MeshCore::DialRoutes(const std::vector<base::Url>& routes,
                          const std::vector<std::string>& accounts, bool pool) {
  for (const base::Url& route : routes) {
    if (pool) Dial(Target{.url = route, .configured = true, .account = {}, .sought = {}}, 0);
  }
  if (!pooled()) return;
  for (const std::string& account : accounts) {
    for (const base::Url& route : routes) {
      Dial(Target{.url = route, .configured = true, .account = account, .sought = {}}, 0);
    }
  }
}

void MeshCore::Stop() {
  stopped_ = true;
  dialer_.Stop(*out_);
}

void MeshCore::Say(base::LogLevel level, const Link& link, std::string text) {
  Do(LogLine{.level = level, .link = link.id, .text = std::move(text)});
}

void MeshCore::Say(base::LogLevel level, std::string text) {
  Do(LogLine{.level = level, .link = 0, .text = std::move(text)});
}

void MeshCore::SendTo(const Link& link, std::string bytes) {
  Do(Send{.link = link.id, .bytes = std::move(bytes), .awaits_pong = false});
}

void MeshCore::SendError(const Link& link, std::string_view text) {
  SendTo(link, "-ERR '" + std::string(text) + "'\r\n");
}

void MeshCore::Ping(const Link& link) {
  Do(Send{.link = link.id, .bytes = "PING\r\n", .awaits_pong = true});
}

}  // namespace martlet::cluster
