#include "monitor/raftz.h"

#include <string_view>
#include <utility>

#include "json/reader.h"
#include "json/writer.h"

namespace martlet::monitor {

RaftzQuery ReadRaftz(Query& query) {
  RaftzQuery out;
  out.question.raft = true;
  out.question.account = query.Text({"acc", "account"});
  out.group = query.Text("group");
  return out;
}

http::Response Raftz(const RaftzQuery& query, const ServerSnapshot& server) {
  std::string body;
  json::Writer json(body, server.layout());
  const auto write_account = [&](std::string_view account, const json::Value& groups) {
    bool is_open = false;
    (void)json::ReadObject(groups.text, [&](std::string_view name, const json::Value& group) {
      if (!query.group.empty() && name != query.group) return;
      if (!std::exchange(is_open, true)) {
        json.Key(account);
        json.BeginObject();
      }
      json.Key(name);
      json.Json(group.text);
    });
    if (is_open) json.EndObject();
  };
  json.BeginObject();
  if (server.stream_details != nullptr) {
    (void)json::ReadObject(server.stream_details->raft_groups, write_account);
  }
  json.EndObject();
  return http::JsonResponse(std::move(body));
}

}  // namespace martlet::monitor
