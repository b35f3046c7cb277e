// From a client's PUBs to the delivery.
#pragma once

#include <cstddef>
#include <cstdint>

#include "delivery/message.h"
#include "proto/client_parser.h"
#include "proto/trace_headers.h"
#include "session/client/client_session.h"
#include "session/intake.h"
#include "session/vocabulary.h"
#include "subject/match_cache.h"

namespace martlet::session {

/// Publishes what a client sends: one message, and at once all that follow it in the same chunk,
/// as far as they need no second look.
///
/// Use:    made for each PUB or HPUB that the parser gives, and gone after it.
/// Source: docs/internals/spec/client-protocol.md section 5, "Processing order".
class ClientPublisher {
 public:
  ClientPublisher(ClientSession& client, Intake<proto::ClientParser>& input)
      : client_(client),
        context_(client.context()),
        input_(input),
        match_steps_max_(context_.cache.stats().steps + client.share_steps()) {}

  void Publish(const proto::Op& op);
  /// For a message that the parser has refused for its size. The payload of `op` is what has
  /// arrived of its headers.
  [[gnu::cold]] void TraceOversized(const proto::Op& op);

 private:
  [[gnu::noinline]] void PublishInspected(Message message, const accounts::Routing& routing);
  [[gnu::cold]] bool TraceForAccount(const Message& message, std::string_view unmapped);
  bool MayRun(const Message& message) const;
  bool IsWatched() const;
  bool MayGoOn() const;
  bool Admit(const Message& message) { return Admit(message, MayPublish(message.subject)); }
  bool Admit(const Message& message, bool permitted);
  [[gnu::noinline]] bool TakeDomainAlias(const Message& message);
  [[gnu::noinline]] bool TakeOwnAck(const Message& message);
  bool MayPublish(std::string_view subject);
  [[gnu::cold, gnu::noinline]] void Refuse(const char* action, const char* part,
                                           std::string_view subject);
  [[gnu::cold, gnu::noinline]] void PublishTraced(const Message& message,
                                                  const proto::TraceRequest& request,
                                                  std::string_view unmapped = {});
  [[gnu::cold, gnu::noinline]] void DeliverTraced(const Message& message,
                                                  const proto::TraceRequest& request,
                                                  std::string_view unmapped = {});
  bool MayTraceTo(std::string_view destination);
  bool DeliverAudited(const Message& message);
  [[gnu::noinline]] bool AnswerRequest(const Message& message);
  bool PublishOne(const Message& message, uint64_t hash, subject::MatchCache::Memo& memo);
  bool PublishRuns(Message message, uint64_t steps, subject::MatchCache::Memo& memo);
  void PublishAhead();
  void Deliver(const Message& message, const subject::MatchResult& match);

  ClientSession& client_;
  ShardContext& context_;
  Intake<proto::ClientParser>& input_;
  const uint64_t match_steps_max_;  // then it yields, regardless of the cost of other work
};

}  // namespace martlet::session
