#include "control/monitoring/system_desk.h"

#include <algorithm>
#include <functional>
#include <string>
#include <utility>
#include <variant>

#include "auth/nkey.h"
#include "base/clock.h"
#include "control/monitoring/answer_encoding.h"
#include "control/upgrade/upgrade_service.h"
#include "monitor/system_requests.h"
#include "proto/event_source.h"
#include "session/system/system_events.h"

namespace martlet::control {
namespace {

// A single server stays asleep unless somebody can log in to its system account.
bool MayHaveListeners(const Options& options) {
  return !options.system_account.empty() &&
         (options.cluster.port != 0 || options.gateway.port != 0 || options.leafnodes.port != 0 ||
          !options.leafnodes.remotes.empty() || !options.access.operators.empty() ||
          std::ranges::count(options.access.accounts, options.system_account,
                             &AccountOptions::name) > 0);
}

}  // namespace

class SystemDesk::Question final : public Asker {
 public:
  /// `member` is the name of the answer in its envelope; empty: it has none, nor an error.
  Question(SystemDesk& desk, Request request, std::string_view member)
      : desk_(desk),
        request_(std::move(request)),
        member_(member),
        is_event_(request_->reply.starts_with("$SYS.SERVER.")) {
    desk_.of_accounts_running_ += request_->is_of_account();
  }

  bool is_over_nats() const override { return true; }
  bool is_event() const override { return is_event_; }
  const session::SystemRequest& request() const { return *request_; }
  void Respond(http::Response response) override {
    const auto self = desk_.questions_.extract(this);  // it ends with this call
    desk_.of_accounts_running_ -= request_->is_of_account();
    if (!desk_.of_accounts_.empty()) desk_.timers_.Arm(desk_.of_accounts_timer_, 1);
    if (response.status == monitor::kNoAnswer) return desk_.Answer(std::move(request_), {});
    if (member_.empty()) {
      return desk_.Answer(std::move(request_),
                          response.status == 200 ? std::move(response.body) : "");
    }
    desk_.Answer(std::move(request_), monitor::Enveloped(desk_.inquiries_.LookFor(*this), response,
                                                         ++desk_.sequence_, member_));
  }

 private:
  SystemDesk& desk_;
  Request request_;
  const std::string_view member_;
  const bool is_event_;
};

SystemDesk::SystemDesk(Inquiries& inquiries, base::TimerWheel& timers,
                       delivery::ShardOutbox& outbox, std::function<void()> reload,
                       const std::unique_ptr<Upgrader>& upgrader)
    : inquiries_(inquiries),
      timers_(timers),
      outbox_(outbox),
      reload_(std::move(reload)),
      upgrader_(upgrader),
      account_events_(inquiries, timers, std::bind_front(&SystemDesk::PublishConns, this)) {
  StartTimers();
}

void SystemDesk::StartTimers() {
  if (statsz_timer_.armed() || !MayHaveListeners(inquiries_.settings().options)) return;
  timers_.Arm(statsz_timer_, kStatszMs);
  account_events_.Start();
}

SystemDesk::~SystemDesk() {
  for (const auto& [question, owned] : questions_) inquiries_.Forget(*question);
}

void SystemDesk::Close() {
  Announce("SHUTDOWN");
  is_closed_ = true;
  statsz_timer_.Disarm();
  of_accounts_timer_.Disarm();
  account_events_.Stop();
}

void SystemDesk::OnRequest(const session::SystemRequestRecord& record) {
  Request request(record.request);
  if (is_closed_) return;
  if (request->tells_of_newcomer) return OnNewcomer();
  if (request->only_encodes) {
    std::string body = std::move(request->body);
    return Answer(std::move(request), std::move(body));
  }
  if (!request->is_of_account()) return Perform(std::move(request));
  of_accounts_.push_back(std::move(request));
  if (!of_accounts_timer_.armed()) PerformOfAccounts();
}

void SystemDesk::PerformOfAccounts() {
  while (of_accounts_running_ < kOfAccountsMax && !of_accounts_.empty()) {
    Request request = std::move(of_accounts_.front());
    of_accounts_.pop_front();
    Perform(std::move(request));
  }
}

void SystemDesk::PerformUpgrade(Request request) {
  const http::Response response =
      request->is_from_system_user
          ? ServeUpgrade(request->body, upgrader_.get(), reservation_, timers_.now())
          : http::TextResponse(403,
                               "only a user of this cluster's system account may upgrade it, and "
                               "the request must have no headers");
  if (request->reply.empty()) return Answer(std::move(request), {});
  Answer(std::move(request), monitor::Enveloped(inquiries_.Look(), response, ++sequence_));
}

void SystemDesk::Perform(Request request) {
  const monitor::SystemTarget target = monitor::TargetOf(request->subject);
  if (target.scope == monitor::SystemTarget::Scope::kOneServer && target.what == "UPGRADE")
    return PerformUpgrade(std::move(request));
  const session::ServerSettings& settings = inquiries_.settings();
  monitor::Query options = monitor::Query::OfJson(request->body);
  const bool concerns = monitor::Concerns(settings.options, settings.info, options);
  std::optional<monitor::Wish> wish = monitor::ReadSystemRequest(target, options);
  if (!wish || (!concerns && options.error().empty())) return Answer(std::move(request), {});
  if (auto* const jsz = std::get_if<monitor::JszQuery>(&*wish))
    jsz->has_other_meta_group = request->has_other_meta_group;
  const bool is_statsz = std::holds_alternative<monitor::StatszQuery>(*wish);
  if (request->reply.empty()) {
    if (!is_statsz) return Answer(std::move(request), {});
    request->reply = Unasked("STATSZ")->reply;
  }
  if (std::holds_alternative<monitor::IdzQuery>(*wish)) {
    return Answer(std::move(request), monitor::Idz(inquiries_.Look()));
  }
  if (std::holds_alternative<monitor::ReloadCommand>(*wish)) {
    if (reloads_waiting_.size() < kReloadsWaitingMax) {
      reloads_waiting_.push_back(std::move(request));
      return reload_();
    }
    wish = http::TextResponse(503, "too many reload requests are waiting");
  }
  const auto* const conns = std::get_if<monitor::ConnsQuery>(&*wish);
  const bool is_bare = conns != nullptr || std::holds_alternative<monitor::SubscriberQuery>(*wish);
  auto question = std::make_unique<Question>(*this, std::move(request),
                                             is_bare     ? ""
                                             : is_statsz ? "statsz"
                                                         : "data");
  Question& asker = *question;
  questions_.emplace(&asker, std::move(question));
  if (conns == nullptr) return inquiries_.Ask(asker, *std::move(wish));
  inquiries_.Summarize(
      asker, [this, account = conns->account](const monitor::Summary& summary,
                                              const monitor::ServerSnapshot& server) {
        if (summary.Of(account).total_connections() == 0 || !server.accounts.contains(account))
          return monitor::NoAnswer();
        return http::JsonResponse(
            monitor::ConnsEvent(account, summary, server, ++sequence_, auth::NewNuid()));
      });
}

void SystemDesk::PublishConns(const std::string& account, const monitor::Summary& summary,
                              const monitor::ServerSnapshot& server) {
  const std::string event =
      monitor::ConnsEvent(account, summary, server, ++sequence_, auth::NewNuid());
  for (std::string& subject : session::ConnsSubjects(account)) {
    auto request = std::make_unique<session::SystemRequest>();
    request->reply = std::move(subject);
    Answer(std::move(request), event);
  }
}

std::string SystemDesk::Envelope(std::string_view member, std::string_view value) {
  const session::ServerSettings& settings = inquiries_.settings();
  std::string body;
  json::Writer json(body);
  json.BeginObject();
  json.Key("server");
  proto::WriteEventSource(settings.options, settings.info, ++sequence_, base::UnixNanoseconds(),
                          json);
  json.Key(member);
  json.Json(value);
  json.EndObject();
  return body;
}

SystemDesk::Request SystemDesk::Unasked(std::string_view event) const {
  auto request = std::make_unique<session::SystemRequest>();
  request->reply = "$SYS.SERVER." + inquiries_.settings().info.server_id + "." + std::string(event);
  return request;
}

void SystemDesk::Announce(std::string_view event) {
  if (!MayHaveListeners(inquiries_.settings().options)) return;
  Answer(Unasked(event), monitor::ServerEvent(inquiries_.Look(), ++sequence_));
}

void SystemDesk::OnRemotes(size_t remotes) {
  if (std::exchange(remotes_, remotes) < remotes) OnNewcomer();
}

void SystemDesk::OnNewcomer() {
  constexpr uint64_t kFirstMs = 250;
  if (!statsz_timer_.armed() || statsz_ms_ == kFirstMs) return;
  statsz_ms_ = kFirstMs;
  timers_.Arm(statsz_timer_, statsz_ms_);
}

void SystemDesk::OnStatszTimer() {
  if (is_suspended_) {
    owes_statsz_ = true;
    return;
  }
  statsz_ms_ = std::min(2 * statsz_ms_, kStatszMs);
  timers_.Arm(statsz_timer_, statsz_ms_);
  Request request = Unasked("STATSZ");
  request->subject = "$SYS.REQ.SERVER.PING";
  Perform(std::move(request));
}

void SystemDesk::OnReloadBegins() { reloads_running_ = std::exchange(reloads_waiting_, {}); }

void SystemDesk::OnReloadEnds(const absl::Status& result) {
  StartTimers();  // it may have added the users of the system account
  // The event has the tags, the metadata and the limits of the server.
  if (result.ok() && statsz_timer_.armed()) timers_.Arm(statsz_timer_, 1);
  if (reloads_running_.empty()) return;
  const monitor::ServerSnapshot server = inquiries_.Look();
  const http::Response response = result.ok()
                                      ? http::JsonResponse("{}")
                                      : http::TextResponse(500, std::string(result.message()));
  for (auto& request : std::exchange(reloads_running_, {})) {
    Answer(std::move(request), monitor::Enveloped(server, response, ++sequence_));
  }
}

// Also without an answer, because the shard counts the requests that are under way.
void SystemDesk::Answer(Request request, std::string answer) {
  request->answer_headers = EncodeAnswer(request->accepted_encoding, answer);
  request->answer = std::move(answer);
  constexpr unsigned kPublishingShard = 0;
  outbox_.SendPlain(kPublishingShard, session::SystemRequestRecord{
                                          delivery::RecordKind::kSystemRequest, request.release()});
}

void SystemDesk::Suspend() {
  is_suspended_ = true;
  account_events_.Suspend();
}

void SystemDesk::Resume() {
  is_suspended_ = false;
  if (std::exchange(owes_statsz_, false)) OnStatszTimer();
  account_events_.Resume();
  for (Request& request : std::exchange(inherited_, {})) OnRequest({.request = request.release()});
}

// The time of the next STATSZ stays, or upgrades in quick succession would put it off until other
// servers take this one for gone.
void SystemDesk::Export(handover::Writer& out) const {
  const handover::Writer::Group group(out);
  out.Number(sequence_);
  out.Number(remotes_);
  out.Number(statsz_ms_);
  out.Number(timers_.Left(statsz_timer_));
  account_events_.Export(out);
  ExportUnanswered(out);
  reservation_.Export(out, timers_.now());
}

void SystemDesk::ExportUnanswered(handover::Writer& out) const {
  const handover::Writer::Group unanswered(out);
  const auto write = [&](const session::SystemRequest& request) {
    if (request.subject.empty()) return;  // the server has made it itself
    const handover::Writer::Group one(out);
    for (const std::string* text :
         {&request.subject, &request.reply, &request.body, &request.accepted_encoding})
      out.Text(*text);
  };
  for (const auto& [key, question] : questions_) write(question->request());
  for (const Request& request : of_accounts_) write(*request);
  for (const Request& request : reloads_waiting_) write(*request);
}

void SystemDesk::Import(handover::Reader& in) {
  handover::Reader fields = in.Group();
  sequence_ = fields.Number();
  remotes_ = fields.As<size_t>();
  statsz_ms_ = std::clamp<uint64_t>(fields.Number(), 1, kStatszMs);
  const uint64_t left_ms = std::min(fields.Number(), kStatszMs);
  if (statsz_timer_.armed()) timers_.Arm(statsz_timer_, left_ms);
  account_events_.Import(fields);
  for (handover::Reader unanswered = fields.Group(); unanswered.more();) {
    handover::Reader one = unanswered.Group();
    Request& request = inherited_.emplace_back(std::make_unique<session::SystemRequest>());
    for (std::string* text :
         {&request->subject, &request->reply, &request->body, &request->accepted_encoding})
      *text = one.Text();
  }
  reservation_.Import(fields, timers_.now());
}

}  // namespace martlet::control
