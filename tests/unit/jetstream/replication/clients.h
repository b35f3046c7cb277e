// Clients that work all the time, and check each answer against all earlier ones.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "cluster_world.h"

namespace martlet::jetstream {

/// The sequences of a stream give its operations an order. A history is linearizable if that order
/// agrees with time, which takes no search.
class Clients {
 public:
  struct Plan {
    int64_t replicas = 3;
    bool work_queue = false;   // the stream LOG
    bool memory = false;       // the bucket
    bool mirror = false;       // MIRROR copies LOG
    bool memory_lasts = true;  // no majority forgets the bucket
  };

  Clients(ClusterWorld& world, Plan plan) : world_(world), plan_(plan) {}

  const Plan& plan() const { return plan_; }
  std::vector<std::string> Streams() const;
  std::string ConfigOf(const std::string& stream, int64_t replicas) const;
  /// Creates the streams and the consumer, and begins.
  void Start();
  /// Further clients write and read once each, within a few milliseconds from now.
  void Burst();
  /// Ends the work, lets the consumer finish, and checks what the streams have.
  void Finish();

  /// The first broken promise; empty: none.
  const std::string& fault() const { return fault_; }
  uint64_t successes() const { return successes_; }

 private:
  struct Key {
    uint64_t latest = 0;                       // that anybody was told of
    std::map<uint64_t, std::string> values;    // by revision
    std::map<uint64_t, uint64_t> replaced_by;  // from successful updates
  };

  void Require(bool holds, const std::string& problem);
  /// The client's next step, after a pause.
  void Later(void (Clients::*step)());
  size_t AnyServer();
  void NoteMessage(uint64_t sequence, const std::string& body);
  void NoteValue(Key& key, uint64_t revision, const std::string& value);
  void Append();
  void Consume();
  void Get();
  void Update();
  void CheckLog(const std::string& stream);

  ClusterWorld& world_;
  const Plan plan_;
  bool writes_ = true;
  bool reads_ = true;
  std::vector<void (Clients::*)()> extra_;  // for each, one client ends instead of taking that step
  uint64_t numbers_ = 0;
  uint64_t successes_ = 0;
  std::string fault_;

  std::map<uint64_t, std::string> messages_;  // acknowledged or delivered
  std::map<std::string, uint64_t> sequences_;
  std::vector<std::string> in_doubt_;  // to be repeated with the same id
  std::set<std::string> refused_;
  std::set<uint64_t> delivered_;
  std::map<uint64_t, uint64_t> confirmed_at_;  // acks of the consumer
  std::map<std::string, Key> keys_;
};

}  // namespace martlet::jetstream
