#include "jetstream/move/move_relay.h"

#include "jetstream/account.h"
#include "jetstream/consumer/consumer.h"
#include "subject/ack_mark.h"

namespace martlet::jetstream {

MoveRelay::MoveRelay(const Stream& stream, std::string cluster)
    : engine_(stream.context().engine),
      key_{stream.account().name(), stream.name()},
      account_(stream.account_id()),
      cluster_(std::move(cluster)) {
  const EngineContext::Receiver receiver = {.handler = Handler::Bind<&MoveRelay::OnMessage>(this),
                                            .context = nullptr,
                                            .is_immediate = true};
  for (const auto& [name, consumer] : stream.consumers()) {
    for (const std::string& subject : consumer->AckSubjects())
      acks_.emplace_back(engine_, account_, subject, receiver);
  }
  engine_.timers.Arm(timer_, 1);
}

void MoveRelay::OnMessage(const Incoming& message) {
  const auto ack = subject::AckSubject::Parse(message.subject);
  if (!ack || bytes_ > kBytesMax) return;
  std::string unmarked;
  subject::AppendMarkedAck(*ack, 0, unmarked);
  if (waiting_.empty()) engine_.timers.Arm(timer_, 1);
  waiting_.push_back({{},
                      std::move(unmarked),
                      std::string(message.reply),
                      std::string(message.headers),
                      std::string(message.body)});
  bytes_ += waiting_.back().bytes();
}

void MoveRelay::OnTimer() {
  constexpr uint64_t kAwaitingMs = 10;
  constexpr uint64_t kIdleMs = 1000;
  const bool is_there = engine_.directory.names().OwnerOf(key_) == cluster_;
  const Account* const account = engine_.find_account(key_.account);
  const auto own = account->listing().Find(key_.name).config;
  const bool is_on_its_way = !has_arrived_ && own != nullptr && own->Is(MoveStage::kFrozen);
  if (engine_.timers.now() >= ends_at_ || (!is_there && !is_on_its_way))
    return (void)engine_.move_relays.erase(StreamKey(key_));
  engine_.timers.Arm(timer_, is_there ? kIdleMs : kAwaitingMs);
  if (!is_there) return;
  has_arrived_ = true;
  bytes_ = 0;
  for (const note::Request& one : std::exchange(waiting_, {}))
    engine_.host.SendToCluster(cluster_, {.account = account_,
                                          .subject = one.subject,
                                          .reply = one.reply,
                                          .headers = one.headers,
                                          .body = one.body});
}

}  // namespace martlet::jetstream
