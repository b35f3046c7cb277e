#include "session/gateway/cluster_interest.h"

#include <algorithm>
#include <cstring>

#include "subject/move_mark.h"

namespace martlet::session {
namespace {

ClusterInterest::Wanted WantedOf(std::string_view key) {
  ClusterInterest::Wanted wanted;
  std::memcpy(&wanted.account, key.data(), sizeof wanted.account);
  key.remove_prefix(sizeof wanted.account);
  wanted.subject = key.substr(0, key.find(' '));
  wanted.queue = key.substr(wanted.subject.size() + 1);
  return wanted;
}

}  // namespace

const std::string& ClusterInterest::KeyOf(const Wanted& wanted) {
  key_.assign(reinterpret_cast<const char*>(&wanted.account), sizeof wanted.account);
  return key_.append(wanted.subject).append(" ").append(wanted.queue);
}

void ClusterInterest::Set(uint64_t holder, const Wanted& wanted, bool on) {
  if (!on) {
    if (const auto found = entries_.find(KeyOf(wanted)); found != entries_.end())
      Erase(found, holder);
    return;
  }
  const auto [entry, is_new] = entries_.try_emplace(KeyOf(wanted));
  Holders& holders = entry->second;
  const auto* const place = std::ranges::lower_bound(holders, holder);
  if (place == holders.end() || *place != holder) holders.insert(place, holder);
  if (is_new) TellChange(entry->first, true);
}

void ClusterInterest::Erase(Entries::iterator entry, uint64_t holder) {
  Holders& holders = entry->second;
  const auto* const place = std::ranges::lower_bound(holders, holder);
  if (place == holders.end() || *place != holder) return;
  holders.erase(place);
  if (!holders.empty()) return;
  TellChange(entry->first, false);
  entries_.erase(entry);
}

void ClusterInterest::TellChange(const std::string& key, bool on) {
  for (Listener* const listener : listeners_) {
    if (listener->knows_all_ || key <= listener->told_) listener->Tell(WantedOf(key), on);
  }
}

void ClusterInterest::Continue(Listener& listener, size_t count) {
  if (listener.knows_all_) return;
  auto next = entries_.upper_bound(listener.told_);
  for (; next != entries_.end() && count > 0; ++next) {
    // The mark of a move goes before the subscription, or messages in between would get no tag.
    const std::string marks = next->first + std::string(subject::kMoveGroup);
    auto last = next;
    for (auto mark = next->first.ends_with(' ') ? entries_.lower_bound(marks) : entries_.end();
         mark != entries_.end() && mark->first.starts_with(marks); last = mark++)
      listener.Tell(WantedOf(mark->first), true);
    for (; next != last; ++next) {
      if (!next->first.starts_with(marks)) listener.Tell(WantedOf(next->first), true);
    }
    if (!next->first.starts_with(marks)) listener.Tell(WantedOf(next->first), true);
    if (--count == 0) listener.told_ = next->first;
  }
  listener.knows_all_ = next == entries_.end();
}

void ClusterInterest::ForEachKnownTo(const Listener& listener,
                                     absl::FunctionRef<void(const Wanted&)> each) const {
  const auto end = listener.knows_all_ ? entries_.end() : entries_.upper_bound(listener.told_);
  for (auto entry = entries_.begin(); entry != end; ++entry) each(WantedOf(entry->first));
}

bool ClusterInterest::Dissolve(size_t count) {
  for (; count > 0 && !entries_.empty(); --count) entries_.erase(entries_.begin());
  return entries_.empty();
}

void ClusterInterest::Export(handover::Writer& out) const {
  const handover::Writer::Group all(out);
  for (const auto& [key, holders] : entries_) {
    const Wanted wanted = WantedOf(key);
    out.Number(wanted.account);
    out.Text(wanted.subject);
    out.Text(wanted.queue);
  }
}

void ClusterInterest::Import(handover::Reader& in, const delivery::Accounts& accounts) {
  for (handover::Reader all = in.Group(); all.more();) {
    const Wanted wanted = {accounts.Read(all), all.Text(), all.Text()};
    if (wanted.subject.empty() || !handover::IsWord(wanted.subject) ||
        !handover::IsWord(wanted.queue)) {
      return all.Fail("a filter that other clusters were told is invalid");
    }
    entries_.emplace_hint(entries_.end(), KeyOf(wanted), Holders{kInherited});
  }
}

void ClusterInterest::Export(const Listener& listener, handover::Writer& out) {
  out.Flag(listener.knows_all_);
  out.Text(listener.told_);
}

void ClusterInterest::Import(Listener& listener, handover::Reader& in) {
  listener.knows_all_ = in.Flag();
  listener.told_ = in.Text();
}

void ClusterInterest::DropInherited() {
  for (auto entry = entries_.begin(); entry != entries_.end();) Erase(entry++, kInherited);
}

}  // namespace martlet::session
