// Writes what goes to a leaf node or a hub.
#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <utility>

#include <absl/functional/function_ref.h>

#include "delivery/delivery_share.h"
#include "delivery/message.h"
#include "delivery/recipient.h"
#include "delivery/s2_output.h"

namespace martlet::delivery {

/// The connection of a link is a Recipient without subscriptions: filters in the index name its key
/// in ShardCore::leaves. Like a client it is closed when too much output waits.
///
/// Thread: its shard's.
class LeafOutput {
 public:
  /// Gets what goes to a subject under `$MQTT.`, and sends what may go in its place.
  using Screen = std::function<void(const Message&, absl::FunctionRef<void(const Message&)> send)>;

  explicit LeafOutput(Recipient& connection)
      : connection_(connection), compressed_(connection.core().pool) {
    connection.is_leaf_link_ = true;
  }

  /// Compresses all that follows, or changes the level.
  void Compress(s2::Level level) { compressed_.Begin(level); }
  /// From Session::PrepareOutput().
  void Flush(s2::Writer& writer) { compressed_.Flush(writer, connection_.outbound()); }

  /// `line` includes its CRLF.
  void SendLine(std::string_view line);
  /// A message or a run; `queues` are the groups that are to get it there, maybe behind a
  /// kGatewayMark.
  void Deliver(const Message& message, std::string_view queues, bool takes_headers, Origin origin);
  /// The same with this server's mark; see member_mark.h. REQUIRES: marks().
  void DeliverMarked(Message message, std::string_view queues, bool takes_headers, Origin origin);

  /// This server's hash, and the link's account. An empty hash: the hub leads to no other member.
  void SetMember(std::string hash, AccountId account) {
    member_ = std::move(hash);
    account_ = account;
  }
  void SetScreen(Screen screen) { screen_ = std::move(screen); }
  bool marks() const { return !member_.empty(); }
  Recipient& connection() const { return connection_; }
  size_t pending_bytes() const {
    return compressed_.pending_bytes() + connection_.outbound().pending_bytes();
  }
  /// Before Deliver(), if the message's publisher is held.
  void ExpectFromHeld(uint64_t bytes) { deliveries_.AddOfHeld(bytes, pending_bytes()); }

 private:
  Outbound& out() { return compressed_.in_front_of(connection_.outbound()); }
  void Write(const Message& message, std::string_view queues, bool takes_headers, Origin origin);
  [[gnu::noinline]] void WriteScreened(const Message& message, std::string_view queues,
                                       bool takes_headers, Origin origin);
  [[gnu::noinline]] void AppendResponse(Message message, std::string_view queues,
                                        bool takes_headers);
  void AfterAppend();

  Recipient& connection_;
  S2Output compressed_;
  std::string member_;
  AccountId account_ = 0;
  std::string trail_;
  Screen screen_;
  DeliveryShare deliveries_;
};

}  // namespace martlet::delivery
