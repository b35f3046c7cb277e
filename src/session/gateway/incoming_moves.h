// Tags what an inbound gateway has carried while a stream was moving here. Pure.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "delivery/accounts.h"
#include "delivery/move_tags.h"
#include "handover/fields.h"
#include "subject/subject.h"

namespace martlet::session {

/// The source of a move stores what has no tag: messages that are older than the marks, and those
/// of servers that know no marks. However long the link holds their copies back, the target must
/// not store them too. The link's next PONG after the end of the target's mark shows that all have
/// come.
///
/// Bound: the marks of this cluster, and those that have ended since the last PONG.
class IncomingMoves {
 public:
  bool empty() const { return marks_.empty(); }

  void Begin(subject::AccountId account, std::string_view filter, std::string_view tag) {
    marks_.push_back({account, std::string(filter), std::string(tag), kOpen});
  }
  /// `ping` is the number of a PING that follows the end of the mark.
  void End(subject::AccountId account, std::string_view filter, std::string_view tag,
           uint64_t ping) {
    for (Mark& mark : marks_) {
      if (mark.account == account && mark.filter == filter && mark.tag == tag)
        mark.until = std::min(mark.until, ping);
    }
  }
  void OnPong(uint64_t ping) {
    std::erase_if(marks_, [ping](const Mark& mark) { return mark.until <= ping; });
  }

  /// The message's trail is then valid until the next call.
  [[gnu::cold]] void Tag(delivery::Message& message) {
    for (const Mark& mark : marks_) {
      if (mark.account != message.account || !delivery::LacksMoveTag(message.trail(), mark.tag) ||
          !subject::Matches(mark.filter, message.subject))
        continue;
      const std::string trail = std::string(message.trail()) + mark.tag;
      const std::string origin(message.leaf_origin());
      message.set_leaf_origin(origin);
      delivery::SetTrail(message, trail, trail_);
    }
  }

  void Export(handover::Writer& out) const {
    const handover::Writer::Group all(out);
    for (const Mark& mark : marks_) {
      out.Number(mark.account);
      out.Text(mark.filter);
      out.Text(mark.tag);
      out.Number(mark.until);
    }
  }
  void Import(handover::Reader& in, const delivery::Accounts& accounts) {
    for (handover::Reader all = in.Group(); all.more();) {
      Mark mark = {accounts.Read(all), std::string(all.Text()), std::string(all.Text()),
                   all.Number()};
      if (mark.tag.size() != subject::kMoveTagBytes || !subject::IsValidFilter(mark.filter))
        return all.Fail("the mark of a move is invalid");
      marks_.push_back(std::move(mark));
    }
  }

 private:
  static constexpr uint64_t kOpen = UINT64_MAX;

  struct Mark {
    subject::AccountId account;
    std::string filter;
    std::string tag;
    uint64_t until;  // the number of a PING
  };

  std::vector<Mark> marks_;
  std::string trail_;
};

}  // namespace martlet::session
