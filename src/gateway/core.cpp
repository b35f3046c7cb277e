#include "gateway/core.h"

#include <algorithm>

#include "base/go_text.h"

namespace martlet::gateway {

std::string Quoted(std::string_view text) {
  return base::GoQuote(text.substr(0, kNameBytesMax)) + (text.size() > kNameBytesMax ? "..." : "");
}

std::string Printable(std::string_view text) {
  std::string shown(text.substr(0, kNameBytesMax));
  std::ranges::replace_if(
      shown, [](unsigned char c) { return c < ' ' || c == 0x7f; }, '?');
  return shown;
}

bool Core::has_streams() const {
  return !neighbours.relays_streams && (settings.has_store || !members_with_stores.empty());
}

Link* Core::FindOpen(LinkId id) {
  const auto found = links.find(id);
  return found == links.end() || found->second.closing() ? nullptr : &found->second;
}

Remote* Core::FindRemote(const std::string& name) {
  const auto found = remotes.find(name);
  return found == remotes.end() ? nullptr : &found->second;
}

bool Core::IsKnown(const std::string& name) const {
  const auto found = remotes.find(name);
  return found != remotes.end() && !found->second.is_dormant;
}

void Core::Send(const Link& link, std::string bytes) {
  Tell(link, cluster::Send{.link = link.id, .bytes = std::move(bytes)});
}

void Core::SendError(const Link& link, std::string_view text) {
  Send(link, "-ERR '" + std::string(text) + "'\r\n");
}

void Core::Say(base::LogLevel level, LinkId link, std::string text) {
  Do(cluster::LogLine{.level = level, .link = link, .text = std::move(text)});
}

void Core::Detach(Link& link) {
  deadlines.Clear(link.id);
  strangers.erase(link.id);
  if (std::exchange(link.phase, Link::Phase::kClosing) != Link::Phase::kUp) return;
  Remote& remote = remotes.at(link.cluster);
  remote.inbound.erase(link.id);
  if (!link.is_outbound) return;
  remote.is_up = false;
  if (link.has_lasted) remote.down_since_ms = now_ms;
  streams_changed = true;
}

void Core::Close(Link& link, proto::CloseReason reason) {
  if (link.closing()) return;
  Detach(link);
  Tell(link, cluster::Close{.link = link.id, .reason = reason});
}

void Core::Refuse(Link& link, std::string why, std::string_view answer, proto::CloseReason reason) {
  link.error = why;
  Say(base::LogLevel::kError, link.id, std::move(why));
  if (!answer.empty()) SendError(link, answer);
  Close(link, reason);
}

}  // namespace martlet::gateway
