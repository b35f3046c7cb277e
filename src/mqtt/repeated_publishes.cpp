#include "mqtt/repeated_publishes.h"

#include <algorithm>

#include "mqtt/stream_api.h"

namespace martlet::mqtt {

void RepeatedPublishes::Add(Entry entry) {
  std::erase_if(entries, [&](const Entry& one) { return one.packet_id == entry.packet_id; });
  if (entries.size() == kEntriesMax) entries.erase(entries.begin());
  entries.push_back(entry);
  connection = std::max(connection, entry.connection);  // whatever a stored record says
}

bool RepeatedPublishes::IsSuperseded(uint16_t packet_id, std::string_view held_id) const {
  const auto entry = std::ranges::find(entries, packet_id, &Entry::packet_id);
  const size_t dot = held_id.rfind('.');
  if (entry == entries.end() || dot == std::string_view::npos) return false;
  return ParseCount(held_id.substr(dot + 1)).value_or(UINT64_MAX) < entry->connection;
}

}  // namespace martlet::mqtt
