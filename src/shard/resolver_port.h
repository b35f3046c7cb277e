// The resolver's subjects in the system account.
#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "delivery/shard_messages.h"
#include "session/system/service.h"

namespace martlet::shard {

inline constexpr std::string_view kClaimsUpdateSubject = "$SYS.REQ.CLAIMS.UPDATE";
inline constexpr std::string_view kClaimsListSubject = "$SYS.REQ.CLAIMS.LIST";
inline constexpr std::string_view kClaimsDeleteSubject = "$SYS.REQ.CLAIMS.DELETE";
inline constexpr std::string_view kClaimsPackSubject = "$SYS.REQ.CLAIMS.PACK";

/// Answers of other servers come to this prefix and one token.
inline std::string ResolverInbox(std::string_view server_id) {
  return "$SYS._INBOX.resolver." + std::string(server_id) + ".";
}

struct ResolverMessage {
  std::string subject;
  std::string reply;
  std::string body;
  bool is_unheard = false;  // in place of the answers to a request that nobody has subscribed to
};

struct ResolverBatch {
  std::vector<ResolverMessage> messages;
  size_t bytes = 0;    // of a batch to the control shard, which returns the number when it has it
  size_t dropped = 0;  // messages, since the last batch
  bool has_new_link = false;                  // of the system account
  std::optional<size_t> linked_servers = {};  // that share it through links, if that has changed
};

/// Between shard 0 and the control shard, in both directions. The receiver owns the batch.
struct ResolverRecord {
  delivery::RecordKind kind = delivery::RecordKind::kResolver;
  ResolverBatch* batch = nullptr;
};

/// Passes messages to the control shard, and publishes what that sends. It decides nothing.
///
/// Thread: shard 0. Those of other shards stay closed, and only report new links.
/// Bound:  kBytesMax that the control shard has not taken yet. Further messages are dropped.
class ResolverPort final : public session::Service {
 public:
  static constexpr size_t kBytesMax = size_t{16} << 20;

  explicit ResolverPort(session::ShardContext& context);
  ~ResolverPort() override { Close(); }

  /// Does nothing outside operator mode.
  void Open();
  void Close();

  void OnMessage(const delivery::Subscription& subscription, const delivery::Message& message,
                 const delivery::Source& source) override;
  void Work() override;
  void OnRecord(const ResolverRecord& record);

 private:
  void Send(const ResolverMessage& message);
  void SendToControl(ResolverBatch batch);
  void JoinResponders();

  bool is_open_ = false;
  subject::AccountId account_ = 0;
  delivery::Subscription* responder_ = nullptr;  // of packs
  uint64_t packs_asked_ = 0;
  size_t bytes_ = 0;
  ResolverBatch received_;
  std::vector<std::unique_ptr<ResolverBatch>> to_publish_;
};

}  // namespace martlet::shard
