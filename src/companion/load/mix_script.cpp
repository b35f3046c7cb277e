#include "companion/load/mix_script.h"

#include <algorithm>

#include <absl/strings/str_format.h>

namespace martlet::load {
namespace {

constexpr struct {
  uint32_t percentile;  // of the messages that are in this class or a smaller one
  uint32_t bytes_min, bytes_max;
} kSizeClasses[] = {{70, kMixPayloadBytesMin, 256},
                    {92, 257, 1 << 10},
                    {99, (1 << 10) + 1, 4 << 10},
                    {100, (4 << 10) + 1, kMixPayloadBytesMax}};
constexpr uint32_t kHeadersPercent = 30;
constexpr uint32_t kRequestPercent = 10;  // and a tenth of these subscribe to their inbox
constexpr uint64_t kMessagesPerChurn = 100;
constexpr uint32_t kPopularChurnOneIn = 4;

constexpr std::string_view kMixHeaders =
    "NATS/1.0\r\nContent-Type: application/json\r\n"
    "traceparent: 00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01\r\n\r\n";

/// All producers follow one schedule.
Arrivals CommonArrivals(Plan plan) {
  plan.publishers = 1;
  return {plan, 0};
}

}  // namespace

MixShape MixShapeOf(const Plan& plan, uint64_t number) {
  // One random number gives four independent parts of 16 bits.
  uint64_t bits = base::Random(plan.seed * 0xd6e8feb86659fd93ULL + number).Next();
  const auto below = [&bits](uint32_t bound) {
    const auto part = static_cast<uint32_t>(bits & 0xffff);
    bits >>= 16;
    return part * bound >> 16;
  };
  const uint32_t percentile = below(100);
  size_t index = 0;
  for (const auto& sizes : kSizeClasses) index += percentile >= sizes.percentile ? 1 : 0;
  const auto& sizes = kSizeClasses[index];
  const uint32_t bytes = sizes.bytes_min + below(sizes.bytes_max - sizes.bytes_min + 1);
  const bool headers = below(100) < kHeadersPercent;
  const uint32_t per_mille = below(1000);
  return {.payload_bytes = std::min(bytes, plan.size_bytes),
          .headers = kMixHeaders.substr(0, headers ? kMixHeaders.size() : 0),
          .request = per_mille < kRequestPercent * 10,
          .own_subscription = per_mille < kRequestPercent};
}

MixScript::MixScript(const Plan& plan, const MixLayout& layout,
                     std::shared_ptr<const ZipfTable> zipf)
    : plan_(plan),
      layout_(layout),
      arrivals_(CommonArrivals(plan)),
      picker_(plan, 0, std::move(zipf)),
      random_(~plan.seed),
      positions_(layout.subjects()),
      next_due_(arrivals_.Next()) {}

MixScript::Step MixScript::Next() {
  Step step = {.message = {.number = number_, .subject = picker_.Next(), .due_ns = next_due_},
               .shape = MixShapeOf(plan_, number_),
               .churn = std::nullopt};
  if (!step.shape.request) step.message.position = positions_[step.message.subject]++;
  if (++number_ % kMessagesPerChurn == 0) step.churn = NextChurn();
  if (plan_.rate > 0) next_due_ = arrivals_.Next();
  return step;
}

MixChurn MixScript::NextChurn() {
  const uint32_t subject =
      random_.Below(kPopularChurnOneIn) == 0 ? picker_.Next() : random_.Below(layout_.subjects());
  const uint32_t service = MixLayout::ServiceOf(subject);
  // Nobody may subscribe to a debug subject. Those draws become the share with a wildcard.
  const auto kind = static_cast<uint8_t>(MixLayout::KindOf(subject));
  return {.consumer = layout_.ConsumerOf(service, 1, random_.Below(UINT32_MAX)),
          .subscription = {.entity = MixLayout::EntityOf(subject),
                           .service = static_cast<uint8_t>(service),
                           .kind = MixKind{kind} == MixKind::kDebug ? MixSubscription::kAny : kind,
                           .bit = 0}};
}

std::string DescribeMixSchedule(const Plan& plan, uint64_t count) {
  const MixLayout layout(plan);
  MixScript script(plan, layout, MakeZipf(plan));
  std::string out;
  for (uint64_t i = 0; i < count; ++i) {
    const auto [message, shape, churn] = script.Next();
    absl::StrAppendFormat(
        &out, "%d %d %s %d %d", message.due_ns, layout.ProducerOf(message.subject, shape.request),
        layout.NameOf(message.subject, shape.request).Text(), message.number, shape.payload_bytes);
    if (!shape.headers.empty()) out += " headers";
    if (shape.request) out += " request";
    if (shape.own_subscription) out += " own-inbox";
    if (churn) out += " churn=" + layout.FilterOf(churn->subscription);
    out += '\n';
  }
  return out;
}

}  // namespace martlet::load
