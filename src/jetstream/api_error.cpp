#include "jetstream/api_error.h"

#include <utility>

#include "base/go_text.h"
#include "jetstream/rfc3339.h"

namespace martlet::jetstream {

ApiError BadRequest() { return {10003, "bad request"}; }
ApiError NotEnabledForAccount() { return {10039, "JetStream not enabled for account", 503}; }
ApiError NoTier() { return {10120, "no JetStream default or applicable tiered limit present"}; }
ApiError StreamNotFound() { return {10059, "stream not found", 404}; }
ApiError ConsumerNotFound() { return {10014, "consumer not found", 404}; }
ApiError InvalidJson(std::string_view why) { return {10025, "invalid JSON: " + std::string(why)}; }
ApiError InvalidStream(std::string text) { return {10052, std::move(text), 500}; }

ApiError StoreFailed(std::string text) { return {10077, std::move(text), 503}; }

ApiError Pedantic(std::string_view text) { return {10157, "pedantic mode: " + std::string(text)}; }

ApiError NameInUse() {
  return {10058, "stream name already in use with a different configuration"};
}
ApiError LimitsViolated(const std::string& consumers) {
  return {10069, "change to limits violates consumers: " + consumers, 500};
}
ApiError NoCluster() { return {10008, "JetStream system temporarily unavailable", 503}; }

void WriteError(const ApiError& error, json::Writer& json) {
  json.Key("error");
  json.BeginObject();
  json.Member("code", error.code);
  json.Member("err_code", error.number);
  json.Member("description", std::string_view(error.text));
  json.EndObject();
}

std::string ErrorResponse(const ApiError& error) {
  std::string body;
  json::Writer json(body);
  json.BeginObject();
  WriteError(error, json);
  json.EndObject();
  return body;
}

ApiError CheckTimes(std::initializer_list<std::string_view> times) {
  for (const std::string_view time : times) {
    if (!time.empty() && !ParseTime(time))
      return InvalidJson(base::GoQuote(time) + " is not an RFC 3339 time");
  }
  return {};
}

}  // namespace martlet::jetstream
