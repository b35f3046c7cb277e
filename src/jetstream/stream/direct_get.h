// Answers requests for single messages without the API.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "jetstream/context.h"
#include "jetstream/fields.h"
#include "store/message_log.h"

namespace martlet::jetstream {

inline constexpr std::string_view kDirectPrefix = "$JS.API.DIRECT.GET.";

struct StreamConfig;

/// The parameters of STREAM.MSG.GET and DIRECT.GET.
struct GetRequest {
  using IsObject = void;
  uint64_t sequence = 0;
  std::string last_by_subject;
  std::string next_by_subject;
  int64_t batch = 0;
  int64_t max_bytes = 0;
  std::string start_time;
  std::vector<std::string> multi_last;
  uint64_t up_to_sequence = 0;
  std::string up_to_time;
  bool no_headers = false;
  std::optional<store::SubjectFilter> withheld;  // from the headers; see WithheldSubjects()

  bool Withholds(std::string_view subject) const { return withheld && withheld->Matches(subject); }

  template <class F, class Self>
  static void Fields(F& field, Self& self) {
    field("seq", self.sequence);
    field("last_by_subj", self.last_by_subject);
    field("next_by_subj", self.next_by_subject);
    field("batch", self.batch);
    field("max_bytes", self.max_bytes);
    field("start_time", self.start_time);
    field("multi_last", self.multi_last);
    field("up_to_seq", self.up_to_sequence);
    field("up_to_time", self.up_to_time);
    field("no_hdr", self.no_headers);
  }
};

/// `$JS.API.DIRECT.GET.<stream>` and `.<subject>` behind it.
///
/// Source: docs/internals/spec/jetstream-api.md section 5.
class DirectGet {
 public:
  /// It reads the stream of the context, or if there is none its replica.
  DirectGet(Context& context, AccountId account);
  /// For a mirror: answers under the name of its origin, in turns with that and other mirrors.
  DirectGet(Context& context, AccountId account, const std::string& origin);

  /// The name in the subject of such a request.
  static std::string_view StreamIn(std::string_view subject);
  /// For a request on its subjects that another subscription has brought.
  void Take(const Incoming& message);
  /// The mirror then hides what has expired in the origin.
  void set_origin(std::shared_ptr<const StreamConfig> origin) { origin_ = std::move(origin); }

  /// Another one has taken over. This goes on for the requests that were sent to its subscriptions,
  /// but leaves batches to the other, since their clients would see both answers.
  void Retire() { is_retired_ = true; }

  /// Whether a reload has changed how it must subscribe.
  bool is_outdated() const { return is_shared_ != Shares(context_); }

 private:
  static bool Shares(const Context& context);
  EngineContext::Receiver ReceiverOf(Handler handler);
  bool IsForOtherCopy(const Incoming& message) const;
  void OnRequest(const Incoming& message);
  void OnSubject(const Incoming& message);
  void Status(std::string_view reply, std::string_view status);

  Context& context_;
  const AccountId account_;
  const bool is_shared_ = Shares(context_);
  bool is_retired_ = false;
  const std::string subject_;
  std::shared_ptr<const StreamConfig> origin_;
  Inlet requests_{context_.engine, account_, subject_,
                  ReceiverOf(Handler::Bind<&DirectGet::OnRequest>(this))};
  Inlet subjects_{context_.engine, account_, subject_ + ".>",
                  ReceiverOf(Handler::Bind<&DirectGet::OnSubject>(this))};
};

}  // namespace martlet::jetstream
