#include "lockstep_mix.h"

#include <array>
#include <cstdlib>
#include <optional>
#include <string_view>
#include <utility>

#include <absl/strings/str_format.h>

#include "base/check.h"
#include "companion/load/mix_users.h"
#include "config/config.h"
#include "config/system_environment.h"

namespace martlet::lockstep {
namespace {

load::Plan PlanOf(unsigned number, uint32_t subjects) {
  load::Plan plan;
  load::MakeMix(plan);
  plan.subject = absl::StrFormat("mix%02d", number);
  plan.subjects = subjects;
  plan.seed = number + 1;
  return plan;
}

struct OneFile final : config::SystemEnvironment {
  absl::StatusOr<std::string> ReadFile(const std::string& /*path*/, size_t /*bytes_max*/) override {
    return text;
  }
  std::string text;
};

void AppendPublish(std::string& out, std::string_view subject, std::string_view reply,
                   std::string_view headers, std::string_view payload) {
  out.append(headers.empty() ? "PUB " : "HPUB ").append(subject).append(" ");
  if (!reply.empty()) out.append(reply).append(" ");
  if (!headers.empty()) out.append(std::to_string(headers.size())).append(" ");
  out.append(std::to_string(headers.size() + payload.size())).append("\r\n");
  out.append(headers).append(payload).append("\r\n");
}

void AppendSubscribe(std::string& out, const std::string& filter, const std::string& queue,
                     uint64_t sid) {
  out += "SUB " + filter + (queue.empty() ? "" : " " + queue) + " " + std::to_string(sid) + "\r\n";
}

}  // namespace

Mix::Mix(unsigned number, uint32_t subjects) : plan_(PlanOf(number, subjects)) {}

void Mix::AddUsers(Options& options) const {
  OneFile file;
  file.text = load::MixConfiguration(plan_);
  auto read = config::ReadConfig("mix.conf", file);
  CHECK(read.ok());
  for (UserOptions& user : read->config.options.access.users) {
    user.name = plan_.subject + user.name;
    options.access.users.push_back(std::move(user));
  }
}

Mix::Client Mix::LogIn(Server& server, bool is_producer, uint32_t index) const {
  const client::Target user =
      load::AsMixUser({}, is_producer ? load::MixSide::kProducer : load::MixSide::kConsumer,
                      index % load::kMixServices)
          .target;
  Socket& socket = server.Connect();
  socket.to_server = absl::StrFormat(
      R"(CONNECT {"verbose":false,"pedantic":false,"headers":true,"no_responders":true,)"
      R"("user":"%s%s","pass":"%s"})"
      "\r\n",
      plan_.subject, user.user, user.password);
  return {.socket = &socket};
}

// As long as those of the benchmark.
std::string Mix::InboxOf(uint32_t producer) const {
  return absl::StrFormat("_INBOX.%016x%06x", plan_.seed, producer);
}

void Mix::Connect(Server& server) {
  for (uint32_t i = 0; i < layout_.consumers(); ++i) {
    Client& consumer = consumers_.emplace_back(LogIn(server, false, i));
    for (const load::MixSubscription& subscription : layout_.subscriptions(i)) {
      AppendSubscribe(consumer.socket->to_server, layout_.FilterOf(subscription),
                      load::MixLayout::QueueOf(subscription, i), ++consumer.last_sid);
    }
  }
  for (uint32_t i = 0; i < layout_.producers(); ++i) {
    Client& producer = producers_.emplace_back(LogIn(server, true, i));
    AppendSubscribe(producer.socket->to_server, InboxOf(i) + ".*", "", ++producer.last_sid);
  }
}

void Mix::Publish(uint64_t messages) {
  for (uint64_t i = 0; i < messages; ++i) {
    const auto [message, shape, churn] = script_.Next();
    PublishOne(message, shape);
    if (churn) Watch(*churn);
  }
}

void Mix::PublishOne(const load::MixMessage& message, const load::MixShape& shape) {
  ledger_.Sent(message.subject, shape.request);
  const uint32_t index = layout_.ProducerOf(message.subject, shape.request);
  Client& producer = producers_[index];
  std::string& out = producer.socket->to_server;
  std::string reply;
  if (shape.request) {
    reply = absl::StrFormat("%s%s%010x", InboxOf(index), shape.own_subscription ? "-" : ".",
                            message.number);
  }
  if (shape.own_subscription) {
    AppendSubscribe(out, reply, "", ++producer.last_sid);
    out += "UNSUB " + std::to_string(producer.last_sid) + " 1\r\n";
  }
  std::array<char, load::kMixPayloadBytesMax + load::Contents::kSlackBytes> payload;
  contents_.WriteShorter(message.ToHead(), shape.payload_bytes, payload.data());
  AppendPublish(out, layout_.NameOf(message.subject, shape.request).Text(), reply, shape.headers,
                {payload.data(), shape.payload_bytes});
}

void Mix::Watch(const load::MixChurn& churn) {
  Client& consumer = consumers_[churn.consumer];
  std::string& out = consumer.socket->to_server;
  if (consumer.last_sid > layout_.subscriptions(churn.consumer).size())
    out += "UNSUB " + std::to_string(consumer.last_sid) + "\r\n";
  AppendSubscribe(out, layout_.FilterOf(churn.subscription), "", ++consumer.last_sid);
}

void Mix::Read() {
  for (uint64_t i = 0; i < consumers_.size(); ++i) Read(consumers_[i], i);
  for (Client& producer : producers_) Read(producer, kNoConsumer);
}

void Mix::Read(Client& client, uint64_t consumer) {
  if (client.socket->from_server.empty()) return;
  client.parser->Push(client.socket->from_server);
  proto::Message op;
  while (client.parser->Next(op) == proto::MessageParser::Result::kMessage) {
    if (op.op == proto::ServerOp::kMsg || op.op == proto::ServerOp::kHmsg) {
      Take(client, consumer, op);
    } else if (op.op == proto::ServerOp::kPing) {
      client.socket->to_server += "PONG\r\n";
    } else if (op.op == proto::ServerOp::kErr) {
      faults_.AddCorrupted("a client", op.text);
    }
  }
  CHECK(client.parser->error().empty());
  client.parser->Save();
  client.socket->from_server.clear();
}

void Mix::Take(Client& client, uint64_t consumer, const proto::Message& delivery) {
  load::Head head;
  if (!contents_.ReadShorter(delivery.payload, head))
    return faults_.AddCorrupted(std::string(delivery.subject), "a payload that was not sent");
  const auto message = load::MixMessage::From(head);
  if (consumer == kNoConsumer) {
    ledger_.TakeReply(message);
    return;
  }
  const auto index = static_cast<uint32_t>(consumer);
  const std::vector<load::MixSubscription>& lasting = layout_.subscriptions(index);
  const size_t sid = std::stoul(std::string(delivery.sid));
  const bool is_request = !delivery.reply.empty();
  if (sid <= lasting.size() && ledger_.Take(index, lasting[sid - 1], message, is_request) &&
      is_request) {
    AppendPublish(client.socket->to_server, delivery.reply, {}, delivery.headers, delivery.payload);
  }
}

void Mix::Finish(load::Faults& faults) {
  ledger_.Close();
  faults_.MergeInto(faults);
}

}  // namespace martlet::lockstep
