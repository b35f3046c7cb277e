// What a strange server answers to requests for JetStream.
//
// Input: the JSON, a reply subject or a header block. Held to be true: what is shown moves no
// cursor, and what is printed as JSON is JSON, and stays as it is if that happens again.
#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/check.h"
#include "companion/cli/indented_json.h"
#include "companion/cli/jetstream_text.h"
#include "companion/client/jetstream_answers.h"
#include "companion/migrate/admission.h"
#include "companion/migrate/comparison.h"
#include "companion/migrate/consumer_plan.h"
#include "companion/migrate/stream_plan.h"
#include "input.h"

namespace {

void CheckPrintable(std::string_view text) {
  CHECK(std::none_of(text.begin(), text.end(), [](char c) {
    return (static_cast<unsigned char>(c) < ' ' && c != '\n') || c == '\x7f';
  }));
}

void CheckMigration(std::string_view text) {
  using namespace martlet::migrate;
  const Answer answer = ReadAnswer(text);
  if (const auto stream = ReadStream(answer); stream.ok()) {
    CHECK(PlanStream(*stream, nullptr).action != Action::kNothing);
    CHECK(StrideFor(stream->state) > 0);
    (void)ObstacleOnSource(answer.body, *stream);
    (void)TargetAccount(answer.body, {}).Admit(*stream);
    const auto copy = JsonObject::Read(MirrorConfig(*stream, {"api", ""}, 7, true).Write());
    CHECK(copy && ReadMarker(*copy).verified == 7);
  }
  if (const auto consumer = ReadConsumer(answer); consumer.ok()) {
    CHECK(JsonObject::Read(ConsumerRequest("S", *consumer, true)).has_value());
  }
  if (const auto message = ReadMessage(answer, 1); message.ok()) {
    CHECK(DifferenceOf(*message, *message).empty());
    CHECK(!IsExpiring(*message, 0) || !message->headers.empty());
  }
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace martlet;
  const std::string_view text = fuzz::Input(data, size).Rest();
  if (const auto ack = client::ReadPubAck(text); ack.ok()) {
    CHECK(ack->sequence > 0);
    CHECK(!ack->stream.empty());
  }
  if (const auto delivery = client::ReadDelivery(text)) {
    CHECK(delivery->times > 0);
    CHECK(delivery->sequence > 0);
  }
  CHECK(client::FindInHeaders(text, "Nats-Sequence").size() < std::max<size_t>(text.size(), 1));
  if (const auto answer = client::ReadApiAnswer(text); !answer.ok()) {
    CHECK(!answer.status().message().empty());
  }
  CheckMigration(text);
  const auto info = client::Members::Read(text);
  if (!info.ok()) return 0;
  CheckPrintable(cli::StreamText(*info, false));
  CheckPrintable(cli::ConsumerText(*info, false));
  CheckPrintable(cli::TableText("", {"", "", "", "", "", ""},
                                {cli::StreamRow(*info), cli::ConsumerRow(*info)}, 3));
  const std::string json = cli::IndentedJson(text);
  CHECK(client::Members::Read(json).ok());
  CHECK(cli::IndentedJson(json) == json);
  return 0;
}
