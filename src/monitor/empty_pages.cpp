// Tools ask each server for these, whatever it uses.
#include <string>
#include <utility>

#include "base/go_text.h"
#include "json/writer.h"
#include "monitor/pages.h"

namespace martlet::monitor {

void BeginAnswer(const ServerSnapshot& server, json::Writer& json) {
  json.BeginObject();
  json.Member("server_id", std::string_view(server.info.server_id));
  json.Member("now", base::GoTime(server.now_ns));
}

http::Response Profilez(const ServerSnapshot& server) {
  std::string body;
  json::Writer json(body, server.layout());
  json.BeginObject();
  json.Key("profile");
  json.Null();
  json.Member("error", kNoGoRuntime);
  json.EndObject();
  return http::JsonResponse(std::move(body));
}

http::Response Ipqueuesz(const ServerSnapshot& /*server*/) { return http::JsonResponse("{}"); }

}  // namespace martlet::monitor
