#include "companion/migrate/admission.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "companion/migrate/consumer_plan.h"
#include "jetstream/consumer/consumer_config.h"
#include "jetstream/fields.h"
#include "jetstream/stream/stream_config.h"
#include "subject/subject.h"

namespace martlet::migrate {
namespace {

constexpr char kRaiseOnTarget[] = "; raise that limit of the target's account";

uint64_t CappedSum(uint64_t one, uint64_t other) { return one + std::min(other, UINT64_MAX - one); }

uint64_t CappedProduct(uint64_t bytes, uint64_t copies) {
  return bytes > UINT64_MAX / copies ? UINT64_MAX : bytes * copies;
}

// The lower of the stream's limit and the account's.
uint64_t ConsumersMax(const JsonObject& config, const JsonObject& limits) {
  const auto read = [](const JsonObject& from) {
    const uint64_t limit = from.Count("max_consumers").value_or(0);
    return limit > 0 ? limit : UINT64_MAX;
  };
  return std::min(read(config), read(limits));
}

// Those that the checks of a configuration look at.
jetstream::AccountLimits ReadLimits(const JsonObject& limits) {
  const auto read = [&](std::string_view name) {
    return static_cast<int64_t>(limits.Count(name).value_or(0));
  };
  return {.max_consumers = read("max_consumers"),
          .max_ack_pending = read("max_ack_pending"),
          .max_memory_stream_bytes = read("memory_max_stream_bytes"),
          .max_store_stream_bytes = read("storage_max_stream_bytes"),
          .max_bytes_required = limits.IsTrue("max_bytes_required")};
}

std::string FaultOfStream(const JsonObject& sent, const jetstream::Settings& server,
                          const jetstream::AccountLimits& limits, jetstream::StreamConfig& config) {
  if (std::string wrong = jetstream::ReadFields(sent.Write(), {}, config); !wrong.empty())
    return wrong;
  if (limits.max_consumers > 0 && config.max_consumers > limits.max_consumers) {
    return "max_consumers exceeds the account's " + std::to_string(limits.max_consumers);
  }
  const auto find = [](std::string_view) -> const jetstream::StreamConfig* { return nullptr; };
  return jetstream::Normalize(server, limits, find, false, config).text;
}

std::string FaultOfConsumer(const ConsumerFacts& consumer, const jetstream::Settings& server,
                            const jetstream::AccountLimits& limits,
                            const jetstream::StreamConfig& stream, bool inherits_replicas) {
  jetstream::ConsumerConfig config;
  std::string wrong = jetstream::ReadFields(consumer.config.Write(), {}, config);
  if (inherits_replicas) config.replicas = 0;
  if (wrong.empty()) wrong = jetstream::FillIn(server, limits, stream, false, config).text;
  if (wrong.empty()) wrong = jetstream::Check(server, limits, stream, config).text;
  return wrong;
}

std::string FaultOfSettings(const StreamFacts& stream, const CopySettings& settings,
                            const jetstream::Settings& server, const JsonObject& of_account) {
  const jetstream::AccountLimits limits = ReadLimits(of_account);
  jetstream::StreamConfig config;
  std::string wrong = FaultOfStream(PromotedConfig(stream, settings), server, limits, config);
  // The consumers in a snapshot are restored as they are.
  if (!wrong.empty() || !WhyNotMirrored(stream).empty()) return wrong;
  uint64_t count = 0;
  for (const ConsumerFacts& consumer : stream.consumers) {
    if (!IsCarriedOver(consumer)) continue;
    wrong = FaultOfConsumer(consumer, server, limits, config, settings.replicas != 0);
    if (!wrong.empty()) return "for " + consumer.name + ", " + wrong;
    ++count;
  }
  const std::string exceed = "its " + std::to_string(count) + " consumers exceed ";
  if (const uint64_t limit = ConsumersMax(stream.config, of_account); limit != UINT64_MAX)
    return count <= limit ? "" : exceed + "max_consumers";
  const int64_t of_server = jetstream::DefaultMaxConsumers(server, stream.name);
  return of_server < 0 || std::cmp_less_equal(count, of_server) ? ""
                                                                : exceed + "default_max_consumers";
}

int64_t Signed(uint64_t count) {
  return static_cast<int64_t>(std::min<uint64_t>(count, INT64_MAX));
}

}  // namespace

std::string ObstacleOnSource(const JsonObject& account, const StreamFacts& stream) {
  for (const std::string& filter : stream.config.List("subjects")) {
    if (subject::IsValidFilter(filter) &&
        (subject::Matches(filter, "$JS.EVENT.ADVISORY.API") ||
         subject::Matches(filter, "_INBOX.any.1") ||
         subject::Matches(filter, "$JS.API.STREAM.INFO." + stream.name))) {
      return "by " + filter +
             " it records this command's own requests, so it never pauses; take that subject away "
             "until it is promoted";
    }
  }
  if (WhyNotMirrored(stream).empty() && account.Has("tiers") &&
      !account.Object("tiers").Has("R1")) {
    return "a mirror's consumer needs the tier R1; add it to the source's account";
  }
  return {};
}

bool RefusesMirror(const JsonObject& account, const StreamFacts& stream) {
  constexpr uint64_t kExemptingLevel = 4;
  const JsonObject tier = account.Has("tiers") ? account.Object("tiers").Object("R1") : account;
  return account.Object("api").Count("level").value_or(0) < kExemptingLevel &&
         stream.consumers.size() >= ConsumersMax(stream.config, tier.Object("limits"));
}

PayloadRisk CheckPayload(const StreamFacts& stream, uint64_t source_max, uint64_t target_max) {
  constexpr uint64_t kOverheadMax = 4096 + 64;  // the subject, and what a store counts besides
  const std::string advice = "the target's max_payload of " + std::to_string(target_max) +
                             " bytes; raise that on the target's servers";
  const StreamState& state = stream.state;
  if (state.messages > 0 && state.bytes / state.messages > CappedSum(target_max, kOverheadMax))
    return {"it has messages above " + advice, true};
  const uint64_t own_max = stream.config.Count("max_msg_size").value_or(0);
  if (std::min(source_max, own_max > 0 ? own_max : UINT64_MAX) <= target_max) return {};
  return {"the source allows it messages above " + advice + " if it has any"};
}

std::string CapacityQuery(std::vector<jetstream::PlannedStream> streams) {
  std::string body;
  json::Writer json(body);
  jetstream::WriteFields(jetstream::CapacityRequest{std::move(streams)}, json);
  return body;
}

std::optional<jetstream::CapacityResponse> ReadCapacity(const JsonObject& info) {
  jetstream::CapacityResponse capacity;
  if (!info.Has("martlet_capacity") ||
      !jetstream::ReadFields(info.Object("martlet_capacity").Write(), {.strict = false}, capacity)
           .empty())
    return std::nullopt;
  return capacity;
}

jetstream::PlannedStream Planned(const StreamFacts& stream, const StreamFacts* copy,
                                 const CopySettings& settings) {
  const bool in_memory = stream.config.Text("storage") == "memory";
  const uint64_t copied = std::min(copy != nullptr ? copy->state.bytes : 0, stream.state.bytes);
  return {.name = stream.name,
          .storage = in_memory ? jetstream::Storage::kMemory : jetstream::Storage::kFile,
          .replicas = Signed(ReplicasOf(stream, settings)),
          .max_bytes = Signed(stream.config.Count("max_bytes").value_or(0)),
          .added_bytes = Signed(stream.state.bytes - copied)};
}

TargetAccount::TargetAccount(JsonObject info, CopySettings settings)
    : info_(std::move(info)), settings_(std::move(settings)) {
  const jetstream::CapacityResponse capacity = ReadCapacity(info_).value_or(
      jetstream::CapacityResponse{.refusals = {}, .max_consumers = -1});
  JetStreamOptions& options = server_.options;
  options.max_ack_pending = capacity.max_ack_pending;
  options.max_request_batch = capacity.max_request_batch;
  options.max_duplicate_window = std::chrono::nanoseconds(capacity.max_duplicate_window_ns);
  options.max_consumers = capacity.max_consumers;
}

// The limits of a tier are for one copy of each stream; those without tiers are for all copies.
TargetAccount::Share TargetAccount::ShareOf(const StreamFacts& stream, uint64_t replicas) {
  const bool is_tiered = info_.Has("tiers");
  const JsonObject shown =
      is_tiered ? info_.Object("tiers").Object("R" + std::to_string(replicas)) : info_;
  if (is_tiered && !shown.Has("limits")) return {};
  const auto count = [&](std::string_view name) { return shown.Count(name).value_or(0); };
  const uint64_t key = is_tiered ? replicas : 1;
  Tier& tier = tiers_
                   .try_emplace(key, Tier{shown.Object("limits"),
                                          count("streams"),
                                          {count("reserved_storage"), count("reserved_memory")},
                                          {count("storage") / key, count("memory") / key}})
                   .first->second;
  const bool in_memory = stream.config.Text("storage") == "memory";
  const uint64_t copies = is_tiered ? 1 : replicas;
  return {&tier, in_memory, CappedProduct(stream.config.Count("max_bytes").value_or(0), copies),
          CappedProduct(stream.state.bytes, copies),
          tier.limits.Count(in_memory ? "max_memory" : "max_storage").value_or(UINT64_MAX)};
}

void TargetAccount::Release(const StreamFacts& copy) {
  const Share share = ShareOf(copy, ReplicasOf(copy, {}));
  if (share.tier == nullptr) return;
  const auto lower = [](uint64_t& total, uint64_t by) { total -= std::min(total, by); };
  lower(share.tier->streams, 1);
  lower(share.tier->reserved[share.in_memory], share.reserved);
  lower(share.tier->used[share.in_memory], share.used);
}

std::string TargetAccount::Admit(const StreamFacts& stream) {
  const uint64_t replicas = ReplicasOf(stream, settings_);
  const Share share = ShareOf(stream, replicas);
  if (share.tier == nullptr) {
    return "the target's account has no tier R" + std::to_string(replicas) +
           "; add it, or choose another with --replicas";
  }
  Tier& tier = *share.tier;
  if (const std::string wrong = FaultOfSettings(stream, settings_, server_, tier.limits);
      !wrong.empty()) {
    return "on the target: " + wrong +
           "; change that setting on the source, or the limit of the target's account or in its "
           "jetstream.limits";
  }
  if (const uint64_t limit = tier.limits.Count("max_streams").value_or(0);
      limit > 0 && tier.streams >= limit) {
    return "max_streams is " + std::to_string(limit) + kRaiseOnTarget;
  }
  uint64_t& reserved = tier.reserved[share.in_memory];
  uint64_t& used = tier.used[share.in_memory];
  // A stream without max_bytes needs one free byte.
  const uint64_t wanted = CappedSum(reserved, std::max<uint64_t>(share.reserved, 1));
  if (const uint64_t needed = std::max(wanted, CappedSum(used, share.used)); needed > share.limit) {
    return "with it the streams take or reserve " + std::to_string(needed) + " bytes, but " +
           (share.in_memory ? "max_mem" : "max_file") + " is " + std::to_string(share.limit) +
           kRaiseOnTarget;
  }
  ++tier.streams;
  reserved = CappedSum(reserved, share.reserved);
  used = CappedSum(used, share.used);
  return {};
}

bool TargetAccount::AdmitSpareBytes(const StreamFacts& stream) {
  const Share share = ShareOf(stream, ReplicasOf(stream, settings_));
  if (share.tier == nullptr) return false;
  uint64_t& reserved = share.tier->reserved[share.in_memory];
  if (CappedSum(reserved, share.reserved) >= share.limit) return false;
  reserved += share.reserved;
  return true;
}

}  // namespace martlet::migrate
