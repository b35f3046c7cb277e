#include "control/account/resolver_sender.h"

#include "json/writer.h"

namespace martlet::control {

void ResolverSender::Send(shard::ResolverBatch batch) {
  constexpr unsigned kPortShard = 0;
  outbox_.SendPlain(kPortShard,
                    shard::ResolverRecord{.batch = new shard::ResolverBatch(std::move(batch))});
}

void ResolverSender::Send(std::string subject, std::string body, std::string reply) {
  if (subject.empty()) return;
  shard::ResolverBatch batch;
  batch.messages.push_back({std::move(subject), std::move(reply), std::move(body)});
  Send(std::move(batch));
}

void ResolverSender::SendData(std::string subject, std::string_view value) {
  Send(std::move(subject), envelope_("data", value));
}

void ResolverSender::SendResult(std::string subject, const Result& result) {
  const bool ok = result.error.empty();
  const std::string why = ok ? "" : " - " + result.error;
  log_.Write(ok ? base::LogLevel::kDebug : base::LogLevel::kError,
             result.message + (result.account.empty() ? "" : " - ") + result.account + why);
  if (subject.empty()) return;
  std::string value;
  json::Writer json(value);
  json.BeginObject();
  json.OptionalMember("account", result.account);
  json.Member("code", ok ? 200 : 500);
  json.Member(ok ? "message" : "description", result.message + why);
  json.EndObject();
  Send(std::move(subject), envelope_(ok ? "data" : "error", value));
}

std::string AccountInSubject(std::string_view subject) {
  for (const std::string_view prefix : {"$SYS.REQ.ACCOUNT.", "$SYS.ACCOUNT."}) {
    if (!subject.starts_with(prefix)) continue;
    subject.remove_prefix(prefix.size());
    return std::string(subject.substr(0, subject.find('.')));
  }
  return {};
}

}  // namespace martlet::control
