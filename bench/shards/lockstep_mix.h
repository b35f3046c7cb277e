// The clients of one production mix, on the sockets of a lockstep server.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include <martlet/options.h>

#include "companion/load/mix_ledger.h"
#include "lockstep_server.h"
#include "proto/message_parser.h"

namespace martlet::lockstep {

/// Follows the script of `martlet bench mix`, and checks the deliveries with its ledger. Mixes with
/// different numbers share no user, connection or subject.
class Mix {
 public:
  Mix(unsigned number, uint32_t subjects);

  void AddUsers(Options& options) const;
  /// Makes the connections and their lasting subscriptions.
  void Connect(Server& server);
  void Publish(uint64_t messages);
  /// Reads what the server has sent, and answers the requests.
  void Read();
  /// Adds the faults so far. Deliveries that are still missing count as lost.
  void Finish(load::Faults& faults);

 private:
  struct Client {
    Socket* socket = nullptr;
    std::unique_ptr<proto::MessageParser> parser = std::make_unique<proto::MessageParser>();
    uint64_t last_sid = 0;
  };
  static constexpr uint64_t kNoConsumer = UINT64_MAX;

  Client LogIn(Server& server, bool is_producer, uint32_t index) const;
  std::string InboxOf(uint32_t producer) const;
  void PublishOne(const load::MixMessage& message, const load::MixShape& shape);
  void Watch(const load::MixChurn& churn);
  void Read(Client& client, uint64_t consumer);
  void Take(Client& client, uint64_t consumer, const proto::Message& delivery);

  const load::Plan plan_;
  const load::MixLayout layout_{plan_};
  load::MixScript script_{plan_, layout_, load::MakeZipf(plan_)};
  const load::Contents contents_{plan_.seed, plan_.size_bytes};
  load::FaultBook faults_;
  load::MixLedger ledger_{layout_, faults_};
  std::vector<Client> producers_;
  std::vector<Client> consumers_;
};

}  // namespace martlet::lockstep
