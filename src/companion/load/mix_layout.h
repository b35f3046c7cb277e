// The production mix at rest: its services, subjects and lasting subscriptions. Pure.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include <absl/status/status.h>

#include "companion/load/plan.h"

namespace martlet::load {

inline constexpr uint32_t kMixServices = 50;
/// For Plan::threads. Their connections need nearly all ephemeral ports of a default host.
inline constexpr int kMixesMax = 64;
inline constexpr uint32_t kMixPayloadBytesMin = 32;
inline constexpr uint32_t kMixPayloadBytesMax = 8 << 10;

/// The third token of a subject, which decides who receives it.
enum class MixKind : uint8_t {
  kCreated,
  kUpdated,
  kDeleted,
  kState,
  kJob,
  kTask,
  kMetric,
  kLog,
  kAudit,
  kDebug,  // denied to all subscribers
};
inline constexpr uint32_t kMixKinds = 10;

/// The deliveries of one message, with one bit for each. The members of a queue group share a bit.
using MixAudience = uint16_t;
inline constexpr MixAudience kMixLiteral = 1;     // the next eight are wildcard subscriptions
inline constexpr MixAudience kMixQueue = 1 << 9;  // workers, collectors
inline constexpr MixAudience kMixArchive = 1 << 10;
inline constexpr MixAudience kMixTap = 1 << 11;
inline constexpr MixAudience kMixRequest = 1 << 12;
inline constexpr MixAudience kMixReply = 1 << 13;

/// A subscription for the whole run. It matches subjects by their numbers.
struct MixSubscription {
  static constexpr uint32_t kAnyEntity = UINT32_MAX;
  static constexpr uint8_t kAny = UINT8_MAX;

  uint32_t entity = kAnyEntity;
  uint8_t service = kAny;
  uint8_t kind = kAny;
  MixAudience bit = 0;
};

/// Who publishes and who receives each subject. bench/README.md has the same as a table.
///
/// Subjects are numbered by popularity, and are named ROOT.SERVICE.KIND.ENTITY. Neighbouring
/// numbers differ in service and kind, so that the popular ones are spread over both. Producer or
/// consumer `i` is an instance of service `i % kMixServices`. Nothing here depends on the seed.
///
/// Thread:     any; it never changes.
class MixLayout {
 public:
  /// REQUIRES: CheckMix(plan) is OK.
  explicit MixLayout(const Plan& plan);

  uint32_t subjects() const { return subjects_; }
  uint32_t producers() const { return producers_; }
  uint32_t consumers() const { return static_cast<uint32_t>(subscriptions_.size()); }

  static uint32_t ServiceOf(uint32_t subject) { return subject % kMixServices; }
  static uint32_t KindOf(uint32_t subject) {
    return (subject / kMixServices + ServiceOf(subject)) % kMixKinds;
  }
  static uint32_t EntityOf(uint32_t subject) { return subject / (kMixServices * kMixKinds); }

  /// The only producer of the events on `subject`, or of the requests about it.
  uint32_t ProducerOf(uint32_t subject, bool request) const {
    const uint32_t service = (ServiceOf(subject) + (request ? kCallerDistance : 0)) % kMixServices;
    return subject / kMixServices % (producers_ / kMixServices) * kMixServices + service;
  }
  /// A consumer of the service `distance` after `service`; `instance` may be any number.
  uint32_t ConsumerOf(uint32_t service, uint32_t distance, uint32_t instance) const {
    return instance % (consumers() / kMixServices) * kMixServices +
           (service + distance) % kMixServices;
  }
  MixAudience AudienceOf(uint32_t subject, bool request) const {
    return request ? kMixRequest | kMixReply : audiences_[TopicOf(subject)];
  }
  /// Whether `subscription` must or, in a queue group, may get the message.
  bool Receives(const MixSubscription& subscription, uint32_t subject, bool request) const {
    return (AudienceOf(subject, request) & subscription.bit) != 0 &&
           (subscription.service == MixSubscription::kAny ||
            subscription.service == ServiceOf(subject)) &&
           (subscription.kind == MixSubscription::kAny || subscription.kind == KindOf(subject)) &&
           (subscription.entity == MixSubscription::kAnyEntity ||
            subscription.entity == EntityOf(subject));
  }

  /// The name of a subject has two parts, which stay in the CPU's cache unlike 100,000 names.
  struct Name {
    std::string_view front, back;
    bool Is(std::string_view text) const {
      return text.size() == front.size() + back.size() && text.starts_with(front) &&
             text.ends_with(back);
    }
    std::string Text() const { return std::string(front).append(back); }
  };
  Name NameOf(uint32_t subject, bool request) const {
    if (request) return {endpoints_[ServiceOf(subject)], "get"};
    return {topics_[TopicOf(subject)], entities_[EntityOf(subject)]};
  }

  /// Their sids count from 1.
  const std::vector<MixSubscription>& subscriptions(uint32_t consumer) const {
    return subscriptions_[consumer];
  }
  std::string FilterOf(const MixSubscription& subscription) const;
  /// Empty if it is not in a queue group.
  static std::string QueueOf(const MixSubscription& subscription, uint32_t consumer);

  /// "svc07"
  static std::string ServiceName(uint32_t service);

  /// A service reads the subjects of so many services before it.
  static constexpr uint32_t kReadDistanceMax = 4;
  /// A service gets its requests from the one so far after it.
  static constexpr uint32_t kCallerDistance = 7;
  /// Service `i` collects kind `i` of these from all services.
  static constexpr std::array kCollected = {MixKind::kMetric, MixKind::kLog, MixKind::kAudit};
  static std::string_view KindName(MixKind kind);

 private:
  static uint32_t TopicOf(uint32_t subject) {
    return ServiceOf(subject) * kMixKinds + KindOf(subject);
  }
  void Subscribe(uint32_t consumer, MixSubscription subscription);
  void SubscribeToService(uint8_t service);
  void SubscribeCollectors();

  std::string root_;
  uint32_t subjects_;
  uint32_t producers_;
  std::vector<std::string> topics_;     // "ROOT.svc07.updated.", by service and kind
  std::vector<std::string> entities_;   // "3fa9c01e"
  std::vector<std::string> endpoints_;  // "ROOT.rpc.svc07.", by service
  std::vector<MixAudience> audiences_;  // like topics_
  std::vector<std::vector<MixSubscription>> subscriptions_;  // by consumer
};

/// Sets the scenario and its defaults.
void MakeMix(Plan& plan);

/// Returns the plan of the mix that thread `index` runs. It has subjects and a seed of its own, and
/// its share of the rate and of the messages, which may be none. Thread 0 has those of `plan`.
Plan MixOfThread(const Plan& plan, int index);

/// Refuses parameters that the mix cannot follow.
absl::Status CheckMix(const Plan& plan);

}  // namespace martlet::load
