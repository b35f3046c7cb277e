#include "clients.h"

#include <algorithm>
#include <array>
#include <utility>

#include <absl/strings/str_split.h>

namespace martlet::jetstream {
namespace {

using Reply = ClusterWorld::Reply;

constexpr uint64_t kTimeoutMs = 400;

std::string Header(const std::string& name, const std::string& value) {
  return "NATS/1.0\r\n" + name + ": " + value + "\r\n\r\n";
}

}  // namespace

std::vector<std::string> Clients::Streams() const {
  std::vector<std::string> names = {"LOG", "KV"};
  if (plan_.mirror) names.emplace_back("MIRROR");
  return names;
}

std::string Clients::ConfigOf(const std::string& stream, int64_t replicas) const {
  std::string text = R"({"name":")" + stream + R"(","num_replicas":)" + std::to_string(replicas);
  if (stream == "MIRROR") return text + R"(,"mirror":{"name":"LOG"}})";
  if (stream == "LOG") {
    text += R"(,"subjects":["log"],"duplicate_window":3600000000000)";
    return text + (plan_.work_queue ? R"(,"retention":"workqueue"})" : "}");
  }
  text += R"(,"subjects":["kv.*"],"max_msgs_per_subject":1,"allow_direct":true)";
  return text + (plan_.memory ? R"(,"storage":"memory"})" : "}");
}

void Clients::Require(bool holds, const std::string& problem) {
  if (!holds && fault_.empty()) fault_ = "at " + std::to_string(world_.now()) + ": " + problem;
}

void Clients::Start() {
  for (const std::string& stream : Streams()) {
    const Reply reply =
        world_.Ask("$JS.API.STREAM.CREATE." + stream, ConfigOf(stream, plan_.replicas));
    Require(reply.Has("did_create"), "cannot create " + stream + ": " + reply.body);
  }
  const Reply reply = world_.Ask(
      "$JS.API.CONSUMER.CREATE.LOG.c",
      R"({"stream_name":"LOG","config":{"durable_name":"c","ack_policy":"explicit","ack_wait":700000000}})");
  Require(reply.Has("ack_floor"), "cannot create the consumer: " + reply.body);
  for (const auto step : {&Clients::Append, &Clients::Append, &Clients::Consume, &Clients::Get,
                          &Clients::Update, &Clients::Update}) {
    Later(step);
  }
}

void Clients::Burst() {
  constexpr std::array kSteps = {&Clients::Append, &Clients::Append, &Clients::Get,
                                 &Clients::Update};
  for (uint64_t delay = 0; delay < 24; delay += 1 + world_.random.Below(3)) {
    const auto step = extra_.emplace_back(kSteps[world_.random.Below(kSteps.size())]);
    world_.At(world_.now() + delay, [this, step] { (this->*step)(); });
  }
}

void Clients::Later(void (Clients::*step)()) {
  if (const auto extra = std::ranges::find(extra_, step); extra != extra_.end()) {
    extra_.erase(extra);
    return;
  }
  const bool hurries = step == &Clients::Consume && !writes_;
  if (step == &Clients::Consume ? !reads_ : !writes_) return;
  const uint32_t pause_ms = hurries || world_.random.Below(3) == 0 ? 3 : 400;
  world_.At(world_.now() + world_.random.Below(pause_ms), [this, step] { (this->*step)(); });
}

size_t Clients::AnyServer() {
  return world_.random.Below(static_cast<uint32_t>(world_.servers.size()));
}

void Clients::NoteMessage(uint64_t sequence, const std::string& body) {
  Require(messages_.try_emplace(sequence, body).first->second == body,
          "sequence " + std::to_string(sequence) + " has meant two messages");
  // A work queue forgets the ids of the messages that it has removed when a server starts again.
  Require(sequences_.try_emplace(body, sequence).first->second == sequence || plan_.work_queue,
          "message " + body.substr(0, 8) + " is stored twice");
}

void Clients::Append() {
  const bool repeats = !in_doubt_.empty();
  std::string body = repeats ? in_doubt_.back() : "m" + std::to_string(++numbers_);
  repeats ? in_doubt_.pop_back() : body.resize(8 + world_.random.Below(300), '.');
  const uint64_t before = repeats || messages_.empty() ? 0 : messages_.rbegin()->first;
  world_.Request(AnyServer(), "log", body, Header("Nats-Msg-Id", body.substr(0, 8)), kTimeoutMs,
                 [=, this](const std::optional<Reply>& reply) {
                   if (const uint64_t sequence = reply ? reply->Number("seq") : 0; sequence != 0) {
                     Require(sequence > before, "a later message got " + std::to_string(sequence));
                     NoteMessage(sequence, body);
                     ++successes_;
                   } else if (reply && !repeats && reply->headers.starts_with("NATS/1.0 503")) {
                     refused_.insert(body);
                   } else if (world_.random.Below(2) == 0) {
                     in_doubt_.push_back(body);
                   }
                   Later(&Clients::Append);
                 });
}

void Clients::Consume() {
  const auto on_delivery = [this, asked_at = world_.now()](const std::optional<Reply>& reply) {
    if (!reply || reply->reply.empty()) return Later(&Clients::Consume);
    const std::vector<std::string> tokens = absl::StrSplit(reply->reply, '.');
    const uint64_t sequence = std::stoull(tokens.at(5));
    NoteMessage(sequence, reply->body);
    const auto confirmed = confirmed_at_.find(sequence);
    Require(confirmed == confirmed_at_.end() || confirmed->second > asked_at,
            std::to_string(sequence) + " came again after its ack was confirmed");
    Require(delivered_.insert(sequence).second || tokens.at(4) != "1",
            std::to_string(sequence) + " was delivered for the first time twice");
    if (writes_ && world_.random.Below(8) == 0) return Later(&Clients::Consume);
    world_.Request(AnyServer(), reply->reply, "+ACK", {}, kTimeoutMs,
                   [=, this](const std::optional<Reply>& confirmation) {
                     if (confirmation && confirmation->headers.empty()) {
                       confirmed_at_.try_emplace(sequence, world_.now());
                       ++successes_;
                     }
                     Later(&Clients::Consume);
                   });
  };
  world_.Request(AnyServer(), "$JS.API.CONSUMER.MSG.NEXT.LOG.c",
                 R"({"batch":1,"expires":300000000})", {}, kTimeoutMs, on_delivery);
}

void Clients::NoteValue(Key& key, uint64_t revision, const std::string& value) {
  ++successes_;
  key.latest = plan_.memory_lasts ? std::max(key.latest, revision) : revision;
  if (!plan_.memory_lasts) return;
  Require(key.values.try_emplace(revision, value).first->second == value,
          "revision " + std::to_string(revision) + " has meant two values");
}

void Clients::Get() {
  const std::string subject = "kv." + std::to_string(world_.random.Below(2));
  Key& key = keys_[subject];
  world_.Request(AnyServer(), "$JS.API.DIRECT.GET.KV." + subject, {}, {}, kTimeoutMs,
                 [&key, subject, this, before = key.latest](const std::optional<Reply>& reply) {
                   const uint64_t revision = reply ? reply->HeaderNumber("Nats-Sequence") : 0;
                   if (revision != 0 || (reply && reply->headers.starts_with("NATS/1.0 404"))) {
                     Require(revision >= before || !plan_.memory_lasts,
                             subject + " went back from " + std::to_string(before) + " to " +
                                 std::to_string(revision));
                     NoteValue(key, revision, reply->body);
                   }
                   Later(&Clients::Get);
                 });
}

void Clients::Update() {
  const std::string subject = "kv." + std::to_string(world_.random.Below(2));
  Key& key = keys_[subject];
  const uint64_t expected = key.latest;
  const std::string value = "v" + std::to_string(++numbers_);
  const auto on_reply = [=, this, &key](const std::optional<Reply>& reply) {
    Later(&Clients::Update);
    if (!reply) return;
    if (const uint64_t revision = reply->Number("seq"); revision != 0) {
      Require(key.replaced_by.try_emplace(expected, revision).second || !plan_.memory_lasts,
              "two updates have replaced revision " + std::to_string(expected));
      return NoteValue(key, revision, value);
    }
    constexpr std::string_view kConflict = "wrong last sequence: ";
    const size_t at = reply->body.find(kConflict);
    if (at == std::string::npos) return;
    const uint64_t present = std::stoull(reply->body.substr(at + kConflict.size()));
    Require(present > expected || !plan_.memory_lasts, "a conflict with the past: " + reply->body);
    key.latest = plan_.memory_lasts ? std::max(key.latest, present) : present;
  };
  world_.Request(AnyServer(), subject, value,
                 Header("Nats-Expected-Last-Subject-Sequence", std::to_string(expected)),
                 kTimeoutMs, on_reply);
}

void Clients::CheckLog(const std::string& stream) {
  std::string problem;
  const auto has_all = [&] {
    ClusterWorld::Server* const leader = world_.LeaderOf(stream);
    problem = stream + " has no leader";
    if (leader == nullptr) return false;
    const store::MessageLog& log = *leader->Find(stream)->store().log();
    return std::ranges::all_of(messages_, [&](const auto& one) {
      store::StoredMessage message;
      if (log.Read(one.first, message) && message.body == one.second) return true;
      problem = stream + " has lost message " + std::to_string(one.first);
      // As a client would, which makes it notice damage.
      world_.Ask("$JS.API.STREAM.MSG.GET." + stream,
                 R"({"seq":)" + std::to_string(one.first) + "}");
      return false;
    });
  };
  Require(world_.Await(has_all, 20'000), problem);
}

void Clients::Finish() {
  writes_ = false;
  world_.Pass(2 * kTimeoutMs);
  Reply info;
  const bool is_done = world_.Await([&] {
    info = world_.Ask("$JS.API.CONSUMER.INFO.LOG.c");
    return info.Has(R"("num_ack_pending":0,)") && info.Has(R"("num_pending":0,)");
  });
  reads_ = false;
  Require(is_done, "the consumer does not finish: " + info.body);
  // Clients repeat such a message by themselves, without an id.
  for (const std::string& body : refused_) {
    Require(!sequences_.contains(body), "a message without responders is stored");
  }
  for (const auto& [sequence, body] : messages_) {
    Require(delivered_.contains(sequence), std::to_string(sequence) + " was never delivered");
  }
  if (!plan_.work_queue) CheckLog("LOG");
  if (plan_.mirror) CheckLog("MIRROR");
  for (const auto& one : keys_) {
    const Key& key = one.second;
    Reply last;
    Require(world_.Await([&] {
      last = world_.Ask("$JS.API.DIRECT.GET.KV." + one.first);
      return last.HeaderNumber("Nats-Sequence") != 0 || last.headers.starts_with("NATS/1.0 404");
    }),
            "the bucket does not answer");
    if (!plan_.memory_lasts) continue;
    Require(last.HeaderNumber("Nats-Sequence") >= key.latest, one.first + " has lost an update");
    for (const auto& [before, after] : key.replaced_by) {
      const auto next = key.values.upper_bound(before);
      Require(next != key.values.end() && next->first == after,
              "an update has overlooked a revision behind " + std::to_string(before));
    }
  }
}

}  // namespace martlet::jetstream
