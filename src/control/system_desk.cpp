#include "control/system_desk.h"

#include <string>
#include <utility>

#include "monitor/jsz.h"
#include "monitor/system_requests.h"

namespace martlet::control {

class SystemDesk::Question final : public Asker {
 public:
  Question(SystemDesk& desk, std::unique_ptr<session::SystemRequest> request)
      : desk_(desk), request_(std::move(request)) {}

  void Respond(http::Response response) override {
    const auto self = desk_.questions_.extract(this);  // it ends with this call
    if (response.body == monitor::kNotLeader) return;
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
    if (reloads_waiting_.size() >= kReloadsWaitingMax) {
      const http::Response busy = http::TextResponse(503, "too many reload requests are waiting");
      return Answer(std::move(request), monitor::Enveloped(server, busy, ++sequence_));
    }
    reloads_waiting_.push_back(std::move(request));
    return reload_();
  }
  const std::string path = monitor::PathOf(target, request->body);
  if (path.empty()) return;
  auto question = std::make_unique<Question>(*this, std::move(request));
  Question& asker = *question;
  questions_.emplace(&asker, std::move(question));
  inquiries_.Ask(asker, path);
}

void SystemDesk::OnReloadBegins() { reloads_running_ = std::exchange(reloads_waiting_, {}); }

void SystemDesk::OnReloadEnds(const absl::Status& result) {
  if (reloads_running_.empty()) return;
  const monitor::ServerSnapshot server = inquiries_.Look();
  const http::Response response = result.ok()
                                      ? http::JsonResponse("{}")
                                      : http::TextResponse(500, std::string(result.message()));
  for (auto& request : std::exchange(reloads_running_, {})) {
    Answer(std::move(request), monitor::Enveloped(server, response, ++sequence_));
  }
}

void SystemDesk::Answer(std::unique_ptr<session::SystemRequest> request, std::string answer) {
  request->answer = std::move(answer);
  constexpr unsigned kPublishingShard = 0;
  outbox_.SendPlain(kPublishingShard, session::SystemRequestRecord{
                                          delivery::RecordKind::kSystemRequest, request.release()});
}

}  // namespace martlet::control
