#include "companion/load/mix_layout.h"

#include <algorithm>

#include <absl/strings/ascii.h>
#include <absl/strings/str_format.h>

#include "base/random.h"

namespace martlet::load {
namespace {

// So many instances of a service keep a copy of another's state. Further ones only share its work.
constexpr uint32_t kCachingInstances = 4;
constexpr uint32_t kTappedEvery = 5;

constexpr uint8_t Code(MixKind kind) { return static_cast<uint8_t>(kind); }

/// The root is written into a configuration file, where it must need no escapes.
bool IsPlainRoot(std::string_view root) {
  const auto plain = [](char c) {
    return absl::ascii_isalnum(static_cast<unsigned char>(c)) || c == '-' || c == '.';
  };
  return !root.empty() && root.size() <= 64 && std::all_of(root.begin(), root.end(), plain) &&
         !root.starts_with('.') && !root.ends_with('.') && root.find("..") == root.npos;
}

}  // namespace

MixLayout::MixLayout(const Plan& plan)
    : root_(plan.subject),
      subjects_(plan.subjects),
      producers_(static_cast<uint32_t>(plan.publishers)),
      audiences_(size_t{kMixServices} * kMixKinds),
      subscriptions_(static_cast<size_t>(plan.subscribers)) {
  for (uint32_t entity = 0; entity <= EntityOf(subjects_ - 1); ++entity) {
    // An odd factor keeps them distinct, and makes them look like the ids of a database.
    entities_.push_back(absl::StrFormat("%08x", (entity + 1) * 0x9e3779b1U));
  }
  for (uint8_t service = 0; service < kMixServices; ++service) {
    endpoints_.push_back(root_ + ".rpc." + ServiceName(service) + ".");
    for (uint8_t kind = 0; kind < kMixKinds; ++kind) {
      topics_.push_back(
          absl::StrFormat("%s.%s.%s.", root_, ServiceName(service), KindName(MixKind{kind})));
    }
    SubscribeToService(service);
  }
  SubscribeCollectors();
  for (uint32_t subject = 0; subject < subjects_; ++subject) {
    if (KindOf(subject) > Code(MixKind::kState)) continue;
    const uint32_t consumer = ConsumerOf(ServiceOf(subject), 1, EntityOf(subject));
    Subscribe(consumer, {.entity = EntityOf(subject),
                         .service = static_cast<uint8_t>(ServiceOf(subject)),
                         .kind = static_cast<uint8_t>(KindOf(subject)),
                         .bit = kMixLiteral});
  }
}

void MixLayout::Subscribe(uint32_t consumer, MixSubscription subscription) {
  subscriptions_[consumer].push_back(subscription);
  if (subscription.bit == kMixRequest) return;
  const auto range = [](uint8_t one, uint32_t count) {
    return one == MixSubscription::kAny ? std::pair(0U, count) : std::pair(one + 0U, one + 1U);
  };
  const auto [first_service, services_end] = range(subscription.service, kMixServices);
  const auto [first_kind, kinds_end] = range(subscription.kind, Code(MixKind::kDebug));
  for (uint32_t service = first_service; service < services_end; ++service) {
    for (uint32_t kind = first_kind; kind < kinds_end; ++kind) {
      audiences_[service * kMixKinds + kind] |= subscription.bit;
    }
  }
}

void MixLayout::SubscribeToService(uint8_t service) {
  const auto subscribe = [&](uint32_t distance, uint32_t instance, MixKind kind, uint32_t bit) {
    Subscribe(ConsumerOf(service, distance, instance),
              {.service = service, .kind = Code(kind), .bit = static_cast<MixAudience>(bit)});
  };
  for (uint32_t i = 0; i < kCachingInstances; ++i) {
    subscribe(2, i, MixKind::kUpdated, 2U << i);
    subscribe(2, i, MixKind::kState, 2U << i);
    subscribe(3, i, MixKind::kState, 2U << (kCachingInstances + i));
  }
  for (uint32_t i = 0; i < consumers() / kMixServices; ++i) {
    subscribe(3, i, MixKind::kJob, kMixQueue);
    subscribe(4, i, MixKind::kTask, kMixQueue);
    Subscribe(ConsumerOf(service, 0, i), {.service = service, .bit = kMixRequest});
  }
  if (service % kTappedEvery == kTappedEvery - 1) {
    Subscribe(ConsumerOf(service, 4, 0), {.service = service, .bit = kMixTap});
  }
}

void MixLayout::SubscribeCollectors() {
  for (uint32_t service = 0; service < kCollected.size(); ++service) {
    const bool archive = kCollected[service] == MixKind::kAudit;
    for (uint32_t i = 0; i < (archive ? 1 : consumers() / kMixServices); ++i) {
      Subscribe(ConsumerOf(service, 0, i),
                {.kind = Code(kCollected[service]), .bit = archive ? kMixArchive : kMixQueue});
    }
  }
}

std::string MixLayout::FilterOf(const MixSubscription& subscription) const {
  if (subscription.bit == kMixRequest) return endpoints_[subscription.service] + "*";
  const bool any_service = subscription.service == MixSubscription::kAny;
  const bool any_kind = subscription.kind == MixSubscription::kAny;
  const bool any_entity = subscription.entity == MixSubscription::kAnyEntity;
  const std::string front = root_ + "." + (any_service ? "*" : ServiceName(subscription.service));
  if (any_kind && any_entity) return front + ".>";
  return absl::StrFormat("%s.%s.%s", front, any_kind ? "*" : KindName(MixKind{subscription.kind}),
                         any_entity ? "*" : entities_[subscription.entity]);
}

std::string MixLayout::QueueOf(const MixSubscription& subscription, uint32_t consumer) {
  const bool shared = (subscription.bit & (kMixQueue | kMixRequest)) != 0;
  return shared ? ServiceName(consumer % kMixServices) : "";
}

std::string MixLayout::ServiceName(uint32_t service) { return absl::StrFormat("svc%02d", service); }

std::string_view MixLayout::KindName(MixKind kind) {
  static constexpr std::string_view kNames[kMixKinds] = {
      "created", "updated", "deleted", "state", "job", "task", "metric", "log", "audit", "debug"};
  return kNames[Code(kind)];
}

void MakeMix(Plan& plan) {
  plan.scenario = Scenario::kMix;
  plan.publishers = plan.subscribers = kMixServices * kCachingInstances;
  plan.subjects = 100'000;
  plan.subject_order = SubjectOrder::kZipf;
  plan.size_bytes = kMixPayloadBytesMax;
  plan.arrival = Arrival::kPoisson;
  // Their deliveries are about 4 MiB, the window of the other scenarios.
  plan.depth = 3000;
}

Plan MixOfThread(const Plan& plan, int index) {
  const auto threads = static_cast<uint64_t>(plan.threads);
  const auto place = static_cast<uint64_t>(index);
  Plan mix = plan;
  mix.threads = 1;
  mix.rate = plan.rate / plan.threads;
  mix.messages = plan.messages / threads + (place < plan.messages % threads ? 1 : 0);
  if (index == 0) return mix;
  mix.subject += "-" + std::to_string(index);
  mix.seed = base::Random(base::Random(plan.seed).Next() ^ place).Next();
  return mix;
}

absl::Status CheckMix(const Plan& plan) {
  const auto refuse = [](const char* why) { return absl::InvalidArgumentError(why); };
  const auto fits = [](int count, uint32_t instances_min) {
    const auto number = static_cast<uint32_t>(count);
    return number % kMixServices == 0 && number >= kMixServices * instances_min && number <= 2000;
  };
  if (!fits(plan.publishers, 1)) return refuse("mix: --pubs must be 50 to 2,000, in steps of 50");
  if (!fits(plan.subscribers, kCachingInstances)) {
    return refuse("mix: --subs must be 200 to 2,000, in steps of 50");
  }
  if (plan.subjects < 1 || plan.subjects > 2'000'000) {
    return refuse("mix: --subjects must be 1 to 2,000,000");
  }
  if (plan.size_bytes < kMixPayloadBytesMin || plan.size_bytes > kMixPayloadBytesMax) {
    return refuse("mix: --size is the largest payload, and must be 32 to 8KiB");
  }
  if (plan.depth < 1 || plan.depth > 50'000) {
    return refuse("mix: --depth is the number of messages in flight, and must be 1 to 50,000");
  }
  if (!IsPlainRoot(plan.subject)) {
    return refuse("mix: --subject must be a subject of up to 64 letters, digits, '-' and '.'");
  }
  if (plan.threads < 1 || plan.threads > kMixesMax) return refuse("mix: --threads must be 1 to 64");
  if (!plan.queue.empty() || plan.wildcard || plan.distinct_sids || plan.header_count > 0 ||
      plan.topology != Topology::kAll || plan.churn_per_second > 0 || plan.flood_per_second > 0 ||
      plan.stuck_subscribers > 0 || plan.subscriptions > 0) {
    return refuse(
        "mix: its subscriptions and shares are fixed; --queue, --wildcard, --distinct-sids, "
        "--headers, --pairs, --churn, --flood, --stuck and --subscriptions do not apply");
  }
  return absl::OkStatus();
}

}  // namespace martlet::load
