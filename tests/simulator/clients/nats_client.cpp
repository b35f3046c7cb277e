#include "clients/nats_client.h"

#include <array>
#include <cstdlib>

#include <absl/strings/match.h>
#include <absl/strings/str_cat.h>
#include <absl/strings/str_split.h>

#include "os/trace.h"

namespace martlet::simulator {
namespace {

// A known fault of docs/internals/edge-cases.md.
bool ChangesMovedStream(const World& world, const std::string& request) {
  return std::ranges::any_of(world.moved_streams, [&](const std::string& name) {
    return request.starts_with("$JS.API.STREAM.PURGE." + name + " ") ||
           request.starts_with("$JS.API.STREAM.MSG.DELETE." + name + " ") ||
           request.starts_with("$JS.API.CONSUMER.PAUSE." + name + ".");
  });
}

bool ConfirmsChange(const std::string& request) {
  return std::ranges::any_of(std::array{".CREATE.", ".UPDATE.", ".DELETE.", ".PURGE.", ".PAUSE."},
                             [&](const char* verb) { return absl::StrContains(request, verb); });
}

}  // namespace

NatsClient::NatsClient(World& world, Chance& chance, const std::string& name, std::string user,
                       Node* server)
    : world_(world),
      chance_(chance.Fork()),
      user_(std::move(user)),
      inbox_("_INBOX." + name),
      server_(server),
      connection_(world, name) {
  Reconnect();
}

void NatsClient::Reconnect() {
  const Deployment& deployment = world_.deployment;
  for (;; Sleep(100 * kMillisecond)) {
    Node& node = server_ != nullptr && !server_->is_gone
                     ? *server_
                     : world_.PickNode(chance_, user_ == "sys" ? deployment.PickStores(chance_)
                                                               : deployment.all);
    connection_.Open(node, kClientPort);
    unanswered_pings_ = 0;
    connection_.output = absl::StrCat(
        R"(CONNECT {"verbose":false,"protocol":1,"headers":true,"no_responders":true,)",
        deployment.AccountsOf(node).Login(user_), "}\r\n");
    for (const auto& [id, subscription] : subscriptions_)
      absl::StrAppend(&connection_.output, "SUB ", subscription.subject, " ", id, "\r\n");
    if (Flush()) return Trace(Label(), "has connected");
  }
}

uint64_t NatsClient::Subscribe(const std::string& subject, Handler handler) {
  subscriptions_[++last_id_] = {subject, std::move(handler)};
  absl::StrAppend(&connection_.output, "SUB ", subject, " ", last_id_, "\r\n");
  return last_id_;
}

void NatsClient::Unsubscribe(uint64_t id) {
  subscriptions_.erase(id);
  absl::StrAppend(&connection_.output, "UNSUB ", id, "\r\n");
}

void NatsClient::Drain() {
  for (const auto& [id, subscription] : subscriptions_)
    absl::StrAppend(&connection_.output, "UNSUB ", id, "\r\n");
  if (Flush()) Flush();  // for the responses to those
}

void NatsClient::Publish(const std::string& subject, const std::string& body,
                         const std::string& reply, const std::string& headers) {
  const std::string block = headers.empty() ? "" : "NATS/1.0\r\n" + headers + "\r\n";
  absl::StrAppend(&connection_.output, block.empty() ? "PUB " : "HPUB ", subject, " ",
                  reply.empty() ? "" : reply + " ",
                  block.empty() ? "" : absl::StrCat(block.size(), " "), block.size() + body.size(),
                  "\r\n", block, body, "\r\n");
}

bool NatsClient::ReadOperation() {
  std::string& input = connection_.input;
  const size_t line_end = input.find("\r\n");
  if (line_end == input.npos) return false;
  const std::string line = input.substr(0, line_end);
  const bool has_headers = line.starts_with("HMSG ");
  if (!has_headers && !line.starts_with("MSG ")) {
    if (line == "PING") {
      connection_.output += "PONG\r\n";
    } else if (line == "PONG" && unanswered_pings_ > 0) {
      --unanswered_pings_;
    } else if (line.starts_with("-ERR ")) {
      Trace(Label(), line);
    } else if (!line.starts_with("INFO ")) {
      Fail("malformed output", Label() + " " + line);
    }
    input.erase(0, line_end + 2);
    return true;
  }
  const std::vector<std::string> words = absl::StrSplit(line, ' ', absl::SkipEmpty());
  const size_t body_at = line_end + 2 + (has_headers ? ToNumber(words.end()[-2]) : 0);
  const size_t end = line_end + 2 + ToNumber(words.back());
  if (input.size() < end + 2) return false;
  const Message message = {words.at(1), words.size() > (has_headers ? 5 : 4) ? words[3] : "",
                           input.substr(line_end + 2, body_at - line_end - 2),
                           input.substr(body_at, end - body_at)};
  input.erase(0, end + 2);
  const auto found = subscriptions_.find(ToNumber(words.at(2)));
  if (found != subscriptions_.end()) found->second.handler(message);
  return true;
}

bool NatsClient::Await(Time time, const std::function<bool()>& is_done) {
  const Time deadline = Now() + time;
  const bool was_open = connection_.is_open();
  do {
    while (ReadOperation()) continue;
    if (is_done()) return true;
  } while (connection_.Exchange(deadline));
  if (was_open && !connection_.is_open() && world_.IsCalmSince(std::min(Now(), pinged_at_)))
    Fail("a connection closes", Label());
  // A real client finds out by its pings. Otherwise one that never idles would stay for good.
  if (connection_.is_open() && connection_.node().is_gone) connection_.Close();
  return false;
}

void NatsClient::Idle(Time time) {
  Await(time, [] { return false; });
  // Only traffic tells that a host has lost its power.
  if (Now() > pinged_at_ + kTimeout) Flush();
  if (!connection_.is_open()) Reconnect();
}

bool NatsClient::Flush() {
  pinged_at_ = Now();
  connection_.output += "PING\r\n";
  ++unanswered_pings_;
  if (Await(kTimeout, [this] { return unanswered_pings_ == 0; })) return true;
  if (connection_.is_open()) OnTimeout("PING", pinged_at_);
  connection_.Close();
  return false;
}

bool NatsClient::MayHaveMetFailure(const std::string& subject, Time began) const {
  const Deployment& deployment = world_.deployment;
  // A service may be anywhere, and any slow server can make a publisher wait.
  const bool stays_home = deployment.regions.empty() && began >= connection_.opened_at() &&
                          std::ranges::count(deployment.home, &connection_.node()) > 0 &&
                          !subject.starts_with("echo") && subject != "PING";
  return !world_.IsCalmSince(began) &&
         MayHaveMetOutage(began, stays_home ? std::optional('a') : std::nullopt);
}

void NatsClient::OnTimeout(const std::string& subject, Time began) {
  const std::string text = absl::StrCat(subject, " of ", static_cast<double>(began) / kSecond);
  const bool needs_no_leader = subject == "PING" || (subject.starts_with("$JS.API.") &&
                                                     !subject.starts_with("$JS.API.DIRECT."));
  // An earlier answer may be lost with its server, although the others have its receipt.
  if (!MayHaveMetFailure(subject, began) ||
      (needs_no_leader && began > world_.last_failure && began >= connection_.opened_at() &&
       world_.IsSpared(connection_.node())))
    Fail("no answer", Label() + " " + text);
  Trace(Label(), "no answer to " + text);
}

std::string NatsClient::WithDomain(const std::string& subject) const {
  constexpr std::string_view kApi = "$JS.API.";
  const std::string& prefix = connection_.node().api_prefix;
  if (subject.starts_with("$KV.") && prefix != kApi) return prefix + subject;
  return subject.starts_with(kApi) ? prefix + subject.substr(kApi.size()) : subject;
}

bool NatsClient::WasDropped(uint64_t id) const {
  const std::optional<Message>& answer = requests_[id].answer;
  return answer && answer->Error() == 10008 && answer->body.ends_with(R"("seq":0})");
}

uint64_t NatsClient::StartRequest(const std::string& subject, const std::string& body,
                                  const std::string& headers) {
  if (!connection_.is_open()) Reconnect();
  // As late as real clients do, so that the request races with this interest.
  if (requests_.empty()) Subscribe(inbox_ + ".*", [this](const Message& one) { OnAnswer(one); });
  const std::string reply = absl::StrCat(inbox_, ".", requests_.size());
  Publish(WithDomain(subject), body, reply, headers);
  requests_.push_back({subject + " " + reply, Now()});
  ++world_.requests;
  world_.excusable_requests += MayHaveMetFailure(subject, Now());
  return requests_.size() - 1;
}

void NatsClient::OnAnswer(const Message& message) {
  Pending& request = requests_.at(ToNumber(message.subject.substr(inbox_.size() + 1)));
  const std::string text = request.subject + ": " + message.Describe();
  Trace(Label(), text);
  // Client libraries read only the status of such an answer, so J4 promises one.
  if (request.subject.starts_with("$JS.ACK.") && message.Error() != message.Status())
    Fail("a refused ack looks confirmed", Label() + " " + text);
  if (!request.answer) {
    request.answer = message;
    // Now, because the workload may look at it only after a long reconnect.
    request.is_excused =
        message.Error() != 0 && !world_.IsCalmSince(request.began) &&
        IsAnswerExcused(message.Error(), MayHaveMetFailure(request.subject, request.began));
    Wake(&world_.answered);
    if (ConfirmsChange(request.subject)) Wake(&world_.changed);
    return;
  }
  // docs/guarantees.md: "A client ... that reconnects to another member can get a core message
  // again"
  if (request.began < connection_.opened_at()) return;
  // No failure explains that two leaders take one publish.
  const bool is_taken_twice = request.answer->Number("seq") != 0 && message.Number("seq") != 0;
  if (is_taken_twice || !MayHaveMetFailure(request.subject, request.began))
    Fail("a second answer", Label() + " " + text);
}

std::optional<Message> NatsClient::FinishRequest(uint64_t id, const Errors& expected) {
  const Pending& request = requests_[id];
  if (!Await(request.began + kTimeout - Now(), [&] { return request.answer.has_value(); })) {
    OnTimeout(request.subject, request.began);
    return std::nullopt;
  }
  const uint64_t error = request.answer->Error();
  if (error == 0 || expected.contains(error)) return request.answer;
  if (request.is_excused) return std::nullopt;
  if (error == 10008 && ChangesMovedStream(world_, request.subject)) return std::nullopt;
  // docs/internals/supercluster.md: "The target refuses what it has held for 3 s"
  if (error == 408 && !world_.moved_streams.empty() &&
      MayHaveMetFailure(request.subject, request.began))
    return std::nullopt;
  Fail(absl::StrCat("error ", error),
       Label() + " " + request.subject + ": " + request.answer->Describe());
}

Message NatsClient::Retry(const std::string& subject, const std::string& body,
                          const Errors& expected, const std::string& headers) {
  for (;; Idle(chance_.Spread(10 * kMillisecond, kSecond))) {
    if (std::optional<Message> answer = Request(subject, body, expected, headers))
      return *std::move(answer);
  }
}

void NatsClient::CreateConsumer(const std::string& stream, const std::string& name,
                                const std::string& fields) {
  Retry("$JS.API.CONSUMER.CREATE." + stream + "." + name,
        absl::StrCat(R"({"stream_name":")", stream, R"(","config":{"durable_name":")", name, "\",",
                     fields, "}}"));
}

std::vector<Message> NatsClient::Fetch(const std::string& consumer, int64_t batch, Time expires,
                                       const std::string& fields) {
  constexpr uint64_t kHeartbeat = 100;
  if (!connection_.is_open()) Reconnect();
  const Time began = Now();
  const std::string reply = absl::StrCat(inbox_, ".pull.", last_id_);
  const std::string what = "pull " + consumer + " " + reply;
  std::vector<Message> messages;
  bool has_ended = false;
  const uint64_t id = Subscribe(reply, [&](const Message& message) {
    Trace(Label(), what + ": " + message.reply + " " + message.Describe());
    const uint64_t status = message.Status();
    if (status == kHeartbeat) return;
    if (status == 0) messages.push_back(message);
    if (world_.IsCalmSince(began)) {
      if (has_ended) Fail("a second answer", Label() + " " + what + ": " + message.Describe());
      const bool has_moved = world_.moved_streams.contains(consumer.substr(0, consumer.find('.')));
      if (status != 0 && (status != 408 || (Now() < began + expires / 2 && !has_moved)))
        Fail(absl::StrCat("error ", status), Label() + " " + what + ": " + message.Describe());
    }
    has_ended |= status != 0 || std::ssize(messages) == batch;
  });
  Publish(WithDomain("$JS.API.CONSUMER.MSG.NEXT." + consumer),
          absl::StrCat(R"({"batch":)", batch, R"(,"expires":)", expires, fields, "}"), reply);
  const auto is_over = [&] { return has_ended; };
  // docs/internals/replicas.md: a pull that waits through a change of leader "ends early or late by
  // the difference" of the clocks.
  const auto may_be_late = [&] {
    return world_.deployment.home.size() > 1 && IsPresent(Cause::kWrongClock, nullptr) &&
           !MayHaveMetFailure(what, began);
  };
  if (!Await(expires + kTimeout, is_over) && !(may_be_late() && Await(2 * kClockJumpMax, is_over)))
    OnTimeout(what, began);
  Unsubscribe(id);
  return messages;
}

}  // namespace martlet::simulator
