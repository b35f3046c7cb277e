// Applications. Each runs while the world does, and then checks what its clients have seen.
#pragma once

#include <array>

#include "../world.h"
#include "clients/message.h"

namespace martlet::simulator {

void RunPubSub(World& world, Chance& chance);
void RunService(World& world, Chance& chance);
void RunStream(World& world, Chance& chance);
void RunKeyValue(World& world, Chance& chance);
void RunBatches(World& world, Chance& chance);
void RunFastBatches(World& world, Chance& chance);
void RunEager(World& world, Chance& chance);
void RunBulk(World& world, Chance& chance);
void RunWills(World& world, Chance& chance);
void RunLifeCycle(World& world, Chance& chance);
void RunDashboard(World& world, Chance& chance);
void RunFailover(World& world, Chance& chance);
void RunNames(World& world, Chance& chance);
void RunOffload(World& world, Chance& chance);
void RunMqtt(World& world, Chance& chance);
void RunModel(World& world, Chance& chance);
void RunCounter(World& world, Chance& chance);
void RunSchedules(World& world, Chance& chance);
void RunRights(World& world, Chance& chance);
/// Beside the others, for one cluster with several stores.
void RunUnsynced(World& world, Chance& chance);
/// In the place of all others, and of their faults.
void RunStores(World& world, Chance& chance);
void RunFolders(World& world, Chance& chance);
void RunMoves(World& world, Chance& chance);
void RunBlackouts(World& world, Chance& chance);

struct Workload {
  const char* name;
  void (*run)(World& world, Chance& chance);
};

inline constexpr auto kAccidents = std::to_array<Workload>({{"stores", RunStores},
                                                            {"folders", RunFolders},
                                                            {"moves", RunMoves},
                                                            {"blackouts", RunBlackouts}});

inline bool IsAccidents(std::string_view name) {
  return std::ranges::contains(kAccidents, name, &Workload::name);
}

inline constexpr auto kWorkloads = std::to_array<Workload>({{"pubsub", RunPubSub},
                                                            {"service", RunService},
                                                            {"stream", RunStream},
                                                            {"kv", RunKeyValue},
                                                            {"lifecycle", RunLifeCycle},
                                                            {"batches", RunBatches},
                                                            {"fast", RunFastBatches},
                                                            {"eager", RunEager},
                                                            {"wills", RunWills},
                                                            {"bulk", RunBulk},
                                                            {"mqtt", RunMqtt},
                                                            {"names", RunNames},
                                                            {"failover", RunFailover},
                                                            {"dashboard", RunDashboard},
                                                            {"offload", RunOffload},
                                                            {"model", RunModel},
                                                            {"counter", RunCounter},
                                                            {"schedules", RunSchedules},
                                                            {"rights", RunRights}});

/// Null: there is none, as for accidents and `unsynced`.
inline const Workload* FindWorkload(std::string_view name) {
  const auto* const found = std::ranges::find(kWorkloads, name, &Workload::name);
  return found == kWorkloads.end() ? nullptr : found;
}

/// The operator then moves and scales it. 0: the seed picks its replicas.
void CreateStream(World& world, Chance& chance, const World::Stream& stream, int replicas = 0);
/// Further `fields` of the consumer begin with a comma.
/// REQUIRES: the world is calm.
std::vector<Message> ReadStream(World& world, Chance& chance, const std::string& name,
                                const std::string& consumer = "replay",
                                const std::string& fields = {});

/// Servers that are down lose their stores, and start.
void StartEmptyStores(const World& world, Chance& chance, std::vector<Node*> nodes);

/// As in a request, on a clock that has not jumped.
std::string TimeOfDay(Time time);

/// So long a new subscription may take to be known on all servers.
inline constexpr Time kInterestTime = 2 * kSecond;

class ConsumerModel;
class NatsClient;

/// For the result of one of its checks.
void FailIfBroken(const char* rule, const ConsumerModel& consumer, uint64_t sequence);
/// Whether nothing is pending for "STREAM.CONSUMER". After the deadline that must be so.
bool IsDrained(NatsClient& client, const std::string& consumer, Time deadline);
/// As the members of a queue group in a rolling deployment, until the run ends.
void ComeAndGo(const World& world, Chance& chance, NatsClient& client);

}  // namespace martlet::simulator
