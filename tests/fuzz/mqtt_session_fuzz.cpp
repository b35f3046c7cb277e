// Two MQTT clients on one shard or two, with a JetStream that lies or is silent when told to.
//
// Input: a byte of settings, then steps. A step is a byte, whose lowest bit names the client and
// whose next three are a `Step`, and then its arguments. A text has a byte of length in front.
//
// Held to be true, whatever comes: a client gets whole packets of its version, one CONNACK first
// and nothing after a refusal; the shards come to rest; when the clients have gone and JetStream
// is honest, no session, subscription or connection is left.
#include <array>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <absl/strings/escaping.h>

#include "base/check.h"
#include "base/log.h"
#include "fake_shards.h"
#include "input.h"
#include "mqtt/encode.h"
#include "mqtt/packet_reader.h"
#include "mqtt/properties.h"
#include "mqtt/stream_api.h"
#include "mqtt/topic.h"
#include "session/mqtt/mqtt_service.h"

namespace martlet::fuzz {
namespace {

using mqtt::PacketType;
using session::BusMessage;

enum class Step : uint8_t {
  kSend,         // a text
  kAcknowledge,  // all that the client has got
  kWait,         // a byte, in units of 50 ms
  kReconnect,
  kToggleReading,
  kToggleSilence,  // of JetStream
  kForgeAnswer,    // a byte of answers to let pass, and two texts: headers and body
  kForgeDelivery,  // bytes of consumer, count, sequence and delivery; texts of subject and headers
};

std::string_view Between(std::string_view text, std::string_view before, char after) {
  const size_t at = text.find(before);
  if (at == text.npos) return {};
  text.remove_prefix(at + before.size());
  return text.substr(0, text.find(after));
}

// It ignores filters and acks: each consumer gets each new message of its stream once.
class FakeJetStream {
 public:
  explicit FakeJetStream(session::ShardContext& context) : context_(context), bus_(context) {
    constexpr std::array kFilters = {"$JS.>",         "$MQTT.sess.>", "$MQTT.msgs.>",
                                     "$MQTT.rmsgs.>", "$MQTT.qos2.>", "$MQTT.out.>"};
    for (size_t i = 0; i < kFilters.size(); ++i) {
      bus_.Open(inboxes_[i], subject::kGlobalAccount, kFilters[i],
                [this](const BusMessage& message) { OnRequest(message); });
    }
  }

  void ForgeAnswer(uint8_t later, std::string_view headers, std::string_view body) {
    forged_[answers_ + later] = {std::string(headers), std::string(body)};
  }
  void ForgeDelivery(Input& input) {
    const size_t index = input.Byte();
    const std::array<uint64_t, 3> numbers = {input.Byte(), input.Byte(), input.Byte()};
    std::string subject;
    const bool is_valid = mqtt::TopicToSubject(input.Take(input.Byte()), subject);
    const std::string_view headers = input.Take(input.Byte());
    if (is_valid && !consumers_.empty())
      Deliver(consumers_[index % consumers_.size()], numbers, subject, headers, "forged");
  }
  void ToggleSilence() { is_silent_ = !is_silent_; }
  void BecomeHonest() {
    is_silent_ = false;
    forged_.clear();
  }

 private:
  struct Consumer {
    std::string name, deliver_subject;
    uint64_t delivered = 0;
  };
  struct Content {
    std::string headers, body;
    uint64_t sequence = 0;
  };

  void OnRequest(const BusMessage& request) {
    if (is_silent_ || request.reply.empty()) return;
    Content answer = Serve(request);
    if (const auto forged = forged_.extract(answers_++)) answer = forged.mapped();
    bus_.Send(subject::kGlobalAccount, request.reply, {}, answer.headers, answer.body);
  }

  Content Serve(const BusMessage& request) {
    const std::string_view last = request.subject.substr(request.subject.rfind('.') + 1);
    const auto is = [&](const std::string& call) {
      return request.subject.starts_with("$JS.API." + call);
    };
    if (request.subject.starts_with("$MQTT.")) return {{}, Store(request)};
    if (is("STREAM.INFO")) return {{}, R"({"config":)" + mqtt::StreamConfig(last, {}, 1) + "}"};
    if (is("STREAM.MSG.GET")) return {{}, Load(Between(request.body, R"(subj":")", '"'))};
    if (is("DIRECT.GET")) return {"NATS/1.0 404 No Results\r\n\r\n", {}};
    Consumer& consumer = is("CONSUMER.") ? ConsumerOf(last) : no_consumer_;
    if (is("CONSUMER.CREATE"))
      consumer.deliver_subject = Between(request.body, R"("deliver_subject":")", '"');
    if (is("CONSUMER.MSG.NEXT")) consumer.deliver_subject = request.reply;
    if (is("CONSUMER.DELETE")) consumer.deliver_subject.clear();
    if (is("CONSUMER.RESET")) consumer.delivered = 0;
    return {{},
            R"({"config":{"metadata":{"_nats.level":"4"}},"delivered":{"consumer_seq":)" +
                std::to_string(consumer.delivered) + "}}"};
  }

  Consumer& ConsumerOf(std::string_view name) {
    for (Consumer& consumer : consumers_) {
      if (consumer.name == name) return consumer;
    }
    return consumers_.emplace_back(Consumer{std::string(name), {}});
  }

  std::string Store(const BusMessage& message) {
    stored_[std::string(message.subject)] = {std::string(message.headers),
                                             std::string(message.body), ++sequence_};
    for (Consumer& consumer : consumers_) {
      const bool has_releases = mqtt::StreamOfConsumer(consumer.name) == mqtt::kReleaseStream;
      if (!message.subject.starts_with(has_releases ? mqtt::kReleasePrefix : mqtt::kMessagePrefix))
        continue;
      Deliver(consumer, {1, sequence_, ++consumer.delivered}, message.subject, message.headers,
              message.body);
    }
    return R"({"stream":"S","seq":)" + std::to_string(sequence_) + "}";
  }

  std::string Load(std::string_view subject) const {
    const auto found = stored_.find(std::string(subject));
    if (found == stored_.end()) return R"({"error":{"code":404,"err_code":10037}})";
    const auto& [headers, body, sequence] = found->second;
    return R"({"message":{"seq":)" + std::to_string(sequence) + R"(,"hdrs":")" +
           absl::Base64Escape(headers) + R"(","data":")" + absl::Base64Escape(body) + R"("}})";
  }

  void Deliver(const Consumer& consumer, const std::array<uint64_t, 3>& numbers,
               std::string_view subject, std::string_view headers, std::string_view body) {
    if (consumer.deliver_subject.empty()) return;
    std::string ack = "$JS.ACK.S." + consumer.name;
    for (const uint64_t number : numbers) ack += "." + std::to_string(number);
    ack += ".0.0";
    auto message = bus_.Compose(subject::kGlobalAccount, consumer.deliver_subject, headers, body);
    message.shown_subject = subject;
    message.reply = ack;
    context_.delivery->Publish(message, nullptr);
  }

  session::ShardContext& context_;
  session::MqttBus bus_;
  std::array<session::MqttBus::Inbox, 6> inboxes_;
  std::vector<Consumer> consumers_;
  Consumer no_consumer_;
  std::map<std::string, Content> stored_;  // the last of each subject
  std::map<uint64_t, Content> forged_;     // by the number of the answer
  uint64_t sequence_ = 0;
  uint64_t answers_ = 0;
  bool is_silent_ = false;
};

class Device {
 public:
  Device(FakeShard& shard, uint64_t id) : connection_(shard, id, session::ListenerId::kMqtt) {}

  FakeConnection& connection() { return connection_; }
  void Acknowledge() { connection_.Feed(std::exchange(acks_, {})); }
  void ToggleReading() {
    connection_.set_reads(reads_ = !reads_);
    if (connection_.open()) connection_.session().Touch();
  }

  void CheckOutput() {
    const std::string output = connection_.TakeOutput();
    mqtt::PacketReader reader;
    reader.Push(output);
    for (mqtt::Packet packet; reader.Peek() >= 0; Check(packet))
      CHECK(reader.Next(SIZE_MAX, packet) == mqtt::PacketReader::Result::kPacket);
  }

 private:
  void Check(const mqtt::Packet& packet) {
    const PacketType type = packet.type();
    CHECK(!has_ended_ && (type == PacketType::kConnack) != std::exchange(is_greeted_, true));
    if (type == PacketType::kConnack) {
      CHECK(packet.body.size() >= 2);
      version_ = packet.body.size() > 2 ? mqtt::Version::k5 : mqtt::Version::k311;
      has_ended_ = packet.body[1] != 0;
    } else if (type == PacketType::kPublish) {
      CheckPublish(packet);
    } else if (type >= PacketType::kPuback && type <= PacketType::kPubcomp) {
      mqtt::Ack ack;
      CHECK(!CheckFixedHeader(packet, version_) && !Decode(packet, version_, ack));
      if (type == PacketType::kPubrec) Answer(PacketType::kPubrel, ack.packet_id);
      if (type == PacketType::kPubrel) Answer(PacketType::kPubcomp, ack.packet_id);
    } else if (type == PacketType::kDisconnect) {
      CHECK(version_ == mqtt::Version::k5);
      has_ended_ = true;
    } else {
      CHECK(type == PacketType::kSuback || type == PacketType::kUnsuback ||
            packet.bytes == mqtt::kPingresp);
    }
  }

  // Read as of 3.1.1, because only a server may send a subscription identifier.
  void CheckPublish(const mqtt::Packet& packet) {
    mqtt::Publish publish;
    std::string subject;
    CHECK(!Decode(packet, mqtt::Version::k311, publish));
    CHECK(mqtt::TopicToSubject(publish.topic, subject));
    if (publish.qos > 0)
      Answer(publish.qos == 1 ? PacketType::kPuback : PacketType::kPubrec, publish.packet_id);
    if (version_ != mqtt::Version::k5) return;
    mqtt::FieldReader fields(publish.payload);
    mqtt::FieldReader block(fields.Take(fields.Varint()));
    CHECK(fields.ok());
    for (mqtt::Property property; block.more();) CHECK(NextProperty(block, property));
  }

  void Answer(PacketType type, uint16_t id) { acks_ += EncodeAck(version_, {type, id}); }

  FakeConnection connection_;
  std::string acks_;
  mqtt::Version version_ = mqtt::Version::k311;
  bool is_greeted_ = false;
  bool has_ended_ = false;
  bool reads_ = true;
};

Options MakeOptions(uint8_t settings) {
  Options options;
  options.mqtt.port = 1883;
  if ((settings & 2) != 0) options.mqtt.max_ack_pending = 2;
  if ((settings & 4) != 0) options.max_pending_bytes = 4096;
  if ((settings & 8) != 0) options.max_subscriptions = 3;
  if ((settings & 16) != 0) options.max_payload_bytes = 64;
  return options;
}

class World {
 public:
  explicit World(uint8_t settings)
      : count_((settings & 1) != 0 ? 2 : 1),
        settings_(MakeOptions(settings), proto::ServerInfo{}),
        index_(count_),
        interconnect_(count_, 1 << 18) {
    static base::Log* const log = base::Log::Open({.file = "/dev/null"}).value().release();
    for (unsigned id = 0; id < count_; ++id) {
      shards_.push_back(std::make_unique<FakeShard>(id, index_, interconnect_, *log, settings_));
      services_.push_back(std::make_unique<session::MqttService>(shards_.back()->context()));
    }
    jetstream_ = std::make_unique<FakeJetStream>(shards_.front()->context());
    for (unsigned place = 0; place < devices_.size(); ++place) Arrive(place);
  }

  void TakeStep(Input& input) {
    const unsigned code = input.Byte();
    const unsigned place = code & 1U;
    Device& device = *devices_[place];
    switch (static_cast<Step>(code >> 1U & 7U)) {
      case Step::kSend:
        device.connection().Feed(input.Take(input.Byte()));
        break;
      case Step::kAcknowledge:
        device.Acknowledge();
        break;
      case Step::kWait:
        now_ms_ += uint64_t{input.Byte()} * 50;
        break;
      case Step::kReconnect:
        Leave(place);
        Arrive(place);
        break;
      case Step::kToggleReading:
        device.ToggleReading();
        break;
      case Step::kToggleSilence:
        jetstream_->ToggleSilence();
        break;
      case Step::kForgeAnswer: {
        const uint8_t later = input.Byte();
        const std::string_view headers = input.Take(input.Byte());
        jetstream_->ForgeAnswer(later, headers, input.Take(input.Byte()));
        break;
      }
      case Step::kForgeDelivery:
        jetstream_->ForgeDelivery(input);
        break;
    }
    // Without it the next step meets requests that are under way.
    if ((code & 0x80U) == 0) ComeToRest();
  }

  void End() {
    jetstream_->BecomeHonest();
    for (unsigned place = 0; place < devices_.size(); ++place) Leave(place);
    for (unsigned id = 0; id < count_; ++id) {
      for (int seconds = 0; !services_[id]->is_idle(); ++seconds) {
        CHECK(seconds < 120);
        now_ms_ += 1000;
        ComeToRest();
      }
      const session::ShardContext& context = shards_[id]->context();
      CHECK(context.clients.empty() && context.stats.connections.Get() == 0);
      CHECK(context.stats.mqtt_connections.Get() == 0);
    }
  }

 private:
  void Arrive(unsigned place) {
    devices_[place] = std::make_unique<Device>(*shards_[place % count_], ++last_id_);
  }

  void Leave(unsigned place) {
    FakeConnection& connection = devices_[place]->connection();
    if (connection.open()) connection.session().Close(delivery::CloseReason::kClientClosed);
    ComeToRest();
    CHECK(!connection.open() && connection.session().subscriptions().size() == 0);
    devices_[place].reset();
  }

  // Short timers are a part of coming to rest.
  void ComeToRest() {
    for (int turns = 0, idle_turns = 0; idle_turns < 3; ++turns, ++now_ms_) {
      CHECK(turns < 10'000);
      ++idle_turns;
      for (const auto& shard : shards_) {
        if (shard->Turn(now_ms_)) idle_turns = 0;
      }
    }
    for (const auto& device : devices_) {
      if (device != nullptr && device->connection().drained()) device->CheckOutput();
    }
  }

  const unsigned count_;
  const session::ServerSettings settings_;
  subject::SubjectIndex index_;
  delivery::Interconnect interconnect_;
  std::vector<std::unique_ptr<FakeShard>> shards_;
  std::vector<std::unique_ptr<session::MqttService>> services_;
  std::unique_ptr<FakeJetStream> jetstream_;
  std::array<std::unique_ptr<Device>, 2> devices_;
  uint64_t now_ms_ = FakeShard::kStartMs;
  uint64_t last_id_ = 0;
};

}  // namespace
}  // namespace martlet::fuzz

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  martlet::fuzz::Input input(data, size);
  martlet::fuzz::World world(input.Byte());
  while (!input.empty()) world.TakeStep(input);
  world.End();
  return 0;
}
