#include "auth/reply_permits.h"

#include <iterator>

namespace martlet::auth {

void ReplyPermits::Grant(std::string_view subject, uint64_t now_ns) {
  if (const auto known = by_subject_.find(subject); known != by_subject_.end()) {
    Remove(known->second);
  }
  while (!permits_.empty() &&
         (permits_.size() >= kPermitsMax || HasExpired(permits_.front(), now_ns))) {
    Remove(permits_.begin());
  }
  permits_.push_back({std::string(subject), now_ns});
  by_subject_.emplace(permits_.back().subject, std::prev(permits_.end()));
}

bool ReplyPermits::Use(std::string_view subject, uint64_t now_ns) {
  const auto known = by_subject_.find(subject);
  if (known == by_subject_.end()) return false;
  const Permits::iterator permit = known->second;
  const bool permitted = !HasExpired(*permit, now_ns);
  const bool last = rules_.messages_max > 0 && ++permit->messages >= rules_.messages_max;
  if (!permitted || last) Remove(permit);
  return permitted;
}

void ReplyPermits::Export(handover::Writer& out) const {
  const handover::Writer::Group all(out);
  for (const Permit& permit : permits_) {
    const handover::Writer::Group one(out);
    out.Text(permit.subject);
    out.Number(permit.granted_ns);
    out.Number(static_cast<uint64_t>(permit.messages));
  }
}

void ReplyPermits::Import(handover::Reader& in) {
  for (handover::Reader all = in.Group(); all.more();) {
    handover::Reader one = all.Group();
    const std::string_view subject = one.Text();
    Grant(subject, one.Number());
    permits_.back().messages = static_cast<int64_t>(one.Number(INT64_MAX - 1));
  }
}

void ReplyPermits::Remove(Permits::iterator permit) {
  by_subject_.erase(permit->subject);
  permits_.erase(permit);
}

}  // namespace martlet::auth
