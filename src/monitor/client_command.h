// The requests KICK and LDM, which act on one client.
#pragma once

#include <cstdint>
#include <optional>

#include "monitor/inquiry.h"

namespace martlet::monitor {

struct ClientCommand {
  Piece::Kind kind = Piece::Kind::kKick;  // or kLameDuck
  uint64_t cid = 0;
};

/// Asks shard after shard, until one has the client.
class ClientCommandInquiry final : public Inquiry {
 public:
  ClientCommandInquiry(ClientCommand command, unsigned shards)
      : command_(command), shards_(shards) {}

  std::optional<unsigned> Next(Piece& piece) override;
  void Take(Piece& piece) override;
  http::Response Answer(const ServerSnapshot& server) override;

 private:
  const ClientCommand command_;
  const unsigned shards_;
  unsigned shard_ = 0;
  bool found_ = false;
  bool refused_ = false;
};

}  // namespace martlet::monitor
