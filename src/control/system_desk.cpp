#include "control/system_desk.h"

#include <string>
#include <utility>

#include "monitor/system_requests.h"

namespace martlet::control {

class SystemDesk::Question final : public Asker {
 public:
  Question(SystemDesk& desk, std::unique_ptr<session::SystemRequest> request)
      : desk_(desk), request_(std::move(request)) {}

  void Respond(http::Response response) override {
    const auto self = desk_.questions_.extract(this);  // it ends with this call
    desk_.Answer(std::move(request_),
                 monitor::Enveloped(desk_.inquiries_.Look(), response, ++desk_.sequence_));
  }

 private:
  SystemDesk& desk_;
  std::unique_ptr<session::SystemRequest> request_;
};

SystemDesk::SystemDesk(Inquiries& inquiries, delivery::ShardOutbox& outbox,
                       std::function<void()> reload)
    : inquiries_(inquiries), outbox_(outbox), reload_(std::move(reload)) {}

SystemDesk::~SystemDesk() {
  for (const auto& [question, owned] : questions_) inquiries_.Forget(*question);
}

void SystemDesk::OnRequest(const session::SystemRequestRecord& record) {
  std::unique_ptr<session::SystemRequest> request(record.request);
  const monitor::ServerSnapshot server = inquiries_.Look();
  const auto concerns = monitor::Concerns(server, request->body);
  if (!concerns) {
    const http::Response bad = http::TextResponse(400, "invalid JSON in the request");
    return Answer(std::move(request), monitor::Enveloped(server, bad, ++sequence_));
  }
  if (!*concerns) return;
  const monitor::SystemTarget target = monitor::TargetOf(request->subject);
  if (target.what == "IDZ") return Answer(std::move(request), monitor::Idz(server));
  if (target.what == "STATSZ") {
    return Answer(std::move(request), monitor::Statsz(server, ++sequence_));
  }
  if (target.what == "RELOAD") {
    reload_();
    const http::Response done = http::JsonResponse("{}");
    return Answer(std::move(request), monitor::Enveloped(server, done, ++sequence_));
  }
  const std::string path = monitor::PathOf(target, request->body);
  if (path.empty()) return;
  auto question = std::make_unique<Question>(*this, std::move(request));
  Question& asker = *question;
  questions_.emplace(&asker, std::move(question));
  inquiries_.Ask(asker, path);
}

void SystemDesk::Answer(std::unique_ptr<session::SystemRequest> request, std::string answer) {
  request->answer = std::move(answer);
  constexpr unsigned kPublishingShard = 0;
  outbox_.SendPlain(kPublishingShard, session::SystemRequestRecord{
                                          delivery::RecordKind::kSystemRequest, request.release()});
}

}  // namespace martlet::control
