// What an external origin sends to a mirror or source.
//
// Held to be true, whatever comes: names and subjects that are taken from it cannot break a line of
// the protocol, and its numbers cannot overflow.
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "base/check.h"
#include "jetstream/sources/origin_messages.h"
#include "subject/reserved.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace martlet;
  const std::string_view text(reinterpret_cast<const char*>(data), size);
  if (const auto answer = jetstream::ReadConsumerAnswer(text); answer && !answer->error) {
    CHECK(!subject::BreaksControlLine(answer->consumer));
    CHECK(!subject::BreaksControlLine(answer->deliver_subject));
    CHECK(answer->passed < INT64_MAX);
  }
  if (const auto facts = jetstream::ReadDeliveryFacts(text)) {
    CHECK(facts->sequence > 0 && facts->sequence < INT64_MAX && facts->time_ns >= 0);
  }
  if (jetstream::IsFlowSubjectOf(text, "S", "c")) {
    CHECK(!subject::IsStreamApi(text) && !subject::BreaksControlLine(text));
  }
  return 0;
}
