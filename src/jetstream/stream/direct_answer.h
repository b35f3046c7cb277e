// The answer to one direct get.
#pragma once

#include <cstdint>
#include <memory>
#include <string_view>
#include <utility>
#include <vector>

#include "jetstream/stream/direct_get.h"

namespace martlet::jetstream {

class MessageFinder;

/// It goes on in later turns if messages have to come from the bucket, or a batch waits for a link.
class DirectAnswer {
 public:
  /// The request is valid. `origin`: see MessageFinder.
  static void Start(Context& context, AccountId account,
                    const std::shared_ptr<const StreamConfig>& origin, GetRequest request,
                    std::string_view reply);

 private:
  struct LinkTurn;
  class LinkWait;

  DirectAnswer(Context& context, AccountId account, const StreamConfig* origin, GetRequest request,
               std::string_view reply)
      : context_(context),
        account_(account),
        origin_(origin),
        request_(std::move(request)),
        reply_(reply) {}

  /// Parks an answer for which Continue() has returned false.
  static void Wait(DirectAnswer answer, const std::shared_ptr<const StreamConfig>& origin);
  bool AwaitsLink(int64_t bytes);

  // These return false if it has to wait.
  bool Continue();
  bool AnswerOne(MessageFinder& finder);
  bool AnswerBatch(MessageFinder& finder);
  bool BeginMulti(MessageFinder& finder);
  bool AnswerMulti(MessageFinder& finder);
  bool Status(std::string_view status);
  bool FailOrWait();
  bool EndBatch();

  bool is_batch() const { return request_.batch > 0 || !request_.multi_last.empty(); }
  bool is_full() const;
  /// False: the message is withheld, and an error has ended the answer.
  [[nodiscard]] bool Send(const store::StoredMessage& message);

  Context& context_;
  AccountId account_;
  const StreamConfig* origin_;
  GetRequest request_;
  std::string_view reply_;
  uint64_t waits_since_ms_ = context_.timers.now();
  // Of a batch.
  int64_t sent_ = 0;
  int64_t bytes_ = 0;
  uint64_t last_ = 0;
  uint64_t pending_ = 0;
  uint64_t up_to_ = 0;
  std::vector<uint64_t> found_;     // for multi_last, the last one first
  std::shared_ptr<LinkTurn> turn_;  // null until a link was full
  bool awaits_link_ = false;        // and not the bucket
};

}  // namespace martlet::jetstream
