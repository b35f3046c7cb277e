#include "companion/load/mix_ledger.h"

#include <bit>

namespace martlet::load {
namespace {

std::string ReceiverName(MixAudience bit) {
  switch (bit) {
    case kMixLiteral:
      return "the literal subscription to ";
    case kMixQueue:
    case kMixRequest:
      return "the queue group of ";
    case kMixReply:
      return "the reply from ";
    default:
      return "a wildcard subscription to ";
  }
}

}  // namespace

MixLedger::MixLedger(const MixLayout& layout, FaultBook& book)
    : layout_(layout), book_(book), latest_(size_t{layout.consumers()} * layout.producers()) {}

void MixLedger::Sent(uint32_t subject, bool request) {
  while (!entries_.empty() && (entries_.front().missing == 0 || entries_.size() >= kSpanMax)) {
    DropFirst();
  }
  const MixAudience audience = layout_.AudienceOf(subject, request);
  entries_.push_back({.subject = subject, .missing = audience});
  in_flight_ += audience != 0 ? 1 : 0;
}

void MixLedger::DropFirst() {
  const auto [subject, missing] = entries_.front();
  if (missing != 0) [[unlikely]] {
    --in_flight_;
    const bool request = (missing & (kMixRequest | kMixReply)) != 0;
    // A request that was lost has no reply that could be lost as well.
    for (unsigned left = (missing & kMixRequest) != 0 ? kMixRequest : missing; left != 0;
         left &= left - 1) {
      const auto bit = static_cast<MixAudience>(1U << std::countr_zero(left));
      book_.Add(FaultBook::Kind::kLost, ReceiverName(bit) + layout_.NameOf(subject, request).Text(),
                subject, first_);
    }
  }
  entries_.pop_front();
  ++first_;
}

bool MixLedger::Strike(uint64_t number, MixAudience bit) {
  if (number < first_) return false;
  MixAudience& missing = entries_[number - first_].missing;
  if ((missing & bit) == 0) return false;
  missing ^= bit;
  in_flight_ -= missing == 0 ? 1 : 0;
  return true;
}

bool MixLedger::Take(uint32_t consumer, const MixSubscription& subscription,
                     const MixMessage& message, bool request) {
  if (!layout_.Receives(subscription, message.subject, request)) [[unlikely]] {
    AddUnwanted(consumer, subscription, message, request);
    return false;
  }
  if (!Strike(message.number, subscription.bit)) [[unlikely]] {
    book_.Add(FaultBook::Kind::kDuplicated, Who(consumer, subscription), message.subject,
              message.number);
    return false;
  }
  uint64_t& latest = latest_[size_t{consumer} * layout_.producers() +
                             layout_.ProducerOf(message.subject, request)];
  if (message.number < latest) [[unlikely]] {
    book_.Add(FaultBook::Kind::kReordered, Who(consumer, subscription), message.subject,
              message.number);
  } else {
    latest = message.number;
  }
  return true;
}

bool MixLedger::TakeReply(const MixMessage& message) {
  if (Strike(message.number, kMixReply)) return true;
  book_.Add(FaultBook::Kind::kDuplicated,
            ReceiverName(kMixReply) + layout_.NameOf(message.subject, true).Text(), message.subject,
            message.number);
  return false;
}

bool MixLedger::TakeWatched(uint32_t consumer, MixWatch& watch, const MixMessage& message,
                            bool request) {
  // It may receive every event that has any other receiver: all but the denied ones.
  MixSubscription wanted = watch.subscription;
  wanted.bit = kMixRequest - 1;
  if (!layout_.Receives(wanted, message.subject, request)) {
    AddUnwanted(consumer, watch.subscription, message, request);
    return false;
  }
  const auto fault = [&](FaultBook::Kind kind, const char* which) {
    book_.Add(kind, Who(consumer, watch.subscription) + which, message.subject, message.number);
  };
  const uint32_t kind = MixLayout::KindOf(message.subject);
  if ((watch.begun >> kind & 1) != 0) {
    const auto step = static_cast<int16_t>(message.position - watch.last[kind]);
    if (step <= 0) {
      fault(step == 0 ? FaultBook::Kind::kDuplicated : FaultBook::Kind::kReordered, "");
      return false;
    }
    // Without a lasting plain subscription, a route's interest in the subject can end and begin
    // again while earlier events are on their way.
    const bool steady = (layout_.AudienceOf(message.subject, false) & ~kMixQueue) != 0;
    if (step > 1 && steady) fault(FaultBook::Kind::kLost, ", the event before");
  }
  watch.begun |= static_cast<uint16_t>(1U << kind);
  watch.last[kind] = message.position;
  return true;
}

void MixLedger::Close() {
  while (!entries_.empty()) DropFirst();
}

void MixLedger::AddUnwanted(uint32_t consumer, const MixSubscription& subscription,
                            const MixMessage& message, bool request) {
  book_.AddCorrupted(Who(consumer, subscription),
                     "message " + std::to_string(message.number) + " on " +
                         layout_.NameOf(message.subject, request).Text() +
                         ", which does not match or is denied");
}

std::string MixLedger::Who(uint32_t consumer, const MixSubscription& subscription) const {
  return "subscriber " + std::to_string(consumer) + " of " + layout_.FilterOf(subscription);
}

}  // namespace martlet::load
