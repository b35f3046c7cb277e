// The stream MODEL beside its model.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "clients/nats_client.h"
#include "model/stream_model.h"

namespace martlet::simulator {

/// It works in rounds of several open requests, which either commute or show their order by their
/// sequences. Each is repeated until it has a result, and a late copy of it changes nothing. So the
/// model is exact between two rounds, whatever has failed.
class ModelledStream {
 public:
  /// Picks its settings, and creates it. A long one gets thousands of small messages, so that its
  /// blocks turn cold and form sections.
  ModelledStream(World& world, Chance& chance, bool is_long, int replicas);

  const StreamModel& model() const { return model_; }
  NatsClient& client() { return client_; }

  void RunRound();
  /// For a message that anybody gets, perhaps before its publisher has the ack.
  void CheckContent(uint64_t sequence, const std::string& subject, const Message& message);
  /// REQUIRES: the world is calm.
  void CheckAll(const std::string& reader);
  /// No file of a server has a message whose erasure was confirmed since the last call.
  /// REQUIRES: the replicas that were down meanwhile have caught up.
  void CheckErased();
  /// As CheckAll(), after the damage of its only copy, which may also bring removed messages back.
  void CheckLossIsReported();

 private:
  struct Request {
    std::string subject;
    std::string body;
    std::string headers;
  };
  struct Publish : Request {
    Time lifetime = 0;
    std::string rolls_up;  // a filter
    uint64_t sequence = 0;
  };

  StreamModel::Limits PickLimits();
  std::string PickSubject();
  std::string PickFilter();
  uint64_t PickSequence();
  Publish& NewPublish();
  std::vector<Message> AskAll(const std::vector<Request>& requests,
                              const NatsClient::Errors& expected = {});
  void Enter(const Publish& publish, Time began);
  void PublishSome();
  void RemoveSome();
  void GetSome();
  void CheckState();
  void CheckSelections(const std::string& reader);
  std::set<uint64_t> Replay(const std::string& reader, const std::string& fields = {});

  World& world_;
  Chance& chance_;
  NatsClient client_;
  const bool is_long_;
  const bool expires_ = chance_.OneIn(4);
  // The duplicate window cannot be longer, and retries need that.
  const Time max_age_ =
      expires_ && !world_.has_failures() && chance_.OneIn(2) ? chance_.Between(2, 30) * kSecond : 0;
  const bool allows_rollups_ = !is_long_ && chance_.OneIn(3);
  const bool republishes_ = !is_long_ && chance_.OneIn(4);
  const uint64_t removal_odds_ = chance_.Pick<uint64_t>({4, 16, UINT64_MAX});
  const int64_t keys_ = is_long_ ? chance_.Spread(10, 100) : chance_.Spread(1, 400);
  const std::string storage_ = world_.PickStorage(chance_);
  const StreamModel::Limits limits_ = PickLimits();
  StreamModel model_{limits_};
  std::map<std::string, Publish> published_;  // by id
  std::set<uint64_t> erased_;                 // see CheckErased()
};

}  // namespace martlet::simulator
