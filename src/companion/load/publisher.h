// Sends the messages of one publisher, on schedule or as fast as the window permits.
#pragma once

#include <deque>

#include "companion/load/role.h"

namespace martlet::load {

/// With a rate it is an open loop: each message is sent when it is due, however slow the server is,
/// and its latency counts from the due time even if the sender is late. Without a rate, the window
/// limits the number of bytes in flight. They are counted by what the subscribers have received, or
/// by PONGs if there are none.
class Publisher final : public Role {
 public:
  Publisher(WorkerContext& context, uint32_t index);

  int64_t Produce(uint64_t now) override;
  void OnPong(client::Connection& connection, uint64_t number) override;

 private:
  struct Mark {
    uint64_t ping = 0;  // its number; its PONG confirms that ...
    uint64_t sent = 0;  // ... this number of messages is processed
  };

  int64_t ProduceDue(uint64_t now);
  int64_t ProduceFast();
  int64_t Finish();
  uint64_t Room();
  void Append(int64_t due);

  PublisherState& state_;
  uint32_t first_stream_;
  Arrivals arrivals_;
  SubjectPicker picker_;
  std::string before_;      // "PUB ", or the whole line if there is only one subject
  std::string after_;       // " 128\r\n" and the headers
  size_t frame_bytes_max_;  // of one message
  int64_t next_due_;
  uint64_t left_;          // remaining messages; UINT64_MAX: until the end of the run
  uint64_t window_;        // the maximum number of messages in flight
  uint64_t received_ = 0;  // at the last check
  std::deque<Mark> marks_;
};

}  // namespace martlet::load
